package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/readstate"
	"odradek/sim/simstate"
)

// StateAt runs a simulation up to a simulated time, exactly as Run would, and returns its state.
// withStacks selects the machines whose goroutine stacks are read, by name. It is an error if the
// run ends earlier. Options.History, Recording and Coverage are for complete runs, and must be nil.
func StateAt(options Options, at time.Duration, withStacks func(machine string) bool) (state *simstate.State, err error) {
	if options.History != nil || options.Recording != nil || options.Coverage != nil {
		return nil, errors.New("a run that stops early has no history, recording or coverage")
	}
	r, err := newRun(options)
	if err != nil {
		return nil, err
	}
	r.simulation.SetLimit(clock.Time(at))
	err = r.runPhases()
	switch end := r.simulation.Now().Sub(0); {
	case errors.Is(err, host.ErrSpin):
		err = fmt.Errorf("the run ends at %v, before it reaches %v: %w", end, at, err)
	case err == nil && end < at:
		err = fmt.Errorf("the run ends at %v, before it reaches %v", end, at)
	case err == nil || errors.Is(err, host.ErrLimit):
		state, err = r.state(at, withStacks), nil
	default:
		err = fmt.Errorf("%w: seed %d: %w", ErrHarness, r.plan.Seed, err)
	}
	if closeErr := r.simulation.Close(); err == nil {
		err = closeErr
	}
	if r.requests != nil {
		err = errors.Join(err, r.requests.Close())
	}
	if err != nil {
		return nil, err
	}
	return state, nil
}

// state collects the state of the simulation.
func (r *run) state(at time.Duration, withStacks func(machine string) bool) *simstate.State {
	state := readstate.Read(readstate.Cluster{
		Now: r.simulation.Now(), Brokers: r.brokers, LogDirs: r.plan.AllLogDirs(guest.DataDir),
		Reports: r.view.Reports(), HighWatermark: r.answers.HighWatermark,
	})
	state.Seed, state.At, state.Hash = r.plan.Seed, chaos.Duration(at), fmt.Sprintf("%016x", r.simulation.Hash())
	if leader, term := r.view.Quorum(); leader != "" {
		state.Controller = &simstate.Controller{Machine: leader, Term: term}
	}
	state.Faults = r.activeFaults(state.At)
	for _, v := range r.result.Violations {
		state.Violations = append(state.Violations, v.String())
	}
	for _, n := range r.simulation.Nodes() {
		state.Machines = append(state.Machines, readstate.ReadMachine(n, withStacks(n.Name())))
	}
	return state
}

// activeFaults returns the faults that have started and not yet ended.
func (r *run) activeFaults(now chaos.Duration) []simstate.Fault {
	active := []simstate.Fault{}
	for i, o := range r.result.Faults {
		repeated := slices.ContainsFunc(r.result.Faults[i+1:], func(later chaos.Outcome) bool { return later.Index == o.Index })
		if repeated || !r.runner.Active(o.Index) {
			continue
		}
		fault := simstate.Fault{Kind: string(o.Fault.Kind), Since: o.At, Description: o.Fault.String()}
		for _, number := range o.Nodes {
			fault.Machines = append(fault.Machines, r.brokers[number-1].Name())
		}
		active = append(active, fault)
	}
	for _, part := range r.parts {
		if part.ActiveFaults != nil {
			active = append(active, part.ActiveFaults(now)...)
		}
	}
	return active
}
