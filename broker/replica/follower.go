package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
	"odradek/broker/wire"
)

// errDiverged means that the leader reports a divergence, but truncating changed nothing in this
// log.
var errDiverged = errors.New("leader reports a divergence that truncation doesn't resolve")

// errForeignBatch means that a fetched batch has a later leader epoch than the fetch request.
var errForeignBatch = errors.New("fetched batch is from a later leader epoch")

// errFutureEpoch means that the log ends with a leader epoch that has not started yet.
var errFutureEpoch = errors.New("the last batch has a later leader epoch than the partition")

// errDeletedUnconfirmed means that the leader has deleted all offsets of a log that may have other
// records there.
var errDeletedUnconfirmed = errors.New("the leader has deleted all offsets of this log, and may have had other records there")

// errCompactedPastDivergence means that a truncation would leave a log without some of the leader's
// values.
var errCompactedPastDivergence = errors.New("compaction may have removed values in favor of records that the leader lacks")

// position is the state of a follower's log that it reports in a fetch request.
type position struct {
	offset         int64 // log end offset
	logStartOffset int64
	lastEpoch      int32 // leader epoch of the last record, or -1 for an empty log
	leaderEpoch    int32 // the current leader epoch
}

// followerPosition returns the position for the next fetch from leader. ok is false if this replica
// does not follow that node.
func (p *Partition) followerPosition(leader int32) (at position, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.positionLocked(leader)
}

func (p *Partition) positionLocked(leader int32) (position, bool) {
	if !p.life.Online() || p.lead != nil || p.leaderID != leader {
		return position{}, false
	}
	if p.partialLog() {
		return position{lastEpoch: -1, leaderEpoch: p.leaderEpoch}, true
	}
	start, end, epoch := p.log.Bounds()
	return position{offset: end, logStartOffset: start, lastEpoch: epoch, leaderEpoch: p.leaderEpoch}, true
}

// replicate applies the leader's response to a fetch at position at. It ignores the response if the
// log or the role has changed since. After an error, the caller backs off.
func (p *Partition) replicate(leader int32, at position, resp *kmsg.FetchResponseTopicPartition) error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	batches, invalid := validPrefix(resp.RecordBatches, at.leaderEpoch)
	if len(batches) > 0 { // most responses carry only the high watermark
		if first, rest, err := record.Split(batches); err == nil && len(rest) > 0 && buggify.Fires(buggify.SipFetched) {
			batches = first
		}
	}
	if resp.DivergingEpoch.EndOffset >= 0 {
		buggify.Rest(buggify.LateResponse)
	}
	return p.updateErr(func() error { return p.applyResponse(leader, at, resp, batches, invalid) })
}

// applyResponse implements replicate, given the results of validPrefix. p.mu is held.
func (p *Partition) applyResponse(leader int32, at position, resp *kmsg.FetchResponseTopicPartition, batches []byte, invalid error) error {
	current, ok := p.positionLocked(leader)
	if !ok || current.offset != at.offset || current.leaderEpoch != at.leaderEpoch {
		return nil
	}
	if current.offset == 0 && !p.partialLog() {
		p.trustHistory()
	}
	if p.tiering.isRestarting() {
		return errRestarting
	}
	if p.partialLog() {
		return p.resolvePartial(resp.LogStartOffset)
	}
	if d := resp.DivergingEpoch; d.EndOffset >= 0 && d.Epoch >= 0 {
		err := p.truncateDiverging(d.Epoch, d.EndOffset)
		if errors.Is(err, errSettingAside) && p.dataDir.checkSpace() != nil {
			// The truncation must first copy the records to a backup, and the disk is too full for
			// that. Keep following the leader's log start offset, so that deleting records on the
			// leader can free space here.
			err = errors.Join(err, p.followStart(min(resp.LogStartOffset, p.highWatermark)))
		}
		if err == nil && p.endsUnconfirmedAt(resp.LogStartOffset) {
			return p.replaceDeleted()
		}
		return err
	}
	p.audit.confirmed, p.leaderHighWatermark = resp.HighWatermark, resp.HighWatermark
	p.quotas.recordFetched(len(resp.RecordBatches))
	if err := p.tiering.checkContinuesTier(resp.LogStartOffset); err != nil {
		return err
	}
	if len(batches) > 0 && at.logStartOffset < at.offset && at.offset == resp.LogStartOffset && record.Batch(batches).BaseOffset() < at.offset {
		// This log ends within the leader's first batch, whose epoch the leader could not compare.
		return p.replaceDeleted()
	}
	if p.endsUnconfirmedAt(resp.LogStartOffset) && !slices.Contains(p.registration.ISR, p.manager.cfg.NodeID) {
		return p.replaceDeleted()
	}
	if len(batches) > 0 {
		err := p.dataDir.checkSpaceFor(p.topic)
		if err == nil {
			err = p.compactor.followPurged(wire.PurgedOffsetOf(resp), resp.LogStartOffset)
		}
		if err == nil {
			_, err = p.log.AppendFollower(batches)
		}
		p.dataDir.recordWrite(err)
		p.outOfSpace = errors.Is(err, env.ErrNoSpace)
		p.recordReplication(err)
		if err != nil {
			// The end offset of an empty log may have moved back.
			p.setHighWatermark(min(p.highWatermark, p.log.EndOffset()))
			p.readers.wakeAll()
			if errors.Is(err, env.ErrNoSpace) {
				// Following the leader's deletions frees disk space.
				err = errors.Join(err, p.followOffsets(resp.HighWatermark, resp.LogStartOffset))
			}
			return p.storageError(err)
		}
		p.traffic.Copied(len(batches))
		p.readers.wake()
		if !p.settings.durable() {
			p.syncer.schedule()
		}
	}
	startBefore := p.acceptedStart()
	if err := p.followOffsets(resp.HighWatermark, resp.LogStartOffset); err != nil {
		return err
	}
	p.require(p.verifyReplicated(at, resp, startBefore, len(batches) > 0))
	if p.staleMarks && p.highWatermark >= resp.HighWatermark { // the next fetch may add it to the ISR
		if err := p.outdateOthers(); err != nil {
			p.fail(err)
			return err
		}
	}
	return invalid
}

