//go:build linux

package main

import (
	"cmp"
	"fmt"
	"time"

	"odradek/bench/capacity"
	"odradek/bench/internal/results"
)

// windowMin is the shortest window of a warm-up.
const windowMin = 2 * time.Second

// warmUp repeats a step, which returns the units of work that it has done, until the brokers' CPU
// time per unit has settled or WARMUP_MAX has passed. A new cluster's first warm-up also lasts at
// least WARMUP. Later rounds continue the same warm-up, unless a node was restarted.
func (r *run) warmUp(step func() (work float64)) {
	if r.result.Cold {
		return
	}
	least := 0.0
	if r.warmups == nil && (r.cluster.side.isKafka() || r.given["WARMUP"]) {
		least = r.number("WARMUP") * r.scale
	}
	most := max(least, r.number("WARMUP_MAX")*r.scale)
	if !r.knowsCPU() {
		most = least
	}
	if r.warmups == nil {
		r.warmups = map[string][]capacity.Window{}
	}
	r.warmUps++
	key := fmt.Sprint(r.row.name, r.warmUps, r.pids)
	w := capacity.Judge(r.warmups[key])
	for w.Continues(least, most) {
		var work float64
		before := r.usage()
		r.repeat(windowMin, func() { work += step() })
		window := r.usage().since(before, work)
		r.warmups[key] = append(r.warmups[key], window)
		w = capacity.Judge(r.warmups[key])
		if r.knowsCPU() {
			fmt.Printf("  warm-up, %.0f s: %s µs of CPU per unit, %.0f %% of it for the JIT compiler\n",
				w.Seconds, results.Number(1e6*window.CPU/work), 100*window.Compiler/cmp.Or(window.CPU, 1))
		} else {
			fmt.Printf("  warm-up, %.0f s: the CPU time is unknown\n", w.Seconds)
		}
	}
	r.addWarmup(w)
	r.startWatch()
}

// warmUpCalls is warmUp for an operation that is one unit of work.
func (r *run) warmUpCalls(operation func()) {
	r.warmUp(func() float64 {
		operation()
		return 1
	})
}

// addWarmup records a warm-up. A round with several counts as settled if all are.
func (r *run) addWarmup(w capacity.Warmup) {
	if earlier := r.result.Warmup; earlier != nil {
		w = capacity.Warmup{Seconds: earlier.Seconds + w.Seconds, Settled: earlier.Settled && w.Settled}
	}
	r.result.Warmup = &w
}
