package traffic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sentCommits maps the partitions of a commit request to their indexes in Log.Commits.
type sentCommits map[wirePartition]int

// A transactionKey identifies a producer's current transaction.
type transactionKey struct {
	producerID int64
	epoch      int16
}

// A transaction holds the indexes in Log.Commits of the offsets that were sent in it, and those in
// Log.Produces of its batches.
type transaction struct{ commits, produces []int }

// transaction returns the current transaction of a producer.
func (p *process) transaction(key transactionKey) *transaction {
	if p.transactions[key] == nil {
		p.transactions[key] = &transaction{}
	}
	return p.transactions[key]
}

// recordCommit completes an event, and reports whether it was recorded.
func (c *Conn) recordCommit(event Commit, w wirePartition, sent sentCommits) bool {
	o := c.observer
	var ok bool
	if event.Partition, ok = c.resolve(w); !ok || !o.reserve(event.Sent, eventBytes+len(event.Group)) {
		return false
	}
	event.Client = c.client
	sent[w] = len(o.log.Commits)
	o.log.Commits = append(o.log.Commits, event)
	return true
}

func (o *Observer) onCommitted(at time.Duration, sent sentCommits, w wirePartition, code int16) {
	if i, ok := sent[w]; ok {
		o.log.Commits[i].Answered, o.log.Commits[i].Error = at, code
	}
}

func (c *Conn) onOffsetCommit(at time.Duration, req *kmsg.OffsetCommitRequest) responseHandler {
	sent := sentCommits{}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			c.recordCommit(Commit{Group: req.Group, Sent: at, Offset: part.Offset}, wirePartition{topic.Topic, topic.TopicID, part.Partition}, sent)
		}
	}
	return handle(func(at time.Duration, resp *kmsg.OffsetCommitResponse) {
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				c.observer.onCommitted(at, sent, wirePartition{topic.Topic, topic.TopicID, part.Partition}, part.ErrorCode)
			}
		}
	})
}

func (c *Conn) onTxnOffsetCommit(at time.Duration, req *kmsg.TxnOffsetCommitRequest) responseHandler {
	key := transactionKey{req.ProducerID, req.ProducerEpoch}
	sent := sentCommits{}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			w := wirePartition{topic.Topic, topic.TopicID, part.Partition}
			if !c.recordCommit(Commit{Group: req.Group, Sent: at, Offset: part.Offset, Transactional: true, Aborted: true}, w, sent) {
				continue
			}
			txn := c.process.transaction(key)
			txn.commits = append(txn.commits, sent[w])
		}
	}
	return handle(func(at time.Duration, resp *kmsg.TxnOffsetCommitResponse) {
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				c.observer.onCommitted(at, sent, wirePartition{topic.Topic, topic.TopicID, part.Partition}, part.ErrorCode)
			}
		}
	})
}

func (c *Conn) onEndTxn(req *kmsg.EndTxnRequest) responseHandler {
	key, commit := transactionKey{req.ProducerID, req.ProducerEpoch}, req.Commit
	txn := c.process.transactions[key]
	if txn == nil {
		return nil
	}
	log := &c.observer.log
	for _, i := range txn.commits {
		log.Commits[i].InDoubt = log.Commits[i].InDoubt || commit
	}
	return handle(func(_ time.Duration, resp *kmsg.EndTxnResponse) {
		// After an error, the client retries. A late response to an earlier attempt must not end the
		// next transaction, which may have the same epoch.
		if resp.ErrorCode != 0 || c.process.transactions[key] != txn {
			return
		}
		delete(c.process.transactions, key)
		for _, i := range txn.commits {
			log.Commits[i].Aborted, log.Commits[i].InDoubt = !commit, false
		}
		for _, i := range txn.produces {
			log.Produces[i].Committed = commit
		}
	})
}
