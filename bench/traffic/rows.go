package main

import (
	"context"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"odradek/bench"
	"odradek/bench/internal/jit"
	"odradek/chaos"
)

const tlsRow, retentionRow, backlogRow, searchRow = "tls", "retention", "backlog", "highest-rate"

// The rows run in this order. The kill is last, because it leaves a JVM that is not warm.
var (
	fixedRows = []string{"4-producers", "50-producers", tlsRow, "fan-out", "transactions", "zstd", "lz4", retentionRow, backlogRow, "keyed"}
	faultRows = []string{"leader-pause", "leader-kill"}
	allRows   = slices.Concat(fixedRows, []string{searchRow}, faultRows)
	// mixedRows together use most of the code that the rows need.
	mixedRows = []string{"4-producers", tlsRow, "fan-out", "transactions", "zstd"}
)

const (
	// compilerShareMax is the JIT compiler's share of the brokers' CPU time up to which their CPU
	// use counts as settled. A constant total proves nothing: the compiler stays busy for minutes.
	compilerShareMax = 0.1
	// compilerWaitMax limits trial.CompilerWait. On a saturated machine, a compiler with much work
	// left gets only a small share of the CPU.
	compilerWaitMax = 0.25
	// latencyMsMax is the limit for the end-to-end p99 in the search for the highest rate.
	latencyMsMax = 100
	// searchPrecision is the ratio of a failed to a sustained rate at which the search stops.
	searchPrecision = 1.2
)

// workloadOf returns the preset of a row, under the row's name.
func workloadOf(row string) bench.Workload {
	preset := row
	switch {
	case row == tlsRow:
		preset = "50-producers"
	case row == searchRow:
		preset = "keyed"
	case slices.Contains(faultRows, row):
		preset = "failover"
	}
	w, err := bench.Preset("traffic-" + preset)
	if err != nil {
		panic(err) // The rows and the presets are both built in.
	}
	w.Name = row
	return w
}

// trial is one run of a workload.
type trial struct {
	*bench.Result
	// CompilerShare is the JIT compiler's share of the brokers' CPU time, from 0 to 1.
	CompilerShare float64 `json:"compiler_share"`
	// CompilerWait is the mean number of compiler threads per node that waited for a core.
	CompilerWait float64 `json:"compiler_wait"`
}

func (t trial) settled() bool {
	return t.CompilerShare <= compilerShareMax && t.CompilerWait <= compilerWaitMax
}

func (t trial) sustained() bool { return !t.RateMissed && t.EndToEndMs.P99 < latencyMsMax }
func (t trial) cores() float64  { return t.Produce.Broker.CPUSeconds / t.Produce.Seconds }

// latency is end to end, except with a backlog, whose age would hide the effect on the producers.
func (t trial) latency() bench.Percentiles {
	if t.Workload.BacklogSeconds > 0 {
		return t.ProduceMs
	}
	return t.EndToEndMs
}

// warmUp runs the mixed rows concurrently, each at half of its rate.
func (o *options) warmUp(ctx context.Context, c *cluster, seconds float64) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, row := range mixedRows {
		w := workloadOf(row).Scaled(o.scale / 2)
		w.LeadInSeconds, w.Seconds = 0, seconds*o.scale
		all.Go(func() error { return c.load(ctx, w) })
	}
	return all.Wait()
}

// measureRow returns the one trial of a row, or a trial per rate of the search.
func (o *options) measureRow(ctx context.Context, c *cluster, row string) (trials []trial, err error) {
	w := workloadOf(row).Scaled(o.scale)
	measure := func(final func(trial) bool) (t trial, err error) {
		for range o.tries {
			if t, err = o.runTrial(ctx, c, w); err != nil || final(t) {
				break
			}
		}
		trials = append(trials, t)
		return t, err
	}
	if row != searchRow {
		_, err = measure(trial.settled)
		return trials, err
	}
	w.Seconds /= 2
	err = searchRates(w.Rate, func(rate int) (bool, error) {
		w.Rate = rate
		t, err := measure(func(t trial) bool { return t.sustained() || t.settled() })
		return err == nil && t.sustained(), err
	})
	return trials, err
}

// searchRates triples the rate until it is not sustained, and then bisects. If the first rate fails,
// it tries down to a quarter of it.
func searchRates(first int, sustains func(rate int) (bool, error)) error {
	low, high := 0, 0
	for rate := first; rate > low && rate >= first/4; {
		ok, err := sustains(rate)
		if err != nil {
			return err
		}
		if ok {
			low = rate
		} else {
			high = rate
		}
		switch {
		case high == 0:
			rate *= 3
		case low == 0:
			rate /= 2
		case float64(high) <= searchPrecision*float64(low):
			return nil
		default:
			rate = int(math.Sqrt(float64(low) * float64(high)))
		}
	}
	return nil
}

func (o *options) runTrial(ctx context.Context, c *cluster, w bench.Workload) (t trial, err error) {
	target, err := c.target(ctx, w.Name == tlsRow)
	if err != nil {
		return t, err
	}
	if slices.Contains(faultRows, w.Name) {
		if target.Trouble, err = o.faultsOf(w.Name); err == nil {
			t.Result, err = w.Run(ctx, target)
		}
		return t, err
	}
	// Read the compiler's time only when the measurement starts and ends, because it costs a
	// system call for each of Kafka's threads.
	compilers := jit.Compilers{}
	var readings []jit.Times
	read := func() {
		var total jit.Times
		for _, pid := range target.PIDs {
			times := compilers.Read(pid)
			total.CPU += times.CPU
			total.Waiting += times.Waiting
		}
		readings = append(readings, total)
	}
	target.Progress = func(p bench.Progress) {
		if len(readings) == 0 && p.Took.Seconds() >= w.LeadInSeconds || len(readings) == 1 && p.Left == 0 {
			read()
		}
	}
	if t.Result, err = w.Run(ctx, target); err != nil {
		return t, err
	}
	if read(); len(readings) < 2 || t.Produce.Seconds == 0 || t.Produce.Broker.CPUSeconds == 0 {
		return t, fmt.Errorf("nothing was measured in the %g seconds after the lead-in", w.Seconds)
	}
	t.CompilerShare = (readings[1].CPU - readings[0].CPU).Seconds() / t.Produce.Broker.CPUSeconds
	t.CompilerWait = (readings[1].Waiting - readings[0].Waiting).Seconds() / w.Seconds / float64(len(target.PIDs))
	fmt.Printf("  rate=%d rate_missed=%t cores=%.3f p99_ms=%.1f compiler_share=%.2f settled=%t\n",
		w.Rate, t.RateMissed, t.cores(), t.latency().P99, t.CompilerShare, t.settled())
	return t, nil
}

func (o *options) faultsOf(row string) (*bench.Trouble, error) {
	faults, err := bench.NamedTrouble(row)
	if err != nil {
		return nil, err
	}
	for _, d := range []*chaos.Duration{&faults.Schedule[0].At, &faults.Schedule[0].For, &faults.After} {
		*d = chaos.Duration(float64(*d) * o.scale)
	}
	return &faults, nil
}
