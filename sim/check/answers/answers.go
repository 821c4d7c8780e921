// Package answers checks what brokers answer to clients and to each other. It reads every response that the simulated network carries, so it needs
// no client of its own, and covers requests between brokers, too.
//
// There are two groups of checks. A value that somebody was told must not go back: offsets (offsets.go), committed positions (commits.go), epochs and
// generations (epochs.go), producer ids (producers.go) and departures from groups (departures.go). And what has begun must end: requests (waiting.go),
// temporary errors (errors.go) and revocations (revocations.go).
//
// Two answers are compared only if the second request was sent after the first response. A response may be lost on its way, but what it says had
// been true.
package answers

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/netsim"
	"odradek/sim/requests"
	"odradek/sim/result"
)

// Config says what is checked.
type Config struct {
	Ports  []uint16 // of the brokers' listeners
	Plan   *chaos.Plan
	View   *check.View // says who leads
	Calm   *check.Calm
	Report check.Reporter
	// Connected says whether a connection is open at both of its ends, and can be used.
	Connected func(client, server netsim.End) bool
	// Stored is called when a node acknowledges a batch with acks=all, with the batch's first offset. It may be nil.
	Stored func(at clock.Time, node string, p history.Partition, offset int64)
}

// Answers checks the answers of a run's brokers. Make one with [New].
type Answers struct {
	Config
	exchanges requests.Exchanges
	ids       map[string]topicID // by name
	names     map[topicID]string
	meant     map[naming]topicID // by each node, when it was last asked
	processes map[string]int     // how often each machine was started

	offsets     offsets
	commits     commits
	epochs      epochs
	producers   producers
	tenures     tenures
	unstable    unstable
	moves       moves
	departures  departures
	revocations revocations
	waiting     waiting
	errors      temporary
}

type topicID [16]byte

// place is a partition by its topic's id, which a topic of the same name that is made later doesn't have.
type place struct {
	topic topicID
	index int32
}

// New makes the check.
func New(c Config) *Answers {
	a := &Answers{Config: c, ids: map[string]topicID{}, names: map[topicID]string{}, meant: map[naming]topicID{}, processes: map[string]int{}}
	a.exchanges = requests.Exchanges{Ports: c.Ports, Asked: a.asked, Answered: a.answered}
	a.offsets, a.commits, a.epochs = newOffsets(a), newCommits(a), newEpochs(a)
	a.tenures, a.unstable, a.moves = newTenures(a), newUnstable(a), newMoves(a)
	a.departures, a.revocations = newDepartures(a), newRevocations(a)
	a.producers, a.waiting, a.errors = newProducers(a), newWaiting(a), newTemporary(a)
	return a
}

// Started is called when a process starts on a machine.
func (a *Answers) Started(machine string) { a.processes[machine]++ }

// Sent takes data that one end of a connection sends to the other.
func (a *Answers) Sent(at clock.Time, from, to netsim.End, data []byte) {
	a.exchanges.Send(int64(at), from, to, data)
	a.waiting.look(at)
	a.moves.look()
}

// Ended is called when the run has ended.
func (a *Answers) Ended(at clock.Time) {
	a.waiting.next = 0
	a.waiting.look(at)
}

func (a *Answers) asked(e *requests.Exchange, rest []byte) {
	req, err := e.Request(rest)
	if req == nil || err != nil {
		return
	}
	e.Kept = req
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		a.offsets.fetches(e, req)
	case *kmsg.OffsetCommitRequest:
		a.commits.commits(e, req)
	case *kmsg.TxnOffsetCommitRequest:
		a.commits.commitsInTransaction(e, req)
	case *kmsg.OffsetDeleteRequest:
		a.commits.deletes(e, req)
	case *kmsg.DeleteGroupsRequest:
		a.commits.deletesGroups(e, req)
	case *kmsg.JoinGroupRequest:
		a.waiting.joins(req)
	case *kmsg.InitProducerIDRequest:
		a.tenures.asks(e, req)
	case *kmsg.EndTxnRequest:
		a.tenures.ends(e, req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		a.moves.asks(e, req)
	}
	a.waiting.asked(e, req)
}

