package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
	"odradek/broker/replica/internal/lifecycle"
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
	scrubbed   bool // the copy was read back when it had caught up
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
// before any record is copied. Dirs reports the progress. Any move of the replica to another directory is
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
	return p.mover.moveTo(to)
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

// mover moves one replica between data directories.
type mover struct {
	*replicaState
	host interface {
		switchDataDir(*future)
		openMoved() error
	}
	compactor interface{ suspend() (resume func()) }

	future *future // nil unless a move is in progress
}

func (mv *mover) isMoving() bool { return mv.future != nil }

func (mv *mover) moveTo(to *logDir) error {
	var f *future
	err := mv.updateErr(func() error {
		switch {
		case mv.life.Offline():
			return kerr.KafkaStorageError
		case !mv.life.Online():
			return kerr.ReplicaNotAvailable
		case mv.future != nil && mv.future.dataDir == to:
			return nil
		}
		mv.cancel()
		mv.recordOutcome(problem.MoveFailed, nil)
		if mv.dataDir == to {
			return nil
		}
		f = mv.manager.newFuture(to, to.path+"/"+commitlog.DirName(commitlog.DirFuture, mv.topic, mv.index))
		mv.future = f
		return nil
	})
	if f == nil {
		return err
	}
	defer mv.enqueue(f)
	// The directory makes the move survive a restart while it waits for earlier ones.
	if err := mv.createFutureDir(f); err != nil {
		mv.abandon(f, err)
		to.probe(err)
		return kerr.KafkaStorageError
	}
	return nil
}

// enqueue schedules a move. If it is cancelled before its turn, its directory is removed immediately,
// so that a restart does not resume it.
func (mv *mover) enqueue(f *future) {
	m := mv.manager
	claim := context.AfterFunc(f.ctx, func() { m.spawn(func() { m.removeFuture(f.dir) }) })
	m.moves.add(func() {
		if claim() {
			mv.copyTo(f)
		}
	})
}

func (mv *mover) createFutureDir(f *future) error {
	if err := f.dataDir.discardCheckpoints(&mv.identity); err != nil {
		return err
	}
	if err := createLogDir(mv.manager.cfg.Disk, f.dir, mv.topicID); err != nil {
		return err
	}
	return f.dataDir.root.sync()
}

// cancel cancels the move in progress, if any. mv.mu is held.
func (mv *mover) cancel() {
	if mv.future != nil {
		mv.future.cancel()
		mv.future = nil
	}
}

// truncated schedules the truncation of the future log after the current log was truncated.
// mv.mu is held.
func (mv *mover) truncated(to int64) {
	if mv.future != nil {
		mv.future.truncateTo = min(mv.future.truncateTo, to)
	}
}

// copyTo runs a move until it completes, fails or is cancelled.
func (mv *mover) copyTo(f *future) {
	logger := mv.manager.cfg.Logger
	mv.compactor.suspend()() // ends the round in progress
	err := mv.awaitName(f)
	if err == nil {
		err = mv.openFuture(f)
	}
	for err == nil {
		var done bool
		if err = mv.manager.throttles.awaitMove(f.ctx); err != nil {
			break
		}
		if done, err = mv.copyStep(f); done {
			sometimes.Reached(sometimes.ReplicaMoved)
			logger.Info("replica moved to another directory", "partition", mv.String(), "dir", f.dataDir.path)
			return
		}
	}
	mv.abandon(f, err)
	if f.log != nil {
		if closeErr := f.log.Close(); closeErr != nil {
			logger.Warn("closing a future log failed", "dir", f.dir, "error", closeErr)
		}
	}
	if mv.manager.ctx.Err() != nil {
		return // the next start resumes the move
	}
	logger.Info("move to another directory cancelled", "partition", mv.String(), "dir", f.dataDir.path, "reason", err)
	if !errors.Is(err, errMoveCancelled) {
		f.dataDir.probe(err)
	}
	mv.manager.removeFuture(f.dir)
}

// abandon cancels a move after an error, which it records unless the move was already cancelled.
func (mv *mover) abandon(f *future, err error) {
	mv.update(func() {
		if mv.future != f {
			return
		}
		if !errors.Is(err, errMoveCancelled) && f.ctx.Err() == nil {
			mv.recordOutcome(problem.MoveFailed, fmt.Errorf("to %s: %w", f.dataDir.path, err))
		}
		mv.cancel()
	})
}

