package replica

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/tier"
	"odradek/broker/wire"
)

// The special timestamps of ListOffsets.
const (
	TimestampLatest                = -1
	TimestampEarliest              = -2
	TimestampMax                   = -3
	TimestampEarliestLocal         = -4 // KIP-405
	TimestampLatestTiered          = -5 // KIP-1005
	TimestampEarliestPendingUpload = -6 // KIP-1023
)

// OffsetAtTime is the result of ListOffset. Unknown values are -1.
type OffsetAtTime struct {
	Offset      int64
	Timestamp   int64 // milliseconds
	LeaderEpoch int32
}

var noOffset = OffsetAtTime{Offset: -1, Timestamp: -1, LeaderEpoch: -1}

// ListOffset returns the first record at or after timestamp, or the offset that a special timestamp
// stands for. Only the leader serves it, and only with records that are visible at the given
// isolation. At the isolation LogEnd, which followers use, the earliest offset is the local start.
// At the isolation Debugging, followers serve it too. The error is a *kerr.Error.
//
// A search by time in a tiered partition waits for the object store, for at most TierLookupTimeout.
func (p *Partition) ListOffset(currentLeaderEpoch int32, isolation Isolation, timestamp int64) (OffsetAtTime, error) {
	ctx := p.manager.ctx
	if IsSearch(timestamp) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, TierLookupTimeout)
		defer cancel()
	}
	return p.ListOffsetContext(ctx, currentLeaderEpoch, isolation, timestamp)
}

// IsSearch reports whether ListOffset has to search the records for a timestamp.
func IsSearch(timestamp int64) bool { return timestamp >= 0 || timestamp == TimestampMax }

// ListOffsetContext is like ListOffset, but waits for the object store until ctx is done. It then
// returns kerr.RequestTimedOut.
func (p *Partition) ListOffsetContext(ctx context.Context, currentLeaderEpoch int32, isolation Isolation, timestamp int64) (OffsetAtTime, error) {
	p.mu.Lock()
	if err := p.checkReadable(currentLeaderEpoch, isolation != Debugging); err != nil {
		p.mu.Unlock()
		return noOffset, err
	}
	log, end, epoch := p.log, p.readableEnd(isolation), p.leaderEpoch
	// A new leader's high watermark may be lower than the one that its predecessor exposed. Until
	// it reaches the start of the new epoch, a result could be lower than an earlier one (KIP-207).
	uncertain := isolation < LogEnd && p.highWatermark < p.lead.epochStart
	view := p.tiering.view()
	p.mu.Unlock()

	if isolation == LogEnd && timestamp == TimestampEarliest {
		view.tiered = false
	}
	if view.tiered && timestamp != TimestampLatest && !IsSearch(timestamp) {
		return view.specialOffset(log, timestamp, end), nil
	}
	switch timestamp {
	case TimestampLatest:
		if uncertain {
			return noOffset, kerr.OffsetNotAvailable
		}
		return OffsetAtTime{Offset: end, Timestamp: -1, LeaderEpoch: epoch}, nil
	case TimestampEarliest, TimestampEarliestLocal:
		start := log.StartOffset()
		return OffsetAtTime{Offset: start, Timestamp: -1, LeaderEpoch: log.EpochAt(start)}, nil
	case TimestampLatestTiered, TimestampEarliestPendingUpload:
		return noOffset, nil // the partition is not tiered
	}
	found, err := p.searchTiered(ctx, &view, log, timestamp, end)
	if ctx.Err() == nil && (view.isOutdated(log, view.localStart) && !view.isFinal(found, timestamp) || p.mover.wasReplaced(log, err)) {
		return p.ListOffsetContext(ctx, currentLeaderEpoch, isolation, timestamp)
	}
	if err == nil && found.Offset < 0 && uncertain {
		err = kerr.OffsetNotAvailable
	}
	return found, err
}

// search finds a timestamp among the records before offset end.
func (p *Partition) search(log *commitlog.Log, timestamp, end int64) (OffsetAtTime, error) {
	var found OffsetAtTime
	var err error
	if timestamp == TimestampMax {
		found.Offset, found.Timestamp, found.LeaderEpoch, err = log.MaxTimestamp(end)
	} else {
		found.Offset, found.Timestamp, found.LeaderEpoch, err = log.OffsetForTimestamp(timestamp, end)
	}
	if err != nil {
		return noOffset, p.readFailed(log, err).Err
	}
	return found, nil
}

// OffsetForLeaderEpoch returns the largest known epoch that is not above the requested one, and its
// end offset. It returns -1 and -1 if the requested epoch is larger than all known ones. The error
// is a *kerr.Error.
//
// Only the leader serves it. A leader that is cut off from the controller may have been replaced,
// and its successor may have more records of an earlier epoch. A response could then make the
// reader rewind by mistake. Such a leader therefore responds only for its own epoch or with a
// committed offset, and otherwise returns OFFSET_NOT_AVAILABLE.
//
// If the epoch ends among tiered records and the leader has not downloaded their epochs yet, the
// error is kerr.KafkaStorageError.
func (p *Partition) OffsetForLeaderEpoch(currentLeaderEpoch, epoch int32) (wire.EpochEndOffset, error) {
	found, _, err := p.lookUpEpoch(currentLeaderEpoch, epoch)
	return found, err
}

// OffsetForLeaderEpochContext is like OffsetForLeaderEpoch, but waits for the download until ctx is
// done.
func (p *Partition) OffsetForLeaderEpochContext(ctx context.Context, currentLeaderEpoch, epoch int32) (wire.EpochEndOffset, error) {
	for {
		found, download, err := p.lookUpEpoch(currentLeaderEpoch, epoch)
		if download == nil || download.Wait(ctx) != nil {
			return found, err
		}
	}
}

// lookUpEpoch implements OffsetForLeaderEpoch. If it fails because a download is running, it returns
// that too.
func (p *Partition) lookUpEpoch(currentLeaderEpoch, epoch int32) (wire.EpochEndOffset, *tier.Pending, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkReadable(currentLeaderEpoch, true); err != nil {
		return wire.EpochEndOffset{Epoch: -1, EndOffset: -1}, nil, err
	}
	found, err := p.tiering.epochEnd(epoch)
	if err != nil {
		download, _ := errors.AsType[*tier.Pending](err)
		return found, download, tierError(err)
	}
	end := found.EndOffset
	if certain := epoch == p.leaderEpoch || end >= 0 && end < p.highWatermark; !certain && !p.manager.cfg.Controller.InSession() {
		return wire.EpochEndOffset{Epoch: -1, EndOffset: -1}, nil, kerr.OffsetNotAvailable
	}
	return found, nil, nil
}
