package answers

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/clock"
	"odradek/sim/requests"
)

const (
	// expiryEarlyMax allows for timestamps in whole milliseconds.
	expiryEarlyMax = int64(5 * time.Millisecond)
	// expiryLateMax is the time that a node without faults has to notice and remove expired state.
	expiryLateMax = int64(2 * time.Second)
)

// expiry checks, in plans with a chaos.Idler, that state in use never expires, and that unused state
// does. This file covers transactional IDs and producers, and expiry_offsets.go committed offsets.
type expiry struct {
	*Answers
	groups       map[string]*groupUse
	offsetSeen   map[position]int64 // when a request last found the offset
	vanished     []vanishedOffset
	transactions map[string]*transactionUse
	// written holds the last acknowledged batch of each producer ID in a partition.
	written map[partitionID]map[int64]lastBatch
}

// transactionUse is what is known about the use of a transactional ID.
type transactionUse struct {
	// updated is a time at or after which it was certainly updated, as known since confirmed.
	updated, confirmed int64
	// used is a time after which it was certainly not updated, unless it is in a transaction.
	used  int64
	epoch int16 // as last described
}

type lastBatch struct{ timestamp, acknowledged int64 }

func newExpiry(a *Answers) expiry {
	return expiry{
		Answers: a, groups: map[string]*groupUse{}, offsetSeen: map[position]int64{}, transactions: map[string]*transactionUse{},
		written: map[partitionID]map[int64]lastBatch{},
	}
}

// applies reports whether the times at which state must expire are known.
func (x *expiry) applies() bool {
	return len(x.Plan.Side.Idlers) > 0 && !x.commits.mayLose && x.Calm.ClockError(0) == 0
}

// setting returns a broker key in nanoseconds. A key that the plan does not set outlasts the run.
func (x *expiry) setting(key string) int64 {
	ms, err := strconv.ParseInt(x.Plan.Cluster.Config[key], 10, 32)
	if err != nil {
		return int64(x.Plan.Phases.End())
	}
	return ms * int64(time.Millisecond)
}

// calmSince reports whether no fault has been active since a time.
func (x *expiry) calmSince(from int64) bool {
	since, ok := x.Calm.SinceFaults()
	return ok && int64(since) <= from
}

func (x *expiry) onResponse(e *requests.Exchange, resp kmsg.Response) {
	if !x.applies() {
		return
	}
	switch resp := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		if id := e.Kept.(*kmsg.InitProducerIDRequest).TransactionalID; id != nil {
			x.transactionUsed(e, *id, resp.ErrorCode == 0)
		}
	case *kmsg.EndTxnResponse:
		x.transactionUsed(e, e.Kept.(*kmsg.EndTxnRequest).TransactionalID, false)
	case *kmsg.DescribeTransactionsResponse:
		for _, state := range resp.TransactionStates {
			x.transactionDescribed(e, state)
		}
	case *kmsg.ProduceResponse:
		x.produced(e, resp)
	case *kmsg.DescribeProducersResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				x.producersDescribed(e, t.Topic, p)
			}
		}
	default:
		x.onGroupResponse(e, resp)
	}
}

func (x *expiry) transactionUsed(e *requests.Exchange, id string, updated bool) {
	use := entry(x.transactions, id)
	use.used = e.Answered
	if updated {
		use.updated, use.confirmed = e.Sent, e.Answered
	}
}

