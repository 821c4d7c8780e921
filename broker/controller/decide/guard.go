package decide

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// Guard calls decision, a function that adds records to the plan, and checks the result against the
// controller's invariants. A violation means that this package has a bug. Guard then removes the
// records that decision has added, and returns the violation. Records that are added before or
// after the call are not affected.
func (p *Plan) Guard(decision func()) error {
	if p.violation != nil {
		// The violation occurred outside a call of Guard, so it is unknown which records to remove.
		return p.violation
	}
	first, skipped := len(p.records), len(p.skipped)
	decision()
	if p.violation == nil && len(p.skipped) == skipped { // otherwise it is known to be incomplete
		p.violation = p.checkDecision(p.records[first:])
	}
	err := p.violation
	if err != nil {
		p.records, p.topics, p.violation = p.records[:first], nil, nil
		p.builder = p.replay()
		clear(p.leftISR)
	}
	return err
}

// commitOrSkip is like commit, but a violation leaves only this partition unchanged, and the rest of
// the decision stands. Otherwise one partition could prevent the failover of all others. It must be
// safe to omit the change. It reports whether the change was skipped.
func (p *Plan) commitOrSkip(topic *metadata.Topic, index int32, c *partitionChange) (skipped bool) {
	if p.violation != nil {
		return false
	}
	p.skipping = true
	p.commit(topic, index, c)
	if skipped = p.violation != nil; skipped {
		p.skipped = append(p.skipped, p.violation)
	}
	p.skipping, p.violation = false, nil
	return skipped
}

// withdraw replaces a skipped change that had to remove a node from a partition. It takes away the
// node's leadership and ISR membership, and whatever else the node must not keep after losing
// records. It elects no leader and shares no code with partitionChange, which has just failed.
func (p *Plan) withdraw(topic *metadata.Topic, index, id int32, how departure) {
	old := topic.Partition(index)
	next := *old
	next.ISR = without(old.ISR, []int32{id})
	if how.lostData {
		next.ELR = without(old.ELR, []int32{id})
	}
	if old.Leader == id {
		next.Leader, next.LastKnownLeader = metadata.NoLeader, id
	}
	if next.LastKnownLeader == id && (how.lostDisk || len(next.ISR) > 0) {
		next.LastKnownLeader = metadata.NoLeader
	}
	if next.Equal(old) {
		return
	}
	if next.PartitionEpoch++; next.LeaderEpoch < math.MaxInt32 {
		next.LeaderEpoch++
	}
	p.add(&metadata.PartitionRecord{TopicID: topic.ID, Index: index, Partition: next})
}

// Skipped returns the violations for which changes of single partitions were left out.
func (p *Plan) Skipped() []error { return p.skipped }

// Decide is like Handle, but runs inside Guard, and also checks that the response matches the
// records. If it returns an error, the request has had no effect.
func (p *Plan) Decide(req kmsg.Request) (resp kmsg.Response, err error) {
	var before *metadata.Image
	if invariant.Expensive() {
		before = p.replay().Image()
	}
	nextProducerID := p.Image().NextProducerID
	p.trace = newTrace(req, p.settings.Now)
	err = p.Guard(func() {
		resp = p.Handle(req)
		if p.violation == nil {
			p.violation = p.checkProducerIDs(resp, nextProducerID)
		}
		if p.violation == nil && before != nil {
			p.violation = p.checkResponse(req, resp, before)
		}
	})
	p.finishTrace(err == nil)
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// replay returns a new builder to which the plan's records have been applied.
func (p *Plan) replay() *metadata.Builder {
	builder := metadata.NewBuilder(p.base)
	for _, record := range p.records {
		_ = builder.Apply(record) // it has succeeded on the same image before
	}
	return builder
}
