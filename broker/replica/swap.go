package replica

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/record"
)

// A move ends by swapping directory names. Each step is durable before the next starts:
//
//  1. The partition's name is freed in the target data directory.
//  2. The current log is renamed for deletion.
//  3. The future log is renamed to the partition's name.
//  4. The files of the former log are deleted.
//
// A node that stops before step 2 resumes copying. A node that stops between steps 2 and 3 finds a
// future log but no current log. The log that was renamed for deletion then proves that the future
// log is complete. Without that proof, the future log may be a partial copy of a log that has
// vanished, so the replica is reported as lost before the future log is used. The proof is
// available only at the first restart, because startup deletes the renamed log.

// swapBytes limits how much is copied with the partition's mutex held.
const swapBytes = 512 << 10

// awaitName waits until the future log's final name is no longer in use on this node. Startup may
// still be sweeping unused logs, and their deletion may be queued.
func (mv *mover) awaitName(f *future) error {
	m := mv.manager
	if err := f.await(m.ready); err != nil {
		return err
	}
	m.mu.RLock()
	holder := m.dirOwners[f.dataDir.path+"/"+mv.String()]
	m.mu.RUnlock()
	if holder == nil {
		return nil
	}
	return f.await(holder.deleted)
}

// await waits for a channel to be closed. It returns errMoveCancelled if the move is cancelled
// first.
func (f *future) await(closed <-chan struct{}) error {
	select {
	case <-closed:
		return nil
	case <-f.ctx.Done():
		return errMoveCancelled
	}
}

// swap copies the remaining records and replaces the current log with the future log. Like a
// truncation, it waits for the disk with the partition's mutex held. former is the directory of the
// old log, if the caller still has to delete it. done is false if too much is left to copy under
// the mutex.
func (mv *mover) swap(f *future) (former string, done bool, err error) {
	if mv.future != f || !mv.life.Online() || f.ctx.Err() != nil {
		return "", false, errMoveCancelled
	}
	if f.truncateTo != noTruncation {
		return "", false, nil
	}
	for left := swapBytes; f.log.EndOffset() < mv.log.EndOffset(); {
		n, err := copyBatches(mv.log, f.log, swapBytes)
		if left -= n; err != nil || left <= 0 {
			return "", false, err
		}
	}
	if err := mv.finishCopy(f.log); err != nil {
		return "", false, err
	}
	if err := mv.verifyCopy(f.log); err != nil {
		return "", false, err // only the copy is affected
	}
	if err := mv.manager.freeName(f.dataDir.path+"/"+mv.String(), reasonNameNeeded); err != nil {
		return "", false, err
	}
	former, err = mv.log.Discard()
	if err != nil && mv.isInPlace() {
		mv.fail(err)
		return "", false, errors.Join(errMoveCancelled, err)
	}
	mv.future = nil
	mv.host.switchDataDir(f)
	if err == nil {
		sometimes.Reached(sometimes.ReplicaHalfMoved)
		err = mv.host.openMoved()
	}
	if err != nil {
		mv.fail(err) // it recovers from the future log
	}
	return former, true, nil
}

// wasReplaced reports whether err, the result of reading log without the partition's mutex, only
// means that a move has replaced that log. The reader then repeats its request.
func (mv *mover) wasReplaced(log *commitlog.Log, err error) bool {
	if err != kerr.NotLeaderForPartition {
		return false
	}
	mv.mu.Lock()
	defer mv.mu.Unlock()
	return mv.life.Online() && mv.log != log
}

// finishCopy copies the start and purged offsets to the future log, and closes it durably.
// mv.mu is held.
func (mv *mover) finishCopy(log *commitlog.Log) error {
	if epoch := mv.log.LastEpoch(); log.LastEpoch() > epoch {
		// A batch's checksum does not cover its leader epoch, so only this check detects an epoch
		// that was read incorrectly.
		return fmt.Errorf("%w: the copy ends in leader epoch %d, expected %d", record.ErrCorrupt, log.LastEpoch(), epoch)
	}
	if err := log.AdvanceStart(mv.log.StartOffset()); err != nil {
		return err
	}
	if err := log.SetPurgedOffset(mv.log.PurgedOffset()); err != nil {
		return err
	}
	return log.Close()
}

// switchDataDir assigns the partition to the data directory of its future log, which has yet to be
// promoted. p.mu is held.
func (p *Partition) switchDataDir(f *future) {
	m := p.manager
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dirOwners[p.dir] == &p.location {
		delete(m.dirOwners, p.dir)
	}
	if m.partitions[p.key()] == p {
		p.dataDir.hosted--
		f.dataDir.hosted++
	}
	p.dataDir, p.dir = f.dataDir, f.dataDir.path+"/"+p.String()
	p.promoteDir, p.promoteIncomplete = f.dir, false
	m.dirOwners[p.dir] = &p.location
}

// openMoved promotes the future log and opens it under its final name. p.mu is held.
func (p *Partition) openMoved() error {
	m := p.manager
	if err := p.promote(); err != nil {
		return err
	}
	log, err := commitlog.Open(m.cfg.Disk, p.dir, p.settings.Log, p.logOptions())
	if err != nil {
		return err
	}
	epoch := p.log.LastEpoch()
	p.log = log
	if epoch > log.LastEpoch() {
		// The latest epoch has no records yet, so it was not copied, and opening a log drops epochs
		// without records. Assign it again.
		if err := log.AssignEpoch(epoch, log.EndOffset()); err != nil {
			return err
		}
	}
	p.readers.wakeAll()
	p.dataDir.cleanerCheckpoint.markDirty()
	m.losses.report(p, false) // report the new directory
	return nil
}

// removeFormer deletes the files of a log that a future log has replaced.
func (mv *mover) removeFormer(dir string) {
	if dir == "" {
		return
	}
	if err := commitlog.RemoveDiscarded(mv.manager.cfg.Disk, dir); err != nil {
		mv.manager.cfg.Logger.Error("deleting a moved log failed: the next start deletes it", "dir", dir, "error", err)
	}
}

// findDiscarded records the partitions whose logs in a data directory were renamed for deletion. It
// must run before those logs are deleted.
func (m *Manager) findDiscarded(d *logDir, names []string) {
	for _, name := range names {
		if kind, _, index := commitlog.ParseDirName(name); kind == commitlog.DirDeleted {
			if owner, _, err := readOwner(m.cfg.Disk, d.path+"/"+name, metadata.UUID{}); err == nil {
				m.discarded[partitionKey{owner, index}] = true
			}
		}
	}
}

// verifyCopy is the precondition for replacing the log with its copy at the end of a move.
func (mv *mover) verifyCopy(copied *commitlog.Log) error {
	start, end, _ := mv.log.Bounds()
	if copyStart, copyEnd, _ := copied.Bounds(); copyStart != start || copyEnd != end {
		return invariant.Violated("replica/move-copies-whole-log", "%s: log from %d to %d, copy from %d to %d", mv, start, end, copyStart, copyEnd)
	}
	return nil
}