// openFuture opens the future log. An existing one is resumed if it is a prefix of the current log,
// and is reset otherwise. Earlier releases could leave a future log without its first segments.
func (mv *mover) openFuture(f *future) error {
	disk := mv.manager.cfg.Disk
	current, settings, err := mv.source(f)
	if err != nil {
		return err
	}
	// A future log with a bad topic ID can safely be recreated, because the current log is open.
	if owner, _, err := readOwner(disk, f.dir, mv.topicID); err != nil || owner != mv.topicID {
		if err := mv.createFutureDir(f); err != nil {
			return err
		}
	}
	log, err := commitlog.Open(disk, f.dir, settings.Log, commitlog.Options{Owner: LogOwner(mv.topicID, mv.index), Logger: mv.manager.cfg.Logger, Files: mv.manager.cfg.OpenFiles,
		Background: f.dataDir.background})
	if err != nil {
		return err
	}
	mv.update(func() { f.log = log })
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

// source returns the current log and its settings, or errMoveCancelled.
func (mv *mover) source(f *future) (*commitlog.Log, TopicSettings, error) {
	mv.mu.Lock()
	defer mv.mu.Unlock()
	if mv.future != f || !mv.life.Online() || f.ctx.Err() != nil {
		return nil, TopicSettings{}, errMoveCancelled
	}
	return mv.log, mv.settings, nil
}

// copyStep copies one chunk. If the chunk was small, it also copies the rest and swaps the logs.
func (mv *mover) copyStep(f *future) (done bool, err error) {
	current, _, err := mv.source(f)
	if err != nil {
		return false, err
	}
	var truncateTo int64
	mv.update(func() { truncateTo, f.truncateTo = f.truncateTo, noTruncation })
	if truncateTo < f.log.EndOffset() {
		if err := f.log.TruncateTo(truncateTo); err != nil {
			return false, err
		}
	}
	if err := f.dataDir.checkSpace(); err != nil {
		return false, err
	}
	size := mv.manager.copyBytes()
	n, err := copyBatches(current, f.log, size)
	mv.manager.throttles.move.Record(n, time.Now())
	if errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrTruncated) || errors.Is(err, commitlog.ErrNotContiguous) {
		current.Suspect(f.log.EndOffset())
	}
	if err != nil || n >= size/2 {
		return false, err
	}
	if err := f.log.Sync(f.log.EndOffset()); err != nil {
		return false, err
	}
	if !f.scrubbed {
		f.scrubbed = true
		return false, f.scrub()
	}
	var former string
	resume := mv.compactor.suspend()
	mv.update(func() { former, done, err = mv.swap(f) })
	resume()
	mv.removeFormer(former)
	return done, err
}

// scrub fails if the copy is damaged. The current log may have the only intact records.
func (f *future) scrub() error {
	if err := scrubWhole(f.ctx, f.log); err != nil {
		return err
	}
	if damage := f.log.Damage(); len(damage) > 0 {
		return fmt.Errorf("the copy of offsets %v is damaged", offsetRange{damage[0].StartOffset, damage[0].EndOffset})
	}
	return nil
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

// resumeMove resumes a move between data directories that the previous process started. If there
// are several future logs, it resumes one and deletes the others, which belong to cancelled moves.
// mv.mu is held and the log is open.
func (mv *mover) resumeMove() {
	m, key := mv.manager, mv.key()
	m.mu.Lock()
	started := m.futures[key]
	delete(m.futures, key)
	m.mu.Unlock()
	for _, log := range started {
		if mv.future == nil && log.dataDir != mv.dataDir && log.dataDir.failed() == nil {
			sometimes.Reached(sometimes.MoveResumed)
			mv.future = m.newFuture(log.dataDir, log.dir)
			mv.enqueue(mv.future)
			continue
		}
		log.dataDir.jobs.add(func() { m.removeFuture(log.dir) })
	}
}

// verify verifies the directories of the log and of a move in progress.
func (mv *mover) verify(before, now *snapshot) error {
	if before.state == lifecycle.Online && now.end < before.end && before.start < before.end && mv.future != nil && mv.future.truncateTo > now.end {
		return invariant.Violated("replica/future-follows-truncation", "%s: truncated to %d, but its future log only to %d", mv, now.end, mv.future.truncateTo)
	}
	if mv.future != nil && mv.future.dataDir == mv.dataDir {
		return invariant.Violated("replica/move-changes-directory", "%s: moving to its own directory %s", mv, mv.dataDir.path)
	}
	if mv.log != before.log && (mv.log.Dir() != mv.dataDir.path+"/"+mv.String() || mv.log.Dir() != mv.dir || mv.promoteDir != "") {
		return invariant.Violated("replica/log-in-its-directory", "%s: log in %s, directory %s in %s, unpromoted directory %q", mv, mv.log.Dir(), mv.dir, mv.dataDir.path, mv.promoteDir)
	}
	return nil
}
