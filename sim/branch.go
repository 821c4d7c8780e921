package sim

import (
	"errors"

	"odradek/chaos/result"
	"odradek/sim/clock"
)

// errStopped ends a run at the violation that Options.StopOn names.
var errStopped = errors.New("the violation has occurred")

// scheduleBranch schedules the start of the plan's branch, if it has one. It must be called before
// any fault is scheduled, so that a fault at the same time is dropped.
func (r *run) scheduleBranch() {
	if branch := r.plan.Branch; branch != nil {
		r.simulation.At(clock.Time(branch.At), r.startBranch)
	}
}

// startBranch reseeds the simulation for the rest of the run, and drops the faults that have not
// started.
func (r *run) startBranch() {
	name := r.plan.Branch.String()
	r.simulation.Reseed(name)
	r.Log("fault", r.simulation.Now(), "branch "+name+" starts: other randomness, and no further faults")
	if r.plan.Branch.At > r.plan.Phases.FaultsEnd() {
		return
	}
	// The checks must not expect the effects of a dropped fault, such as a node that stays down.
	r.plan.Schedule = r.runner.DropPending()
	if r.next != nil {
		r.simulation.Cancel(r.next)
	}
	r.nextFault()
}

// detected is called with each violation when it is reported.
func (r *run) detected(v result.Violation) {
	r.options.Recording.recordDetection(v.Kind, r.simulation.Now())
	if v.Kind == r.options.StopOn {
		r.Fail(errStopped)
	}
}
