// Package answers checks the responses that brokers send to clients and to each other. It observes
// every response on the simulated network, so it needs no client of its own, and also covers
// requests between brokers.
//
// There are two main groups of checks. First, values that a broker has returned must not regress:
// offsets (offsets.go), committed offsets (commits.go), epochs and generations (epochs.go),
// producer IDs (producers.go) and departures from groups (departures.go). Second, nothing may stay
// pending indefinitely: requests (timeouts.go), retriable errors (errors.go) and revocations
// (revocations.go). In addition, a leader must not claim that it has lost its leadership
// (needless.go), and in plans with only valid requests, each response must match its request
// (validity.go, errorcodes.go). State must expire neither early nor late (expiry.go), and a fault
// must not stop the partitions that it does not affect (unaffected.go).
//
// Two responses are compared only if the second request was sent after the first response. A
// response counts even if it is lost in transit, because its content was true when it was sent.
package answers

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf16"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/netsim"
	"odradek/sim/requests"
)

// Config configures the checks.
type Config struct {
	Ports  []uint16 // ports of the brokers' listeners
	Plan   *chaos.Plan
	View   *check.View // the source of leader information
	Calm   *check.Calm
	Report check.Reporter
	// Connected reports whether a connection is open at both ends and usable.
	Connected func(client, server netsim.End) bool
	// Stored, if not nil, is called with the base offset of each batch that a node acknowledges
	// with acks=all, and StoredAlone with that of each batch with acks=1.
	Stored, StoredAlone func(at clock.Time, node string, p history.Partition, offset int64)
	// PermittedOutage is check.Cluster.PermittedOutage. If it is nil, no outage is permitted.
	PermittedOutage func(history.Partition) oracle.Excuse
	// TieredRange is check.Cluster.TieredRange. It is needed in plans with an object store.
	TieredRange func(topic [16]byte, index int32, from, to clock.Time) (start, end int64)
	// UnawareOfTier, if set, is check.Cluster.UnawareOfTier.
	UnawareOfTier func(node string, topic [16]byte, index int32) bool
	// ColdDamage, if set, is check.Cluster.ColdDamage.
	ColdDamage func(node string, sent clock.Time, records []byte) (check.StoredBatch, bool)
}

// Answers checks the responses of a run's brokers. Create one with [New].
type Answers struct {
	Config
	// Responded marks the APIs to which a broker has responded.
	Responded map[kmsg.Key]bool

	exchanges   requests.Exchanges
	ids         map[string]topicID // by name
	names       map[topicID]string
	resolvedIDs map[nodeTopic]topicID // the ID that each node last returned for a topic name
	processes   map[string]int        // how often each machine was started

	offsets     offsets
	commits     commits
	epochs      epochs
	producers   producers
	ownerships  ownerships
	unstable    unstable
	moves       moves
	departures  departures
	revocations revocations
	timeouts    timeouts
	errors      retriableErrors
	needless    needlessErrors
	validity    validity
	tieredReads tieredReads
	expiry      expiry
}

type topicID [16]byte

// partitionID identifies a partition by topic ID, so that a re-created topic is a different one.
type partitionID struct {
	topic topicID
	index int32
}

// New returns the check.
func New(c Config) *Answers {
	a := &Answers{Config: c, Responded: map[kmsg.Key]bool{}, ids: map[string]topicID{}, names: map[topicID]string{}, resolvedIDs: map[nodeTopic]topicID{}, processes: map[string]int{}}
	a.exchanges = requests.Exchanges{Ports: c.Ports, Asked: a.onRequest, Answered: a.onResponse}
	a.offsets, a.commits, a.epochs = newOffsets(a), newCommits(a), newEpochs(a)
	a.ownerships, a.unstable, a.moves = newOwnerships(a), newUnstable(a), newMoves(a)
	a.departures, a.revocations = newDepartures(a), newRevocations(a)
	a.producers, a.timeouts, a.errors = newProducers(a), newTimeouts(a), newRetriableErrors(a)
	a.validity, a.tieredReads, a.needless = newValidity(a), newTieredReads(a), newNeedlessErrors(a)
	a.expiry = newExpiry(a)
	return a
}

// Started is called when a process starts on a machine.
func (a *Answers) Started(machine string) { a.processes[machine]++ }

// Sent observes data that one end of a connection sends to the other.
func (a *Answers) Sent(at clock.Time, from, to netsim.End, data []byte) {
	a.exchanges.Send(int64(at), from, to, data)
	a.timeouts.poll(at)
	a.moves.poll()
}

