package mutants

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/chaos/scenarios"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/edits"
	"odradek/sim/explore"
	"odradek/sim/host"
)

// Hunt specifies which mutants to look for, and in which simulations.
type Hunt struct {
	Mutants     []Mutant
	Root        string // root of the module whose source the mutants change
	Dir         string // where guests are built; they are not removed
	First, Last uint64 // inclusive range of seeds; a mutant stops at its first find
	// Explore runs as many simulations as there are seeds, with the plans that package explore
	// chooses, starting from the first seed.
	Explore bool
	// Apart builds a guest for each mutant, and leaves it in Dir. Otherwise most mutants share one.
	Apart bool
	// Sound, if not nil, is the guest without a mutant. A plan that also fails with it does not
	// count as a find.
	Sound *host.Program
	For   time.Duration // virtual time of a simulation; chaos.RunDefault when 0
	Jobs  int           // parallel mutants or simulations; does not affect the scores
	// Worker is a command that calls ServeSimulations with the file name that is appended to it.
	// If it is nil, simulations run in this process, which a mutant that loops without a host call
	// blocks permanently.
	Worker []string
	// Ledger, if not nil, holds the scores of earlier runs of this hunt, and receives the new ones.
	Ledger *Ledger
	// Done is called with each score, one call at a time. It may be nil.
	Done func(Score)
}

// Run builds and tries every mutant, and returns the scores in the order of the mutants. It fails
// if a mutant does not apply or compile, if the ledger fails, or if ctx is done.
func (h *Hunt) Run(ctx context.Context) ([]Score, error) {
	scores := make([]Score, len(h.Mutants))
	var mu sync.Mutex
	done := func(i int, score Score) {
		mu.Lock()
		defer mu.Unlock()
		scores[i] = score
		if h.Done != nil {
			h.Done(score)
		}
	}
	var left []int
	for i, m := range h.Mutants {
		if score, known := h.Ledger.score(h, m); known {
			done(i, score)
		} else {
			left = append(left, i)
		}
	}
	err := h.each(ctx, left, func(ctx context.Context, i int, v *variant) error {
		score := Score{Mutant: h.Mutants[i], Together: v.control != nil}
		if h.Explore {
			h.explore(ctx, v, &score)
		} else {
			h.draw(ctx, v, &score)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		done(i, score)
		return h.Ledger.add(h, score)
	})
	return scores, err
}

// each calls do with the guest of each chosen mutant, up to Jobs at a time. It stops at the first
// error.
func (h *Hunt) each(ctx context.Context, chosen []int, do func(ctx context.Context, i int, v *variant) error) error {
	if len(chosen) == 0 {
		return nil
	}
	all, err := h.build(ctx, chosen)
	if err != nil {
		return err
	}
	defer all.close()
	workers, working := errgroup.WithContext(ctx)
	workers.SetLimit(max(h.Jobs, 1))
	for _, i := range chosen {
		workers.Go(func() error {
			if working.Err() != nil {
				return context.Cause(working)
			}
			v, err := all.of(working, h.Mutants[i])
			if err != nil {
				return err
			}
			defer v.close()
			return do(working, i, v)
		})
	}
	err = workers.Wait()
	return cmp.Or(context.Cause(ctx), err) // the error of an interrupted build is irrelevant
}

func inMirror(e edits.Edit) bool { return strings.HasPrefix(e.File, "internal/mirror/") }

// planKey selects a generated plan.
type planKey struct {
	seed uint64
	// migration is set for mutants of the mirror, because no other plan runs the mirror's commands.
	migration bool
	// tiered is set for mutants of tiered storage, so that no seed is wasted on a plan without tiered
	// topics.
	tiered bool
	// restore is set for mutants of backup and restore, which few generated plans run.
	restore bool
}

// The name prefixes of mutants that need special plans: tiered storage, a second tenant, or backup
// and restore.
const (
	tierPrefix    = "tier-"
	tenantPrefix  = "tenant-"
	restorePrefix = "restore-"
)

func (h *Hunt) plan(key planKey) chaos.Plan {
	if key.restore {
		return scenarios.Scenario{Name: "restore-cluster"}.Plan(key.seed)
	}
	if key.migration {
		return chaos.DrawMigration(key.seed, h.For)
	}
	if key.tiered {
		return chaos.DrawTiered(key.seed, cmp.Or(h.For, chaos.RunDefault))
	}
	return chaos.DrawFor(key.seed, cmp.Or(h.For, chaos.RunDefault))
}

// draw tries the plans of successive seeds. It skips a plan if the control run did not execute the
// mutant's functions, because the result would be the same.
func (h *Hunt) draw(ctx context.Context, v *variant, score *Score) {
	for seed := h.First; seed <= h.Last && !score.Found && ctx.Err() == nil; seed++ {
		name := score.Mutant.Name
		key := planKey{seed, slices.ContainsFunc(score.Mutant.Edits, inMirror), strings.HasPrefix(name, tierPrefix), strings.HasPrefix(name, restorePrefix)}
		if strings.HasPrefix(name, tenantPrefix) && h.plan(key).Tenant == nil {
			score.Seeds++
			continue
		}
		baseline := v.control.run(ctx, key)
		if baseline != nil && !baseline.Changed[name] {
			score.Seeds++
			score.Virtual += baseline.Virtual
			continue
		}
		plan := h.plan(key)
		var result *result.Result
		o, err := v.run(ctx, simulationRequest{Mutant: v.number, Plan: &plan}, baseline)
		if err == nil {
			result = o.Result
		}
		if baseline == nil {
			h.record(score, seed, result, err, nil)
			continue
		}
		score.compare(baseline.Result, result)
		h.record(score, seed, result, err, baseline.Result)
	}
}

// explore tries the plans that an explorer chooses.
func (h *Hunt) explore(ctx context.Context, v *variant, score *Score) {
	x := explore.Exploration{
		Draw:  func(seed uint64) chaos.Plan { return chaos.DrawUnfocused(seed, cmp.Or(h.For, chaos.RunDefault)) },
		First: h.First, Universes: h.simulationCount(), Jobs: max(1, h.Jobs/len(h.Mutants)),
		Simulate: func(plan chaos.Plan) (*result.Result, []string, error) {
			o, err := v.run(ctx, simulationRequest{Mutant: v.number, Plan: &plan, Features: true}, nil)
			if err != nil {
				return nil, nil, err
			}
			return o.Result, o.features, nil
		},
		Done: func(o explore.Outcome) bool {
			h.record(score, uint64(o.Universe.Number), o.Result, o.Err, nil)
			return !score.Found
		},
	}
	x.Explore(ctx)
}

// record adds the result of a simulation. A find is discarded if the same plan also fails without
// the mutant, according to baseline or else to a run with h.Sound.
func (h *Hunt) record(score *Score, seed uint64, result *result.Result, err error, baseline *result.Result) {
	score.record(seed, result, err)
	if !score.Found {
		return
	}
	if baseline == nil && h.Sound != nil {
		baseline, err = sim.Run(sim.Options{Plan: result.Plan, Program: h.Sound})
	}
	if err == nil && baseline != nil && baseline.Verdict == verdict.Fail {
		score.discard(fmt.Sprintf("%s; without the mutant %s", strings.Join(score.Kinds, ","), strings.Join(baseline.Kinds(), ",")))
	}
}
