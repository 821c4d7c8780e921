package host

import (
	"math/rand/v2"

	"odradek/sim/trace"
)

// A source is the state of a generator that Simulation.Generator has returned.
type source struct {
	name  string
	state *rand.PCG
}

// Reseed gives every existing and future generator a new sequence, which depends on the seed and on
// label. That changes network and disk latencies, the blocks that a power loss discards, wake-up
// delays, and the random bytes that guests request. Generators inside a running guest keep their
// state.
func (sim *Simulation) Reseed(label string) {
	sim.Note("reseed", label)
	sim.config.Seed ^= trace.SumString(label)
	for _, s := range sim.sources {
		s.state.Seed(sim.config.Seed, trace.SumString(s.name))
	}
}
