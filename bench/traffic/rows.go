package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/bench"
	"odradek/bench/internal/jit"
	"odradek/chaos"
)

const (
	tlsRow, retentionRow, backlogRow, searchRow = "tls", "retention", "backlog", "highest-rate"
	durableRow, zonesRow                        = "durable", "zones"
)

// The rows run in this order. The kill is last, because it leaves a JVM that is not warm. The
// zones row then runs on clusters of its own.
var (
	fixedRows = []string{"bursts", durableRow, "4-producers", "50-producers", tlsRow, "fan-out", "transactions", "zstd", "lz4", retentionRow, backlogRow, "keyed", zonesRow}
	faultRows = []string{"leader-pause", "leader-kill"}
	allRows   = slices.Concat(fixedRows, []string{searchRow}, faultRows)
	// defaultRows take about 20 minutes.
	defaultRows = []string{"bursts", durableRow, "50-producers", "transactions", "zstd", zonesRow, "leader-kill"}
	// mixedRows together use most of the code that the rows need.
	mixedRows = []string{"4-producers", tlsRow, "fan-out", "transactions", "zstd"}
)

const (
	// roundSeconds is how long a round measures a fixed rate, after the preset's lead-in.
	roundSeconds = 8
	// faultMargin is how long the producer runs before and after a fault.
	faultMargin = chaos.Duration(4 * time.Second)
	// otherLoadMax limits trial.OtherLoad. On two cores, an idle Kafka cluster alone causes up to 0.1,
	// and the durable row on Kafka up to 0.15.
	otherLoadMax = 0.2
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
	case row == zonesRow:
		preset = "transactions"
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
	// OtherLoad is the share of all cores that was used by anything but the measured brokers and
	// their clients. It includes the idle clusters, the kernel's threads and stolen time.
	OtherLoad float64 `json:"other_load"`
	// BareCores is the result of bareCores, after a trial of the durable row on odradek.
	BareCores float64 `json:"bare_cores,omitempty"`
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

// warmUp prepares a new cluster for its first cell. It runs the mixed rows concurrently, each at half
// of its rate. A cluster of the zones row runs only that row, for less time at a higher rate.
func (o *options) warmUp(ctx context.Context, c *cluster, first cell) error {
	rows, rateFactor, seconds := mixedRows, 0.5, o.warmupSeconds
	if first.side != kafka {
		seconds = nativeWarmupSeconds
	}
	if first.row == zonesRow {
		rows, rateFactor, seconds = []string{zonesRow}, 4, seconds/2
	}
	all, ctx := errgroup.WithContext(ctx)
	for _, row := range rows {
		w := workloadOf(row).Scaled(o.scale * rateFactor)
		w.LeadInSeconds, w.Seconds = 0, seconds*o.scale
		all.Go(func() error { return c.load(ctx, w) })
	}
	return all.Wait()
}

// measureCell returns the one trial of a cell, or a trial per rate of the search.
func (o *options) measureCell(ctx context.Context, c *cluster, at cell) (trials []trial, err error) {
	w := workloadOf(at.row).Scaled(o.scale)
	w.Seconds = roundSeconds * o.scale
	run := func() (trial, error) { return o.runTrial(ctx, c, w) }
	if at.row != searchRow {
		t, err := o.repeat(run, func(t trial) bool { return t.settled() || at.round > 0 })
		if err == nil && at.row == durableRow && at.side == odradek {
			t.BareCores, err = bareCores(ctx, c.dir, w)
		}
		return []trial{t}, err
	}
	err = searchRates(w.Rate, func(rate int) (bool, error) {
		w.Rate = rate
		t, err := o.repeat(run, func(t trial) bool { return t.sustained() || t.settled() })
		trials = append(trials, t)
		return err == nil && t.sustained(), err
	})
	return trials, err
}

// repeat runs trials until one is undisturbed and final, or no tries are left. It fails if the last
// trial was disturbed.
func (o *options) repeat(run func() (trial, error), final func(trial) bool) (t trial, err error) {
	for range o.tries {
		if t, err = run(); err != nil || t.OtherLoad <= otherLoadMax && final(t) {
			return t, err
		}
	}
	if t.OtherLoad > otherLoadMax {
		err = fmt.Errorf("disturbed by other load of %.0f %%", 100*t.OtherLoad)
	}
	return t, err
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
	// The previous trial's cluster may still be deleting its topic, or compiling.
	if _, err := c.script("idle"); err != nil {
		return t, err
	}
	target, err := c.target(ctx, w.Name == tlsRow)
	if err != nil {
		return t, err
	}
	if slices.Contains(faultRows, w.Name) {
		return o.runFault(ctx, c, w, target)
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
	t.OtherLoad = otherLoad(t.Produce, t.Produce.Broker.CPUSeconds)
	fmt.Printf("  rate=%d rate_missed=%t cores=%.3f p99_ms=%.1f compiler_share=%.2f settled=%t other_load=%.2f\n",
		w.Rate, t.RateMissed, t.cores(), t.latency().P99, t.CompilerShare, t.settled(), t.OtherLoad)
	return t, nil
}

func otherLoad(p bench.Part, brokerSeconds float64) float64 {
	return max(p.Busy-(brokerSeconds+p.Client)/p.Seconds/float64(p.Cores), 0)
}

// runFault samples the brokers' CPU time during the run, because that of a killed process can't be
// read afterwards.
func (o *options) runFault(ctx context.Context, c *cluster, w bench.Workload, target bench.Options) (t trial, err error) {
	if target.Trouble, err = o.faultsOf(w.Name); err != nil {
		return t, err
	}
	var brokerSeconds float64
	latest := map[int]float64{}
	sample := func(pids []int) {
		for _, pid := range pids {
			if usage, err := bench.UsageOf([]int{pid}); err == nil {
				brokerSeconds += usage.CPUSeconds - latest[pid]
				latest[pid] = usage.CPUSeconds
			}
		}
	}
	sample(target.PIDs)
	before := brokerSeconds
	target.Progress = func(bench.Progress) { sample(target.PIDs) }
	w.LeadInSeconds = 0 // The time before the fault serves that purpose.
	if t.Result, err = w.Run(ctx, target); err != nil {
		return t, err
	}
	restarted, err := c.target(ctx, false)
	sample(restarted.PIDs)
	t.OtherLoad = otherLoad(t.Produce, brokerSeconds-before)
	return t, err
}

func (o *options) faultsOf(row string) (*bench.Trouble, error) {
	faults, err := bench.NamedTrouble(row)
	if err != nil {
		return nil, err
	}
	faults.Schedule[0].At, faults.After = faultMargin, faultMargin
	for _, d := range []*chaos.Duration{&faults.Schedule[0].At, &faults.Schedule[0].For, &faults.After} {
		*d = chaos.Duration(float64(*d) * o.scale)
	}
	return &faults, nil
}
