package mutants

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/explore"
	"odradek/sim/host"
)

// A runner runs a hunt's simulations with one guest, in this process or in child processes.
type runner struct {
	simulate func(ctx context.Context, request simulationRequest, cpuLimit time.Duration) (runResult, error)
	close    func()
}

// newRunner compiles the guest in a file.
func (h *Hunt) newRunner(ctx context.Context, guest string) (runner, error) {
	// This also caches the machine code, so that child processes do not each compile it.
	program, err := sim.LoadProgram(ctx, guest)
	if err != nil {
		return runner{}, err
	}
	if h.Worker == nil {
		return inProcess(func(mutant int) *host.Program { return program.With(selected(mutant)) }, func() { program.Close() }), nil
	}
	pool := &workers{command: func() ([]string, error) { return append(slices.Clone(h.Worker), guest), nil }}
	return runner{pool.simulate, pool.close}, program.Close()
}

// inProcess returns a runner that cannot cut off a simulation.
func inProcess(with func(mutant int) *host.Program, close func()) runner {
	return runner{func(_ context.Context, r simulationRequest, _ time.Duration) (runResult, error) {
		return r.run(with(r.Mutant)), nil
	}, close}
}

// planResult is the part of a simulation's result that a hunt needs.
type planResult struct {
	Verdict  verdict.Verdict
	Kinds    []string
	Virtual  time.Duration
	Changed  map[string]bool // mutants whose changed functions ran
	Features []string        // see explore.Summary; only on request
}

func planResultOf(result *result.Result, seen *sim.Recording) *planResult {
	p := &planResult{Verdict: result.Verdict, Kinds: result.Kinds(), Virtual: result.Virtual, Changed: result.Changed}
	if seen != nil {
		p.Features = explore.Summary(result, seen)
	}
	return p
}

// outcome is a completed simulation of a hunt.
type outcome struct {
	*result.Result // has only the plan, the hash, and what planResult has
	features       []string
	cpu            time.Duration // 0 if it was not measured
}

// run simulates the plan of a request. baseline is the same plan's outcome without a mutant, or
// nil.
func (r runner) run(ctx context.Context, request simulationRequest, baseline *outcome) (*outcome, error) {
	// A simulation takes much less CPU time than half of its simulated time.
	expected := request.Plan.Phases.End().D() / 2
	if baseline != nil {
		expected = baseline.cpu
	}
	got, err := r.simulate(ctx, request, cpuMax(expected))
	switch {
	case err != nil:
		return nil, err
	case got.Failure == cutOff:
		return nil, fmt.Errorf("%s after %s", cutOff, got.Detail)
	case got.Plan == nil:
		return nil, errors.New(got.Detail)
	}
	return &outcome{got.Plan.result(*request.Plan, got.Hash), got.Plan.Features, got.CPU}, nil
}

func (p *planResult) result(plan chaos.Plan, hash uint64) *result.Result {
	r := &result.Result{Seed: plan.Seed, Plan: plan, Hash: hash, Verdict: p.Verdict, Virtual: p.Virtual, Changed: p.Changed}
	for _, kind := range p.Kinds {
		r.Violations = append(r.Violations, result.Violation{Kind: kind})
	}
	return r
}
