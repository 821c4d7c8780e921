// Package logreport describes a replica's log to the active controller, which compares the logs of
// a leaderless partition before it elects a leader (unclean recovery, KIP-966).
//
// Kafka's controller requests this information from the brokers. Here, brokers attach it to their
// heartbeats for as long as a partition has no leader, for two reasons. A controller can't always
// connect to a broker. Also, the heartbeat that unfences a restarted broker then already carries
// the reports that the election needs.
package logreport

import (
	"uuid"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Report describes the log of one replica while its partition has no leader.
type Report struct {
	TopicID   uuid.UUID
	Partition int32
	// LeaderEpoch and PartitionEpoch identify the leaderless state in which the report was made.
	// The log does not change in that state, because the replica neither leads nor fetches.
	LeaderEpoch, PartitionEpoch int32

	StartOffset, HighWatermark, EndOffset int64
	// LatestEpoch is the largest leader epoch that the log has seen, even if that epoch has no
	// records. It is -1 if there is none.
	LatestEpoch int32
	// Epochs are the leader epochs of the records from the last committed one to the end, newest
	// first and at most EpochsMax. It is empty if the log has no records. A log that starts at the
	// end of the tiered records includes the last of those.
	Epochs []Epoch

	// Current is set if the replica has been in the ISR at some point since its process started,
	// and has lost no records since then. This is the only proof that its files were not replaced
	// by an older copy.
	Current bool
	// Partial is set if segments before the end of the log are missing, or may be from another log.
	Partial bool
	// Repairable is set if the log is Partial only because segment files are missing, so that a repair
	// from the other replicas can complete it.
	Repairable bool
	// UnknownHistory is set if the log is older than the node's metadata, and so may have been written
	// under metadata that the quorum has lost.
	UnknownHistory bool
	// Substitute is set if the log has not caught up since it was created in place of one whose volume may
	// just not be mounted.
	Substitute bool
	// Restarted is set if the node had the replica before its process started. Release 0.8.0 does not send it.
	Restarted bool
}

// Epoch is a leader epoch and the offset of its first record.
type Epoch struct {
	Epoch       int32
	StartOffset int64
}

// EpochsMax limits Report.Epochs. The uncommitted records of a log rarely span more than two.
const EpochsMax = 8

// LastEpoch returns the leader epoch of the last record, or -1 if there is none.
func (r *Report) LastEpoch() int32 { return r.epochAt(r.EndOffset - 1) }

// epochAt returns the leader epoch of the record at offset, or -1 if the report doesn't cover it.
func (r *Report) epochAt(offset int64) int32 {
	for _, e := range r.Epochs {
		if e.StartOffset <= offset {
			return e.Epoch
		}
	}
	return -1
}

// Supersedes reports whether r is a better candidate for leader than other. That is the case if
// electing r can't lose any committed record of other, and may preserve a committed record that
// other lacks.
//
// A later last epoch is not enough for that. Unlike Raft, Kafka commits records of earlier epochs
// without appending a record of the current epoch. For example, a record from epoch 1 may be
// committed during epoch 3, while another replica still has an uncommitted record from epoch 2 at
// the same offset. So r supersedes other only if r's log extends other's, or if r's high watermark
// proves that other is incomplete.
func (r *Report) Supersedes(other *Report) bool {
	last := other.LastEpoch()
	switch {
	case r.Partial && !other.Partial && other.EndOffset > 0 && r.HighWatermark <= other.EndOffset:
		// As the leader, r would first have to repair its log from the other. That is worthwhile
		// if the other may lack committed records, which an outdated high watermark does not rule
		// out. A log that no repair completes needs that proof.
		return r.Repairable && r.extends(other)
	case last >= 0 && r.epochAt(r.HighWatermark-1) > last:
		// r has a committed record from an epoch after the other log's last epoch. That record must
		// follow the other's committed records. Otherwise its epoch is damaged, or the other was restored.
		return r.HighWatermark > other.HighWatermark
	case r.HighWatermark > other.EndOffset:
		return r.LastEpoch() >= last || r.LastEpoch() < 0
	}
	if mark := other.HighWatermark; other.Partial && !r.Partial {
		// The other log lacks segments, so it has certainly lost committed records. Prefer r if it
		// reaches the other's high watermark, unless the first case applies in reverse. The other
		// replica's records after that point are set aside.
		reaches := r.HighWatermark >= mark || r.EndOffset >= mark && r.epochAt(mark-1) == other.epochAt(mark-1)
		return reaches && !(other.Repairable && other.extends(r))
	}
	if last < 0 {
		// The other log has no record whose epoch could be compared. If r starts earlier, it may
		// have diverged in the range that the other log has deleted.
		return r.EndOffset > other.EndOffset && r.StartOffset >= other.StartOffset
	}
	return r.extends(other)
}

// Disqualifies reports whether r is evidence that other lacks committed records. Further records after
// r's high watermark are none: a follower normally lacks the leader's latest.
func (r *Report) Disqualifies(other *Report) bool {
	onlyLags := !other.Partial && r.HighWatermark <= other.EndOffset && (r.extends(other) || other.LastEpoch() < 0)
	return r.Supersedes(other) && !onlyLags
}

// OnlyUndeletes reports whether r has records that other has deleted, but no evidence that other lacks
// committed ones.
func (r *Report) OnlyUndeletes(other *Report) bool {
	return r.StartOffset < other.StartOffset && !r.Disqualifies(other)
}

// MayHaveReplaced reports whether r has committed records where other has records of a later epoch, none
// of which is known to be committed. Either other is a backup from before it truncated those, or it
// has won an unclean election.
func (r *Report) MayHaveReplaced(other *Report) bool {
	last := r.LastEpoch()
	return last >= 0 && other.epochAt(other.HighWatermark-1) <= last && other.epochAt(min(r.HighWatermark, other.EndOffset)-1) > last
}

// extends reports whether r has the last record of other, and more after it. So does a complete log
// that starts exactly at the other's end, as after retention on an idle partition: all offsets of
// other were committed and then deleted.
func (r *Report) extends(other *Report) bool {
	last := other.LastEpoch()
	if last < 0 || r.EndOffset <= other.EndOffset {
		return false
	}
	epoch := r.epochAt(other.EndOffset - 1)
	if epoch < 0 && r.StartOffset == other.EndOffset && !r.Partial {
		return r.epochAt(r.StartOffset) >= last
	}
	return epoch == last
}

// tag identifies the tagged field of BrokerHeartbeat that holds the reports. Its content is a
// sequence of entries, in Kafka's encoding:
//
//	entry: COMPACT_BYTES that hold
//	    topic ID UUID, partition INT32, leader epoch INT32, partition epoch INT32,
//	    start offset INT64, high watermark INT64, end offset INT64, latest epoch INT32,
//	    current BOOLEAN, partial BOOLEAN, count INT8, count times (epoch INT32, start offset INT64),
//	    repairable BOOLEAN, unknown history BOOLEAN and substitute BOOLEAN
//
// Readers ignore further bytes in an entry, so that later releases can add fields.
const tag = 0x6c6f67

// bytesMax limits the tagged field to half the maximum size of a controller request, which is
// enough for over 100,000 reports. Later heartbeats carry the remaining reports, once the first
// partitions have leaders.
const bytesMax = 8 << 20

// Attach adds reports to a heartbeat.
func Attach(req *kmsg.BrokerHeartbeatRequest, reports []Report) {
	var content, entry []byte
	for i := 0; i < len(reports) && len(content) < bytesMax; i++ {
		r := &reports[i]
		entry = kbin.AppendUuid(entry[:0], r.TopicID)
		for _, n := range [...]int32{r.Partition, r.LeaderEpoch, r.PartitionEpoch} {
			entry = kbin.AppendInt32(entry, n)
		}
		for _, offset := range [...]int64{r.StartOffset, r.HighWatermark, r.EndOffset} {
			entry = kbin.AppendInt64(entry, offset)
		}
		entry = kbin.AppendInt32(entry, r.LatestEpoch)
		entry = kbin.AppendBool(kbin.AppendBool(entry, r.Current), r.Partial)
		entry = kbin.AppendInt8(entry, int8(len(r.Epochs)))
		for _, e := range r.Epochs {
			entry = kbin.AppendInt64(kbin.AppendInt32(entry, e.Epoch), e.StartOffset)
		}
		for _, flag := range [...]bool{r.Repairable, r.UnknownHistory, r.Substitute, r.Restarted} {
			entry = kbin.AppendBool(entry, flag)
		}
		content = kbin.AppendCompactBytes(content, entry)
	}
	if len(content) > 0 {
		req.UnknownTags.Set(tag, content)
	}
}

// Attached returns the reports that Attach added, up to the first malformed one.
func Attached(req *kmsg.BrokerHeartbeatRequest) (reports []Report) {
	var field kbin.Reader
	req.UnknownTags.Each(func(key uint32, content []byte) {
		if key == tag {
			field.Src = content
		}
	})
	for len(field.Src) > 0 {
		entry := kbin.Reader{Src: field.CompactBytes()}
		r := Report{
			TopicID: entry.Uuid(), Partition: entry.Int32(), LeaderEpoch: entry.Int32(), PartitionEpoch: entry.Int32(),
			StartOffset: entry.Int64(), HighWatermark: entry.Int64(), EndOffset: entry.Int64(), LatestEpoch: entry.Int32(),
			Current: entry.Bool(), Partial: entry.Bool(),
		}
		for range entry.Int8() {
			r.Epochs = append(r.Epochs, Epoch{entry.Int32(), entry.Int64()})
		}
		r.Repairable, r.UnknownHistory, r.Substitute = entry.Bool(), entry.Bool(), entry.Bool()
		r.Restarted = len(entry.Src) > 0 && entry.Bool()
		if !entry.Ok() {
			break
		}
		reports = append(reports, r)
	}
	return reports
}
