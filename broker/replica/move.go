package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/record"
	"odradek/internal/protocol/problem"
)

// future is the log that will replace a replica's current log, in another data directory
// (AlterReplicaLogDirs). It catches up in the background, and is swapped in under the partition's
// mutex when little is left to copy; see swap.go.
type future struct {
	dataDir *logDir
	dir     string
	log     *commitlog.Log // nil until it is open; guarded by the partition's mutex
	// truncateTo is the lowest offset to which the current log was truncated since the last copy
	// step. It is guarded by the partition's mutex.
	truncateTo int64
	ctx        context.Context
	cancel     context.CancelFunc
}

// noTruncation is the value of future.truncateTo if the current log was not truncated.
const noTruncation = math.MaxInt64

// errMoveCancelled means that a move was superseded by another, or that its replica is no longer
// online.
var errMoveCancelled = errors.New("the move was cancelled")

func (m *Manager) newFuture(dataDir *logDir, dir string) *future {
	f := &future{dataDir: dataDir, dir: dir, truncateTo: noTruncation}
	f.ctx, f.cancel = context.WithCancel(m.ctx)
	return f
}

// MoveReplica starts moving a replica to another data directory of this node, and returns
// immediately. Dirs reports the progress. Any move of the replica to a different directory is
// cancelled, and a replica that is already in the directory stays there.
//
// If the node doesn't have the replica yet, it will be created in that directory, and the error is
// kerr.ReplicaNotAvailable or kerr.UnknownTopicOrPartition. Other errors are kerr.LogDirNotFound,
// kerr.KafkaStorageError if the disk of the directory or the replica has failed, and
// kerr.InvalidReplicaAssignment if the directory is cordoned.
func (m *Manager) MoveReplica(topic string, index int32, path string) error {
	var to *logDir
	for _, d := range m.dirs {
		if d.path == path || d.absolute == path {
			to = d
		}
	}
	switch {
	case to == nil:
		return kerr.LogDirNotFound
	case to.failed() != nil:
		return kerr.KafkaStorageError
	case to.cordoned.Load():
		return kerr.InvalidReplicaAssignment
	}
	p, err := m.PartitionByName(topic, index)
	if err != nil {
		m.prefer(partitionName{topic, index}, to)
		if errors.Is(err, kerr.NotLeaderForPartition) {
			err = kerr.ReplicaNotAvailable
		}
		return err
	}
	if err := p.moveTo(to); err != nil {
		return err
	}
	return nil
}

// preferencesMax limits how many directory preferences are stored for replicas that don't exist
// yet. The limit is needed because a client with permission to move replicas can name arbitrary
// partitions.
const preferencesMax = 10_000

func (m *Manager) prefer(name partitionName, to *logDir) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.preferred) < preferencesMax {
		m.preferred[fmt.Sprintf("%s-%d", name.topic, name.index)] = to
	}
}

func (p *Partition) moveTo(to *logDir) *kerr.Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.state == offline:
		return kerr.KafkaStorageError
	case p.state != online:
		return kerr.ReplicaNotAvailable
	case p.future != nil && p.future.dataDir == to:
		return nil
	}
	p.cancelMove()
	p.recordOutcome(problem.MoveFailed, nil)
	if p.dataDir == to {
		return nil
	}
	p.startMove(p.manager.newFuture(to, to.path+"/"+commitlog.DirName(commitlog.DirFuture, p.topic, p.index)))
	return nil
}

// startMove starts or resumes a move. p.mu is held.
func (p *Partition) startMove(f *future) {
	p.future = f
	p.manager.moves.add(func() { p.copyTo(f) })
}

// cancelMove cancels the move in progress, if any. p.mu is held.
func (p *Partition) cancelMove() {
	if p.future != nil {
		p.future.cancel()
		p.future = nil
	}
}

// truncateFuture schedules the truncation of the future log after the current log was truncated.
// p.mu is held.
func (p *Partition) truncateFuture(to int64) {
	if p.future != nil {
		p.future.truncateTo = min(p.future.truncateTo, to)
	}
}

// copyTo runs a move until it completes, fails or is cancelled.
func (p *Partition) copyTo(f *future) {
	logger := p.manager.cfg.Logger
	err := p.awaitName(f)
	if err == nil {
		err = p.openFuture(f)
	}
	for err == nil {
		var done bool
		if err = p.manager.throttles.awaitMove(f.ctx); err != nil {
			break
		}
		if done, err = p.copyStep(f); done {
			sometimes.Reached(sometimes.ReplicaMoved)
			logger.Info("replica moved to another directory", "partition", p.String(), "dir", f.dataDir.path)
			return
		}
	}
	p.mu.Lock()
	if p.future == f {
		p.future = nil
		if !errors.Is(err, errMoveCancelled) && f.ctx.Err() == nil {
			p.recordOutcome(problem.MoveFailed, fmt.Errorf("to %s: %w", f.dataDir.path, err))
		}
	}
	log := f.log
	p.mu.Unlock()
	if log != nil {
		if closeErr := log.Close(); closeErr != nil {
			logger.Warn("closing a future log failed", "dir", f.dir, "error", closeErr)
		}
	}
	if p.manager.ctx.Err() != nil {
		return // the next start resumes the move
	}
	logger.Info("move to another directory cancelled", "partition", p.String(), "dir", f.dataDir.path, "reason", err)
	if !errors.Is(err, errMoveCancelled) {
		f.dataDir.probe(err)
	}
	p.manager.removeFuture(f.dir)
}

