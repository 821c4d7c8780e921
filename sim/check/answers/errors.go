package answers

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/oracle"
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
	since map[subject]*series
	// ended holds when the request was sent that last ended a series of a group or transactional ID. A
	// late response to an earlier one, as from a former coordinator, does not start another.
	ended map[subject]int64
	// assignors holds, by group, the leader that has joined and has not sent a SyncGroup request since.
	assignors map[string]string
}

// subject is an API and the partition, group or transactional ID that a request is about.
type subject struct {
	key       int16
	name      string
	partition partitionID // zero for the others
}

// series is an unbroken series of retriable errors.
type series struct {
	first, last clock.Time
	// excuse explains the errors up to excusedUntil.
	excuse       oracle.Excuse
	excusedUntil clock.Time
	// transactionEnded is when an EndTxn request last succeeded during a series of InitProducerID errors.
	transactionEnded clock.Time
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
	return retriableErrors{Answers: a, since: map[subject]*series{}, ended: map[subject]int64{}, assignors: map[string]string{}}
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
		id := "transactional id " + e.Kept.(*kmsg.EndTxnRequest).TransactionalID
		if s := t.since[subject{key: int16(kmsg.InitProducerID), name: id}]; s != nil && resp.ErrorCode == 0 {
			s.transactionEnded = clock.Time(e.Answered)
		}
		t.observe(e, id, resp.ErrorCode)
	}
}

func (t *retriableErrors) partition(e *requests.Exchange, topic string, id topicID, index int32, code int16) {
	if !inProgress[code] && len(t.since) == 0 {
		return
	}
	if id, known := t.topic(topic, id); known {
		key := subject{e.Key, t.String(partitionID{id, index}), partitionID{id, index}}
		if s, failing := t.since[key]; failing && t.View.RestoredSince(history.Partition{Topic: t.names[id], Index: index}, s.first) {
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
	calm, is := t.Calm.SinceFaults()
	if is && now.Sub(calm) > errorMax {
		t.View.Ledger.Examined("error-lasts")
	}
	if !inProgress[code] { // success, or an error that the client has to act on
		delete(t.since, key)
		return
	}
	s := t.since[key]
	if s == nil {
		s = &series{first: now, last: now}
		t.since[key] = s
	}
	silence := now.Sub(s.last)
	if s.last = now; !is || now < calm {
		return
	}
	if excuse := t.excuse(e, key, silence); excuse != "" {
		s.excuse, s.excusedUntil = excuse, now
	}
	limit := errorMax
	if e.Key == int16(kmsg.JoinGroup) || e.Key == int16(kmsg.SyncGroup) || e.Key == int16(kmsg.Heartbeat) {
		limit += t.timeouts.rebalances
	}
	excess := now.Sub(max(s.first, calm)) - limit
	switch injected := t.injectedExcuse(now, excess); {
	case excess <= 0:
	case s.excuse != "" && now.Sub(s.excusedUntil) <= limit:
		t.View.Ledger.Excuse("error-lasts", s.excuse, key.name)
	case injected != "":
		t.View.Ledger.Excuse("error-lasts", injected, key.name)
	default:
		t.violate("error-lasts", e.Answered, "%s: %s requests have returned only errors since %v, long after the last fault; the latest was %s from %s",
			key.name, kmsg.NameForKey(e.Key), s.first.Sub(0), fmt.Sprint(kerr.ErrorForCode(code)), e.Server.Host)
		s.first = now // do not report it again until the limit has passed once more
	}
}

// excuse returns the reason why a subject's errors up to e are legitimate, or "". silence is the time
// since its previous error.
func (t *retriableErrors) excuse(e *requests.Exchange, key subject, silence time.Duration) oracle.Excuse {
	p := history.Partition{Topic: t.names[key.partition.topic], Index: key.partition.index}
	switch {
	case t.View.LacksReplicas(p):
		return oracle.TooFewReplicas
	case t.View.AwaitsReport(t.Plan.Left(), clock.Time(e.Answered)):
		return oracle.AwaitsLogReport
	case key.key == int16(kmsg.Produce) && silence > errorMax && slices.ContainsFunc(t.Plan.Producers, func(p chaos.Producer) bool { return p.Profile == chaos.SaramaProfile }):
		return oracle.RetriesExhausted
	case silence > errorMax && clock.Time(e.Answered).Sub(t.since[key].transactionEnded) < silence:
		return oracle.AbandonedInit
	case t.timeouts.muted[e.Client] >= e.Answered-int64(silence)+throttleMin:
		return oracle.Throttled
	}
	return t.outageExcuse(p)
}
