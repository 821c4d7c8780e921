package chaos

import (
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// Stream returns a random generator for one purpose, derived from the seed. Streams are
// independent, so a change to the fault generators does not change a seed's workload.
func Stream(seed uint64, purpose string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(purpose))
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// An option is a value with its weight in a random choice.
type option[T any] struct {
	value  T
	weight int
}

func weighted[T any](r *rand.Rand, choices []option[T]) T {
	sum := 0
	for _, c := range choices {
		sum += c.weight
	}
	n := r.IntN(sum)
	for _, c := range choices {
		if n -= c.weight; n < 0 {
			return c.value
		}
	}
	panic("chaos: weights do not add up")
}

// pick returns one of the values at random.
func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// between returns a random integer in [low, high].
func between(r *rand.Rand, low, high int) int { return low + r.IntN(high-low+1) }

func span(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)))
}

// exponential returns an exponentially distributed duration, in whole milliseconds to keep plans
// readable.
func exponential(r *rand.Rand, mean, cutoff time.Duration) Duration {
	d := min(time.Duration(r.ExpFloat64()*float64(mean)), cutoff)
	return Duration(d.Truncate(time.Millisecond))
}
