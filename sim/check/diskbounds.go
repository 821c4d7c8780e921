package check

import (
	"time"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
)

// readsPerSentByte is how often a fetch may read what it returns: for the digest, for the checksums,
// and to send it.
const readsPerSentByte = 3

// readBalance compares a node's cache misses with what it sends.
type readBalance struct {
	missed int64 // bytes so far
	// excess is the part of missed that no later send explains. Earlier sends earn no credit, which
	// would hide a scan.
	excess int64
}

// CheckReads checks chaos.DiskBounds.ReadBytes when a broker sends some bytes. It reports each node once.
func (v *View) CheckReads(at clock.Time, node string, misses disksim.Misses, sent int) {
	b, bound := v.reads[node], v.Plan.DiskBounds.ReadBytes
	if b.excess > bound {
		return
	}
	if v.inFaultPhase(at) {
		b.excess = max(b.excess+misses.Bytes-b.missed-readsPerSentByte*int64(sent), 0)
	}
	b.missed = misses.Bytes
	v.reads[node] = b
	if b.excess > bound {
		v.violate("reads-unbounded", at, "%s has read %d bytes more from its disk than its responses explain, last from %s; the plan allows %d", node, b.excess, misses.LastFile, bound)
	}
}

// CheckWriteLatency checks chaos.DiskBounds.WriteLatency at the end of a run. It reports the first
// write that exceeds it.
func (v *View) CheckWriteLatency(now clock.Time, table *history.Table) {
	bound := v.Plan.DiskBounds.WriteLatency.D()
	if bound == 0 {
		return
	}
	for _, s := range table.Sends {
		if !v.inFaultPhase(clock.Time(s.Invoked)) || v.Plan.Schedule.SlowsTopic(s.Asked.Topic) {
			continue
		}
		v.Ledger.Examined("writes-held-up")
		if !s.Ended {
			s.Done = int64(now)
		}
		if took := time.Duration(s.Done - s.Invoked); took > bound {
			v.violate("writes-held-up", clock.Time(s.Invoked).Add(bound), "a write of %s to %s, whose files are not slow, took %v; the plan allows %v", s.Process, s.Asked.Topic, took, bound)
			return
		}
	}
}

func (v *View) inFaultPhase(at clock.Time) bool {
	return at >= clock.Time(v.Plan.Phases.Calm) && at < clock.Time(v.Plan.Phases.FaultsEnd())
}