func (a *Answers) answered(e *requests.Exchange, rest []byte) {
	if e.Kept == nil {
		return
	}
	resp, err := e.Response(rest)
	if resp == nil || err != nil {
		return
	}
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		a.learn(e, resp)
		a.epochs.metadata(e, resp)
	case *kmsg.ProduceResponse:
		a.produced(e, resp)
	case *kmsg.FetchResponse:
		a.offsets.fetched(e, resp)
	case *kmsg.ListOffsetsResponse:
		a.offsets.listed(e, resp)
	case *kmsg.OffsetCommitResponse:
		a.commits.committed(e, resp)
	case *kmsg.OffsetDeleteResponse:
		a.commits.deleted(e, resp)
	case *kmsg.DeleteGroupsResponse:
		a.commits.deletedGroups(e, resp)
	case *kmsg.OffsetFetchResponse:
		a.commits.told(e, resp)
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
		a.producers.began(e, resp)
	case *kmsg.AddPartitionsToTxnResponse:
		a.tenures.added(e, resp)
	case *kmsg.AddOffsetsToTxnResponse:
		req := e.Kept.(*kmsg.AddOffsetsToTxnRequest)
		a.tenures.answered(e, req.TransactionalID, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
	case *kmsg.AlterPartitionAssignmentsResponse:
		a.moves.answered(e, resp)
	case *kmsg.TxnOffsetCommitResponse:
		a.unstable.takes(e, resp)
		a.commits.broughtInTransaction(e, resp)
	case *kmsg.EndTxnResponse:
		a.producers.ended(e, resp)
	}
	a.errors.answered(e, resp)
	a.waiting.answered(e, resp)
}

// naming is a name of a topic as a node uses it: one that is behind means an earlier topic of that name.
type naming struct{ node, topic string }

// learn takes the names and ids of topics.
func (a *Answers) learn(e *requests.Exchange, resp *kmsg.MetadataResponse) {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if t.ErrorCode != 0 || t.Topic == nil || t.TopicID == (topicID{}) {
			continue
		}
		a.meant[naming{e.Server.Host, *t.Topic}] = t.TopicID
		if _, known := a.names[t.TopicID]; !known { // a node may still tell of one that was deleted, and created anew
			a.ids[*t.Topic], a.names[t.TopicID] = t.TopicID, *t.Topic
		}
	}
}

// topic is a topic's id, of which requests have that or the name.
func (a *Answers) topic(name string, id topicID) (topicID, bool) {
	if id != (topicID{}) {
		return id, true
	}
	id, known := a.ids[name]
	return id, known
}

func (a *Answers) String(p place) string {
	name := a.names[p.topic]
	if name == "" {
		name = fmt.Sprintf("topic %x", p.topic)
	}
	return fmt.Sprintf("%s-%d", name, p.index)
}

func (a *Answers) violate(kind string, at int64, format string, args ...any) {
	a.Report.Violate(result.Violation{Kind: kind, At: time.Duration(at), Words: fmt.Sprintf(format, args...)})
}

// coordinates says that a node is the coordinator of a group, or of whatever else an internal topic has the state, and has known that since a time.
// Another one that has not heard of its successor may tell what was true before.
func (a *Answers) coordinates(node, topic, key string, since int64) bool {
	partitions := a.View.Partitions(topic)
	return partitions > 0 && a.View.KnowsItLeads(node, topic, partitionFor(key, partitions), clock.Time(since))
}

// partitionFor is the partition of an internal topic that has the state of a group or of a transactional id: Java's hash of its name, without the sign.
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

// told has the greatest value that somebody was told, by time: both rise.
type told []step

type step struct{ at, value int64 }

// toldMax bounds what is kept of a value's past. No request waits for so many changes.
const toldMax = 512

// add takes a value that was told at a time. Times must not go back.
func (t *told) add(at, value int64) {
	if n := len(*t); n > 0 && (*t)[n-1].value >= value {
		return
	}
	if len(*t) == toldMax {
		*t = slices.Delete(*t, 0, toldMax/2)
	}
	*t = append(*t, step{at, value})
}

// before is the greatest value that was told before a time.
func (t told) before(at int64) (step, bool) {
	for i := len(t) - 1; i >= 0; i-- {
		if t[i].at < at {
			return t[i], true
		}
	}
	return step{}, false
}
