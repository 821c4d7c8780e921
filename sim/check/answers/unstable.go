package answers

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// unstable checks that nobody who asks for stable offsets is told one of a partition for which a transaction has brought another and is still open
// (KIP-447). A transaction is open until its end, or its transactional id, is asked for. While it is being committed, only the offset that it has
// brought may be told, or a later one.
type unstable struct {
	*Answers
	open map[position]brought
}

// brought says who has brought an offset in a transaction that is open, and when it was taken.
type brought struct {
	transactional string
	at            int64
	commit        *commit
	committing    bool
}

func newUnstable(a *Answers) unstable { return unstable{a, map[position]brought{}} }

func (u *unstable) ends(id string) {
	maps.DeleteFunc(u.open, func(_ position, by brought) bool { return by.transactional == id })
}

// decides takes the request to commit a transaction.
func (u *unstable) decides(id string) {
	for at, by := range u.open {
		if by.transactional == id {
			by.committing = true
			u.open[at] = by
		}
	}
}

// takes takes the answer to offsets of a transaction.
func (u *unstable) takes(e *requests.Exchange, resp *kmsg.TxnOffsetCommitResponse) {
	req := e.Kept.(keptInTransaction)
	tenure := u.tenures.of[req.TransactionalID]
	if tenure == nil || tenure.producer != req.ProducerID || tenure.epoch != req.ProducerEpoch || len(tenure.claims) > 0 {
		return // the transaction may have been ended meanwhile
	}
	all := req.all
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, known := u.topic(t.Topic, t.TopicID)
		for _, part := range t.Partitions {
			if len(all) == 0 {
				return
			}
			if part.ErrorCode == 0 && known {
				tenure.begun = true
				u.open[position{req.Group, place{id, part.Partition}}] = brought{transactional: req.TransactionalID, at: e.Answered, commit: all[0]}
			}
			all = all[1:]
		}
	}
}

// told takes an offset that somebody was told who had asked for stable ones.
func (u *unstable) told(e *requests.Exchange, at position, offset int64) {
	by, is := u.open[at]
	if !is || by.at >= e.Sent || by.committing && u.since(at, by.commit.sent, offset) {
		return
	}
	if tenure := u.tenures.of[by.transactional]; e.Answered-tenure.by.Sent >= int64(tenure.timeout) {
		return
	}
	delete(u.open, at) // reported once
	u.violate("unstable-told", e.Answered, "%s told %s, which had asked for stable offsets, that group %s has committed %d in %s; %s has brought %d at %v, and its transaction has not ended",
		e.Server.Host, e.Client.Host, at.group, offset, u.String(at.place), by.transactional, by.commit.offset, moment(by.at))
}

// since says whether somebody has committed an offset, or brought it in a transaction, at a time or later.
func (u *unstable) since(at position, sent, offset int64) bool {
	return slices.ContainsFunc(u.commits.of[at], func(one *commit) bool { return one.offset == offset && one.sent >= sent })
}
