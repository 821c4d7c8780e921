package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/record"
	"odradek/internal/problem"
)

// future is the log that is to take the place of a replica's log, in another directory (AlterReplicaLogDirs). It catches up beside
// the current one, and replaces it under the partition's mutex when little is left to copy (see swap.go).
type future struct {
	home *logDir
	dir  string
	log  *commitlog.Log // nil until it is open; guarded by the partition's mutex
	// cut is where the current log was truncated to since the copier looked last; guarded by the partition's mutex.
	cut int64
	ctx context.Context
	end context.CancelFunc
}

// nothingCut is a future's cut when there is none.
const nothingCut = math.MaxInt64

// errMoved says that a move was ended: by another one, or as there is nothing to move any more.
var errMoved = errors.New("the move was ended")

func (m *Manager) newFuture(home *logDir, dir string) *future {
	f := &future{home: home, dir: dir, cut: nothingCut}
	f.ctx, f.end = context.WithCancel(m.ctx)
	return f
}

// MoveReplica has a replica of this node moved to another of its data directories. It returns at once; Dirs tells how far it is. One
// that is there already stays, and a move to elsewhere that is under way is ended. A replica that is not here yet will be made
// there, and the answer is kerr.ReplicaNotAvailable, or kerr.UnknownTopicOrPartition. Errors: kerr.LogDirNotFound,
// kerr.KafkaStorageError for a directory or a replica whose disk failed, kerr.InvalidReplicaAssignment for a directory that is cordoned.
func (m *Manager) MoveReplica(topic string, index int32, path string) error {
	var to *logDir
	for _, d := range m.dirs {
		if d.path == path {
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

// preferencesMax bounds how many replicas that are not here yet have a directory that they are to be made in: anyone who may move
// replicas can name any.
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
	case p.future != nil && p.future.home == to:
		return nil
	}
	p.endMove()
	p.recordOutcome(problem.MoveFailed, nil)
	if p.home == to {
		return nil
	}
	p.move(p.manager.newFuture(to, to.path+"/"+commitlog.DirName(commitlog.DirFuture, p.topic, p.index)))
	return nil
}

// move begins a move, or goes on with one. p.mu is held.
func (p *Partition) move(f *future) {
	p.future = f
	p.manager.moves.add(func() { p.copyTo(f) })
}

// endMove gives up a move. p.mu is held.
func (p *Partition) endMove() {
	if p.future != nil {
		p.future.end()
		p.future = nil
	}
}

// cutFuture has a future log lose what the current one has lost. p.mu is held.
func (p *Partition) cutFuture(to int64) {
	if p.future != nil {
		p.future.cut = min(p.future.cut, to)
	}
}

// copyTo runs a move to its end.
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
		if done, err = p.copySome(f); done {
			sometimes.Reached(sometimes.ReplicaMoved)
			logger.Info("replica moved to another directory", "partition", p.String(), "dir", f.home.path)
			return
		}
	}
	p.mu.Lock()
	if p.future == f {
		p.future = nil
		if !errors.Is(err, errMoved) && f.ctx.Err() == nil {
			p.recordOutcome(problem.MoveFailed, fmt.Errorf("to %s: %w", f.home.path, err))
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
		return // the next start goes on
	}
	logger.Info("move to another directory cancelled", "partition", p.String(), "dir", f.home.path, "reason", err)
	if !errors.Is(err, errMoved) {
		f.home.probe(err)
	}
	p.manager.removeFuture(f.dir)
}

// openFuture opens the future log. One that was there before goes on where it ends, if it is a beginning of the current one: earlier versions could
// leave one whose first segments are gone.
func (p *Partition) openFuture(f *future) error {
	disk := p.manager.cfg.Disk
	current, settings, err := p.moving(f)
	if err != nil {
		return err
	}
	// Whatever is wrong with the copy, the log that it is of is here, and open.
	if owner, _, err := readOwner(disk, f.dir, p.topicID); err != nil || owner != p.topicID {
		if err := createLogDir(disk, f.dir, p.topicID); err != nil {
			return err
		}
		if err := f.home.root.sync(); err != nil {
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
		return log.TruncateAndStartAt(current.StartOffset())
	}
	return nil
}

// moving returns the current log while the move is to go on.
func (p *Partition) moving(f *future) (*commitlog.Log, TopicSettings, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.future != f || p.state != online || f.ctx.Err() != nil {
		return nil, TopicSettings{}, errMoved
	}
	return p.log, p.settings, nil
}

// copySome copies a piece, or, when that is little, the rest, and swaps the logs.
func (p *Partition) copySome(f *future) (done bool, err error) {
	current, _, err := p.moving(f)
	if err != nil {
		return false, err
	}
	p.mu.Lock()
	cut := f.cut
	f.cut = nothingCut
	p.mu.Unlock()
	if cut < f.log.EndOffset() {
		if err := f.log.TruncateTo(cut); err != nil {
			return false, err
		}
	}
	if err := f.home.admits(); err != nil {
		return false, err
	}
	size := p.manager.copyBytes()
	n, err := copyPiece(current, f.log, size)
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

// copyBytes is how much is copied at a time: as much as a follower fetches of a partition (replica.fetch.max.bytes).
func (m *Manager) copyBytes() int { return max(2, int(m.cfg.ReplicaFetchBytesMax)) }

// copyPiece appends to a log the next of another, of so many bytes if one batch is not more, and returns how many it was.
func copyPiece(from, to *commitlog.Log, size int) (int, error) {
	if to.EndOffset() < from.StartOffset() {
		if err := to.TruncateAndStartAt(from.StartOffset()); err != nil {
			return 0, err
		}
	}
	slice, err := from.Read(to.EndOffset(), commitlog.ReadLimits{MaxBytes: size, EndOffset: from.EndOffset(), AtLeastOne: true})
	if errors.Is(err, commitlog.ErrOffsetOutOfRange) {
		return size, nil // it was truncated, or its start has moved: look again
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
		// The checksum of a batch does not cover its offset: it was misread.
		err = fmt.Errorf("%w: copied to offset %d, not %d", record.ErrCorrupt, to.EndOffset(), slice.NextOffset())
	}
	return len(buf), err
}
