package check

import (
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

const (
	// kafkaHeartbeatInterval is how much of a session may already have passed when a fault starts.
	kafkaHeartbeatInterval = 2 * time.Second
	// deliveryTime is how long an acknowledgement may take to reach its client.
	deliveryTime = time.Second
)

// CheckAcksOne checks that no record with acks=1 is lost that Kafka would keep. It applies to plans with
// chaos.Plan.ResumeWithin and a single fault that leaves the nodes running and their disks intact.
//
// Kafka then replaces a leader only if the fault outlasts its session. Unlike Kafka, a leader must also
// acknowledge nothing that it then loses once its session has expired.
func (v *View) CheckAcksOne(table *history.Table) {
	if v.Plan.ResumeWithin == 0 || len(v.Plan.Schedule) != 1 || len(v.Plan.Reassignments)+len(v.Plan.Operations) > 0 {
		return
	}
	f, session := v.Plan.Schedule[0], v.Plan.Cluster.SessionTimeout()
	var expiry int64 // records that were acknowledged before it may be lost
	switch {
	case f.Kind == chaos.SlowLink && f.Params.BytesPerSecond == 0 && f.Params.Delay != nil && f.Params.Delay.Mean.D() < deliveryTime/2:
	case f.Kind == chaos.BlockPort, f.Kind == chaos.HungDisk:
	case f.Kind == chaos.Pause, f.Kind == chaos.Isolate && !f.Params.Clients:
		if f.For.D() >= session-kafkaHeartbeatInterval {
			expiry = int64(f.At.D() + session + deliveryTime)
		}
	default:
		return
	}
	read := valuesRead(table)
	for i := range table.Sends {
		s := &table.Sends[i]
		if s.Acks != history.AcksOne || !s.Acknowledged() {
			continue
		}
		v.Ledger.Examined("needless-loss")
		p, _ := s.Place()
		if value, ok := read[place{p, s.Offset}]; ok && value != s.Value && s.Done >= expiry {
			v.violate("needless-loss", clock.Time(s.Done), "%s: %q was acknowledged at offset %d, which now holds %q; its leader was replaced early, or acknowledged it after its session",
				p, table.Value(s.Value), s.Offset, table.Value(value))
			return
		}
	}
}

type place struct {
	history.Partition
	offset int64
}

// valuesRead returns the value that consumers have read at each offset.
func valuesRead(table *history.Table) map[place]history.ValueID {
	read := map[place]history.ValueID{}
	for _, step := range table.Reads {
		for i, value := range step.Values {
			read[place{step.Partition, step.Offset + int64(i)}] = value
		}
	}
	return read
}
