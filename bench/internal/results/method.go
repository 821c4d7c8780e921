package results

import (
	"fmt"
	"math"
	"slices"
)

// A Turn is one round of a row on one side.
type Turn struct {
	Row, Side string
	Round     int
}

// Plan returns the turns that a row still needs, in alternation, and removes the results that they
// replace. A saved result counts if it is complete and undisturbed, and if it was measured as now
// would measure it. A round that lacks one side is repeated on all, because a ratio needs them in one
// run. The sides in again are measured regardless, and without the others.
func (r *Report) Plan(name string, sides, again []string, rounds int, now Run) (turns []Turn) {
	row := r.Row(name)
	for round := 1; round <= rounds; round++ {
		incomplete := slices.ContainsFunc(sides, func(side string) bool {
			return !slices.Contains(again, side) && !slices.ContainsFunc(row.Of(side), func(saved Result) bool {
				then := r.Runs[saved.Run]
				return saved.Round == round && saved.Error == "" && saved.Disturbed == "" &&
					then.Machine == now.Machine && then.Settings == now.Settings && then.Versions[side] == now.Versions[side]
			})
		})
		for _, side := range sides {
			if incomplete || slices.Contains(again, side) {
				turns = append(turns, Turn{name, side, round})
			}
		}
	}
	row.Results = slices.DeleteFunc(row.Results, func(saved Result) bool {
		surplus := slices.Contains(sides, saved.Side) && saved.Round > rounds
		return surplus || slices.Contains(turns, Turn{name, saved.Side, saved.Round})
	})
	return turns
}

// A Window is one interval of a warm-up. All times are in seconds.
type Window struct {
	Seconds float64
	Work    float64 // in any unit, such as records or requests
	CPU     float64 // of all nodes; 0 if it is unknown
	// Compiler is the part of CPU that JIT compilers used, and CompilerWait is how long those of an
	// average node waited for a core.
	Compiler, CompilerWait float64
}

// A Warmup is the outcome of a warm-up.
type Warmup struct {
	Seconds float64 `json:"seconds"`
	Settled bool    `json:"settled"`
}

const (
	// driftMax is how much the CPU time per unit of work may differ between two pairs of windows.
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
			*p = Window{p.Seconds + each.Seconds, p.Work + each.Work, p.CPU + each.CPU, p.Compiler + each.Compiler, p.CompilerWait + each.CompilerWait}
		}
	}
	last, before := pairs[0], pairs[1]
	drift := (last.CPU/last.Work)/(before.CPU/before.Work) - 1 // NaN or infinite without CPU times or work
	w.Settled = len(windows) >= 4 && math.Abs(drift) <= driftMax &&
		last.Compiler <= compilerShareMax*last.CPU && last.CompilerWait <= compilerWaitMax*last.Seconds
	return w
}

const (
	// otherLoadMax limits the share of all cores that other programs use during a round.
	otherLoadMax = 0.15
	// rereadBytesMax allows for the first use of a library, and for appends to evicted pages.
	rereadBytesMax = 16 << 20
)

// Disturbance returns why a round has to be repeated, or "". otherLoad is the share of all cores that
// other programs used, and rereadBytes is what the round read from disk although it had written it.
func Disturbance(otherLoad, rereadBytes float64) string {
	switch {
	case otherLoad > otherLoadMax:
		return fmt.Sprintf("other programs used %.0f %% of the cores", 100*otherLoad)
	case rereadBytes > rereadBytesMax:
		return fmt.Sprintf("%.0f MiB of evicted data were read again", rereadBytes/(1<<20))
	}
	return ""
}

// NoRatio returns why two sides of a row must not have a ratio, or "" if they may.
func (row *Row) NoRatio(first, second string) string {
	if !row.alternated(first, second) {
		return "the sides did not alternate in one run"
	}
	for _, result := range slices.Concat(row.Of(first), row.Of(second)) {
		switch {
		case result.Error != "":
			return "a round failed"
		case result.Disturbed != "":
			return "a round was disturbed"
		case result.Cold:
		case result.Warmup == nil:
			return "there was no warm-up"
		case !result.Warmup.Settled:
			return "the warm-up of " + title(result.Side) + " did not settle"
		}
	}
	return ""
}

// alternated reports whether two sides have the same rounds, each from the same run.
func (row *Row) alternated(first, second string) bool {
	return row.Of(first) != nil && slices.EqualFunc(row.Of(first), row.Of(second), func(a, b Result) bool { return a.Round == b.Round && a.Run == b.Run })
}
