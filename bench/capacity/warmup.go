package capacity

import "math"

// A Window is one interval of a warm-up. All times are in seconds.
type Window struct {
	Seconds float64
	Work    float64 // in any unit, such as records or requests
	CPU     float64 // of all nodes; 0 if it is unknown
	// Compiler is the part of CPU that JIT compilers used, and CompilerWait is how long those of an
	// average node waited for a core.
	Compiler, CompilerWait float64
	// Latency is the median latency of a fixed load, or 0. It is judged if CPU is unknown.
	Latency float64
}

// A Warmup is the outcome of a warm-up.
type Warmup struct {
	Seconds float64 `json:"seconds"`
	Settled bool    `json:"settled"`
}

const (
	// driftMax is how much the CPU time per unit of work may differ between two pairs of windows, and
	// likewise the latency.
	driftMax = 0.1
	// compilerShareMax limits the JIT compiler's share of the CPU time. A constant total alone proves
	// nothing, because the compiler stays busy for minutes.
	compilerShareMax = 0.05
	// compilerWaitMax limits the compiler's wait per second. On a saturated machine, a compiler with
	// much work left gets only a small share of the CPU.
	compilerWaitMax = 0.25
)

// Judge returns the outcome of a warm-up that ends after these windows. It has settled if the last
// two windows cost as much per unit of work as the two before, and the compiler was mostly idle.
func Judge(windows []Window) (w Warmup) {
	var pairs [2]Window // the last pair is first
	for i, each := range windows {
		w.Seconds += each.Seconds
		if age := len(windows) - 1 - i; age < 4 {
			p := &pairs[age/2]
			*p = Window{p.Seconds + each.Seconds, p.Work + each.Work, p.CPU + each.CPU, p.Compiler + each.Compiler, p.CompilerWait + each.CompilerWait, p.Latency + each.Latency}
		}
	}
	last, before := pairs[0], pairs[1]
	drift := (last.CPU/last.Work)/(before.CPU/before.Work) - 1 // NaN or infinite without CPU times or work
	if last.CPU == 0 {
		drift = last.Latency/before.Latency - 1
	}
	w.Settled = len(windows) >= 4 && math.Abs(drift) <= driftMax &&
		last.Compiler <= compilerShareMax*last.CPU && last.CompilerWait <= compilerWaitMax*last.Seconds
	return w
}

// Continues reports whether a warm-up needs another window. It lasts at least least seconds, and then until it
// has settled, or most seconds have passed.
func (w Warmup) Continues(least, most float64) bool {
	return w.Seconds == 0 || w.Seconds < least || !w.Settled && w.Seconds < most
}
