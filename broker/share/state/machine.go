package state

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/multimap"
	"odradek/broker/coord"
	"odradek/broker/internal/budget"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// entry is the state of a share-partition. It is immutable: an update replaces it.
type entry struct {
	snapshotEpoch int32 // incremented with each snapshot
	// stateEpoch increases when the state is reinitialized, which fences leaders with an older one.
	stateEpoch       int32
	leaderEpoch      int32 // the latest leader epoch seen
	startOffset      int64 // all earlier records are complete; -1 until a leader sets it
	deliveryComplete int32 // complete records at or after startOffset, or -1 if unknown
	createdMs        int64
	batches          []Batch
}

// withUpdate returns the entry after a leader's write, whose batches are merged into the existing
// ones.
//
// The start offset never decreases. A write that the leader has given up on may still arrive and
// advance it. Later writes do not know which records that write completed, so they may carry a
// lower start offset.
func (e *entry) withUpdate(leaderEpoch int32, start int64, complete int32, batches []Batch) *entry {
	next := *e
	next.leaderEpoch, next.deliveryComplete = leaderEpoch, complete
	next.startOffset = max(e.startOffset, start)
	next.batches = merge(e.batches, batches, next.startOffset)
	return &next
}

// Machine holds the state of the share-partitions in one partition of __share_group_state. It
// implements coord.Machine.
type Machine struct {
	// image returns the latest metadata on this node.
	image   func() *metadata.Image
	entries map[Key]*entry
	byTopic multimap.Map[metadata.UUID, Key] // the keys of entries

	violation error // the first violated invariant
}

var _ coord.Machine = (*Machine)(nil)

// New returns an empty machine.
func New(image func() *metadata.Image) *Machine {
	return &Machine{image: image, entries: map[Key]*entry{}, byTopic: multimap.Map[metadata.UUID, Key]{}}
}

// State is the state of a share-partition, as its leader reads and writes it.
type State struct {
	StateEpoch, LeaderEpoch int32
	StartOffset             int64
	DeliveryComplete        int32
	Batches                 []Batch
}

// Refusal is the error response to a request for one share-partition. Like a State, it is delivered
// through coord.Caller.Answer.
type Refusal struct {
	Code *kerr.Error
	Text string
}

func reject(to coord.Caller, code *kerr.Error, text string) coord.Effects {
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: Refusal{code, text}}}}
}

// Done is the success response of requests that return no data.
type Done struct{}

func (m *Machine) write(to coord.Caller, key Key, e *entry, response any, now time.Time) coord.Effects {
	e.snapshotEpoch++
	if e.createdMs == 0 {
		e.createdMs = now.UnixMilli()
	}
	return coord.Effects{
		Records: []coord.Record{key.record(e, now.UnixMilli())}, Replies: []coord.Reply{{To: to, Response: response}},
		Postcondition: m.checkWrite(key, e),
	}
}

// partitionExists reports whether the partition of key exists in the cluster.
func (m *Machine) partitionExists(key Key) bool {
	return m.image().TopicByID(key.Topic).Partition(key.Partition) != nil
}

// entry returns the state of a share-partition, or nil. That of a deleted topic is hidden while it is
// kept for a restore.
func (m *Machine) entry(key Key) *entry {
	if !m.partitionExists(key) && kept.Find(m.image(), key.Topic).IsKept() {
		return nil
	}
	return m.entries[key]
}

const unknownPartition = "Unknown topic or partition."

// Initialize creates or resets the state of a share-partition. The response is a Done or a Refusal.
//
// A leader that found no state calls Initialize with a start offset of -1. Such a request does not
// reset existing state of the same epoch, so that a delayed or repeated request cannot undo later
// writes.
func (m *Machine) Initialize(to coord.Caller, key Key, stateEpoch int32, start int64, now time.Time) coord.Effects {
	before := m.entries[key]
	switch {
	case before != nil && stateEpoch < before.stateEpoch:
		return reject(to, kerr.FencedStateEpoch, kerr.FencedStateEpoch.Description)
	case !m.partitionExists(key):
		return reject(to, kerr.UnknownTopicOrPartition, unknownPartition)
	case before != nil && stateEpoch == before.stateEpoch && start < 0:
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: Done{}}}}
	}
	next := &entry{snapshotEpoch: -1, stateEpoch: stateEpoch, startOffset: start}
	if before != nil {
		next.snapshotEpoch, next.leaderEpoch = before.snapshotEpoch, before.leaderEpoch
	}
	return m.write(to, key, next, Done{}, now)
}

