package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"odradek/chaos/result"
	"odradek/sim"
	"odradek/sim/mutants"
	"odradek/sim/shrink"
	"odradek/sim/why"
	"odradek/sim/why/explain"
)

// A row is the measurement of one mutant.
type row struct {
	Mutant, Title string
	Commit        string // at which the mutant was measured
	Seed          uint64 // 0 if no seed found the mutant
	Hash          string // of the failing run
	Kind          string
	Violation     string   // the first of that kind
	Faults        []string // those of the failing run
	// Damage is the earliest time at which the mutant can be removed while the run still fails.
	Damage  time.Duration
	Moments []string // what --why named
	Runs    int
	Output  string // of --why
}

// measure finds the time of a mutant's damage, and then runs --why with its default settings.
func measure(timed mutants.Timed) (row, error) {
	score := timed.Score
	r := row{Mutant: score.Mutant.Name, Title: score.Mutant.Title}
	if !score.Found {
		return r, nil
	}
	recording := &sim.Recording{}
	failing, err := sim.Run(sim.Options{Plan: score.Plan, Program: timed.Program(), Recording: recording})
	if err != nil {
		return r, err
	}
	if r.Kind, err = shrink.KindOf(failing); err != nil {
		return r, err
	}
	r.Seed, r.Hash, r.Violation = score.Seed, fmt.Sprintf("%016x", failing.Hash), firstViolation(failing, r.Kind)
	for _, o := range failing.Faults {
		r.Faults = append(r.Faults, fmt.Sprintf("%s %v", o.Fault, o.Nodes))
	}
	if r.Damage, err = damageTime(timed, failing, r.Kind); err != nil {
		return r, err
	}
	x, err := explain.Explain(explain.Options{
		Failing: failing, Recording: recording, Runs: why.RunsDefault, Jobs: runtime.GOMAXPROCS(0),
		Run: func(branch sim.Options) (*result.Result, error) {
			branch.Program = timed.Program()
			return sim.Run(branch)
		},
	})
	if err != nil {
		return r, err
	}
	var output strings.Builder
	x.Print(&output, "…")
	r.Runs, r.Output, r.Moments = x.Curve.Runs, output.String(), summarize(x)
	return r, nil
}

func firstViolation(failing *result.Result, kind string) string {
	var text strings.Builder
	failing.Explain(&text)
	for line := range strings.Lines(text.String()) {
		if strings.HasPrefix(line, kind+": ") {
			return strings.TrimSpace(line)
		}
	}
	return kind
}

// damagePrecision is the width of the interval at which damageTime stops.
const damagePrecision = 100 * time.Millisecond

// damageTime bisects for the earliest time at which the mutant can be removed while the run still
// fails. It changes neither the plan nor the randomness, so it shares nothing with --why.
func damageTime(timed mutants.Timed, failing *result.Result, kind string) (time.Duration, error) {
	passes, fails := time.Duration(0), failing.Virtual.Truncate(damagePrecision)+damagePrecision
	for fails-passes > damagePrecision {
		middle := ((passes + fails) / 2).Truncate(damagePrecision)
		result, err := sim.Run(sim.Options{Plan: failing.Plan, Program: timed.Until(middle), StopOn: kind})
		if err != nil {
			return 0, fmt.Errorf("with the mutant removed at %v: %w", middle, err)
		}
		if slices.Contains(result.Kinds(), kind) {
			fails = middle
		} else {
			passes = middle
		}
	}
	return fails, nil
}

// noFaultNeeded is the summary of a run whose branches fail from the start.
const noFaultNeeded = "no single moment: fails without any fault"

// summarize returns each moment with its first event, or the reason why there is none.
func summarize(x *explain.Explanation) (moments []string) {
	for _, m := range x.Moments {
		event := "no event"
		if len(m.During) > 0 {
			event = m.During[0].Text
		}
		moments = append(moments, m.When()+": "+event)
	}
	from, to := x.Curve.Slope()
	switch x.Curve.Shape() {
	case why.FromStart:
		return []string{noFaultNeeded}
	case why.Gradual:
		return []string{fmt.Sprintf("no single moment: gradual from %v to %v", from, to)}
	case why.Unresolved:
		return []string{fmt.Sprintf("no single moment: out of runs, between %v and %v", from, to)}
	}
	return moments
}
