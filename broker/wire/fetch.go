package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchVersionReplicaState is the first version that has ReplicaState instead of ReplicaID
// (KIP-903).
const fetchVersionReplicaState = 15

// FollowerOf returns the ID of the fetching node, or -1 for a consumer, and its broker epoch, or -1
// if the request has none.
func FollowerOf(req *kmsg.FetchRequest) (node int32, epoch int64) {
	if req.Version >= fetchVersionReplicaState {
		return req.ReplicaState.ID, req.ReplicaState.Epoch
	}
	return req.ReplicaID, -1
}

// FetchResponse is a Fetch response (key 1, versions 4 to 18) whose records are references to
// ranges of a log. Encoding kmsg's response type would copy all records. EncodeFetch encodes only
// the other fields, and leaves the records where they are.
type FetchResponse struct {
	ThrottleMs int32
	ErrorCode  int16 // v7+
	SessionID  int32 // v7+
	Topics     []FetchTopic
	// NodeEndpoints are the addresses of the leaders that partitions name as CurrentLeader. v16+, KIP-951.
	NodeEndpoints []NodeEndpoint
}

// FetchTopic has a topic's partitions. Up to version 12 it is identified by name, from 13 on by id.
type FetchTopic struct {
	Topic      string
	TopicID    [16]byte
	Partitions []FetchPartition
}

// FetchPartition is the result for one partition. NewFetchPartition sets the defaults.
type FetchPartition struct {
	Partition            int32
	ErrorCode            int16
	HighWatermark        int64
	LastStableOffset     int64
	LogStartOffset       int64                // v5+
	AbortedTransactions  []AbortedTransaction // nil (null) if read_committed was not requested
	PreferredReadReplica int32                // v11+, -1 is none
	DivergingEpoch       *EpochEndOffset      // v12+, nil is none, KIP-595
	CurrentLeader        *LeaderAndEpoch      // v12+, nil is none
	Records              Slice                // nil is none
	PurgedOffset         int64                // v12+, 0 is none; see PurgedOffsetOf
	ReplacedLogs         string               // v12+, empty is none; see ReplacedLogsOf
}

// purgedTag is the number of the tagged field for FetchPartition.PurgedOffset, which Kafka lacks.
const purgedTag = 0x707267

// PurgedOffsetOf returns the offset before which the leader's log may lack tombstones and
// transaction markers. Only a follower that fetches below that offset receives it; otherwise it is 0.
func PurgedOffsetOf(p *kmsg.FetchResponseTopicPartition) (offset int64) {
	if p.UnknownTags.Len() == 0 {
		return 0
	}
	p.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == purgedTag && len(value) == 8 {
			offset = int64(binary.BigEndian.Uint64(value))
		}
	})
	return offset
}

// AbortedTransaction is the producer and first offset of an aborted transaction.
type AbortedTransaction struct{ ProducerID, FirstOffset int64 }

// EpochEndOffset is a leader epoch and the offset after its last record.
type EpochEndOffset struct {
	Epoch     int32
	EndOffset int64
}

// LeaderAndEpoch is a leader's node id and its epoch.
type LeaderAndEpoch struct{ LeaderID, LeaderEpoch int32 }

// NodeEndpoint is a node's advertised address.
type NodeEndpoint struct {
	NodeID int32
	Host   string
	Port   int32
	Rack   *string
}

// NewFetchPartition returns a result without data: offsets and preferred replica are -1, and there
// are no records.
func NewFetchPartition(partition int32) FetchPartition {
	return FetchPartition{
		Partition: partition, HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, PreferredReadReplica: -1,
	}
}

const (
	keyFetch             = 1
	fetchVersionFirst    = 4
	fetchVersionLast     = 18
	fetchVersionFlexible = 12
	fetchVersionTopicIDs = 13
	// fetchVersionEndpoints is the first version that includes the addresses of leaders (KIP-951).
	fetchVersionEndpoints = 16
)

