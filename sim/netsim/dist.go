package netsim

import (
	"math/bits"
	"math/rand/v2"
	"time"
)

// Dist is a distribution of delays: Base, plus an exponential delay with mean Mean, plus Tail with
// a probability of TailPPM parts per million (which makes it bimodal). The zero value is no delay.
//
// Sampling uses only integer arithmetic, so it gives the same results on every machine.
type Dist struct {
	Base    time.Duration
	Mean    time.Duration
	Tail    time.Duration
	TailPPM uint32
}

// Constant returns a distribution that is always d.
func Constant(d time.Duration) Dist { return Dist{Base: d} }

// Exponential returns base plus an exponential distribution with the given mean.
func Exponential(base, mean time.Duration) Dist { return Dist{Base: base, Mean: mean} }

// Bimodal returns a distribution that is base+tail with a probability of tailPPM parts per million,
// and otherwise base.
func Bimodal(base, tail time.Duration, tailPPM uint32) Dist {
	return Dist{Base: base, Tail: tail, TailPPM: tailPPM}
}

// Sample returns a random delay.
func (d Dist) Sample(rng *rand.Rand) time.Duration {
	delay := d.Base
	if d.Mean > 0 {
		delay += exponential(rng, d.Mean)
	}
	if d.TailPPM > 0 && rng.Uint32N(million) < d.TailPPM {
		delay += d.Tail
	}
	return delay
}

const million = 1_000_000

// exponential samples a piecewise uniform approximation of an exponential distribution: the number
// of half-lives is geometric, and the position within one is uniform. Its mean is 4% too high,
// which does not matter for testing a broker.
func exponential(rng *rand.Rand, mean time.Duration) time.Duration {
	const ln2 = 2977044472 // ln 2 in 32 fractional bits
	word := rng.Uint64()
	halvings := uint64(bits.LeadingZeros32(uint32(word>>32) | 1))
	units := halvings<<32 | word&0xffffffff // 32 fractional bits
	hi, lo := bits.Mul64(units, ln2)        // hi is the integer part, lo the fraction
	tail, _ := bits.Mul64(lo, uint64(mean))
	return time.Duration(hi*uint64(mean) + tail)
}
