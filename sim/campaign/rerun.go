package campaign

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/trace"
)

// A Difference describes a seed that gave different results in two runs. That is a determinism bug:
// something other than the seed and the plan influenced the simulation.
type Difference struct {
	Seed   uint64
	Hashes [2]uint64
	// First is the first differing event of two additional runs, which are traced for this purpose.
	// It includes the events just before. It is nil if the additional runs were identical.
	First *trace.Difference
}

// String names the first event that differs.
func (d *Difference) String() string {
	words := fmt.Sprintf("seed %d is not deterministic: its hash was %016x, and in a second run %016x", d.Seed, d.Hashes[0], d.Hashes[1])
	if d.First == nil {
		return words + "; two further runs did not differ"
	}
	return words + "; " + d.First.String()
}

// rerun runs a seed again and returns the difference, or nil if there is none.
func (c *Campaign) rerun(seed uint64, first *result.Result) (*Difference, error) {
	again, err := c.Simulate(seed, nil)
	if err != nil {
		return nil, err
	}
	if again.Hash == first.Hash {
		return nil, nil
	}
	d := &Difference{Seed: seed, Hashes: [2]uint64{first.Hash, again.Hash}}
	d.First, err = c.firstDifference(seed)
	return d, err
}

// errCompared stops both runs once their first difference is known.
var errCompared = errors.New("the traces have been compared")

// firstDifference runs a seed twice in parallel, and compares the traces as they are written,
// because the trace of a simulated minute is too large to store.
func (c *Campaign) firstDifference(seed uint64) (*trace.Difference, error) {
	var readers [2]*io.PipeReader
	var both sync.WaitGroup
	for i := range readers {
		reader, writer := io.Pipe()
		readers[i] = reader
		both.Go(func() {
			_, err := c.Simulate(seed, writer)
			if errors.Is(err, errCompared) {
				err = nil
			}
			writer.CloseWithError(err) // nil ends the trace
		})
	}
	first, err := trace.Diff(readers[0], readers[1])
	for _, reader := range readers {
		reader.CloseWithError(errCompared)
	}
	both.Wait()
	return first, err
}

// reruns reports whether a seed is among the fraction that runs twice.
func reruns(seed uint64, share float64) bool { return chaos.Stream(seed, "rerun").Float64() < share }
