// Package campaign runs the simulations of many seeds, counts their results, and stores them in
// files. Results files let an interrupted campaign resume, and let the shards of several machines
// be merged.
package campaign

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

// Campaign is a range of seeds and how to run them.
type Campaign struct {
	First, Last uint64 // inclusive range of seeds
	Jobs        int    // simulations that run in parallel
	// Simulate runs the simulation of a seed. If trace isn't nil, every host call is written to it.
	Simulate func(seed uint64, trace io.Writer) (*result.Result, error)
	// Shard selects the seeds to run. Seeds in Known already have a result, and are skipped.
	Shard Shard
	Known []Record
	// Rerun is the fraction of simulations that run twice, to check that they are deterministic.
	Rerun float64
	// Done, if not nil, is called with each result, one call at a time. If it returns false, the
	// campaign stops.
	Done func(seed uint64, r *result.Result, err error) (proceed bool)
}

// Tally counts the results of a campaign.
type Tally struct {
	Passed, Failed, Unknown, Broken int // Broken counts simulations that could not be completed
	Virtual, Wall                   time.Duration
	ByKind                          map[string][]uint64 // failing seeds by kind of violation, ascending
	Reached                         map[string]int      // for each probe, the number of simulations that reached it
	Used                            map[string]int      // the same for each of chaos.Ingredients
	Sometimes                       map[string]int      // for each Sometimes assertion, in how many simulations it was true
	Reran                           int                 // simulations that were run twice
	Differ                          []*Difference       // reruns that differed, sorted by seed
	Hits                            int                 // faults that hit an app while it worked
	Lost                            int                 // records whose loss was permitted
	Checks                          oracle.Totals
}

// Seeds returns the number of simulations that ran.
func (t *Tally) Seeds() int { return t.Passed + t.Failed + t.Unknown + t.Broken }

// Line returns the last line that `odradek sim --seeds` prints.
func (t *Tally) Line() string {
	rate, speed := 0.0, 0.0
	if t.Wall > 0 { // a tally merged from files has no wall time
		rate, speed = float64(t.Seeds())/t.Wall.Hours(), t.Virtual.Seconds()/t.Wall.Seconds()
	}
	line := fmt.Sprintf("seeds=%d passed=%d failed=%d unknown=%d seeds_per_hour=%.0f virtual_per_wall=%.1f",
		t.Seeds(), t.Passed, t.Failed, t.Unknown+t.Broken, rate, speed)
	if t.Hits > 0 {
		line += fmt.Sprintf(" hits=%d", t.Hits)
	}
	return line + verdict.LostField(t.Lost)
}

// Run runs all seeds, or as many as it can until ctx is done, and counts the results.
func (c *Campaign) Run(ctx context.Context) *Tally {
	began := time.Now() //wall: only for the tally's rates
	tally := newTally()
	known := map[uint64]bool{}
	for _, r := range c.Known {
		if c.has(r.Seed) && !known[r.Seed] {
			known[r.Seed] = true
			tally.add(r)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seeds := make(chan uint64)
	var workers sync.WaitGroup
	var mu sync.Mutex
	for range max(c.Jobs, 1) {
		workers.Go(func() {
			for seed := range seeds {
				r, differs, err := c.runSeed(seed)
				mu.Lock()
				tally.add(RecordOf(seed, r, err))
				tally.addRerun(reruns(seed, c.Rerun), differs)
				if c.Done != nil && !c.Done(seed, r, err) {
					cancel()
				}
				mu.Unlock()
			}
		})
	}
feed:
	for seed := c.First; seed >= c.First && seed <= c.Last; seed++ { // the largest seed wraps around
		if known[seed] || !c.has(seed) {
			continue
		}
		select {
		case seeds <- seed:
		case <-ctx.Done():
			break feed
		}
	}
	close(seeds)
	workers.Wait()
	tally.Wall = time.Since(began) //wall
	for _, list := range tally.ByKind {
		slices.Sort(list)
	}
	slices.SortFunc(tally.Differ, func(a, b *Difference) int { return cmp.Compare(a.Seed, b.Seed) })
	return tally
}

func newTally() *Tally {
	return &Tally{ByKind: map[string][]uint64{}, Reached: map[string]int{}, Used: map[string]int{}, Sometimes: map[string]int{}}
}

// has reports whether a seed belongs to the campaign.
func (c *Campaign) has(seed uint64) bool {
	return seed >= c.First && seed <= c.Last && c.Shard.has(seed-c.First)
}

// runSeed runs one simulation, and runs it again if the seed is selected for a rerun.
func (c *Campaign) runSeed(seed uint64) (*result.Result, *Difference, error) {
	r, err := c.Simulate(seed, nil)
	if err != nil || !reruns(seed, c.Rerun) {
		return r, nil, err
	}
	differs, err := c.rerun(seed, r)
	return r, differs, err
}

func (t *Tally) addRerun(reran bool, differs *Difference) {
	if reran {
		t.Reran++
	}
	if differs != nil {
		t.Differ = append(t.Differ, differs)
	}
}

// add counts a simulation.
func (t *Tally) add(r Record) {
	if r.Verdict == "" {
		t.Broken++
		return
	}
	t.Virtual += time.Duration(r.VirtualNs)
	t.Hits += r.Hits
	t.Lost += r.Lost
	t.Checks.Add(r.Checks)
	for _, probe := range r.Reached {
		t.Reached[probe]++
	}
	for _, name := range r.Used {
		t.Used[name]++
	}
	for _, name := range slices.Sorted(maps.Keys(r.Sometimes)) {
		t.Sometimes[name] += 0 // create the entry, so that Never can list it
		if r.Sometimes[name] {
			t.Sometimes[name]++
		}
	}
	switch r.Verdict {
	case verdict.Pass:
		t.Passed++
	case verdict.Unknown:
		t.Unknown++
	default:
		t.Failed++
		for _, kind := range r.Kinds {
			t.ByKind[kind] = append(t.ByKind[kind], r.Seed)
		}
	}
}

// Never lists the Sometimes assertions of an app that were true in no simulation.
func (t *Tally) Never() []string {
	var never []string
	for _, name := range slices.Sorted(maps.Keys(t.Sometimes)) {
		if t.Sometimes[name] == 0 {
			never = append(never, name)
		}
	}
	return never
}

// Kinds lists the kinds of violation, the most frequent first.
func (t *Tally) Kinds() []string {
	kinds := slices.Sorted(maps.Keys(t.ByKind))
	slices.SortStableFunc(kinds, func(a, b string) int { return len(t.ByKind[b]) - len(t.ByKind[a]) })
	return kinds
}
