package markers

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/txn"
)

// checkRemaining checks that d.remaining is not negative, and is zero only if every partition has
// its marker or needs none. d.mu must be held.
func (d *delivery) checkRemaining() error {
	if d.remaining < 0 {
		return invariant.Violated("txn/markers-counted", "%d markers remain of %+v", d.remaining, d.ending)
	}
	if d.remaining > 0 || d.abandoned || !invariant.Expensive() {
		return nil
	}
	for _, p := range d.ending.Partitions {
		if !d.settled[p] {
			return invariant.Violated("txn/markers-written", "%v has not confirmed its marker of %+v", p, d.ending)
		}
	}
	return nil
}

// noteSettled notes that a partition has its marker or needs none.
func (d *delivery) noteSettled(p txn.Partition) {
	if !invariant.Expensive() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.settled == nil {
		d.settled = map[txn.Partition]bool{}
	}
	d.settled[p] = true
}

// noteResponse calls noteSettled for each partition whose error code shows that it has its marker
// or needs none.
func (d *delivery) noteResponse(codes map[txn.Partition]int16) {
	if !invariant.Expensive() {
		return
	}
	for _, p := range d.ending.Partitions {
		if code, ok := codes[p]; ok && (code == 0 || code == kerr.InvalidProducerEpoch.Code || code == kerr.UnsupportedForMessageFormat.Code) {
			d.noteSettled(p)
		}
	}
}

// checkMarker checks that the encoded marker m has the same producer, outcome and partitions as p.
func (p nodeBatch) checkMarker(m *kmsg.WriteTxnMarkersRequestMarker) error {
	if !invariant.Expensive() {
		return nil
	}
	e, n := p.ending, 0
	same := m.ProducerID == e.ProducerID && m.ProducerEpoch == e.ProducerEpoch && m.Committed == e.Committed &&
		m.CoordinatorEpoch == e.CoordinatorEpoch && (m.TransactionVersion >= 2) == e.Bumped
	for _, topic := range m.Topics {
		for _, index := range topic.Partitions {
			same = same && n < len(p.partitions) && p.partitions[n] == txn.Partition{Topic: topic.Topic, Index: index}
			n++
		}
	}
	if !same || n != len(p.partitions) {
		return invariant.Violated("txn/marker-request", "sending %+v for %v of %+v", *m, p.partitions, e)
	}
	return nil
}