// EncodeFetch encodes resp as the response to the Fetch request with header h. It does not copy the
// partitions' Records: the returned Response takes ownership of them and releases them. It keeps no
// other reference to resp.
func EncodeFetch(h Header, resp *FetchResponse) Response {
	if h.Key != keyFetch || h.Version < fetchVersionFirst || h.Version > fetchVersionLast {
		panic(fmt.Sprintf("wire: cannot encode a Fetch response for key %d version %d", h.Key, h.Version))
	}
	e := encoder{arena: newArena(), version: h.Version, flexible: h.Version >= fetchVersionFlexible}
	e.bytes = appendResponseHeader(e.bytes, h.CorrelationID, h.Key, e.flexible)
	e.int32(resp.ThrottleMs)
	if e.version >= 7 {
		e.int16(resp.ErrorCode)
		e.int32(resp.SessionID)
	}
	e.length(len(resp.Topics))
	for i := range resp.Topics {
		e.topic(&resp.Topics[i])
	}
	if e.flexible {
		e.endpoints(resp.NodeEndpoints, fetchVersionEndpoints)
	}
	return e.finish()
}

func (e *encoder) topic(t *FetchTopic) {
	if e.version >= fetchVersionTopicIDs {
		e.bytes = append(e.bytes, t.TopicID[:]...)
	} else {
		e.string(t.Topic)
	}
	e.length(len(t.Partitions))
	for i := range t.Partitions {
		e.partition(&t.Partitions[i])
	}
	e.noTags()
}

func (e *encoder) partition(p *FetchPartition) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.int64(p.HighWatermark)
	e.int64(p.LastStableOffset)
	if e.version >= 5 {
		e.int64(p.LogStartOffset)
	}
	e.aborted(p.AbortedTransactions)
	if e.version >= 11 {
		e.int32(p.PreferredReadReplica)
	}
	e.records(p.Records)
	if e.flexible {
		e.partitionTags(p)
	}
}

func (e *encoder) aborted(transactions []AbortedTransaction) {
	if transactions == nil {
		e.null()
		return
	}
	e.length(len(transactions))
	for _, t := range transactions {
		e.int64(t.ProducerID)
		e.int64(t.FirstOffset)
		e.noTags()
	}
}

// records encodes a slice by reference. Missing records are encoded as an empty byte string,
// because Kafka never sends null.
func (e *encoder) records(s Slice) {
	if s == nil {
		e.length(0)
		return
	}
	e.length(s.Len())
	parts, ok := s.(Parts)
	if !ok {
		e.slices = append(e.slices, placedSlice{at: len(e.bytes), slice: s})
	}
	for _, part := range parts {
		e.slices = append(e.slices, placedSlice{at: len(e.bytes), slice: part})
	}
}

func (e *encoder) partitionTags(p *FetchPartition) {
	count := 0
	if p.DivergingEpoch != nil {
		count++
	}
	if p.CurrentLeader != nil {
		count++
	}
	if p.PurgedOffset > 0 {
		count++
	}
	if p.ReplacedLogs != "" {
		count++
	}
	e.uvarint(count)
	if d := p.DivergingEpoch; d != nil {
		e.uvarint(0)
		e.uvarint(4 + 8 + 1)
		e.int32(d.Epoch)
		e.int64(d.EndOffset)
		e.noTags()
	}
	if l := p.CurrentLeader; l != nil {
		e.uvarint(1)
		e.uvarint(4 + 4 + 1)
		e.int32(l.LeaderID)
		e.int32(l.LeaderEpoch)
		e.noTags()
	}
	if p.PurgedOffset > 0 {
		e.uvarint(purgedTag)
		e.uvarint(8)
		e.int64(p.PurgedOffset)
	}
	if p.ReplacedLogs != "" {
		e.uvarint(repairTag)
		e.uvarint(len(p.ReplacedLogs))
		e.bytes = append(e.bytes, p.ReplacedLogs...)
	}
}
