// Package explain implements `odradek sim --why`. It runs branches of a failing simulation for the
// search of package why, and names the events at the moments that the search finds.
package explain

import (
	"errors"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/host"
	"odradek/sim/shrink"
	"odradek/sim/why"
)

// Options specifies which failure to explain.
type Options struct {
	// Failing and Recording come from one run with the verdict fail, whose plan has no branch.
	Failing   *result.Result
	Recording *sim.Recording
	// Run adds the programs to the options, and runs the simulation. It is called from several
	// goroutines.
	Run        func(sim.Options) (*result.Result, error)
	Runs, Jobs int // see why.Search
}

// An Explanation is the result of a search.
type Explanation struct {
	Kind    string // the kind of violation that counts as a failure of a branch
	Curve   *why.Curve
	Moments []Moment // one for each rise of the curve
	// Slope lists the faults that start while the share grows, if the curve has no rise.
	Slope []Event
}

// Explain searches for the moments at which the failure became likely.
func Explain(o Options) (*Explanation, error) {
	kind, err := shrink.KindOf(o.Failing)
	if err != nil {
		return nil, err
	}
	events := eventsOf(o.Failing, o.Recording)
	search := why.Search{End: o.end(kind), Runs: o.Runs, Jobs: o.Jobs, Run: func(at time.Duration, number int) (why.Outcome, error) {
		result, err := o.Run(o.branch(at, number, kind))
		return classify(result, err, kind)
	}}
	for _, e := range events {
		if e.kind == faultStart {
			search.Marks = append(search.Marks, e.At)
		}
	}
	x := &Explanation{Kind: kind}
	if x.Curve, err = search.Curve(); err != nil {
		return nil, err
	}
	for _, rise := range x.Curve.Rises {
		// The original run continues with other faults, so only a branch shows what the moment causes.
		options := o.branch(rise.After.At, rise.After.Failing, kind)
		options.Recording = &sim.Recording{}
		result, err := o.Run(options)
		if err != nil {
			return nil, err
		}
		x.Moments = append(x.Moments, momentOf(rise, events, eventsOf(result, options.Recording)))
	}
	if shape := x.Curve.Shape(); shape == why.Gradual || shape == why.Unresolved {
		from, to := x.Curve.Slope()
		x.Slope = filter(between(events, from, to), func(e Event) bool { return e.kind == faultStart })
	}
	return x, nil
}

// branch returns the options for a branch, which stops at the first violation of a kind.
func (o *Options) branch(at time.Duration, number int, kind string) sim.Options {
	plan := o.Failing.Plan
	plan.Branch = &chaos.Branch{At: chaos.Duration(at), Number: number}
	return sim.Options{Plan: plan, StopOn: kind}
}

// end returns a time from which every branch fails: just after the violation was detected. The
// clients' history is only checked at the end of the run.
func (o *Options) end(kind string) time.Duration {
	at, detected := o.Recording.Detected[kind]
	if !detected {
		at = o.Failing.Virtual
	}
	return at.Truncate(why.Resolution) + why.Resolution
}

// classify returns the outcome of a branch. A harness error only rules out that branch, but after a
// hang, the guest may still be running and the process must exit.
func classify(result *result.Result, err error, kind string) (why.Outcome, error) {
	switch {
	case errors.Is(err, sim.ErrHarness) && !errors.Is(err, host.ErrHang):
		return why.Incomplete, nil
	case err != nil:
		return why.Incomplete, err
	case slices.Contains(result.Kinds(), kind):
		return why.Failed, nil
	case result.Count() > 0:
		return why.FailedOther, nil
	case result.Verdict == verdict.Unknown && strings.HasPrefix(kind, "pipeline-"): // it was not judged
		return why.Incomplete, nil
	}
	return why.Passed, nil
}