// Ended is called when the run has ended.
func (a *Answers) Ended(at clock.Time) {
	a.commits.checkStarts()
	a.tieredReads.ended()
	a.expiry.ended()
	a.timeouts.next = 0
	a.timeouts.poll(at)
}

func (a *Answers) onRequest(e *requests.Exchange, rest []byte) {
	req, err := e.Request(rest)
	if req == nil || err != nil {
		return
	}
	e.Kept = req
	a.validity.onRequest(e, req)
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		a.expiry.onProduceRequest(req)
	case *kmsg.FetchRequest:
		a.offsets.onFetchRequest(e, req)
	case *kmsg.OffsetCommitRequest:
		a.commits.onCommitRequest(e, req)
	case *kmsg.TxnOffsetCommitRequest:
		a.commits.onTxnCommitRequest(e, req)
	case *kmsg.OffsetDeleteRequest:
		a.commits.onDeleteRequest(e, req)
	case *kmsg.DeleteGroupsRequest:
		a.commits.onDeleteGroupsRequest(e, req)
		a.epochs.onReplaceRequest(e, req.Groups...)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if req.MemberEpoch == 0 {
			a.epochs.onReplaceRequest(e, req.Group)
		}
	case *kmsg.JoinGroupRequest:
		a.timeouts.onJoinRequest(req)
	case *kmsg.SyncGroupRequest:
		a.errors.onSyncRequest(req)
	case *kmsg.InitProducerIDRequest:
		a.ownerships.onInitRequest(e, req)
	case *kmsg.EndTxnRequest:
		a.ownerships.onEndRequest(e, req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		a.moves.onRequest(e, req)
	}
	a.timeouts.onRequest(e, req)
}

func (a *Answers) onResponse(e *requests.Exchange, rest []byte) {
	if e.Kept == nil {
		return
	}
	resp, err := e.Response(rest)
	if resp == nil || err != nil {
		return
	}
	a.Responded[kmsg.Key(e.Key)] = true
	toBatched(e, resp)
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		a.learnTopicIDs(e, resp)
		a.epochs.metadata(e, resp)
	case *kmsg.ProduceResponse:
		a.onProduceResponse(e, resp)
		a.needless.onProduceResponse(e, resp)
		a.checkUnaffected(e, resp)
	case *kmsg.FetchResponse:
		a.offsets.onFetchResponse(e, resp)
		a.tieredReads.onFetchResponse(e, resp)
		a.checkEmptyBatches(e, resp)
		a.checkDamage(e, resp)
	case *kmsg.ListOffsetsResponse:
		a.offsets.onListOffsetsResponse(e, resp)
	case *kmsg.OffsetCommitResponse:
		a.commits.committed(e, resp)
		a.revocations.committed(e, resp)
	case *kmsg.OffsetDeleteResponse:
		a.commits.deleted(e, resp)
	case *kmsg.DeleteGroupsResponse:
		a.commits.onDeleteGroupsResponse(e, resp)
		a.epochs.onDeleteGroupsResponse(e, resp)
	case *kmsg.OffsetFetchResponse:
		a.commits.onOffsetFetchResponse(e, resp)
	case *kmsg.LeaveGroupResponse:
		a.departures.left(e, resp)
	case *kmsg.DescribeGroupsResponse:
		a.departures.described(e, resp)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		a.revocations.consumer(e, resp)
	case *kmsg.StreamsGroupHeartbeatResponse:
		a.revocations.streams(e, resp)
	case *kmsg.SyncGroupResponse:
		a.epochs.synced(e, resp)
	case *kmsg.JoinGroupResponse:
		a.epochs.joined(e, resp)
	case *kmsg.InitProducerIDResponse:
		a.producers.onInitResponse(e, resp)
	case *kmsg.AddPartitionsToTxnResponse:
		a.ownerships.onAddPartitionsResponse(e, resp)
	case *kmsg.AddOffsetsToTxnResponse:
		req := e.Kept.(*kmsg.AddOffsetsToTxnRequest)
		a.ownerships.onResponse(e, req.TransactionalID, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
	case *kmsg.AlterPartitionAssignmentsResponse:
		a.moves.onResponse(e, resp)
	case *kmsg.TxnOffsetCommitResponse:
		a.unstable.onTxnCommitResponse(e, resp)
		a.commits.onTxnCommitPartitions(e, resp)
	case *kmsg.EndTxnResponse:
		a.producers.ended(e, resp)
	}
	a.expiry.onResponse(e, resp)
	a.validity.onResponse(e, resp)
	a.errors.onResponse(e, resp)
	a.timeouts.onResponse(e, resp)
}

