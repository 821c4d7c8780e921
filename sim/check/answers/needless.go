package answers

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/linearizability/history"
	"odradek/sim/requests"
)

// needlessErrors checks that a leader does not fail a write with NOT_LEADER_OR_FOLLOWER. The producer
// would send the records again, and without idempotence they would be stored twice.
//
// A node does not become or stop being the leader at exactly the time at which it reports the
// metadata change. An error therefore counts only between two writes that the same process has
// accepted, and only if the partition had no other leader in between.
type needlessErrors struct {
	*Answers
	accepted map[processPartition]acceptedWrite
}

// acceptedWrite is the latest write that a process has accepted for a partition.
type acceptedWrite struct {
	at             int64
	partitionEpoch int32
	// failedAt is when a later write failed, or 0.
	failedAt int64
}

// storageErrorVersion is the first version of Produce that distinguishes a disk error from a change
// of leader.
const storageErrorVersion = 4

func newNeedlessErrors(a *Answers) needlessErrors {
	return needlessErrors{a, map[processPartition]acceptedWrite{}}
}

func (n *needlessErrors) onProduceResponse(e *requests.Exchange, resp *kmsg.ProduceResponse) {
	for _, topic := range resp.Topics {
		id, known := n.topic(topic.Topic, topic.TopicID)
		if !known || resp.Version < storageErrorVersion || n.ids[n.names[id]] != id {
			continue
		}
		for _, part := range topic.Partitions {
			n.observe(e, partitionID{id, part.Partition}, part.ErrorCode)
		}
	}
}

func (n *needlessErrors) observe(e *requests.Exchange, id partitionID, code int16) {
	node, p := e.Server.Host, history.Partition{Topic: n.names[id.topic], Index: id.index}
	key := processPartition{node, n.processes[node], id}
	last, known := n.accepted[key]
	switch {
	case code == kerr.NotLeaderForPartition.Code && known && e.Sent > last.at:
		last.failedAt = e.Answered
		n.accepted[key] = last
	case code == 0 && e.Sent > last.failedAt:
		if last.failedAt > 0 && n.View.LedSince(node, p, last.partitionEpoch) {
			n.violate("needless-error", last.failedAt, "%s: %s failed a write with NOT_LEADER_OR_FOLLOWER, although it was the leader from %v to %v",
				p, node, time.Duration(last.at), time.Duration(e.Answered))
		}
		n.accepted[key] = acceptedWrite{at: e.Answered, partitionEpoch: n.View.ReportedEpoch(node, p)}
	}
}
