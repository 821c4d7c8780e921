package check

import (
	"fmt"
	"strings"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/netsim"
)

// Copies checks that the machines of a chaos.CopyCluster fault connect only to each other.
type Copies struct {
	report   Reporter
	reported map[string]bool // has an entry for each machine
}

// NewCopies returns the check.
func NewCopies(report Reporter) *Copies { return &Copies{report: report, reported: map[string]bool{}} }

// Add starts checking a machine.
func (c *Copies) Add(machine string) { c.reported[machine] = false }

// Has reports whether a machine was added.
func (c *Copies) Has(machine string) bool {
	_, has := c.reported[machine]
	return has
}

// Dialed is called with every attempt to connect, whether or not a process listens at the other end.
func (c *Copies) Dialed(at clock.Time, from string, to netsim.End) {
	if c.Has(from) && !c.Has(to.Host) {
		c.violate(from, "copy-dials-original", at, fmt.Sprintf("dialed %s on port %d, which its configuration does not name", to.Host, to.Port))
	}
}

// Ended checks the exit of a copy's process, because a copy that cannot run proves nothing. It may
// stop if its metadata is ahead of the copied quorum's.
func (c *Copies) Ended(machine string, at clock.Time, exit host.Exit) {
	if exit.Own() && exit.Code != guest.ExitSuperseded {
		c.violate(machine, "broker-died", at, fmt.Sprintf("%s\n    %s", exit, strings.Join(exit.Stderr, "\n    ")))
	}
}

// violate reports only the first violation of each machine.
func (c *Copies) violate(machine, kind string, at clock.Time, detail string) {
	if !c.reported[machine] {
		c.reported[machine] = true
		c.report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: machine + " " + detail})
	}
}
