package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/internal/base/invariant"
)

// The bounds of the exponential backoff between attempts to open a log. Retrying helps if the disk
// was full.
const (
	reopenBackoffMin = time.Second
	reopenBackoffMax = 30 * time.Second
)

// open opens the log and assumes the role that the latest metadata assigns.
func (p *Partition) open() {
	defer close(p.opened)
	for _, predecessor := range p.predecessors {
		<-predecessor.deleted // its deletion was queued earlier, so it is done or in progress
	}
	p.predecessors = nil
	p.tryOpen(reopenBackoffMin)
}

// tryOpen makes one attempt to open the log. If that fails, it schedules the next after backoff.
func (p *Partition) tryOpen(backoff time.Duration) {
	p.mu.Lock()
	settings, isDropped, failed := p.settings, p.state == dropped, p.log
	lossReported, truncate := p.lossReported, p.lossReported && p.hasOtherLeaderLocked()
	p.mu.Unlock()
	if isDropped {
		p.finishRetire()
		return
	}
	var log *commitlog.Log
	err := p.dataDir.failed()
	if err == nil {
		log, err = p.openLog(settings.Log, lossReported, commitlog.Options{Cut: truncate, Failed: failed, RunSync: p.dataDir.jobs.runBlocking})
	} else if !lossReported {
		err = errors.Join(errLost, err)
	}

	p.mu.Lock()
	if err == nil {
		p.log = log
		if failure := p.dataDir.failed(); failure != nil { // it failed while the log was being opened
			err = errors.Join(errLost, failure)
		}
	}
	isDropped, p.reopenTimer = p.state == dropped, nil
	switch {
	case isDropped:
	case errors.Is(err, errLost), !lossReported && invariant.IsViolation(err):
		p.markLost(err)
	case err != nil:
		p.state, p.outOfSpace, p.awaitsLeader = offline, errors.Is(err, env.ErrNoSpace), errors.Is(err, errMissing)
		p.manager.spawn(func() { p.dataDir.probe(err) })
		p.manager.cfg.Logger.Error("opening log failed", "partition", p.String(), "error", err, "retryIn", backoff)
		p.reopenTimer = time.AfterFunc(backoff, func() { p.dataDir.jobs.add(func() { p.reopen(min(2*backoff, reopenBackoffMax)) }) })
	default:
		p.start()
		if len(p.damage()) > 0 { // found while the log was opened, when no repair could run yet
			p.onDamage()
		}
	}
	p.unlock()
	if isDropped {
		p.finishRetire()
	}
}

// reopen retries opening a log after a failed attempt.
func (p *Partition) reopen(backoff time.Duration) {
	p.mu.Lock()
	if p.state != offline || p.lost != p.lossReported || p.dataDir.failed() != nil {
		p.mu.Unlock()
		return
	}
	p.state = opening
	p.mu.Unlock()
	p.tryOpen(backoff)
}

// start starts replication on the open log. p.mu is held.
func (p *Partition) start() {
	p.state = online
	p.startAudit()
	mark := max(p.dataDir.checkpoint.take(partitionName{p.topic, p.index}), p.highWatermark)
	p.highWatermark = min(max(mark, p.log.StartOffset()), p.log.EndOffset())
	p.firstDirty = min(max(p.manager.cleaner.take(partitionName{p.topic, p.index}), p.firstDirty), p.log.EndOffset())
	p.log.SetConfig(p.settings.Log)
	p.enableCleaning()
	if p.lost {
		p.markRecovered()
	}
	p.resumeMove()
	p.assumeRole(p.registration)
	p.reconcileTier(p.tier)
}

// errLost means that a log may have lost records: an fsync failed when it was last open, or it has
// a torn write although the machine did not crash.
var errLost = errors.New("the replica may have lost records")

// openLog opens the log. It creates the directory if that is missing, and recreates it if it
// belongs to a deleted topic with the same name; see claimDir. If the log may have lost records,
// openLog returns errLost, unless lossReported shows that the controller already knows.
func (p *Partition) openLog(cfg commitlog.Config, lossReported bool, opts commitlog.Options) (*commitlog.Log, error) {
	disk := p.manager.cfg.Disk
	if p.duplicateErr != nil {
		return nil, p.duplicateErr
	}
	if p.promoteDir != "" && p.promoteIncomplete && p.isReliedOn(lossReported) {
		return nil, fmt.Errorf("the log is missing, and %s may be incomplete: %w", p.promoteDir, errLost)
	}
	if err := p.promote(); err != nil {
		return nil, err
	}
	if err := p.setAsidePartial(); err != nil {
		return nil, err
	}
	belongs, err := p.claimDir(lossReported, opts.Cut)
	if err != nil {
		return nil, err
	}
	if !belongs {
		if belongs, err = p.provideDir(lossReported); err != nil {
			return nil, err
		}
	}
	reliedOn := !lossReported && belongs
	if reliedOn {
		if failed, err := commitlog.SyncFailed(disk, p.dir); err != nil || failed {
			return nil, errors.Join(err, errLost)
		}
	}
	opts.Logger, opts.Beside, opts.SyncParent = p.manager.cfg.Logger, metadataFile, p.dataDir.root.sync
	opts.OnReadError, opts.OnDamage, opts.Files = p.onReadError, p.onDamage, p.manager.cfg.OpenFiles
	opts.Whole = reliedOn && p.manager.cfg.Intact
	log, err := commitlog.Open(disk, p.dir, cfg, opts)
	if errors.Is(err, commitlog.ErrTorn) {
		err = errors.Join(err, errLost)
	}
	if err == nil && reliedOn {
		err = p.checkComplete(log, opts.Whole)
	}
	return log, err
}

