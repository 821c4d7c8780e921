package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog/cleaner"
	"odradek/broker/metadata"
	"odradek/broker/tier"
	"odradek/broker/tier/format"
)

// Tiered partitions
//
// A tiered partition has two start offsets. The log's own is the local start: replication, repair
// and compaction use it, and followers adopt the leader's as they do for any topic. The logical
// start, which clients see, is in the metadata (metadata.Tier). The records between the two are in
// the object store, from which only the leader reads (tier_read.go).
//
// Package tier uploads records and applies retention to the logical start. The replica only follows
// what the metadata shows to be committed:
//
//   - The leader advances its local start to the logical start, and further as local retention
//     allows, but never past Tier.Next, or past what the store is confirmed to have
//     (tier_confirm.go).
//   - DeleteRecords and mirrors request a new logical start, and wait until the metadata has it.
//   - A log that doesn't continue the tiered records restarts at their end (tier_restart.go).
//   - A reassignment removes replicas only with the leader's consent (tier_removal.go).
//
// A leader's Tier is never older than its leader epoch, because the controller accepts changes only
// from the current leader. A follower's may be, so its local start can be past its Tier.Next.

// errNoStore means that a topic is tiered, but this node can't use the object store.
var errNoStore = errors.New("the topic is tiered, but remote.log.storage.url is not set on this node")

// errTierAhead means that the tier has changed during a leader's epoch, and no longer matches the
// leader's log. This can follow a restore of the metadata from an older copy.
var errTierAhead = errors.New("the log does not continue the partition's tiered records")

// TopicTiering holds a topic's settings for tiered storage.
type TopicTiering struct {
	// Enabled is remote.storage.enable, and CopyDisabled is remote.log.copy.disable.
	Enabled, CopyDisabled bool
	// Local limits the local log, in addition to the topic's retention.
	Local cleaner.Retention
}

func (t TopicTiering) limitsLocalLog() bool { return t.Local.Ms >= 0 || t.Local.Bytes >= 0 }

func (t TopicTiering) uploads() bool { return t.Enabled && !t.CopyDisabled }

// tiering connects one replica to the object store.
type tiering struct {
	*replicaState
	host interface {
		restartLog(at int64, found tier.Inspection) error
		skipMissing(found tier.Inspection) error
		resumeRole(elected bool)
		runRetention()
		YieldLeadership()
	}
	readers interface{ wakeAll() }
	backup  interface{ setAside(from, end int64) error }

	// leader maintains the tiered records during epoch. It is set while this node leads a
	// partition that is or was tiered, provided that the node has a store.
	leader *tier.Leader
	epoch  int32
	// trimQueued is set while a job to apply local retention is queued.
	trimQueued bool
	restart    tierRestart
	stable     tierStable

	confirmation tierConfirmation
	removal      tierRemoval
	leftover     tierLeftover
	// yieldedFor is the end of the last lost records for which the replica has yielded leadership.
	yieldedFor int64
}

// isTiered reports whether the partition's logical start is in the metadata. p.mu is held.
func (p *replicaState) isTiered() bool { return p.settings.Tiering.Enabled || p.tier.Active }

// keepsWholeLog reports whether every replica should have all records locally. Otherwise a new
// replica starts at the tier's end, and once it leads, the others delete what it lacks. p.mu is held.
func (p *replicaState) keepsWholeLog() bool { return !p.settings.Tiering.limitsLocalLog() }

// logStart returns the log start offset that clients see. p.mu is held and the log is open.
func (p *replicaState) logStart() int64 {
	if p.lead == nil && p.isTiered() {
		if !p.tier.Active { // the leader has yet to commit its start
			return max(p.tier.Start, min(p.untieredStart, p.log.StartOffset()))
		}
		return p.tier.Start // records may have been tiered that this follower doesn't know about
	}
	return p.tier.LogStart(p.log.StartOffset())
}

// tierPartition identifies the partition's objects.
func (tr *tiering) tierPartition() format.Partition {
	return format.Partition{ClusterID: tr.manager.image.Load().ClusterID, TopicID: tr.topicID, Index: tr.index}
}

// refreshTier applies a change of the partition's Tier. p.mu is held.
func (p *Partition) refreshTier() {
	if before := p.loadTier(); before != p.tier {
		p.reconcileTier(before)
	}
}

