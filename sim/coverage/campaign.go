package coverage

import (
	"maps"
	"slices"
	"sync"

	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/host"
)

// Run collects the blocks that the brokers of one simulation reach.
type Run struct {
	layout  *Layout
	reached Reached
}

// Take reads the coverage counters from the memory of a process, and adds the blocks that the
// process has reached.
func (r *Run) Take(memory []byte) { r.layout.read(memory, r.reached) }

// Simulation holds the verdict of one simulation and the code blocks that it reached.
type Simulation struct {
	Passed  bool
	Kinds   []string // of violation
	Reached Reached
}

// Campaign collects the code coverage of many simulations. Begin and End are safe for concurrent
// use.
type Campaign struct {
	Layout *Layout

	mu     sync.Mutex
	byHash map[uint64]Simulation
}

// NewCampaign returns an empty campaign. It fails with ErrNone if the guest was built without
// coverage.
func NewCampaign(program *host.Program) (*Campaign, error) {
	layout, err := Ask(program)
	if err != nil {
		return nil, err
	}
	return &Campaign{Layout: layout}, nil
}

// Begin returns the collector for one simulation.
func (c *Campaign) Begin() *Run { return &Run{c.Layout, c.Layout.emptySet()} }

// End adds a finished simulation. Simulations with the same hash are identical, and count once.
func (c *Campaign) End(r *Run, ended *result.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byHash == nil {
		c.byHash = map[uint64]Simulation{}
	}
	c.byHash[ended.Hash] = Simulation{Passed: ended.Verdict == verdict.Pass, Kinds: ended.Kinds(), Reached: r.reached}
}

// Simulations returns all simulations that have ended, in no particular order.
func (c *Campaign) Simulations() []Simulation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.byHash))
}

// times counts, for each block, the simulations that reached it.
func (l *Layout) times(all []Simulation) []int {
	times := make([]int, l.Blocks)
	for _, s := range all {
		for block := range times {
			if s.Reached.Has(block) {
				times[block]++
			}
		}
	}
	return times
}