// errMissing means that a log was not found and may be in a missing data directory.
var errMissing = errors.New("no data directory has the log")

// provideDir creates the directory of a partition that has none. If the partition has a stray log,
// it restores that instead and sets belongs.
//
// If the controller relies on a log that is missing, the replica has lost acknowledged records.
// provideDir then returns errLost until the loss has been reported.
//
// If a data directory that may hold the log is missing and no other node leads the partition,
// provideDir fails and the replica stays offline. An empty replacement log could otherwise be
// elected.
func (p *Partition) provideDir(lossReported bool) (belongs bool, err error) {
	m := p.manager
	switch {
	case p.isReliedOn(lossReported):
		return false, fmt.Errorf("%s is missing: %w", p.dir, errLost)
	case p.strayDir != "":
		if err := m.cfg.Disk.Rename(p.strayDir, p.dir); err != nil {
			return false, err
		}
		m.cfg.Logger.Info("using a stray log again: the cluster's metadata has its topic", "was", p.strayDir, "dir", p.dir)
		p.strayDir = ""
		return true, p.dataDir.root.sync()
	case p.expected && len(m.cfg.Missing) > 0 && !p.hasOtherLeader():
		return false, fmt.Errorf("%w, and a directory that this node used before is missing: %s. Add it to log.dirs and restart the node, or delete the topic",
			errMissing, strings.Join(m.cfg.Missing, ", "))
	}
	if err := p.createDir(); err != nil {
		return false, fmt.Errorf("create %s: %w", p.dir, err)
	}
	return false, nil
}

// isReliedOn reports whether the controller relies on the records that this replica had before the
// node started.
func (p *Partition) isReliedOn(lossReported bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	cfg := &p.manager.cfg
	return p.expected && !lossReported && cfg.Intact && (slices.Contains(p.registration.ISR, cfg.NodeID) || slices.Contains(p.registration.ELR, cfg.NodeID))
}

// hasOtherLeader is like hasOtherLeaderLocked, for callers that don't hold p.mu.
func (p *Partition) hasOtherLeader() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasOtherLeaderLocked()
}

// onReadError is the log's callback for a slice that can't be read. It handles the error in the
// background, because the reader may hold p.mu, as at the end of a move.
func (p *Partition) onReadError(log *commitlog.Log, err error) {
	p.manager.spawn(func() { p.readFailed(log, err) })
}

// retire stops replication of the partition. It returns true if the caller must call finishRetire.
// If the log is still being opened, it returns false, and tryOpen calls finishRetire.
func (p *Partition) retire(deleting bool) (finish bool) {
	p.mu.Lock()
	defer p.unlock()
	if p.state == dropped {
		return false
	}
	finish = p.state != opening
	p.state = dropped
	p.updateReport()
	p.deleting = deleting
	if deleting {
		p.cancelMove()
	}
	p.stopTiering()
	p.lead = nil
	p.manager.fetchers.remove(p)
	p.manager.cleaner.remove(p)
	if p.flush != nil {
		p.flush.Stop()
	}
	if p.stopCleaning != nil {
		p.stopCleaning()
	}
	p.failPending(kerr.NotLeaderForPartition)
	p.wakeAll()
	return finish
}

// finishRetire deletes the log of a retired partition, if it is marked for deletion.
func (p *Partition) finishRetire() {
	if !p.deleting {
		return // Manager.Close closes it
	}
	p.cleanMu.Lock() // the cleaner has been cancelled
	defer p.cleanMu.Unlock()
	err := commitlog.ErrClosed
	if p.log != nil {
		err = p.log.Delete()
	}
	if errors.Is(err, commitlog.ErrClosed) { // never opened, or closed because it had failed
		err = p.removeClosed()
	}
	if err != nil {
		p.manager.cfg.Logger.Error("deleting log failed", "partition", p.String(), "error", err)
	}
	p.manager.releaseDir(p)
	close(p.deleted)
}

// closeLog closes the log of a retired partition, unless it is being deleted.
func (p *Partition) closeLog() error {
	if p.log == nil || p.deleting {
		return nil
	}
	return p.log.Close()
}
