package check

import (
	"fmt"
	"slices"
	"strings"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Duplicates checks processes that have the ID of another node: clones, and hung processes that
// were replaced. A duplicate must never register. It must stop with [guest.ExitReplaced], and then
// refuse to start again.
type Duplicates struct {
	report Reporter
	all    []*duplicate
	epochs map[int32]uint64 // the highest broker epoch that was reported, by node
}

type duplicate struct {
	machine *host.Node
	number  int32  // the node that it duplicates
	epoch   uint64 // that node's broker epoch when the duplicate appeared
	stopped bool   // its first process has exited
	removed bool   // its machine was switched off, or a violation was reported
}

// NewDuplicates returns the check.
func NewDuplicates(report Reporter) *Duplicates {
	return &Duplicates{report: report, epochs: map[int32]uint64{}}
}

// Add starts checking a machine whose process duplicates the ID of the given node.
func (d *Duplicates) Add(machine *host.Node, number int) {
	d.all = append(d.all, &duplicate{machine: machine, number: int32(number), epoch: d.epochs[int32(number)]})
}

func (d *Duplicates) find(machine *host.Node) *duplicate {
	if i := slices.IndexFunc(d.all, func(dup *duplicate) bool { return dup.machine == machine }); i >= 0 {
		return d.all[i]
	}
	return nil
}

// Has reports whether a machine was added.
func (d *Duplicates) Has(machine *host.Node) bool { return d.find(machine) != nil }

// Watches reports whether a machine was added and is still being checked.
func (d *Duplicates) Watches(machine *host.Node) bool {
	return d.Has(machine) && !d.find(machine).removed
}

// Take inspects a line that one of the cluster's brokers reported. It is a violation if the line
// shows that a duplicate has registered.
func (d *Duplicates) Take(at clock.Time, line guest.Line) {
	if line.Event != guest.EventRegistration {
		return
	}
	d.epochs[line.Leader] = max(d.epochs[line.Leader], line.Entry)
	for _, dup := range d.all {
		if dup.number == line.Leader && line.Entry > dup.epoch && line.Point == dup.machine.IP().String() {
			d.violate(dup, "duplicate-registered", at, "registered as node %d in broker epoch %d", dup.number, line.Entry)
		}
	}
}

// Served is called when a duplicate's broker has started.
func (d *Duplicates) Served(machine *host.Node, at clock.Time) {
	if dup := d.find(machine); dup.stopped {
		d.violate(dup, "duplicate-runs", at, "started again after it had stopped as a duplicate of node %d", dup.number)
	}
}

// Ended checks that a duplicate's process exited with the expected code. It reports whether this
// was the first exit on that machine.
func (d *Duplicates) Ended(machine *host.Node, at clock.Time, exit host.Exit) (first bool) {
	dup := d.find(machine)
	message := strings.Join(exit.Stderr[max(len(exit.Stderr)-1, 0):], "")
	// It can't listen on the node's host name, which leads to the other machine.
	lostName := strings.Contains(message, "listen tcp "+result.NodeName(int(dup.number))+":")
	if exit.Reason != host.Exited || exit.Code != guest.ExitReplaced && !lostName {
		d.violate(dup, "broker-died", at, "%s\n    %s", exit, message)
	}
	first, dup.stopped = !dup.stopped, true
	return first
}

// Remove ends the check of a machine, whose process must have stopped by now.
func (d *Duplicates) Remove(machine *host.Node, at clock.Time) {
	dup := d.find(machine)
	if !dup.stopped {
		d.violate(dup, "duplicate-runs", at, "still runs with the ID of node %d", dup.number)
	}
	dup.removed = true
}

// Judge ends the check of all machines.
func (d *Duplicates) Judge(at clock.Time) {
	for _, dup := range d.all {
		d.Remove(dup.machine, at)
	}
}

// violate reports only the first violation of each duplicate, because later ones are consequences
// of it.
func (d *Duplicates) violate(dup *duplicate, kind string, at clock.Time, format string, args ...any) {
	if !dup.removed {
		dup.removed = true
		d.report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: dup.machine.Name() + " " + fmt.Sprintf(format, args...)})
	}
}