// loadTier copies the partition's Tier from the image that is being applied, and returns the
// previous one. The caller passes that to reconcileTier once it has applied the image's settings
// and role. p.mu is held.
func (p *Partition) loadTier() (before metadata.Tier) {
	before, p.tier = p.tier, p.manager.image.Load().Tier(p.topicID, p.index)
	return before
}

// reconcileTier brings the replica in line with its Tier, settings and role, any of which may have
// changed. p.mu is held.
func (p *Partition) reconcileTier(before metadata.Tier) {
	if !p.life.Online() || !p.tiering.hasUsedTier() && p.tiering.leader == nil {
		return
	}
	if p.tier.Start != before.Start || p.tier.Active != before.Active {
		p.readers.wakeAll()
	}
	if p.tier != before {
		p.reporter.refresh()
		if p.tiering.restart.delaysLeadership {
			p.assumeRole(p.registration)
		}
	}
	if p.lead == nil {
		if p.tiering.keepsUnconfirmed() {
			p.tiering.scheduleTrim()
		}
		return
	}
	if p.tiering.isBehindTier() {
		p.fail(errTierAhead) // it can restart at the tier's end only in a new epoch
		return
	}
	err := p.skipToTier()
	if err == nil && !p.isTiered() {
		err = p.finishDeletions(before.Start)
	}
	if err != nil {
		p.fail(err)
		return
	}
	p.releaseDeletions()
	p.tiering.updateLeader()
	p.tiering.advanceRemoval()
	p.tiering.scheduleTrim()
}

// hasUsedTier reports whether the partition is tiered, or may have objects left from when it was.
// tr.mu is held.
func (tr *tiering) hasUsedTier() bool { return tr.isTiered() || tr.tier.Version > 0 }

// skipToTier advances the high watermark to Tier.Next, because all earlier records were committed
// or deleted. If the log ends before that offset, it restarts there. p.mu is held, this node leads
// or is about to, and isBehindTier is false.
func (p *Partition) skipToTier() error {
	next := p.tier.Next()
	if p.highWatermark >= next {
		return nil
	}
	if end := p.log.EndOffset(); end < next {
		p.manager.cfg.Logger.Info("log ends before the partition's start: starting there", "partition", p.String(), "logEndOffset", end, "logStartOffset", next)
		if err := p.resetLog(next); err != nil {
			return err
		}
	}
	p.setHighWatermark(next)
	p.audit.last.highWatermark = next
	p.readers.wakeAll()
	if p.lead == nil {
		return nil
	}
	if p.log.LastEpoch() < p.lead.epoch {
		if err := p.log.AssignEpoch(p.lead.epoch, next); err != nil {
			return err
		}
	}
	p.releaseCommitted(next)
	p.watchLag()
	return nil
}

// finishDeletions advances the local start after tiering was disabled, so that it covers the last
// logical start and the deletions that were waiting for a commit. p.mu is held and this node is the
// leader.
func (p *Partition) finishDeletions(logStart int64) error {
	if waiting := p.deletions.waiting; len(waiting) > 0 {
		logStart = max(logStart, waiting[len(waiting)-1].required)
	}
	if logStart = min(logStart, p.highWatermark); logStart <= p.log.StartOffset() {
		return nil
	}
	return p.advanceStart(logStart)
}

// updateLeader starts, stops or wakes the tier.Leader. tr.mu is held and this node is the leader.
func (tr *tiering) updateLeader() {
	node, epoch := tr.manager.cfg.Tiers, tr.lead.epoch
	if tr.epoch != epoch || !tr.hasUsedTier() {
		tr.stopLeader()
	}
	switch {
	case tr.leader != nil:
		tr.leader.Wake()
	case node != nil && tr.hasUsedTier():
		tr.epoch = epoch
		tr.leader = node.Lead(tier.Leadership{
			Partition: tr.tierPartition(), Name: tr.topic, Epoch: epoch, Status: func() tier.Status { return tr.status(epoch) },
			Damaged: func() { tr.update(tr.handleLosses) },
		})
		if tr.confirmation.reset(); tr.confirmation.previous != nil {
			tr.confirmation.previous.ReportTo(tr.leader)
			tr.confirmation.previous = nil
		}
	}
}

