package replica

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/tier"
	"odradek/broker/wire"
)

// TierLookupTimeout is how long a lookup waits for the object store if its request has no timeout.
// It is the default of Kafka's remote.list.offsets.request.timeout.ms.
const TierLookupTimeout = 30 * time.Second

// tierView is what a reader needs to use the tier without the partition's mutex. The zero value
// describes a partition that is not tiered.
type tierView struct {
	tiered bool
	// leader is nil on a follower, and on a node without a store.
	leader               *tier.Leader
	tier                 metadata.Tier
	logStart, localStart int64
}

// view returns the current view. tr.mu is held.
func (tr *tiering) view() tierView {
	if !tr.isTiered() || !tr.life.Online() {
		return tierView{}
	}
	return tierView{tiered: true, leader: tr.leader, tier: tr.tier, logStart: tr.logStart(), localStart: tr.log.StartOffset()}
}

// isOutdated reports whether local retention has deleted records since the view was taken. A read
// of the log may then have missed records or aborted transactions that the tier has.
func (v *tierView) isOutdated(log *commitlog.Log, from int64) bool {
	return v.tiered && log.StartOffset() > max(from, v.localStart)
}

// tierError translates an error from reading the tier. A failure of the store is retriable, and says
// nothing about the replica's disk.
func tierError(err error) *kerr.Error {
	switch {
	case errors.Is(err, commitlog.ErrOffsetOutOfRange):
		return kerr.OffsetOutOfRange
	case errors.Is(err, tier.ErrStopped):
		return kerr.NotLeaderForPartition
	}
	return kerr.KafkaStorageError
}

// prepareTieredFetch is the rest of prepareFetch for a consumer of a tiered partition. tr.mu is held.
func (tr *tiering) prepareTieredFetch(req *FetchRequest) (FetchResult, int64, *kerr.Error) {
	result, failed := tr.withOffsets(emptyFetchResult), emptyFetchResult
	result.LogStartOffset = tr.logStart()
	if tr.lead == nil {
		// A follower can learn of the start before it has fetched that far.
		result.HighWatermark = max(result.HighWatermark, result.LogStartOffset)
		failed.LogStartOffset = result.LogStartOffset // see prepareFetch
	}
	localStart, end, _ := tr.log.Bounds()
	switch {
	case req.Offset < result.LogStartOffset:
		return failed, 0, kerr.OffsetOutOfRange
	case req.Offset < localStart && tr.leaderID == metadata.NoLeader:
		return emptyFetchResult, 0, kerr.NotLeaderForPartition
	case tr.lead == nil && (req.Offset < localStart || end < req.Offset && req.Offset < tr.tier.End):
		result.PreferredReadReplica = tr.leaderID
		return result, 0, nil
	}
	if req.LastFetchedEpoch >= 0 {
		found, err := tr.epochEnd(req.LastFetchedEpoch)
		result.Download, _ = errors.AsType[*tier.Pending](err)
		switch {
		case result.Download != nil:
			return result, 0, nil
		case err != nil:
			return emptyFetchResult, 0, tierError(err)
		case found.EndOffset < 0:
			return emptyFetchResult, 0, kerr.OffsetOutOfRange
		case found.Epoch < req.LastFetchedEpoch || found.EndOffset < req.Offset:
			result.DivergingEpoch = &found
			return result, 0, nil
		}
	}
	if req.Offset > end {
		return failed, 0, kerr.OffsetOutOfRange
	}
	return result, tr.readableEnd(req.Isolation), nil
}

// read adds tiered records to result, for a request below the local start. If the tier has no
// record at or after the requested offset, ok is false and the read continues in the log at next.
func (v *tierView) read(req *FetchRequest, end int64, result *FetchResult) (next int64, ok bool) {
	records, err := tier.Records{}, errNoStore
	if v.leader != nil {
		records, err = v.leader.Read(v.tier, tier.ReadRequest{
			Offset: req.Offset, End: end, MaxBytes: req.MaxBytes, AtLeastOne: req.AtLeastOne, Committed: req.Isolation == Committed,
		})
	}
	result.Download, _ = errors.AsType[*tier.Pending](err)
	switch {
	case result.Download != nil:
	case err != nil:
		*result = failedFetch(tierError(err))
	case len(records.Batches) > 0:
		result.Slice, result.NextOffset, result.AbortedTxns = wire.Bytes(records.Batches), records.NextOffset, records.Aborted
		result.Tiered = true
	case records.NextOffset >= v.tier.End:
		next = max(records.NextOffset, v.localStart)
		return next, next >= end
	}
	return 0, true
}

