package sim

import "odradek/sim/host"

// collectCoverage reads the coverage counters of a broker process before its memory is freed.
func (r *run) collectCoverage(n *host.Node, memory []byte) {
	if r.target.IsBroker(n) || n == r.conformance.broker {
		r.covered.Take(memory)
	}
}
