package replica

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
)

// A quorum that was restored from a backup may assign leader epochs a second time, until a node
// reports the metadata that was lost. Two logs can then have different records with the same epoch
// and offsets, which a fetch does not reveal.
//
// So a follower outside the ISR whose log ends in such an epoch first compares that epoch's records
// with the leader's. If the epoch had two leaders, all of its records differ, so the first batch
// that both logs have decides. The follower then truncates the whole epoch, and compares the one
// before. If retention, compaction or damage has left no such batch, it fetches the whole log again.
//
// A node whose own metadata was replaced compares any epoch until the replica is in sync. It may not
// have reported the loss yet, and can't if the operator has removed that metadata. If it is elected
// before, the controller raises the floor instead, so that its followers compare.
//
// An empty log has no epoch to compare, but it may have deleted offsets for which the leader has other
// records, also after an unclean election. As the leader, it would delete those on every replica. So it
// is fetched again if the leader's log starts earlier.

// comparisonTimeMax limits how long a fetcher starts comparisons before it fetches for its other
// partitions again.
const comparisonTimeMax = 100 * time.Millisecond

// The results of a comparison, other than equal records.
var (
	errEpochReused   = errors.New("the leader has other records in the same leader epoch")
	errStartsLater   = errors.New("the log is empty, and starts after the leader's")
	errNotComparable = errors.New("the last leader epoch may have been used twice, and the leader has no batch of it to compare")
)

// reusedEpochs returns the leader epoch below which this partition's epochs may have been used
// twice, or 0. p.mu is held.
func (p *replicaState) reusedEpochs() int32 {
	if p.unknownHistory {
		return math.MaxInt32
	}
	if floor := p.manager.image.Load().LeaderEpochFloor(metadata.AllNodes); floor <= p.registration.LeaderEpoch {
		return floor
	}
	return 0 // the partition was created after all others were raised to the floor
}

// compareDue compares the logs that require it before their next fetch, and delays those that may
// not be fetched yet. If it returns an error, the connection is closed.
func (f *fetcher) compareDue() error {
	var deadline time.Time
	for _, fe := range f.session.due {
		if fe.compared || f.session.partitions[fe.partition.key()] != fe {
			continue
		}
		var c *epochComparison
		if c, fe.compared = fe.partition.nextComparison(f.source); c == nil {
			continue
		}
		if now := time.Now(); deadline.IsZero() {
			deadline = now.Add(comparisonTimeMax)
		} else if now.After(deadline) {
			f.session.hold(fe, deadline)
			continue
		}
		leader := &peer{partition: &fe.partition.identity, id: f.source, leaderEpoch: c.at.leaderEpoch, link: f.link}
		err := c.run(f.ctx, leader)
		if leader.failure != nil {
			return leader.failure
		}
		if fe.compared = err == nil; !fe.compared {
			f.reschedule(fe, errors.Join(err, fe.partition.resolveComparison(f.source, c, err)))
		}
	}
	return nil
}

// epochComparison compares the last epoch of a follower's log with the leader's log.
type epochComparison struct {
	log   *commitlog.Log
	at    position
	start int64 // of the epoch, or of the log if that is later
}

// nextComparison returns the comparison that must precede the next fetch from leader, or nil. done
// is set if no later fetch from that leader needs one. Otherwise the next fetch may truncate the log
// to an epoch that does.
func (p *Partition) nextComparison(leader int32) (c *epochComparison, done bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.positionLocked(leader)
	if !ok || p.partialLog() {
		return nil, false
	}
	if slices.Contains(p.registration.ISR, p.manager.cfg.NodeID) {
		return nil, true
	}
	if at.offset == at.logStartOffset {
		if at.offset == 0 || p.isTiered() || max(p.leaderlessEpoch, p.reusedEpochs()) == 0 {
			return nil, true
		}
		return &epochComparison{log: p.log, at: at, start: at.offset}, false
	}
	epoch := p.log.EpochAt(at.offset - 1)
	if epoch < 0 || epoch >= p.reusedEpochs() {
		return nil, false
	}
	_, start := p.log.EpochEndOffset(epoch - 1)
	return &epochComparison{log: p.log, at: at, start: max(start, at.logStartOffset)}, false
}

