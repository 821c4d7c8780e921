package answers

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// retriableErrors checks that retriable errors do not persist. Such an error means that something
// is in progress: an election, a coordinator load, the end of a transaction or a rebalance. A
// partition, group or transactional ID is stuck if its requests get only such errors for longer
// than errorMax. Only time without faults counts.
type retriableErrors struct {
	*Answers
	since map[subject]clock.Time // the start of an unbroken series of such errors
	last  map[subject]clock.Time // its latest error
	// ended holds when the request was sent that last ended a series of a group or transactional ID. A
	// late response to an earlier one, as from a former coordinator, does not start another.
	ended map[subject]int64
	// assignors holds, by group, the leader that has joined and has not sent a SyncGroup request since.
	assignors map[string]string
}

// subject is an API and the partition, group or transactional ID that a request is about.
type subject struct {
	key   int16
	name  string
	topic topicID // distinguishes re-created topics
}

// errorMax is how long requests may keep failing with retriable errors. Requests of a rebalance get
// more time, because a rebalance waits for the group's members.
const errorMax = 3 * time.Second

// inProgress holds the error codes that indicate an operation in progress.
var inProgress = map[int16]bool{
	kerr.LeaderNotAvailable.Code: true, kerr.NotLeaderForPartition.Code: true, kerr.CoordinatorLoadInProgress.Code: true,
	kerr.CoordinatorNotAvailable.Code: true, kerr.NotCoordinator.Code: true, kerr.NotEnoughReplicas.Code: true,
	kerr.NotEnoughReplicasAfterAppend.Code: true, kerr.RebalanceInProgress.Code: true, kerr.ConcurrentTransactions.Code: true,
	kerr.KafkaStorageError.Code: true, kerr.UnknownLeaderEpoch.Code: true, kerr.OffsetNotAvailable.Code: true, kerr.UnstableOffsetCommit.Code: true,
}

func newRetriableErrors(a *Answers) retriableErrors {
	return retriableErrors{Answers: a, since: map[subject]clock.Time{}, last: map[subject]clock.Time{}, ended: map[subject]int64{}, assignors: map[string]string{}}
}

func (t *retriableErrors) onSyncRequest(req *kmsg.SyncGroupRequest) {
	if t.assignors[req.Group] == req.MemberID {
		delete(t.assignors, req.Group)
	}
}

// onLeaderJoined ends a series of SyncGroup errors if the previous leader was replaced without ever
// sending its assignment. No coordinator could have completed that generation. A member that dies
// while its JoinGroup request waits may become the leader, and that can happen repeatedly.
func (t *retriableErrors) onLeaderJoined(group, leader string) {
	if silent, ok := t.assignors[group]; ok && silent != leader {
		delete(t.since, subject{key: int16(kmsg.SyncGroup), name: "group " + group})
	}
	t.assignors[group] = leader
}

