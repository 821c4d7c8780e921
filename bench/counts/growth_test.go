package counts

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// growth is a test that an operation costs about the same at two sizes. It compares allocations,
// allocated bytes, and network and disk calls and bytes per operation, but never wall time. Each
// size runs in its own synctest bubble, so time.Sleep is free and can itself be the operation
// (the cost of being idle). Allocations are those of the whole process: do not use t.Parallel.
//
// A scan that allocates nothing and does no I/O is caught in two ways:
//
//   - `make counts RUN=TestGrowthX` builds the broker with Go's coverage counters, and the number
//     of executed code blocks is then compared too. This needs nothing from the code under test.
//     It does not see loops inside other modules or the standard library, such as
//     slices.Contains, unless they call back into the broker. `make test-release` runs it.
//   - If the code under test counts what it visits, set fixture.visits. A plain `go test` then
//     catches the scan as well.
//
// Name the test TestGrowth..., and keep it to a second or two.
type growth struct {
	small, large int
	// maxRatio is the highest accepted ratio of the large size's cost to the small size's. The
	// default is 2. For work that must be linear, such as a restart, use 1.5 * large / small.
	maxRatio float64
	// runs is how many operations are counted (default 20). One more runs first, as a warm-up.
	runs int
	// prepare builds the state of one size and returns the operation, which is called with
	// i = 0, 1, ... runs. Neither prepare nor the cleanup is counted.
	prepare func(f *fixture, size int) (operation func(i int))
}

// fixture is the environment of one size. To test a package without a cluster, give it the disk
// from f.count.newDisk().
type fixture struct {
	*testing.T
	count *count
	// visits optionally returns a running total of the items that the code under test visited.
	visits func() int64
}

// cluster starts an empty cluster that is closed when the size is done. Each setting is a broker
// property, as key=value.
func (f *fixture) cluster(nodes int, settings ...string) *world {
	w := startWorld(f.T, f.count, nodes, settings...)
	f.Cleanup(w.close)
	return w
}

// cost is one measure of an operation.
type cost struct {
	name  string
	value float64
	// slack is an increase per operation that is accepted whatever the ratio, so that a value
	// near zero does not fail because of a timer or a pool refill.
	slack float64
}

// totals waits until all goroutines are blocked and returns the running totals.
func (f *fixture) totals() []cost {
	synctest.Wait()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	c := f.count
	totals := []cost{
		{"allocations", float64(m.Mallocs), 5},
		{"allocated bytes", float64(m.TotalAlloc), 1024},
		{"network calls", float64(c.reads.Load() + c.writes.Load()), 1},
		{"network bytes", float64(c.bytesOut.Load()), 64},
		{"disk calls", float64(c.diskCalls.Load()), 1},
		{"disk bytes", float64(c.diskBytes.Load() + c.diskBytesRead.Load()), 512},
	}
	if testing.CoverMode() == "atomic" {
		totals = append(totals, cost{"code blocks", float64(executedBlocks()), 20})
	}
	if f.visits != nil {
		totals = append(totals, cost{"visits", float64(f.visits()), 1})
	}
	return totals
}

// measure returns the costs of one operation at a size.
func (g growth) measure(t *testing.T, size int) (costs []cost) {
	runs := cmp.Or(g.runs, 20)
	// Each processor has its own buffer pools, so a goroutine that migrates would allocate again.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, count: new(count)}
		operation := g.prepare(f, size)
		synctest.Wait() // background work that prepare started must not be counted
		// Garbage collections empty the buffer pools, whose refills count as allocations. Two of them
		// give both sizes empty pools, whenever the last one ran, and no other may follow.
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		runtime.GC()
		runtime.GC()
		operation(0)
		before := f.totals()
		for i := range runs {
			operation(i + 1)
		}
		costs = f.totals()
		for i := range costs {
			costs[i].value = (costs[i].value - before[i].value) / float64(runs)
		}
	})
	return costs
}

// compare measures both sizes. It returns a table of all costs, and the names of those that grew
// by more than maxRatio.
func (g growth) compare(t *testing.T) (table string, exceeded []string) {
	small, large := g.measure(t, g.small), g.measure(t, g.large)
	table = fmt.Sprintf("%-16s %12d %12d", "size", g.small, g.large)
	for i, s := range small {
		table += fmt.Sprintf("\n%-16s %12.1f %12.1f", s.name, s.value, large[i].value)
		if large[i].value > s.value*cmp.Or(g.maxRatio, 2)+s.slack {
			exceeded = append(exceeded, s.name)
		}
	}
	return table, exceeded
}

// check fails the test if a cost grows by more than maxRatio. With -v it prints all costs.
func (g growth) check(t *testing.T) {
	t.Helper()
	table, exceeded := g.compare(t)
	t.Logf("cost per operation:\n%s", table)
	if len(exceeded) > 0 {
		t.Errorf("%s per operation grew more than %g times from size %d to %d",
			strings.Join(exceeded, ", "), cmp.Or(g.maxRatio, 2), g.small, g.large)
	}
}

func TestGrowthOfMetadataRequestWithOtherTopics(t *testing.T) {
	growth{small: 30, large: 300, prepare: func(f *fixture, size int) func(int) {
		w := f.cluster(1)
		create, created := kmsg.NewPtrCreateTopicsRequest(), new(kmsg.CreateTopicsResponse)
		create.Version, create.TimeoutMillis = 4, 10_000
		for i := range size {
			create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{
				Topic: fmt.Sprint("topic-", i), NumPartitions: 1, ReplicationFactor: 1,
			})
		}
		w.ask(create, created)
		return func(i int) {
			req, resp := kmsg.NewPtrMetadataRequest(), new(kmsg.MetadataResponse)
			req.Version, req.Topics = 8, []kmsg.MetadataRequestTopic{{Topic: &create.Topics[i].Topic}}
			w.ask(req, resp)
			if code := resp.Topics[0].ErrorCode; code != 0 {
				f.Fatalf("metadata of topic-%d: got error code %d, want 0", i, code)
			}
		}
	}}.check(t)
}

// TestGrowthHarnessDetectsLinearCost proves that the harness can fail.
func TestGrowthHarnessDetectsLinearCost(t *testing.T) {
	table, exceeded := growth{small: 1000, large: 10_000, prepare: func(f *fixture, size int) func(int) {
		var visited int64
		f.visits = func() int64 { return visited }
		return func(int) { visited += int64(len(make([]int64, size))) }
	}}.compare(t)
	if got, want := strings.Join(exceeded, ", "), "allocated bytes, visits"; got != want {
		t.Errorf("costs reported as growing: got %q, want %q\n%s", got, want, table)
	}
}
