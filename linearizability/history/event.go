package history

import (
	"fmt"
	"slices"
	"strings"
)

// Version is the version of the format that this package reads and writes.
const Version = 1

// Type specifies whether an event invokes an operation, or how the operation completed.
type Type string

// The types of event.
const (
	Invoke Type = "invoke" // the operation started
	OK     Type = "ok"     // it definitely took effect
	Fail   Type = "fail"   // it definitely did not take effect, and never will
	Info   Type = "info"   // the outcome is unknown, as for an operation without a completion
)

// Op identifies an operation of a process.
type Op string

// The operations.
const (
	Send    Op = "send"    // one record
	Assign  Op = "assign"  // replaces a consumer's partitions and positions
	Poll    Op = "poll"    // one poll of a consumer
	Offsets Op = "offsets" // ListOffsets: the start and end of a partition
	Delete  Op = "delete"  // DeleteRecords: deletes a partition's records before an offset
	// DeleteTopic deletes a topic permanently. A later topic with its name has another name in the history.
	DeleteTopic Op = "delete-topic"
	EndTxn      Op = "end"  // commits or aborts a transaction
	View        Op = "view" // one poll with read_committed
	// Own spans a group member's ownership of a partition, from its assignment to its revocation.
	Own       Op = "own"
	Commit    Op = "commit"    // a member commits offsets
	Committed Op = "committed" // OffsetFetch: a group's committed offsets, or a share group's start offsets
	Take      Op = "take"      // a member of a share group acquires records
	Settle    Op = "settle"    // a member of a share group accepts or rejects records
	// DeadLetters reads a share group's whole dead-letter topic.
	DeadLetters Op = "dead-letters"
	// Stray is an EndTxn request of transaction version 1 that got no response and was retried. It
	// may arrive at any later time, so it has no completion.
	Stray Op = "stray"
	// StrayOffsets is like Stray for a TxnOffsetCommit request. Its only field is Txn.
	StrayOffsets Op = "stray-offsets"
)

// reserved lists the names of future operations. They are rejected with their own error message.
var reserved = []string{"begin", "join", "leave"}

// Acks is what a send waits for, as in the Produce request.
type Acks int8

// The values of acks.
const (
	AcksNone Acks = 0
	AcksOne  Acks = 1
	AcksAll  Acks = -1
)

// Special values for the offset of a Position.
const (
	PositionEarliest int64 = -2
	PositionLatest   int64 = -1
	// PositionNone in a commit deletes the group's offset.
	PositionNone int64 = -1
)

// A Header is the first line of a history.
type Header struct {
	Version  int      `json:"odradek_history"`
	Run      string   `json:"run,omitempty"` // a description of its origin: "seed 7", a command, a date
	Promises Promises `json:"promises"`
}

// An Event is one line of a history. Its fields depend on its operation and type; all others are
// zero.
//
//	send       invoke  Topic, Partition (-1 lets the client choose), Value, Acks, Idempotent.
//	                   Optional: Key; Tombstone if the record has no value, in which case Value
//	                   comes from a header; Txn if it is sent in a transaction; Copies, the value
//	                   of the record that it is a copy of
//	           ok      Partition, Offset (-1 if the response has none: acks=0, or a duplicate)
//	assign     invoke  Positions; Final for the reader that reads everything after healing
//	poll       ok      Runs
//	offsets    invoke  Topic, Partition
//	           ok      Start, End: the first offset, and the one after the last readable record
//	delete     invoke  Topic, Partition, Offset: the first offset to keep
//	           ok      Start: the low watermark in the response
//	delete-topic       invoke has Topic. No final read is expected then, whatever the outcome
//	end        invoke  Txn, Commit: true to commit, false to abort
//	           ok      no fields: the transaction ended as requested
//	           fail    the transaction was aborted
//	stray      invoke  Txn, Commit: as in the request
//	view       invoke  Final for the reader that reads everything after healing
//	           ok      Runs
//	own        invoke  Group, Generation (the member's at the assignment), Topic, Partition
//	commit     invoke  Group, Generation (0 without a member), Positions: for each partition, the
//	                   first unprocessed offset, or PositionNone to delete the committed offset
//	committed  invoke  Group
//	           ok      Positions of the partitions that have a committed offset
//	take       invoke  Group
//	           ok      Runs: the acquired records
//	settle     invoke  Group, Positions: one per record
//	dead-letters       like take. Each run is one letter: the place of the failed record, and
//	                   its value unless the letter has no copy
//	any        fail    Error, as text or as Kafka's error name
//	           info    the same
//
// An invoke or ok that is not listed has no further fields.
type Event struct {
	Time    int64  // nanoseconds since the start of the run; never decreases within a process
	Process string // unique in the history: a restarted client is a new process
	Type    Type
	Op      Op
	ID      int64 // identifies the operation; counts up from 1 within the process

	Topic      string
	Partition  int32
	Key        string
	Value      string // unique among all sends of the history
	Acks       Acks
	Idempotent bool
	Tombstone  bool
	Offset     int64

	Positions []Position
	Final     bool
	Runs      []Run

	Start, End int64

	Txn        string // unique in the history
	Copies     string
	Commit     bool
	Group      string
	Generation int32

	Error string
}