// toBatched adds the result of an old OffsetFetch or FindCoordinator version to the list that later
// versions have, which is where the checks read it.
func toBatched(e *requests.Exchange, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.FindCoordinatorResponse:
		if e.Version < 4 {
			resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: e.Kept.(*kmsg.FindCoordinatorRequest).CoordinatorKey, ErrorCode: resp.ErrorCode}}
		}
	case *kmsg.OffsetFetchResponse:
		if e.Version >= 8 {
			return
		}
		group := kmsg.OffsetFetchResponseGroup{Group: e.Kept.(*kmsg.OffsetFetchRequest).Group, ErrorCode: resp.ErrorCode}
		for _, t := range resp.Topics {
			topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
			}
			group.Topics = append(group.Topics, topic)
		}
		resp.Groups = append(resp.Groups, group)
	}
}

// nodeTopic is a topic name as one node resolves it. A node with stale metadata may resolve it to
// an earlier topic.
type nodeTopic struct{ node, topic string }

// learnTopicIDs records the names and IDs of topics.
func (a *Answers) learnTopicIDs(e *requests.Exchange, resp *kmsg.MetadataResponse) {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if t.ErrorCode != 0 || t.Topic == nil || t.TopicID == (topicID{}) {
			continue
		}
		a.resolvedIDs[nodeTopic{e.Server.Host, *t.Topic}] = t.TopicID
		if _, known := a.names[t.TopicID]; !known { // a node may still return a topic that has been re-created
			a.ids[*t.Topic], a.names[t.TopicID] = t.TopicID, *t.Topic
		} else if a.ids[*t.Topic] != t.TopicID && a.names[t.TopicID] == *t.Topic && a.View.TopicID(*t.Topic) == uuid.UUID(t.TopicID).String() {
			a.ids[*t.Topic] = t.TopicID // it has got its name back
		}
	}
}

// topic returns a topic's ID. Requests carry either the ID or the name.
func (a *Answers) topic(name string, id topicID) (topicID, bool) {
	if id != (topicID{}) {
		return id, true
	}
	id, known := a.ids[name]
	return id, known
}

// mayLack reports whether the node that handled a request may have regarded the partition's topic as deleted.
func (a *Answers) mayLack(e *requests.Exchange, p partitionID) bool {
	return a.View.MayLack(e.Server.Host, history.Partition{Topic: a.names[p.topic], Index: p.index}, uuid.UUID(p.topic).String(), clock.Time(e.Sent))
}

func (a *Answers) String(p partitionID) string {
	name := a.names[p.topic]
	if name == "" {
		name = fmt.Sprintf("topic %x", p.topic)
	}
	return fmt.Sprintf("%s-%d", name, p.index)
}

func (a *Answers) violate(kind string, at int64, format string, args ...any) {
	a.Report.Violate(result.Violation{Kind: kind, At: time.Duration(at), Words: fmt.Sprintf(format, args...)})
}

// coordinates reports whether a node is the coordinator of a key in an internal topic, and has
// known that since the given time. A former coordinator that has not learned of its successor may
// return stale state.
func (a *Answers) coordinates(node, topic, key string, since int64) bool {
	partitions := a.View.Partitions(topic)
	return partitions > 0 && a.View.KnowsItLeads(node, topic, partitionFor(key, partitions), clock.Time(since))
}

// partitionFor returns the internal topic's partition for a group or transactional ID, from the
// absolute value of Java's string hash.
func partitionFor(key string, partitions int) int {
	var hash int32
	for _, unit := range utf16.Encode([]rune(key)) {
		hash = 31*hash + int32(unit)
	}
	if hash == math.MinInt32 {
		return 0
	}
	return int(max(hash, -hash)) % partitions
}

// maxHistory records the highest value returned so far, over time. Both times and values increase.
type maxHistory []step

type step struct{ at, value int64 }

// maxHistoryLen limits the length of a maxHistory. Dropping older entries is safe, because no
// request stays in flight while the value changes that often.
const maxHistoryLen = 512

// add records a value that was returned at the given time. Times must not decrease.
func (t *maxHistory) add(at, value int64) {
	if n := len(*t); n > 0 && (*t)[n-1].value >= value {
		return
	}
	if len(*t) == maxHistoryLen {
		*t = slices.Delete(*t, 0, maxHistoryLen/2)
	}
	*t = append(*t, step{at, value})
}

// before returns the highest value that was returned before the given time.
func (t maxHistory) before(at int64) (step, bool) {
	for i := len(t) - 1; i >= 0; i-- {
		if t[i].at < at {
			return t[i], true
		}
	}
	return step{}, false
}