// openFuture opens the future log. An existing one is resumed if it is a prefix of the current log,
// and is reset otherwise. Earlier releases could leave a future log without its first segments.
func (p *Partition) openFuture(f *future) error {
	disk := p.manager.cfg.Disk
	current, settings, err := p.moveSource(f)
	if err != nil {
		return err
	}
	// A future log with a bad topic ID can safely be recreated, because the current log is open.
	if owner, _, err := readOwner(disk, f.dir, p.topicID); err != nil || owner != p.topicID {
		if err := createLogDir(disk, f.dir, p.topicID); err != nil {
			return err
		}
		if err := f.dataDir.root.sync(); err != nil {
			return err
		}
	}
	log, err := commitlog.Open(disk, f.dir, settings.Log, commitlog.Options{Logger: p.manager.cfg.Logger, Files: p.manager.cfg.OpenFiles})
	if err != nil {
		return err
	}
	p.mu.Lock()
	f.log = log
	p.mu.Unlock()
	epoch, end := current.EpochEndOffset(log.LastEpoch())
	if log.StartOffset() > current.StartOffset() || log.EndOffset() < current.StartOffset() || log.EndOffset() > log.StartOffset() && (epoch != log.LastEpoch() || end < log.EndOffset()) {
		return restartCopy(current, log)
	}
	if log.LacksProducerState() { // a crash has interrupted restartCopy
		return restartCopy(current, log)
	}
	return nil
}

// restartCopy discards the records of the log to, and starts it where from starts. It gets the
// producer state that from had there, unless that can't be read.
func restartCopy(from, to *commitlog.Log) error {
	start := from.StartOffset()
	if start == 0 || from.LacksProducerState() {
		return to.TruncateAndStartAt(start)
	}
	// The start offset may be inside the first batch. The copy then starts with that batch, and
	// finishCopy sets its start offset.
	var first record.Batch
	err := from.EachBatch(start, func(batch record.Batch) bool {
		if batch.BaseOffset() < start {
			first = slices.Clone(batch)
		}
		return false
	})
	base := start
	if first != nil {
		base = first.BaseOffset()
	}
	var snapshot []byte
	if err == nil {
		snapshot, err = from.ProducerSnapshot(base)
	}
	if err != nil {
		return to.TruncateAndStartAt(start)
	}
	if err := to.RestartWithProducers(base, snapshot); err != nil || first == nil {
		return err
	}
	_, err = to.AppendFollower(first)
	return err
}

// moveSource returns the current log and its settings, or errMoveCancelled.
func (p *Partition) moveSource(f *future) (*commitlog.Log, TopicSettings, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.future != f || p.state != online || f.ctx.Err() != nil {
		return nil, TopicSettings{}, errMoveCancelled
	}
	return p.log, p.settings, nil
}

// copyStep copies one chunk. If the chunk was small, it also copies the rest and swaps the logs.
func (p *Partition) copyStep(f *future) (done bool, err error) {
	current, _, err := p.moveSource(f)
	if err != nil {
		return false, err
	}
	p.mu.Lock()
	truncateTo := f.truncateTo
	f.truncateTo = noTruncation
	p.mu.Unlock()
	if truncateTo < f.log.EndOffset() {
		if err := f.log.TruncateTo(truncateTo); err != nil {
			return false, err
		}
	}
	if err := f.dataDir.checkSpace(); err != nil {
		return false, err
	}
	size := p.manager.copyBytes()
	n, err := copyBatches(current, f.log, size)
	p.manager.throttles.move.Record(n, time.Now())
	if errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrTruncated) || errors.Is(err, commitlog.ErrNotContiguous) {
		current.Suspect(f.log.EndOffset())
	}
	if err != nil || n >= size/2 {
		return false, err
	}
	if err := f.log.Sync(f.log.EndOffset()); err != nil {
		return false, err
	}
	former, done, err := p.swap(f)
	p.removeFormer(former)
	return done, err
}

// copyBytes returns the chunk size for copying, which is replica.fetch.max.bytes.
func (m *Manager) copyBytes() int { return max(2, int(m.cfg.ReplicaFetchBytesMax)) }

// copyBatches appends the next batches of from to to, and returns their size in bytes. It copies at
// most size bytes, but at least one batch.
func copyBatches(from, to *commitlog.Log, size int) (int, error) {
	if to.EndOffset() < from.StartOffset() {
		if err := restartCopy(from, to); err != nil {
			return 0, err
		}
	}
	slice, err := from.Read(to.EndOffset(), commitlog.ReadLimits{MaxBytes: size, EndOffset: from.EndOffset(), AtLeastOne: true})
	if errors.Is(err, commitlog.ErrOffsetOutOfRange) {
		return size, nil // the log was truncated or its start has moved, so try again
	}
	if err != nil {
		return 0, err
	}
	defer slice.Release()
	if slice.Len() == 0 {
		return 0, nil
	}
	buf := make([]byte, slice.Len())
	if err := slice.ReadInto(buf); err != nil {
		return 0, err
	}
	if _, err = to.AppendFollower(buf); err == nil && to.EndOffset() != slice.NextOffset() {
		// A batch's checksum does not cover its base offset, so only this check detects an offset
		// that was read incorrectly.
		err = fmt.Errorf("%w: the copy ends at offset %d, expected %d", record.ErrCorrupt, to.EndOffset(), slice.NextOffset())
	}
	return len(buf), err
}
