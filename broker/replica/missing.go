package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/protocol/problem"
	"odradek/broker/replica/internal/lifecycle"
)

// A log may lack segment files, because an operator deleted them while the node was stopped.
//
// A replica that detects this reports itself as lost (losses.go), so that it is no longer eligible
// for election. If the end of the log is missing, it then fetches the rest like any follower. If
// earlier segments are missing, the log is partial, and one of three things happens:
//
//   - The leader still has the missing records. The log is set aside and fetched again.
//   - The leader has deleted them too. Nothing is missing any more.
//   - No replica has a better log, and this one is elected. The missing records count as damage,
//     and are repaired from the other replicas (repair.go). If they are the log's first, and every
//     replica has lost or deleted them, the log starts after them.
//
// Until then, a replica with a partial log fetches from offset 0, so that it can't join the ISR.

// errPartial means that a leader has records whose segments this replica lacks.
var errPartial = errors.New("segment files are missing, and the leader has their records")

// partialLog reports whether segments before the end of the log are missing. p.mu is held and the
// log is open.
func (p *replicaState) partialLog() bool {
	start, end := p.log.MissingSegments()
	return start < end
}

// checkComplete closes the log and returns errLost if the log lacks records that the controller
// expects this replica to have. If no unsynced records can have been lost, the log must also reach
// the checkpointed high watermark, and after a clean stop the end that it had then.
func (l *location) checkComplete(log *commitlog.Log, opts commitlog.Options) error {
	start, end := log.MissingSegments()
	if mark := l.dataDir.checkpoint.peek(l.name()); start == end && opts.Whole {
		start, end = log.EndOffset(), mark
	}
	var err error
	if start < end {
		err = fmt.Errorf("records between offsets %d and %d are missing: %w", start, end-1, errLost)
	} else if opts.Closed {
		err = l.dataDir.checkClosedEnd(l.name(), log)
	}
	if err != nil {
		err = errors.Join(err, log.Close())
	}
	return err
}

// wasNeverCreated reports whether a log is missing because the previous process stopped before it created
// that log (created.go). Such a replica has acknowledged nothing, so it has lost nothing, and stays eligible.
// In case the metadata log is what has lost data, no data directory may be absent or have a trace of records.
func (l *location) wasNeverCreated() bool {
	cfg := &l.manager.cfg
	if cfg.KnownPartitions == nil || l.index < cfg.KnownPartitions[l.topicID] || l.restored || l.strayDir != "" {
		return false
	}
	return l.manager.hasAllDirs() && !slices.ContainsFunc(l.manager.dirs, func(d *logDir) bool { return d.checkpoint.peek(l.name()) > 0 })
}

// hasAllDirs reports whether the data directories work, and are those of the previous process.
func (m *Manager) hasAllDirs() bool {
	return len(m.cfg.Missing) == 0 && !slices.ContainsFunc(m.cfg.Dirs, func(d LogDir) bool { return d.Replaced || d.Returned }) &&
		!slices.ContainsFunc(m.dirs, func(d *logDir) bool { return d.failed() != nil })
}

// findDeletedLogs takes a replica offline if its directory was deleted while the node is running.
// Otherwise appends to the open segment would succeed, and be lost at the next restart.
func (d *logDir) findDeletedLogs() {
	disk := d.manager.cfg.Disk
	names, err := disk.List(d.path)
	if err != nil {
		return // the next append or checkpoint detects a failed directory
	}
	for _, p := range d.manager.Partitions() {
		if _, listed := slices.BinarySearch(names, p.String()); listed {
			continue
		}
		p.update(func() {
			if p.dataDir == d && p.life.Online() {
				if _, err := disk.Stat(p.dir); errors.Is(err, fs.ErrNotExist) { // it may have been created since
					p.fail(fmt.Errorf("the log's directory was deleted: %w", err))
				}
			}
		})
	}
}

