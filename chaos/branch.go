package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Branch makes a simulation diverge from that of its plan. Before At, the two are identical. From
// At on, the simulator's random choices depend on the branch, and no further fault or kill starts.
// Faults and kills that are in progress continue, and end as planned.
//
// Later faults are dropped, not replaced by random ones, so that a branch shows whether the events
// before At already cause a failure. Almost any new schedule would trigger a frequent bug again.
// Dropping faults also keeps every plan valid and within its durability limits.
type Branch struct {
	At     Duration `json:"at"`
	Number int      `json:"number"` // distinguishes the branches of one moment; counted from 1
}

// String returns the branch's name, such as "12.5s/3".
func (b Branch) String() string { return fmt.Sprintf("%s/%d", b.At, b.Number) }

// ParseBranch parses the name of a branch.
func ParseBranch(name string) (Branch, error) {
	atText, numberText, _ := strings.Cut(name, "/")
	at, atErr := time.ParseDuration(atText)
	number, numberErr := strconv.Atoi(numberText)
	if atErr != nil || numberErr != nil {
		return Branch{}, fmt.Errorf("a branch is named TIME/NUMBER, such as 12.5s/3, got %q", name)
	}
	b := Branch{At: Duration(at), Number: number}
	return b, b.check()
}

// check validates a branch, which may be nil. At may be past the plan's last phase, because the run
// of an app continues after it.
func (b *Branch) check() error {
	switch {
	case b == nil:
		return nil
	case b.At < 0 || b.At.D() > runMax:
		return fmt.Errorf("the time of a branch must be between 0 and %s, got %s", runMax, b.At)
	case b.Number < 1:
		return fmt.Errorf("the number of a branch must be at least 1, got %d", b.Number)
	}
	return nil
}

// WithoutDroppedKills returns the plan without the app's kills and network faults that start at or
// after the branch. It does not change the schedule, which also determines the brokers' arguments
// and the clients. [Runner.DropPending] drops those faults when the branch starts.
func (p Plan) WithoutDroppedKills() Plan {
	if p.Branch == nil || p.App == nil {
		return p
	}
	app := *p.App
	app.Kills = slices.DeleteFunc(slices.Clone(app.Kills), func(k Kill) bool { return k.At >= p.Branch.At })
	app.NetworkFaults = slices.DeleteFunc(slices.Clone(app.NetworkFaults), func(f NetworkFault) bool { return f.At >= p.Branch.At })
	p.App = &app
	return p
}

// DropPending prevents any further fault from starting or being triggered. Active faults still end
// as planned. It returns the faults that remain part of the run.
func (r *Runner) DropPending() Schedule {
	r.closed = true
	// A fault that starts a node with the older build is in effect even before its first step.
	r.steps = slices.DeleteFunc(r.steps, func(s Step) bool {
		_, active := r.hit[s.Index]
		return !active && !r.schedule[s.Index].beginsOlder()
	})
	var remaining Schedule
	for i, f := range r.schedule {
		if r.started[i] || f.beginsOlder() {
			remaining = append(remaining, f)
		}
	}
	return remaining
}
