package explore

import (
	"context"
	"sync"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/host"
)

// An Exploration runs the simulations that an Explorer chooses.
type Exploration struct {
	First     uint64 // see New
	Draw      func(seed uint64) chaos.Plan
	Universes int // maximum number of simulations
	Jobs      int // simulations at a time
	Program   *host.Program
	Run       func(sim.Options) (*result.Result, error) // sim.Run, when nil
	// Simulate, if not nil, replaces Program and Run. It returns a plan's result and its [Summary].
	Simulate func(chaos.Plan) (*result.Result, []string, error)
	// Done is called with each outcome in simulation order, one call at a time. If it returns
	// false, the exploration stops.
	Done func(Outcome) (proceed bool)
}

// An Outcome is the result of a simulation.
type Outcome struct {
	Universe Universe
	Result   *result.Result // nil if the simulation could not be completed
	Err      error          // why it could not be completed
	News     []string       // features that no earlier simulation had
	summary  []string
}

// Explore runs simulations until it reaches the limit, Done returns false, or ctx is done. The
// returned explorer has the number of features seen.
func (x *Exploration) Explore(ctx context.Context) *Explorer {
	explorer := New(x.First, x.Draw)
	for left := x.Universes; left > 0; {
		universes := explorer.Decide(min(left, Generation))
		left -= len(universes)
		if !x.generation(ctx, explorer, universes) {
			break
		}
	}
	return explorer
}

// generation runs the chosen simulations. Each outcome is processed as soon as all earlier ones
// have been, so with one job nothing runs after Done has returned false.
func (x *Exploration) generation(ctx context.Context, explorer *Explorer, universes []Universe) (proceed bool) {
	outcomes := make([]*Outcome, len(universes))
	begun, taken := 0, 0
	proceed = true
	var mu sync.Mutex
	var workers sync.WaitGroup
	for range max(x.Jobs, 1) {
		workers.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			for proceed && begun < len(universes) && ctx.Err() == nil {
				i := begun
				begun++
				mu.Unlock()
				outcome := x.run(&universes[i])
				mu.Lock()
				outcomes[i] = outcome
				for proceed && taken < len(outcomes) && outcomes[taken] != nil {
					proceed = x.process(explorer, outcomes[taken])
					taken++
				}
			}
		})
	}
	workers.Wait()
	return proceed && ctx.Err() == nil
}

func (x *Exploration) run(u *Universe) *Outcome {
	o := &Outcome{Universe: *u}
	if x.Simulate != nil {
		o.Result, o.summary, o.Err = x.Simulate(u.Plan)
		return o
	}
	run := x.Run
	if run == nil {
		run = sim.Run
	}
	var seen sim.Recording
	o.Result, o.Err = run(sim.Options{Plan: u.Plan, Program: x.Program, Recording: &seen})
	if o.Err == nil {
		o.summary = Summary(o.Result, &seen)
	}
	return o
}

func (x *Exploration) process(explorer *Explorer, o *Outcome) (proceed bool) {
	if o.Err == nil {
		o.News = explorer.Take(&o.Universe, o.summary, o.Result.Verdict == verdict.Fail)
	}
	return x.Done(*o)
}