// resolvePartial handles a log with missing segments, once the leader's log start offset is known.
// If the leader has deleted those records too, it accepts the gap. Otherwise it fetches the whole
// log again. So it does if they are tiered: it might have to keep the records before the gap, and as
// a leader it would then skip the missing ones. p.mu is held.
func (p *Partition) resolvePartial(leaderStart int64) error {
	if _, end := p.log.MissingSegments(); leaderStart >= end && (p.tier.Empty() || p.tier.Start >= end) {
		return p.acceptMissing()
	}
	p.fetchAgain(errPartial)
	return errPartial
}

// fetchAgain takes the replica offline, so that it is reopened with an empty log. p.mu is held.
func (p *replicaState) fetchAgain(cause error) { p.owner.takeOffline(lifecycle.Reject, cause) }

// acceptMissing accepts the loss of the missing records. p.mu is held.
func (p *Partition) acceptMissing() error {
	err := p.log.AcceptMissingSegments()
	p.setHighWatermark(max(p.highWatermark, p.log.StartOffset()))
	if err != nil && !env.Passes(err) {
		return p.storageError(err)
	}
	return nil
}

// leadWithMissing leaves the missing records to the repair, because this replica was elected. p.mu
// is held.
func (p *Partition) leadWithMissing() error {
	start, end := p.log.MissingSegments()
	p.manager.cfg.Logger.Error("leading with missing segment files: their records are lost unless another replica has them",
		"partition", p.String(), "fromOffset", start, "toOffset", end-1)
	if err := p.log.DeferMissingSegments(); err != nil && !env.Passes(err) {
		return p.storageError(err)
	}
	if head, ok := p.log.MissingHead(); ok {
		// Only committed records are repaired, and followers can't fetch these to commit them.
		p.setHighWatermark(max(p.highWatermark, head.EndOffset))
		p.audit.last.highWatermark = p.highWatermark
	}
	p.log.Suspect(start)
	p.log.Suspect(end - 1)
	return nil
}

// skipLostHead makes a leader's log start after its missing first segments, once every replica has
// confirmed that it has none of their records. Before that, the followers would delete their copies.
// An empty replica confirms nothing, because its node may have started without its volume. rp.mu is held.
func (rp *repairer) skipLostHead(log *commitlog.Log, outcomes map[commitlog.Damage]repairOutcome) {
	if !rp.life.Online() || rp.log != log || rp.lead == nil {
		return
	}
	d, ok := log.MissingHead()
	if !ok || !outcomes[d].lostAll(log.StartOffset(), d.EndOffset) || outcomes[d].emptyPeer || d.EndOffset > rp.highWatermark {
		return
	}
	lost := offsetRange{log.StartOffset(), d.EndOffset}
	if err := log.AcceptMissingSegments(); err != nil {
		rp.manager.cfg.Logger.Warn("advancing the log start offset failed", "partition", rp.String(), "error", rp.storageError(err))
		return
	}
	rp.manager.cfg.Logger.Error("no replica has the missing first segments: their records are lost", "partition", rp.String(), "logStartOffset", d.EndOffset)
	rp.recordOutcome(problem.LogShortened, fmt.Errorf("offsets %v are lost", lost))
	delete(outcomes, d)
	rp.readers.wakeAll()
}

// hidesMissing reports whether a read at offset would skip missing records without an error. p.mu
// is held and the log is open.
func (p *replicaState) hidesMissing(offset int64) bool {
	start, end := p.log.MissingSegments()
	if head, ok := p.log.MissingHead(); ok {
		start = head.EndOffset
	}
	return start <= offset && offset < end
}

// setAsideSegments implements commitlog.Options.SetAside, with a "-truncated" directory.
func (l *location) setAsideSegments(files []string, start, end int64) error {
	disk := l.manager.cfg.Disk
	dir := l.dataDir.path + "/" + commitlog.DirName(commitlog.DirTruncated, l.topic, l.index)
	if err := disk.MkdirAll(dir); err != nil {
		return err
	}
	if err := l.dataDir.root.sync(); err != nil {
		return err
	}
	if err := l.dataDir.keepTruncated(dir, l.truncation(start, end)); err != nil {
		return err
	}
	for _, file := range files {
		if err := disk.Rename(file, dir+"/"+path.Base(file)); err != nil {
			return err
		}
	}
	return disk.SyncDir(dir)
}
