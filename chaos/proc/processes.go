package proc

import (
	"errors"
	"fmt"
	"syscall"

	"odradek/chaos"
)

// Nodes controls the processes of a cluster's nodes, by number.
type Nodes interface {
	// Signal sends a signal to a node's process, if it has one.
	Signal(node int, s syscall.Signal) error
	// Stop requests a clean shutdown, and does not wait for it.
	Stop(node int) error
	// Start starts a node that is down. It first waits for a process that is still exiting.
	Start(node int) error
	// SetDisk sets a node's disk speed, for its current process and all later ones.
	SetDisk(node int, d Disk) error
}

// Disk is the speed of a node's disk: every operation takes Factor times as long, or blocks if
// Stall is set. The zero Disk has the machine's normal speed.
type Disk struct {
	Factor float64 `json:"factor,omitempty"`
	Stall  bool    `json:"stall,omitempty"`
}

// Processes injects the faults that any real process supports, regardless of what started it. It
// implements [chaos.Target], except for Leader and Controller.
type Processes struct {
	Nodes   Nodes
	inForce chaos.InForce
}

// Supports implements chaos.Target.
func (p *Processes) Supports(kind chaos.Kind) bool { return chaos.Supports(p, kind) }

// Apply implements chaos.Target.
func (p *Processes) Apply(act chaos.Act) error {
	p.inForce.Begin(act)
	return chaos.Apply(p, act)
}

// Undo implements chaos.Target.
func (p *Processes) Undo(act chaos.Act) error {
	p.inForce.End(act.Index)
	return chaos.Undo(p, act)
}

// Kill implements chaos.Processes.
func (p *Processes) Kill(act chaos.Act) error { return p.signal(act, syscall.SIGKILL) }

// Stop implements chaos.Processes.
func (p *Processes) Stop(act chaos.Act) error { return each(act, p.Nodes.Stop) }

// Start implements chaos.Processes.
func (p *Processes) Start(act chaos.Act) error { return each(act, p.Nodes.Start) }

// Pause implements chaos.Pauses.
func (p *Processes) Pause(act chaos.Act) error { return p.signal(act, pauseSignal) }

// Continue implements chaos.Pauses. A node that another fault has paused stays paused.
func (p *Processes) Continue(act chaos.Act) error {
	return each(act, func(node int) error {
		for f := range p.inForce.On(node) {
			if f.Kind == chaos.Pause {
				return nil
			}
		}
		return p.Nodes.Signal(node, continueSignal)
	})
}

// SetDiskSpeed implements chaos.DiskSpeed.
func (p *Processes) SetDiskSpeed(act chaos.Act) error {
	return each(act, func(node int) error {
		var d Disk
		for f := range p.inForce.On(node) {
			d.Stall = d.Stall || f.Kind == chaos.StallDisk || f.Kind == chaos.HungDisk
			d.Factor = max(d.Factor, f.Params.Factor)
		}
		return p.Nodes.SetDisk(node, d)
	})
}

func (p *Processes) signal(act chaos.Act, s syscall.Signal) error {
	return each(act, func(node int) error { return p.Nodes.Signal(node, s) })
}

// each calls do for all nodes that a fault affects, even if it fails for some.
func each(act chaos.Act, do func(node int) error) error {
	var errs []error
	for _, node := range act.Nodes {
		if err := do(node); err != nil {
			errs = append(errs, fmt.Errorf("node %d: %w", node, err))
		}
	}
	return errors.Join(errs...)
}
