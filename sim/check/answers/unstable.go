package answers

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// unstable checks that a request for stable offsets returns no offset for a partition that has a
// pending offset in an open transaction (KIP-447). A transaction counts as open until a client
// sends EndTxn or InitProducerId for its transactional ID. While the transaction is being
// committed, only its own offset or a later commit may be returned.
type unstable struct {
	*Answers
	open map[position]pendingOffset
}

// pendingOffset is an offset of an open transaction, and the time at which it was accepted.
type pendingOffset struct {
	transactional string
	at            int64
	commit        *commit
	committing    bool
}

func newUnstable(a *Answers) unstable { return unstable{a, map[position]pendingOffset{}} }

func (u *unstable) ends(id string) {
	maps.DeleteFunc(u.open, func(_ position, by pendingOffset) bool { return by.transactional == id })
}

// startCommit records the request to commit a transaction.
func (u *unstable) startCommit(id string) {
	for at, by := range u.open {
		if by.transactional == id {
			by.committing = true
			u.open[at] = by
		}
	}
}

// onTxnCommitResponse records the offsets that a transaction has added.
func (u *unstable) onTxnCommitResponse(e *requests.Exchange, resp *kmsg.TxnOffsetCommitResponse) {
	req := e.Kept.(keptInTransaction)
	ownership := u.ownerships.of[req.TransactionalID]
	if ownership == nil || ownership.producer != req.ProducerID || ownership.epoch != req.ProducerEpoch || len(ownership.claims) > 0 {
		return // the transaction may have been ended meanwhile
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := u.topic(t.Topic, t.TopicID)
		for _, part := range t.Partitions {
			if one := req.all[requestedPartition{t.Topic, t.TopicID, part.Partition}]; one != nil && part.ErrorCode == 0 && known {
				ownership.begun = true
				u.open[position{req.Group, partitionID{id, part.Partition}}] = pendingOffset{transactional: req.TransactionalID, at: e.Answered, commit: one}
			}
		}
	}
}

// checkStableOffset checks an offset that was returned for a request for stable offsets.
func (u *unstable) checkStableOffset(e *requests.Exchange, at position, offset int64) {
	by, is := u.open[at]
	if !is || by.at >= e.Sent || by.committing && u.committedSince(at, by.commit.sent, offset) {
		return
	}
	if u.ownerships.mayHaveTimedOut(u.ownerships.of[by.transactional], e.Answered) {
		return
	}
	delete(u.open, at) // reported once
	u.violate("unstable-told", e.Answered, "%s responded to %s, which had requested stable offsets, that group %s has committed %d in %s, but %s added offset %d at %v and its transaction is still open",
		e.Server.Host, e.Client.Host, at.group, offset, u.String(at.partitionID), by.transactional, by.commit.offset, sinceStart(by.at))
}

// committedSince reports whether the offset was committed, or added to a transaction, at the given
// time or later.
func (u *unstable) committedSince(at position, sent, offset int64) bool {
	return slices.ContainsFunc(u.commits.of[at], func(one *commit) bool { return one.offset == offset && one.sent >= sent })
}