// recordReplication handles the result of storing fetched records. After a disk error that leaves
// the log usable, such as a failure to create a segment, a member of the ISR goes offline. Writes
// would otherwise wait for it until replica.lag.time.max.ms has passed. p.mu is held.
func (p *Partition) recordReplication(err error) {
	if _, isDiskError := errors.AsType[*fs.PathError](err); !isDiskError || env.Passes(err) {
		p.recordOutcome(problem.ReplicationFailed, nil)
		return
	}
	if p.failures[problem.ReplicationFailed] == nil {
		p.manager.cfg.Logger.Error("storing fetched records failed", "partition", p.String(), "error", err)
	}
	p.recordOutcome(problem.ReplicationFailed, err)
	if slices.Contains(p.registration.ISR, p.manager.cfg.NodeID) {
		p.fail(err)
	}
}

// validPrefix returns the leading complete batches of fetched whose epoch is at most leaderEpoch,
// and the reason why the rest is invalid. A truncated last batch is not an error, because the
// leader fills the response up to a byte limit.
//
// The epoch check is for a leader that steps down while it is sending. It may send records that it
// has since fetched from its successor, which need not continue this log and have a later epoch.
// The log validates everything else.
func validPrefix(fetched []byte, leaderEpoch int32) (batches []byte, invalid error) {
	rest := fetched
	for len(rest) > 0 {
		batch, tail, err := record.Split(rest)
		if errors.Is(err, record.ErrTruncated) {
			break
		}
		if err == nil && batch.PartitionLeaderEpoch() > leaderEpoch {
			err = fmt.Errorf("%w: offset %d has epoch %d, but the leader's epoch is %d", errForeignBatch, batch.BaseOffset(), batch.PartitionLeaderEpoch(), leaderEpoch)
		}
		if err != nil {
			invalid = err
			break
		}
		rest = tail
	}
	return fetched[:len(fetched)-len(rest)], invalid
}

// followOffsets adopts the leader's high watermark and log start offset, as far as this log
// reaches. p.mu is held.
func (p *Partition) followOffsets(highWatermark, logStartOffset int64) error {
	p.caughtUp = p.log.EndOffset() >= highWatermark
	if mark := min(highWatermark, p.log.EndOffset()); mark > p.highWatermark {
		p.setHighWatermark(mark)
		p.readers.wake()
	}
	return p.followStart(logStartOffset)
}

// epochHistory is the part of a log that truncationPoint needs.
type epochHistory interface {
	EndOffset() int64
	EpochEndOffset(epoch int32) (foundEpoch int32, endOffset int64)
}

// truncationPoint returns the offset to which a follower must truncate (KIP-279). epoch is the
// leader's largest epoch that is not above the follower's last epoch, and endOffset is where it
// ends in the leader's log.
//
// If the follower doesn't have that epoch, it truncates to the end of its largest smaller one. The
// logs may then still diverge, which the next fetch detects.
func truncationPoint(log epochHistory, epoch int32, endOffset int64) int64 {
	foundEpoch, foundEnd := log.EpochEndOffset(epoch)
	switch {
	case foundEnd < 0:
		return min(endOffset, log.EndOffset())
	case foundEpoch != epoch:
		return min(foundEnd, log.EndOffset())
	default:
		return min(foundEnd, endOffset, log.EndOffset())
	}
}

// truncateDiverging removes the records that the leader doesn't have. If this node led an epoch
// without appending anything, the only effect may be to remove that epoch from the history. p.mu is
// held.
func (p *Partition) truncateDiverging(epoch int32, endOffset int64) error {
	end, last := p.log.EndOffset(), p.log.LastEpoch()
	to := truncationPoint(p.log, epoch, endOffset)
	if err := p.verifyTruncationPoint(to, epoch, endOffset); !p.require(err) {
		return err
	}
	if err := p.truncate(to); err != nil {
		return err
	}
	if p.log.EndOffset() == end && p.log.LastEpoch() == last {
		return fmt.Errorf("%w: the leader's epoch %d ends at offset %d, and this log ends at offset %d in epoch %d", errDiverged, epoch, endOffset, end, last)
	}
	return nil
}