func (x *expiry) transactionDescribed(e *requests.Exchange, state kmsg.DescribeTransactionsResponseTransactionState) {
	id, retention := state.TransactionalID, x.setting("transactional.id.expiration.ms")
	use, grace := entry(x.transactions, id), expiryLateMax+x.setting("transaction.remove.expired.transaction.cleanup.interval.ms")
	switch {
	case !x.coordinates(e.Server.Host, transactionsTopic, id, e.Sent):
	case state.ErrorCode == kerr.TransactionalIDNotFound.Code:
		if use.confirmed > 0 && use.confirmed < e.Sent && e.Answered < use.updated+retention-expiryEarlyMax {
			x.violate("expired-in-use", e.Answered, "%s does not know transactional ID %s, which was in use at %v", e.Server.Host, id, sinceStart(use.updated))
		}
	case state.ErrorCode != 0:
	case state.State == "Ongoing": // Its end is an update.
		x.transactionUsed(e, id, true)
		use.epoch = -1
	case strings.HasPrefix(state.State, "Prepare"):
		use.epoch = -1
	case state.ProducerEpoch != use.epoch:
		use.used, use.epoch = e.Answered, state.ProducerEpoch
	case e.Sent > use.used+retention+grace && x.calmSince(e.Sent-grace) && x.coordinates(e.Server.Host, transactionsTopic, id, e.Sent-grace):
		x.violate("never-expires", e.Answered, "%s still has transactional ID %s in state %s, which was last used at %v", e.Server.Host, id, state.State, sinceStart(use.used))
		use.used = e.Answered
	}
}

// sinceEpoch converts a record's timestamp to the time of the simulation.
func sinceEpoch(ms int64) int64 { return ms*int64(time.Millisecond) - clock.Epoch }

// onProduceRequest copies the batches, whose memory is reused before the response arrives.
func (x *expiry) onProduceRequest(req *kmsg.ProduceRequest) {
	if !x.applies() {
		return
	}
	for _, t := range req.Topics {
		for i := range t.Partitions {
			t.Partitions[i].Records = slices.Clone(t.Partitions[i].Records)
		}
	}
}

func (x *expiry) produced(e *requests.Exchange, resp *kmsg.ProduceResponse) {
	accepted := map[partitionID]bool{}
	for _, t := range resp.Topics {
		id, _ := x.topic(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			accepted[partitionID{id, p.Partition}] = p.ErrorCode == 0
		}
	}
	for _, t := range e.Kept.(*kmsg.ProduceRequest).Topics {
		id, _ := x.topic(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			at, batch := partitionID{id, p.Partition}, kmsg.RecordBatch{}
			if !accepted[at] || batch.ReadFrom(p.Records) != nil || batch.ProducerID < 0 {
				continue
			}
			if x.written[at] == nil {
				x.written[at] = map[int64]lastBatch{}
			}
			x.written[at][batch.ProducerID] = lastBatch{sinceEpoch(batch.MaxTimestamp), e.Answered}
		}
	}
}

// producersDescribed checks a leader's producers. As in Kafka, their age is that of their last record.
func (x *expiry) producersDescribed(e *requests.Exchange, topic string, p kmsg.DescribeProducersResponseTopicPartition) {
	if p.ErrorCode != 0 || !x.View.KnowsItLeads(e.Server.Host, topic, int(p.Partition), clock.Time(e.Sent)) {
		return
	}
	at, listed := partitionID{x.ids[topic], p.Partition}, map[int64]bool{}
	retention, grace := x.setting("producer.id.expiration.ms"), expiryLateMax+x.setting("producer.id.expiration.check.interval.ms")
	for _, producer := range p.ActiveProducers {
		listed[producer.ProducerID] = true
		last := max(sinceEpoch(producer.LastTimestamp), x.written[at][producer.ProducerID].acknowledged)
		if producer.LastTimestamp > 0 && producer.CurrentTxnStartOffset < 0 && e.Sent > last+retention+grace && x.calmSince(last+retention) {
			x.violate("never-expires", e.Answered, "%s still has producer %d in %s, which last wrote at %v", e.Server.Host, producer.ProducerID, x.String(at), sinceStart(last))
		}
	}
	if x.Plan.Promises().Vanish(topic).Head {
		return // A new replica does not know the producers of deleted records.
	}
	for _, id := range slices.Sorted(maps.Keys(x.written[at])) {
		if last := x.written[at][id]; !listed[id] && last.acknowledged < e.Sent && e.Answered < last.timestamp+retention-expiryEarlyMax {
			x.violate("expired-in-use", e.Answered, "%s does not know producer %d in %s, which wrote at %v", e.Server.Host, id, x.String(at), sinceStart(last.timestamp))
		}
	}
}