// epochEnd is commitlog.Log.EpochEndOffset for the whole partition. On a leader, it uses the tier's
// epochs if those of the log don't suffice. The error may be a *tier.Pending. tr.mu is held.
func (tr *tiering) epochEnd(epoch int32) (wire.EpochEndOffset, error) {
	found, end := tr.log.EpochEndOffset(epoch)
	t, localStart := tr.tier, tr.log.StartOffset()
	switch {
	case tr.lead == nil || t.Empty() || localStart <= t.Start || end < 0 || end > localStart || epoch == tr.leaderEpoch:
	case localStart >= t.End && t.LastEpoch >= 0 && epoch >= t.LastEpoch:
		found = t.LastEpoch
	case tr.leader == nil:
		return wire.EpochEndOffset{Epoch: -1, EndOffset: -1}, errNoStore
	default:
		epochs, err := tr.leader.Epochs(t)
		if err != nil {
			return wire.EpochEndOffset{Epoch: -1, EndOffset: -1}, err
		}
		var tieredEnd int64
		if found, tieredEnd = epochs.From(t.Start).EndOffset(epoch); tieredEnd >= 0 {
			end = max(tieredEnd, t.Start)
		}
	}
	return wire.EpochEndOffset{Epoch: found, EndOffset: end}, nil
}

// specialOffset serves the special timestamps that concern the start of the log and the tier. It
// never waits for the store. end is the offset up to which the client can read.
func (v *tierView) specialOffset(log *commitlog.Log, timestamp, end int64) OffsetAtTime {
	at := noOffset
	switch timestamp {
	case TimestampEarliest:
		at.Offset = v.logStart
	case TimestampEarliestLocal:
		at.Offset = max(v.localStart, v.logStart)
	case TimestampEarliestPendingUpload:
		if at.Offset = max(v.tier.Next(), v.logStart); at.Offset >= end {
			return noOffset // as in Kafka, if no record is waiting
		}
	case TimestampLatestTiered:
		if at.Offset = v.tier.End - 1; !v.tier.Empty() {
			at.LeaderEpoch = v.tier.LastEpoch
		}
		return at
	}
	if at.Offset >= v.localStart {
		at.LeaderEpoch = log.EpochAt(at.Offset)
	} else if v.leader != nil {
		epochs, _ := v.leader.Epochs(v.tier) // the epoch is optional
		at.LeaderEpoch = epochs.At(at.Offset)
	}
	return at
}

// searchTiered is like search, but first searches the tiered records before the local start, if
// there are any.
func (p *Partition) searchTiered(ctx context.Context, v *tierView, log *commitlog.Log, timestamp, end int64) (OffsetAtTime, error) {
	older := noOffset
	if v.logStart < v.localStart {
		match, err := v.search(ctx, timestamp, min(end, v.localStart))
		switch older = OffsetAtTime(match); {
		case err != nil && ctx.Err() != nil:
			return noOffset, kerr.RequestTimedOut
		case err != nil:
			return noOffset, tierError(err)
		case older.Offset >= 0 && timestamp != TimestampMax:
			return older, nil
		}
	}
	found, err := p.search(log, timestamp, end)
	switch {
	case err != nil:
	case older.Offset >= 0 && older.Timestamp >= found.Timestamp:
		found = older
	case found.Offset >= 0 && found.Offset < v.logStart:
		return noOffset, kerr.OffsetNotAvailable // the record is about to be deleted from the log too
	}
	return found, err
}

// isFinal reports whether the result of a search came from the tier alone, so that changes of the
// log can't have affected it.
func (v *tierView) isFinal(found OffsetAtTime, timestamp int64) bool {
	return timestamp != TimestampMax && found.Offset >= 0 && found.Offset < v.localStart
}

func (v *tierView) search(ctx context.Context, timestamp, end int64) (tier.Match, error) {
	switch {
	case v.leader == nil:
		return tier.Match{}, errNoStore
	case timestamp == TimestampMax:
		return v.leader.MaxTimestamp(ctx, v.tier, end)
	}
	return v.leader.OffsetForTimestamp(ctx, v.tier, timestamp, end)
}