// Read returns the state to a leader and fences earlier leaders. The response is a State or a
// Refusal.
func (m *Machine) Read(to coord.Caller, key Key, leaderEpoch int32, now time.Time) coord.Effects {
	e := m.entry(key)
	switch {
	case e == nil:
		return reject(to, kerr.InvalidRequest, "Read operation on uninitialized share partition not allowed.")
	case leaderEpoch < e.leaderEpoch:
		return reject(to, kerr.FencedLeaderEpoch, kerr.FencedLeaderEpoch.Description)
	case !m.partitionExists(key):
		return reject(to, kerr.UnknownTopicOrPartition, unknownPartition)
	}
	state := State{e.stateEpoch, e.leaderEpoch, e.startOffset, e.deliveryComplete, slices.Clone(e.batches)}
	if leaderEpoch <= e.leaderEpoch {
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: state}}}
	}
	next := *e
	next.leaderEpoch = leaderEpoch
	return m.write(to, key, &next, state, now)
}

// Summary returns the progress of a share-partition to the group coordinator. The response is a
// State without batches, or a Refusal. An uninitialized share-partition has start offset -1.
func (m *Machine) Summary(to coord.Caller, key Key) coord.Effects {
	e := m.entry(key)
	switch {
	case e == nil:
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: State{StartOffset: -1, DeliveryComplete: -1}}}}
	case !m.partitionExists(key):
		return reject(to, kerr.UnknownTopicOrPartition, unknownPartition)
	}
	state := State{StateEpoch: e.stateEpoch, LeaderEpoch: e.leaderEpoch, StartOffset: e.startOffset, DeliveryComplete: e.deliveryComplete}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: state}}}
}

// EachStarted calls visit for each share-partition that has a start offset, with the number of
// complete records after it.
func (m *Machine) EachStarted(visit func(key Key, start int64, complete int32)) {
	for key, e := range m.entries {
		if e.startOffset >= 0 {
			visit(key, e.startOffset, max(e.deliveryComplete, 0))
		}
	}
}

// Write applies a leader's changes. A start offset of -1 keeps the current one. The response is a
// Done or a Refusal.
func (m *Machine) Write(to coord.Caller, key Key, s State, now time.Time) coord.Effects {
	e := m.entry(key)
	switch {
	case e == nil:
		return reject(to, kerr.InvalidRequest, "Write operation on uninitialized share partition not allowed.")
	case s.LeaderEpoch < e.leaderEpoch:
		return reject(to, kerr.FencedLeaderEpoch, kerr.FencedLeaderEpoch.Description)
	case s.StateEpoch < e.stateEpoch:
		return reject(to, kerr.FencedStateEpoch, kerr.FencedStateEpoch.Description)
	case !m.partitionExists(key):
		return reject(to, kerr.UnknownTopicOrPartition, unknownPartition)
	}
	next := e.withUpdate(s.LeaderEpoch, s.StartOffset, s.DeliveryComplete, s.Batches)
	m.checkUpdate(e, s, next)
	return m.write(to, key, next, Done{}, now)
}

// Delete deletes the state of a share-partition. The response is a Done.
func (m *Machine) Delete(to coord.Caller, key Key) coord.Effects {
	reply := []coord.Reply{{To: to, Response: Done{}}}
	if m.entries[key] == nil {
		return coord.Effects{Replies: reply}
	}
	return coord.Effects{Records: []coord.Record{{Key: key.encode()}}, Replies: reply}
}

// TopicsDeleted deletes the share-partitions of deleted topics.
func (m *Machine) TopicsDeleted(ids []metadata.UUID) coord.Effects {
	var e coord.Effects
	for _, id := range ids {
		for key := range m.byTopic[id] {
			e.Records = append(e.Records, coord.Record{Key: key.encode()})
		}
	}
	slices.SortFunc(e.Records, func(a, b coord.Record) int { return slices.Compare(a.Key, b.Key) })
	return e
}

// Loaded implements coord.Machine.
func (m *Machine) Loaded(time.Time) []coord.Effects { return nil }

// Next implements coord.Machine. The machine has no timers.
func (m *Machine) Next() time.Time { return time.Time{} }

// Tick implements coord.Machine.
func (m *Machine) Tick(time.Time) []coord.Effects { return nil }

// Abandon implements coord.Machine. The machine never parks a request.
func (m *Machine) Abandon() []coord.Caller { return nil }

// AddUsage adds the machine's share-partitions to u.
func (m *Machine) AddUsage(u *budget.Usage) { u[budget.SharePartitions].Add(len(m.entries), 0) }