// A Position is an offset in a partition.
//
// In an assign, Offset is where the consumer starts, and may also be PositionEarliest or
// PositionLatest. If the consumer found that offset by a timestamp lookup, Since is the timestamp,
// in history time.
//
// In a settle, LeaderEpoch is the epoch of the leader that received the acknowledgement, as far as
// the share group member knew. Rejected distinguishes a reject from an accept in a group that has a
// dead-letter queue.
type Position struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leader_epoch,omitempty"`
	Since       int64  `json:"since,omitempty"`
	Rejected    bool   `json:"rejected,omitempty"`
}

// A Run holds records of one partition at consecutive offsets, as a poll returned them. A gap
// between records starts a new run.
//
// Next is the consumer's position after the run. It is only set if that position skips offsets
// without a record, such as control batches. HighWatermark and LogStart come from the broker's
// response, and are 0 if unknown. For records that a share group member acquired, LeaderEpoch is the
// epoch of the leader that delivered them, as far as the member knew.
type Run struct {
	Topic         string   `json:"topic"`
	Partition     int32    `json:"partition"`
	Offset        int64    `json:"offset"` // of the first value; without values, the consumer's position
	Next          int64    `json:"next,omitempty"`
	LeaderEpoch   int32    `json:"leader_epoch,omitempty"`
	HighWatermark int64    `json:"high_watermark,omitempty"`
	LogStart      int64    `json:"log_start,omitempty"`
	Values        []string `json:"values"`
}

// After returns the consumer's position after the run.
func (r Run) After() int64 { return max(r.Next, r.Offset+int64(len(r.Values))) }

// field is a bit set of the event fields whose presence depends on the event's type and operation.
type field uint

const (
	fTopic field = 1 << iota
	fPartition
	fKey
	fValue
	fAcks
	fIdempotent
	fOffset
	fPositions
	fFinal
	fRecords
	fStart
	fEnd
	fError
	fTombstone
	fTxn
	fCopies
	fCommit
	fGroup
	fGeneration
)

// fieldNames holds the JSON names, in the order of the bits of field.
var fieldNames = []string{"topic", "partition", "key", "value", "acks", "idempotent", "offset", "positions", "final", "records",
	"start", "end", "error", "tombstone", "txn", "copies", "commit", "group",
	"generation"}

func (set field) names() string {
	var names []string
	for i, name := range fieldNames {
		if set&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, ", ")
}

// A shape lists the fields that events of one operation and type have besides t, process, type, op
// and id.
type shape struct{ required, optional field }

// shapeOf returns the required and optional fields of an event, according to the table in Event's
// comment. It fails for an unknown operation or type.
func shapeOf(op Op, typ Type) (s shape, err error) {
	if !slices.Contains([]Type{Invoke, OK, Fail, Info}, typ) {
		return shape{}, fmt.Errorf("type must be one of invoke, ok, fail, info, got %q", string(typ))
	}
	var begin, done shape
	switch op {
	case Send:
		begin = shape{fTopic | fPartition | fValue | fAcks | fIdempotent, fKey | fTombstone | fTxn | fCopies}
		done = shape{fPartition | fOffset, 0}
	case Assign:
		begin = shape{fPositions, fFinal}
	case Poll:
		done = shape{fRecords, 0}
	case Offsets:
		begin = shape{fTopic | fPartition, 0}
		done = shape{fStart | fEnd, 0}
	case Own:
		begin = shape{fGroup | fGeneration | fTopic | fPartition, 0}
	case Commit:
		begin = shape{fGroup | fGeneration | fPositions, 0}
	case Committed:
		begin = shape{fGroup, 0}
		done = shape{fPositions, 0}
	case Take, DeadLetters:
		begin = shape{fGroup, 0}
		done = shape{fRecords, 0}
	case Settle:
		begin = shape{fGroup | fPositions, 0}
	case Delete:
		begin = shape{fTopic | fPartition | fOffset, 0}
		done = shape{fStart, 0}
	case DeleteTopic:
		begin = shape{fTopic, 0}
	case EndTxn, Stray:
		begin = shape{fTxn | fCommit, 0}
	case StrayOffsets:
		begin = shape{fTxn, 0}
	case View:
		begin = shape{0, fFinal}
		done = shape{fRecords, 0}
	default:
		if slices.Contains(reserved, string(op)) {
			return shape{}, fmt.Errorf("op %q is reserved, version %d has no such operation", string(op), Version)
		}
		return shape{}, fmt.Errorf("op must be one of send, assign, poll, offsets, delete, delete-topic, end, view, own, commit, committed, take, settle, stray, stray-offsets, dead-letters, got %q", string(op))
	}
	switch typ {
	case Invoke:
		return begin, nil
	case OK:
		return done, nil
	}
	return shape{fError, 0}, nil
}
