//go:build linux

package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"

	"odradek/bench"
	"odradek/chaos"
)

// warmupRunSecondsMax limits the runs of a workload that make up its warm-up.
const warmupRunSecondsMax = 6

// A load is a workload, and how it reaches the cluster.
type load struct {
	bench.Workload
	tls      bool
	faults   *bench.Trouble
	progress func(bench.Progress)
}

// preset returns a built-in workload.
func preset(name string) load {
	w, err := bench.Preset(name)
	if err != nil {
		panic(err) // The rows and the presets are both built in.
	}
	return load{Workload: w}
}

// faultsNamed returns a built-in schedule of faults.
func faultsNamed(name string) *bench.Trouble {
	faults, err := bench.NamedTrouble(name)
	if err != nil {
		panic(err)
	}
	return &faults
}

// apply runs a workload once, on the cluster or on a bare process.
func (r *run) apply(l load) *bench.Result {
	if r.side.name == bare {
		batch, err := l.LimitBatchBytes()
		r.must(err)
		sink := exec.CommandContext(r.ctx, r.side.program, "bench", "sink", "--dir", r.workDir, "--batch-bytes", strconv.Itoa(batch))
		sink.Stderr = os.Stderr
		result, err := l.Limit(r.ctx, sink)
		r.must(err)
		return result
	}
	target := bench.Options{
		BootstrapServers: r.addresses(plainListener), PIDs: r.processes(), DataDirs: []string{r.dir},
		Control: r.control(), Trouble: l.faults, Progress: l.progress,
	}
	if l.tls {
		r.useTLS(&target)
	}
	result, err := l.Run(r.ctx, target)
	r.must(err)
	if l.faults != nil {
		r.connect()
	}
	return result
}

// applyUndisturbed runs one of a round's many workloads, and repeats only that one if it is disturbed.
// Over a whole round, a burst of other load would be averaged away, and harmless reads would add up.
func (r *run) applyUndisturbed(l load) *bench.Result {
	for try := 1; ; try++ {
		r.quiesce()
		r.watch.restart()
		result := r.apply(l)
		disturbed := r.watch.disturbance(r.row.fromDisk)
		if disturbed == "" || try >= int(r.number("TRIES")) {
			r.result.Disturbed = cmp.Or(r.result.Disturbed, disturbed)
			return result
		}
		fmt.Printf("  try %d at %d records/s was disturbed: %s\n", try, l.Rate, disturbed)
	}
}

// warmUpWith warms the side up with some workloads in turn, without their faults and delays.
func (r *run) warmUpWith(loads ...load) {
	r.warmUp(func() (records float64) {
		for _, l := range loads {
			l.faults, l.LeadInSeconds, l.WarmupSeconds, l.BacklogSeconds, l.ColdBacklog = nil, 0, 0, 0, false
			l.Seconds = min(l.Seconds, warmupRunSecondsMax)
			l.Workload = l.Scaled(r.scale)
			records += float64(r.apply(l).Produce.Records)
		}
		return records
	})
}

// measureLoad warms the side up with a workload, and then measures it.
func (r *run) measureLoad(l load) *bench.Result {
	r.warmUpWith(l)
	return r.measureWarm(l)
}

// measureWarm measures a workload on a side that is already warm.
func (r *run) measureWarm(l load) *bench.Result {
	l.Workload = l.Scaled(r.scale)
	if l.faults != nil {
		l.faults = scaledFaults(*l.faults, r.scale)
	}
	r.quiesce()
	result := r.apply(l)
	if result.Produce.Records == 0 {
		r.failf("nothing was measured in the %g seconds after the lead-in", l.Seconds)
	}
	if result.RateMissed && l.faults == nil {
		r.note("missed the rate: %.0f of %d records/s", result.Produce.PerSecond(), l.Rate)
	}
	r.saveDetails(result)
	return result
}

// scaledFaults returns a copy in which all times are multiplied by a factor.
func scaledFaults(t bench.Trouble, factor float64) *bench.Trouble {
	t.Schedule, t.Moves, t.Members = slices.Clone(t.Schedule), slices.Clone(t.Moves), slices.Clone(t.Members)
	times := []*chaos.Duration{&t.After}
	for i := range t.Schedule {
		times = append(times, &t.Schedule[i].At, &t.Schedule[i].For)
	}
	for i := range t.Moves {
		times = append(times, &t.Moves[i].At)
	}
	for i := range t.Members {
		times = append(times, &t.Members[i].At, &t.Members[i].For)
	}
	for _, d := range times {
		*d = chaos.Duration(float64(*d) * factor)
	}
	return &t
}
