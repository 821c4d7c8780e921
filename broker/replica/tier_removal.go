package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/tier"
)

// Removing replicas of a tiered partition
//
// A new replica starts at the tier's end, so the replicas that a reassignment removes may have the
// last copy of records that the store has lost. The controller therefore keeps them until the leader
// consents, with an AlterPartition request that leaves the ISR as it is. The leader first confirms
// the records that some replica has and a remaining one lacks. Damage is then repaired as usual, by
// this leader or by the one to which it yields.

// removalRetry is how often a leader checks a reassignment that waits for its consent.
const removalRetry = 500 * time.Millisecond

// tierRemoval is the state of a leader's check before replicas are removed.
type tierRemoval struct {
	confirmer *tier.Confirmer // nil unless the reassignment waits for consent
	retry     *time.Timer
	// The offsets in [from, next) are confirmed.
	from, next int64
	// consenting is set while a request is in flight.
	consenting bool
}

func (r *tierRemoval) reset() {
	if r.confirmer != nil {
		r.confirmer.Stop()
		r.retry.Stop()
	}
	*r = tierRemoval{consenting: r.consenting}
}

// advanceRemoval continues the check, and consents if it is complete. tr.mu is held.
func (tr *tiering) advanceRemoval() {
	r := &tr.removal
	if tr.leader == nil || !tr.awaitsConsent() {
		r.reset()
		return
	}
	if r.confirmer == nil {
		again := func() { tr.update(tr.advanceRemoval) }
		r.confirmer, r.retry = tr.leader.Confirmer(again), time.AfterFunc(removalRetry, again)
	}
	r.retry.Reset(removalRetry)
	from, to, known := tr.unevenRange()
	if !known {
		return
	}
	if from < r.from || from > r.next {
		r.from, r.next = from, from
	}
	if r.next = r.confirmer.Confirm(tr.tier, r.next, to); r.next >= to && !r.consenting {
		req, t := tr.consent(), tr.tier
		r.consenting = tr.manager.spawn(func() { tr.sendConsent(req, t, from, to) })
	}
}

// sendConsent sends req, unless the store has lost some of the confirmed offsets in [from, to) since.
// The metadata shows the outcome. Until then, the request is repeated.
func (tr *tiering) sendConsent(req *kmsg.AlterPartitionRequest, t metadata.Tier, from, to int64) {
	end, err := to, error(nil)
	if from < to {
		end, err = tr.manager.cfg.Tiers.Recheck(tr.manager.ctx, tr.tierPartition(), t, from, to)
	}
	lost := err == nil && end < to
	if err == nil && !lost {
		_, err = tr.manager.alter.exchange(req)
	}
	if err != nil {
		tr.manager.cfg.Logger.Debug("consenting to the removal of replicas failed", "partition", tr.String(), "error", err)
	}
	tr.update(func() {
		// A newer manifest may have replaced the objects.
		if tr.removal.consenting = false; lost && tr.tier.Version == t.Version {
			tr.removal.next = min(tr.removal.next, end)
		}
	})
}

// awaitsConsent reports whether a reassignment meets the controller's other conditions for removing
// replicas. An earlier confirmation could be outdated by the time that it does. tr.mu is held.
func (tr *tiering) awaitsConsent() bool {
	reg := tr.registration
	if len(reg.Removing) == 0 || len(without(reg.Adding, reg.ISR)) > 0 || len(without(reg.ISR, reg.Removing)) == 0 {
		return false
	}
	complete := slices.Concat(reg.ISR, reg.ELR)
	remaining := len(without(complete, reg.Removing))
	return remaining == len(complete) || remaining >= minISR(tr.settings.MinInsyncReplicas, without(reg.Replicas, reg.Removing))
}

// unevenRange returns the tiered offsets that some replica may have, and a remaining in-sync replica
// lacks. known is false until all in-sync followers have fetched. tr.mu is held.
func (tr *tiering) unevenRange() (from, to int64, known bool) {
	reg := tr.registration
	from = tr.log.StartOffset()
	for _, id := range reg.Replicas {
		start := tr.log.StartOffset()
		if f := tr.lead.follower(id); f != nil {
			start = f.logStartOffset
		}
		inSync, leaves := slices.Contains(reg.ISR, id), slices.Contains(reg.Removing, id)
		switch {
		case start >= 0:
			if from = min(from, start); inSync && !leaves {
				to = max(to, start)
			}
		case inSync:
			return 0, 0, false
		case leaves && !tr.settings.Tiering.limitsLocalLog():
			// With a local limit, its older records were confirmed when the others deleted them, and
			// replacing a dead node must not download the topic's whole history.
			from = 0
		}
	}
	return max(from, tr.tier.Start), min(to, tr.tier.End), true
}

// consent returns the request with which the leader lets the reassignment complete. tr.mu is held.
func (tr *tiering) consent() *kmsg.AlterPartitionRequest {
	reg := tr.registration
	change := &isrChange{
		isr: reg.ISR, brokerEpochs: slices.Repeat([]int64{-1}, len(reg.ISR)), added: -1, leaderEpoch: reg.LeaderEpoch, partitionEpoch: reg.PartitionEpoch,
	}
	req, topic := tr.manager.alter.newRequest(), kmsg.NewAlterPartitionRequestTopic()
	topic.TopicID, topic.Partitions = tr.topicID, []kmsg.AlterPartitionRequestTopicPartition{change.encode(req, tr.index)}
	req.Topics = append(req.Topics, topic)
	return req
}
