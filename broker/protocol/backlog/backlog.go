// Package backlog computes the lag of a consumer in a partition. Metrics, the command line and the
// console all use it, so that they report the same numbers.
//
// Subtracting the committed offset from the high watermark overstates the lag, because it counts
// deleted records, transaction markers and aborted records. Only the partition's leader can exclude
// them. A caller therefore sends the leader a ListOffsets request for the latest offset, with the
// consumers' offsets in a tagged field (wire.SetNumbers). For n offsets, the same field of the
// response contains one of:
//
//	n timestamps | n record counts | log start offset
//	n timestamps                                        from releases that don't count records
//	nothing                                             from Kafka
//
// If the response has no record counts, the lag falls back to the difference of the offsets.
package backlog

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

const (
	// OffsetsMax is the maximum number of consumer offsets that a caller may add across all of its
	// queries.
	OffsetsMax = 10_000
	// RequestOffsetsMax is the maximum number of offsets that a leader accepts in a request. It
	// allows for OffsetsMax consumer offsets plus as many empty queries, each of which sends one
	// placeholder offset.
	RequestOffsetsMax = 2 * OffsetsMax
	// NoCommit is the offset of a consumer that has not committed one. Its auto.offset.reset is
	// not known, so all records of the partition count as unread.
	NoCommit = -1
	// RiskRatio is the share of a retention limit from which unread records are about to be deleted.
	RiskRatio = 0.8
)

// The protocol fixes these special timestamps. Package replica has them too, but tools should not
// have to compile it.
const (
	timestampLatest = -1
	timeUnknown     = -1
	noRecord        = -2
)

// Unread describes the records that a consumer has not read.
type Unread struct {
	Records int64
	// FirstMs is the timestamp of the next record's batch, or negative if there is no such record
	// or its timestamp is unknown.
	FirstMs int64
}

// Partition is a leader's report on a partition.
type Partition struct {
	// Start is the log start offset, or 0 if the leader has not reported it.
	Start int64
	// End is the high watermark.
	End int64

	times, counts map[int64]int64 // by consumer offset
}

// Unread returns what is left to read for a consumer at an offset, which may be NoCommit.
func (p Partition) Unread(offset int64) Unread {
	u := Unread{Records: max(p.End-max(offset, p.Start), 0), FirstMs: timeUnknown}
	if count, ok := p.counts[offset]; ok {
		u.Records = min(max(count, 0), u.Records)
	}
	switch ms, ok := p.times[offset]; {
	case ok && ms == noRecord:
		u.Records = 0
	case ok && u.Records > 0:
		u.FirstMs = ms
	}
	return u
}

// Missed returns how many offsets were deleted before a consumer at an offset read them. A single one
// does not count, because a consumer that has read everything may stop at a transaction's marker.
func (p Partition) Missed(offset int64) int64 {
	if offset < 0 || p.Start-offset <= 1 {
		return 0
	}
	return p.Start - offset
}

// Query lists the consumer offsets in one partition for which the leader should count the unread
// records in its log. The lag at any other offset is estimated from the log's start and end
// offsets.
type Query struct{ offsets []int64 }

// Add adds an offset, and reports whether it was new.
func (q *Query) Add(offset int64) bool {
	if slices.Contains(q.offsets, offset) {
		return false
	}
	q.offsets = append(q.offsets, offset)
	return true
}

// sent returns the offsets to send to the leader. For an empty query, it returns a placeholder
// offset that costs the leader nothing to examine. Without any offset, the request would be an
// ordinary ListOffsets request, and the response would lack the log start offset.
func (q Query) sent() []int64 {
	if len(q.offsets) == 0 {
		return []int64{math.MaxInt64}
	}
	return q.offsets
}

// Request returns the query as part of a ListOffsets request of version 6 or later.
func (q Query) Request(index int32) kmsg.ListOffsetsRequestTopicPartition {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition, partition.Timestamp = index, timestampLatest
	wire.SetNumbers(&partition.UnknownTags, q.sent())
	return partition
}

// Parse reads a successful response to Request.
func (q Query) Parse(response *kmsg.ListOffsetsResponseTopicPartition) Partition {
	return q.decode(response.Offset, wire.Numbers(&response.UnknownTags))
}

// Run runs the query locally, on a partition that this node leads. end is the partition's high
// watermark.
func (q Query) Run(leader Leader, end int64) Partition {
	return q.decode(end, Report(leader, q.sent(), end, true))
}

func (q Query) decode(end int64, numbers []int64) Partition {
	offsets := q.sent()
	n := len(offsets)
	byOffset := func(values []int64) map[int64]int64 {
		m := make(map[int64]int64, n)
		for i, offset := range offsets {
			m[offset] = values[i]
		}
		return m
	}
	switch len(numbers) {
	case n:
		return Partition{End: end, times: byOffset(numbers)}
	case 2*n + 1:
		return Partition{Start: max(numbers[2*n], 0), End: end, times: byOffset(numbers), counts: byOffset(numbers[n:])}
	}
	return Partition{End: end}
}

// Leader is a partition that this node leads; a *replica.Partition is one.
type Leader interface {
	NextTimes(offsets []int64) []int64
}

// counter is a Leader that also counts records, as *replica.Partition does.
type counter interface {
	Unread(offsets []int64, end int64) (start int64, counts, times []int64)
}

// Report computes the tagged field that a leader returns for the consumer offsets in a request, in
// the layout that the package comment describes. If withTimes is false, record timestamps are
// reported as unknown.
func Report(leader Leader, offsets []int64, end int64, withTimes bool) []int64 {
	var times, rest []int64
	if c, ok := leader.(counter); ok {
		var start int64
		start, rest, times = c.Unread(offsets, end)
		rest = append(rest, start)
	} else {
		times = leader.NextTimes(offsets)
	}
	for i, ms := range times {
		if !withTimes && ms != noRecord {
			times[i] = timeUnknown
		}
	}
	return append(times, rest...)
}