// onResponse checks the error code of each subject in a response.
func (t *retriableErrors) onResponse(e *requests.Exchange, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.ProduceResponse:
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				t.partition(e, topic.Topic, topic.TopicID, part.Partition, part.ErrorCode)
			}
		}
	case *kmsg.FetchResponse:
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				t.partition(e, topic.Topic, topic.TopicID, part.Partition, part.ErrorCode)
			}
		}
	case *kmsg.ListOffsetsResponse:
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				t.partition(e, topic.Topic, topicID{}, part.Partition, part.ErrorCode)
			}
		}
	case *kmsg.OffsetFetchResponse:
		for _, g := range resp.Groups {
			code := g.ErrorCode
			for _, topic := range g.Topics {
				for _, part := range topic.Partitions {
					code = max(code, part.ErrorCode)
				}
			}
			t.observe(e, "group "+g.Group, code)
		}
	case *kmsg.JoinGroupResponse:
		group := e.Kept.(*kmsg.JoinGroupRequest).Group
		if resp.ErrorCode == 0 && resp.MemberID == resp.LeaderID {
			t.onLeaderJoined(group, resp.LeaderID)
		}
		t.observe(e, "group "+group, resp.ErrorCode)
	case *kmsg.SyncGroupResponse:
		group := "group " + e.Kept.(*kmsg.SyncGroupRequest).Group
		if resp.ErrorCode == 0 {
			delete(t.since, subject{key: int16(kmsg.Heartbeat), name: group}) // that rebalance is over; the next heartbeat may announce another
		}
		t.observe(e, group, resp.ErrorCode)
	case *kmsg.HeartbeatResponse:
		t.observe(e, "group "+e.Kept.(*kmsg.HeartbeatRequest).Group, resp.ErrorCode)
	case *kmsg.FindCoordinatorResponse:
		for _, c := range resp.Coordinators {
			t.observe(e, "coordinator of "+c.Key, c.ErrorCode)
		}
	case *kmsg.InitProducerIDResponse:
		if id := e.Kept.(*kmsg.InitProducerIDRequest).TransactionalID; id != nil {
			t.observe(e, "transactional id "+*id, resp.ErrorCode)
		}
	case *kmsg.EndTxnResponse:
		t.observe(e, "transactional id "+e.Kept.(*kmsg.EndTxnRequest).TransactionalID, resp.ErrorCode)
	}
}

func (t *retriableErrors) partition(e *requests.Exchange, topic string, id topicID, index int32, code int16) {
	if !inProgress[code] && len(t.since) == 0 {
		return
	}
	if id, known := t.topic(topic, id); known && !t.View.LacksReplicas(history.Partition{Topic: t.names[id], Index: index}) {
		key := subject{e.Key, t.String(partitionID{id, index}), id}
		if first, failing := t.since[key]; failing && t.View.RestoredSince(history.Partition{Topic: t.names[id], Index: index}, first) {
			delete(t.since, key) // the topic did not exist in between
		}
		t.observeSubject(e, key, code)
	}
}

func (t *retriableErrors) observe(e *requests.Exchange, about string, code int16) {
	key := subject{key: e.Key, name: about}
	if !inProgress[code] {
		t.ended[key] = e.Sent
	} else if e.Sent < t.ended[key] {
		return
	}
	t.observeSubject(e, key, code)
}

func (t *retriableErrors) observeSubject(e *requests.Exchange, key subject, code int16) {
	// A user's program can provoke these errors for as long as it likes, for example with stale
	// metadata or with a member that does not rejoin.
	if t.Plan.App != nil {
		return
	}
	now := clock.Time(e.Answered)
	if !inProgress[code] { // success, or an error that the client has to act on
		delete(t.since, key)
		return
	}
	first, known := t.since[key]
	if !known || t.mayHaveGivenUp(key, now) || t.View.AwaitsReport(t.Plan.Left(), now) {
		first = now
		t.since[key] = first
	}
	t.last[key] = now
	calm, is := t.Calm.Since()
	limit := errorMax
	if e.Key == int16(kmsg.JoinGroup) || e.Key == int16(kmsg.SyncGroup) || e.Key == int16(kmsg.Heartbeat) {
		limit += t.timeouts.rebalances
	}
	if is && now.Sub(max(first, calm)) > limit && !t.View.AwaitsDownNode(t.Plan.Left()) {
		t.since[key] = now // do not report it again until the limit has passed once more
		t.violate("error-lasts", e.Answered, "%s: %s requests have returned only errors since %v, long after the last fault; the latest was %s from %s",
			key.name, kmsg.NameForKey(e.Key), first.Sub(0), fmt.Sprint(kerr.ErrorForCode(code)), e.Server.Host)
	}
}

// mayHaveGivenUp reports whether a series of errors has ended without a success, because a producer
// with few retries stopped sending.
func (t *retriableErrors) mayHaveGivenUp(key subject, now clock.Time) bool {
	return key.key == int16(kmsg.Produce) && now.Sub(t.last[key]) > errorMax &&
		slices.ContainsFunc(t.Plan.Producers, func(p chaos.Producer) bool { return p.Profile == chaos.SaramaProfile })
}