// truncate truncates the log to offset to. It waits for the disk with p.mu held, because nothing
// may be read or appended until it is done, and because it is rare.
func (p *Partition) truncate(to int64) error {
	copied := p.backup.copied
	if err := p.backup.setAsideBefore(to); err != nil {
		return err
	}
	if err := p.verifyTruncation(to, copied); !p.require(err) {
		return err
	}
	if p.compactor.dependsOnRecordsFrom(to) {
		p.fetchAgain(errCompactedPastDivergence)
		return errCompactedPastDivergence
	}
	logAt := p.manager.cfg.Logger.Info
	if to < p.highWatermark {
		logAt = p.manager.cfg.Logger.Warn // committed records are lost, as after an unclean election
	}
	logAt("truncating", "partition", p.String(), "from", p.log.EndOffset(), "to", to, "highWatermark", p.highWatermark, "leaderEpoch", p.leaderEpoch)
	if to < p.log.EndOffset() {
		sometimes.Reached(sometimes.Truncated)
	}
	p.readers.wakeAll()
	if err := p.log.TruncateTo(to); err != nil {
		return p.storageError(err)
	}
	p.mover.truncated(p.log.EndOffset())
	p.setHighWatermark(min(p.highWatermark, p.log.EndOffset()))
	p.compactor.truncated(p.log.EndOffset())
	return nil
}

// outOfRange handles OFFSET_OUT_OF_RANGE for a fetch at position at, given the bounds of the
// leader's log:
//   - If this log ends after the leader's, as after an unclean election, it is truncated.
//   - If it ends before the leader's starts, retention has deleted the records in between, and this
//     log is discarded, or set aside if an election may have passed it over. If they are tiered, it
//     restarts at the tier's end.
//   - If its last record has a later epoch than the leader, that epoch is damaged, and no checksum
//     covers it. The log is fetched again.
//   - Otherwise the leader's log has changed meanwhile, and the fetch is retried.
func (p *Partition) outOfRange(leader int32, at position, leaderStart, leaderEnd int64) error {
	buggify.Rest(buggify.LateResponse)
	return p.updateErr(func() error {
		current, ok := p.positionLocked(leader)
		switch {
		case !ok || current.offset != at.offset || current.leaderEpoch != at.leaderEpoch:
			return nil
		case p.tiering.isRestarting():
			return errRestarting
		case p.partialLog():
			return p.resolvePartial(leaderStart)
		case leaderEnd < current.offset:
			p.audit.permitTruncation(leaderEnd)
			return p.truncate(leaderEnd)
		case leaderStart > current.offset:
			if current.offset == 0 {
				p.trustHistory()
			}
			if err := p.tiering.checkSkipsTier(leaderStart); err != nil {
				return err
			}
			if current.logStartOffset < current.offset && p.backup.mayBeOnlyCopy(current.offset-1) {
				return p.replaceDeleted()
			}
			p.manager.cfg.Logger.Info("log ends before the leader's start: fetching from the leader's start", "partition", p.String(), "logEndOffset", current.offset, "leaderStartOffset", leaderStart)
			sometimes.Reached(sometimes.StartedOver)
			return p.resetLog(leaderStart)
		case p.log.EpochAt(current.offset-1) > current.leaderEpoch:
			p.fetchAgain(errFutureEpoch)
			return errFutureEpoch
		}
		return nil
	})
}

// endsUnconfirmedAt reports whether the log ends at the leader's start, with records of an earlier epoch
// that it does not know to be committed. The leader has deleted the epochs that would show a divergence
// there. Keeping such records would leave the wrong producer state, such as a transaction that never
// ends. Tiered records are compared with the tier instead. p.mu is held.
func (p *Partition) endsUnconfirmedAt(leaderStart int64) bool {
	if p.highWatermark >= leaderStart || p.isTiered() && p.tier.Start < leaderStart {
		return false
	}
	return p.log.EndOffset() == leaderStart && p.log.EpochAt(leaderStart-1) < p.leaderEpoch
}

// replaceDeleted sets aside a log that ends before the leader's start, and fetches it again. p.mu is
// held.
func (p *Partition) replaceDeleted() error {
	p.opener.deletedByLeader = true
	p.fetchAgain(errDeletedUnconfirmed)
	return errDeletedUnconfirmed
}

// resetLog removes all records and restarts the log at the given offset. p.mu is held.
func (p *Partition) resetLog(at int64) error {
	if err := p.verifyReset(at); !p.require(err) {
		return err
	}
	p.readers.wakeAll()
	if err := p.log.TruncateAndStartAt(at); err != nil {
		return p.storageError(err)
	}
	p.mover.truncated(0)
	p.setHighWatermark(at)
	p.compactor.truncated(0)
	return nil
}

// storageError wraps the error of a failed log write in its Kafka error. A fatal error also takes
// the replica offline. p.mu is held.
func (p *replicaState) storageError(err error) error {
	kafkaErr, fatal := toKafkaError(err)
	if fatal {
		p.fail(err)
	}
	return fmt.Errorf("%w: %w", kafkaErr, err)
}