func (tr *tiering) stopLeader() {
	if tr.leader != nil {
		tr.leader.Stop()
		tr.leader = nil
		tr.removal.reset()
		tr.confirmation.reset()
	}
}

// stop cancels the work of the role that is ending. tr.mu is held.
func (tr *tiering) stop() {
	tr.stopLeader()
	tr.restart.reset()
	tr.confirmation.reset()
}

// status implements tier.Leadership.Status for a leader epoch.
func (tr *tiering) status(epoch int32) tier.Status {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.lead == nil || tr.lead.epoch != epoch {
		return tier.Status{}
	}
	s := &tr.settings
	return tier.Status{
		Log: tr.log, Tier: tr.tier, HighWatermark: tr.highWatermark, LastStableOffset: tr.lastStableOffset(),
		Policy: tier.Policy{
			Tiered: s.Tiering.Enabled, CopyDisabled: s.Tiering.CopyDisabled, Compacted: s.Log.Compacted,
			Delete: s.Retention.Delete, Retention: s.Retention.Limits, LocalRetention: s.Tiering.Local, SegmentMs: s.Log.SegmentMs,
		},
		Origin: tr.origin(),
	}
}

// origin returns what the partition's manifests record about its cluster and topic.
func (tr *tiering) origin() (o format.Origin) {
	img := tr.manager.image.Load()
	o.Series = format.SeriesID(img)
	if topic := img.TopicByID(tr.topicID); topic != nil {
		o.Partitions = int32(len(topic.Partitions))
	}
	return o
}

// Flush uploads the partition's records up to the last stable offset, including those of the active
// segment, and returns the offset before which all records are tiered. It retries until ctx is
// done. The error is a *kerr.Error if this node doesn't lead the partition, and otherwise as for
// tier.Leader.Flush.
func (p *Partition) Flush(ctx context.Context) (end int64, err error) { return p.flush(ctx, false) }

// VerifyAndFlush is like Flush, but first downloads and verifies all tiered records.
func (p *Partition) VerifyAndFlush(ctx context.Context) (end int64, err error) {
	return p.flush(ctx, true)
}

func (p *Partition) flush(ctx context.Context, readBack bool) (end int64, err error) {
	p.mu.Lock()
	kafkaErr, leader, tiered := p.checkReadable(-1, true), p.tiering.leader, p.isTiered()
	p.mu.Unlock()
	switch {
	case kafkaErr != nil:
		return 0, kafkaErr
	case !tiered:
		return 0, tier.ErrNotCopying
	case leader == nil:
		return 0, errNoStore
	case readBack:
		return leader.VerifyAndFlush(ctx)
	}
	return leader.Flush(ctx)
}

// requestStart starts to move the log start offset that clients see. For a tiered partition, it
// moves once the metadata has the new offset. p.mu is held and this node is the leader.
func (p *Partition) requestStart(offset int64) error {
	switch {
	case !p.isTiered():
		return p.advanceStart(offset)
	case p.tiering.leader == nil:
		return fmt.Errorf("%w: %w", kerr.KafkaStorageError, errNoStore)
	}
	p.tiering.leader.AdvanceStart(offset)
	return nil
}

// scheduleTrim applies local retention in the background, so that disk space is freed as soon as
// records are uploaded. tr.mu is held.
func (tr *tiering) scheduleTrim() {
	if tr.trimQueued || !tr.hasUsedTier() {
		return
	}
	tr.trimQueued = true
	tr.manager.trims.add(func() {
		tr.update(func() { tr.trimQueued = false })
		tr.host.runRetention()
	})
}

// retainedLocalStart returns the local start that a tiered partition may advance to. p.mu is held and
// this node is the leader.
func (p *Partition) retainedLocalStart(now time.Time) int64 {
	start := max(p.log.StartOffset(), p.tier.Start)
	if !p.tiering.awaitsCompactedUpload() {
		start = p.settings.Tiering.Local.NewStart(p.log.SegmentsByArrival(), start, p.tier.Next(), now.UnixMilli())
	}
	for _, d := range p.damage() {
		// The tier has an intact copy of records that no replica has.
		if len(p.repairer.outcomes[d].lost) > 0 && d.EndOffset <= p.tier.Next() {
			start = max(start, d.EndOffset)
		}
	}
	return p.tiering.confirmedStart(start)
}
