package capacity

import "slices"

// A Turn is one round on one side of a comparison. Rounds count from 1.
type Turn struct {
	Side  string
	Round int
}

// Turns returns the turns that are left, in alternation. A round that is not done on one side is repeated on
// all, because a ratio needs them in one run. The sides in again are measured regardless, and without the
// others.
func Turns(sides, again []string, rounds int, isDone func(Turn) bool) (turns []Turn) {
	for round := 1; round <= rounds; round++ {
		incomplete := slices.ContainsFunc(sides, func(side string) bool { return !slices.Contains(again, side) && !isDone(Turn{side, round}) })
		for _, side := range sides {
			if incomplete || slices.Contains(again, side) {
				turns = append(turns, Turn{side, round})
			}
		}
	}
	return turns
}

// A Round describes how a turn was measured.
type Round struct {
	Turn
	// Run identifies the invocation that measured it.
	Run    string
	Warmup *Warmup
	// Cold is set if a warm-up would defeat the measurement, as for the time that a start takes.
	Cold, Failed, Disturbed bool
	// LimitedBy names what ended a search, unless the side itself did.
	LimitedBy string
}

// NoRatio returns why the rounds of two sides must not have a ratio, or "" if they may.
func NoRatio(first, second []Round) string {
	if !alternated(first, second) {
		return "the sides did not alternate in one run"
	}
	for _, round := range slices.Concat(first, second) {
		switch {
		case round.Failed:
			return "a round failed"
		case round.Disturbed:
			return "a round was disturbed"
		case round.LimitedBy != "":
			return round.LimitedBy + " limited " + round.Side
		case round.Cold:
		case round.Warmup == nil:
			return "there was no warm-up"
		case !round.Warmup.Settled:
			return "the warm-up of " + round.Side + " did not settle"
		}
	}
	return ""
}

// alternated reports whether two sides have the same rounds, each from the same run.
func alternated(first, second []Round) bool {
	return first != nil && slices.EqualFunc(first, second, func(a, b Round) bool { return a.Round == b.Round && a.Run == b.Run })
}