// run returns nil if the follower may fetch. Otherwise it returns one of the results above, or the
// error of a read from the leader.
func (c *epochComparison) run(ctx context.Context, leader *peer) error {
	if c.start == c.at.offset { // the log is empty
		_, _, err := leader.read(ctx, c.start)
		if err == nil && leader.start < c.start {
			return errStartsLater
		}
		return err
	}
	for offset := c.start; offset < c.at.offset; {
		batches, resume, err := leader.read(ctx, offset)
		switch {
		case err != nil:
			return err
		case len(batches) > 0:
			if offset, err = c.compare(batches, offset); !errors.Is(err, errNotComparable) {
				return err
			}
		case resume > offset && resume < math.MaxInt64:
			offset = resume
		case offset == c.start: // the leader's log ends before the epoch
			return errEpochReused
		default:
			return errNotComparable
		}
	}
	return errNotComparable
}

// compare compares the log with the leader's batches from offset. After errNotComparable, next is
// the offset at which to continue.
func (c *epochComparison) compare(batches []byte, offset int64) (next int64, err error) {
	for next = offset; next < c.at.offset; {
		var theirs record.Batch
		if theirs, batches, err = record.Split(batches); err == nil {
			err = theirs.Verify()
		}
		switch {
		case errors.Is(err, record.ErrTruncated) && next > offset:
			return next, errNotComparable
		case err != nil:
			return next, err
		case theirs.LastOffset() < next:
			return next, commitlog.ErrNotContiguous
		}
		result := errNotComparable // also if this log is damaged there
		_ = c.log.EachBatch(max(theirs.BaseOffset(), next), func(own record.Batch) bool {
			result = compareBatches(own, theirs)
			return false
		})
		if next = theirs.NextOffset(); !errors.Is(result, errNotComparable) {
			return next, result
		}
	}
	return next, errNotComparable
}

// compareBatches returns nil if two batches are equal, and errEpochReused if they have different
// records at the same offsets. If compaction can explain the difference, it returns errNotComparable.
func compareBatches(a, b record.Batch) error {
	uncompacted := func(batch record.Batch) bool {
		_, hasHorizon := batch.DeleteHorizonMs()
		return !hasHorizon && batch.NumRecords() == batch.LastOffsetDelta()+1
	}
	switch {
	case a.BaseOffset() > b.LastOffset() || b.BaseOffset() > a.LastOffset():
		return errNotComparable
	case a.BaseOffset() != b.BaseOffset() || a.LastOffset() != b.LastOffset() || a.PartitionLeaderEpoch() != b.PartitionLeaderEpoch():
		return errEpochReused
	case a.CRC() == b.CRC():
		return nil
	case uncompacted(a) && uncompacted(b):
		return errEpochReused
	}
	return errNotComparable
}

// resolveComparison removes the records that a comparison could not confirm, unless the log or the
// role has changed since it started.
func (p *Partition) resolveComparison(leader int32, c *epochComparison, result error) error {
	return p.updateErr(func() error {
		switch current, ok := p.positionLocked(leader); {
		case !ok || current != c.at || p.log != c.log:
		case p.tiering.isRestarting():
			return errRestarting
		case errors.Is(result, errEpochReused):
			p.audit.permitTruncation(c.start)
			return p.truncate(c.start)
		case errors.Is(result, errNotComparable), errors.Is(result, errStartsLater):
			p.fetchAgain(result)
		}
		return nil
	})
}

// serveComparison serves a repair fetch that names a leader epoch. The follower may truncate because
// of the result, so this replica must lead in that epoch during the whole read.
func (p *Partition) serveComparison(req *FetchRequest) FetchResult {
	checkLeads := func() *kerr.Error {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.checkReadable(req.CurrentLeaderEpoch, true)
	}
	if err := checkLeads(); err != nil {
		return failedFetch(err)
	}
	result := p.repairer.serve(req)
	if err := checkLeads(); err != nil {
		if result.Slice != nil {
			result.Slice.Release()
		}
		return failedFetch(err)
	}
	return result
}
