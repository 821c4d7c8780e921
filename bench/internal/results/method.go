package results

import (
	"fmt"
	"slices"

	"odradek/bench/capacity"
)

// A Turn is one round of a row on one side.
type Turn struct {
	Row, Side string
	Round     int
}

// Plan returns the turns that a row still needs, as [capacity.Turns] orders them, and removes the results
// that they replace. A saved result counts if it is complete and undisturbed, and if it was measured as now
// would measure it.
func (r *Report) Plan(name string, sides, again []string, rounds int, now Run) (turns []Turn) {
	row := r.Row(name)
	isSaved := func(turn capacity.Turn) bool {
		return slices.ContainsFunc(row.Of(turn.Side), func(saved Result) bool {
			then := r.Runs[saved.Run]
			return saved.Round == turn.Round && saved.Error == "" && saved.Disturbed == "" &&
				then.Machine == now.Machine && then.Settings == now.Settings && then.Versions[turn.Side] == now.Versions[turn.Side]
		})
	}
	for _, turn := range capacity.Turns(sides, again, rounds, isSaved) {
		turns = append(turns, Turn{name, turn.Side, turn.Round})
	}
	row.Results = slices.DeleteFunc(row.Results, func(saved Result) bool {
		surplus := slices.Contains(sides, saved.Side) && saved.Round > rounds
		return surplus || slices.Contains(turns, Turn{name, saved.Side, saved.Round})
	})
	return turns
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
	return capacity.NoRatio(row.rounds(first), row.rounds(second))
}

// rounds returns how each round of a side was measured.
func (row *Row) rounds(side string) (rounds []capacity.Round) {
	for _, r := range row.Of(side) {
		rounds = append(rounds, capacity.Round{
			Turn: capacity.Turn{Side: title(side), Round: r.Round}, Run: r.Run,
			Cold: r.Cold, Warmup: r.Warmup, Failed: r.Error != "", Disturbed: r.Disturbed != "",
		})
	}
	return rounds
}
