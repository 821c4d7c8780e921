package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// verifyFetch compares the result of a fetch with its request and the partition. end is the offset
// up to which the fetch is about to read.
func (p *Partition) verifyFetch(req *FetchRequest, result *FetchResult, end int64) error {
	if result.Err != nil {
		return p.verifyFetchError(req, result.Err)
	}
	if !p.life.Online() || req.CurrentLeaderEpoch >= 0 && req.CurrentLeaderEpoch != p.leaderEpoch || p.lead == nil && (req.ReplicaID >= 0 || !req.AllowFollower) {
		return invariant.Violated("replica/fetch-is-fenced", "%s: serving replica %d in epoch %d; state %q, leader %d in epoch %d",
			p, req.ReplicaID, req.CurrentLeaderEpoch, p.life.State(), p.leaderID, p.leaderEpoch)
	}
	logStart, logEnd := p.startSeenBy(req), p.log.EndOffset()
	if result.HighWatermark != max(p.highWatermark, logStart) || result.LogStartOffset != logStart || result.LastStableOffset > p.highWatermark {
		return invariant.Violated("replica/fetch-reports-offsets", "%s: reporting log start %d, last stable offset %d and high watermark %d; the log starts at %d with high watermark %d",
			p, result.LogStartOffset, result.LastStableOffset, result.HighWatermark, logStart, p.highWatermark)
	}
	if result.PreferredReadReplica >= 0 {
		return p.verifyRedirect(req, result.PreferredReadReplica)
	}
	if result.Download != nil && !result.Parked {
		return nil
	}
	if d := result.DivergingEpoch; d != nil {
		if d.Epoch > req.LastFetchedEpoch || d.Epoch == req.LastFetchedEpoch && d.EndOffset >= req.Offset || result.Parked {
			return invariant.Violated("replica/fetch-detects-divergence", "%s: reporting a divergence at %+v for offset %d after epoch %d", p, *d, req.Offset, req.LastFetchedEpoch)
		}
		return nil
	}
	limit := logEnd
	switch {
	case result.Throttled:
		limit = req.Offset
	case req.Isolation == HighWatermark:
		limit = p.highWatermark
	case req.Isolation == Committed && p.audit.damaged.Load():
		limit = min(end, p.highWatermark)
	case req.Isolation == Committed:
		limit = result.LastStableOffset
	}
	if end != limit || req.Offset < logStart || req.Offset > logEnd || result.Parked && req.Offset < end {
		return invariant.Violated("replica/fetch-within-bounds", "%s: reading from %d to %d at isolation %d, parked %t; log from %d to %d, readable up to %d",
			p, req.Offset, end, req.Isolation, result.Parked, logStart, logEnd, limit)
	}
	if invariant.Expensive() && req.LastFetchedEpoch >= 0 && req.Offset > logStart {
		if epoch := p.log.EpochAt(req.Offset - 1); epoch > req.LastFetchedEpoch {
			return invariant.Violated("replica/fetch-detects-divergence", "%s: serving offset %d after epoch %d, but the previous record has epoch %d", p, req.Offset, req.LastFetchedEpoch, epoch)
		}
	}
	if req.ReplicaID >= 0 {
		return p.verifyFollowerFetch(req, result.Throttled, logEnd)
	}
	return nil
}

// verifyFetchError verifies that a fetch had a reason to fail.
func (p *Partition) verifyFetchError(req *FetchRequest, err error) error {
	if !p.life.Online() {
		return nil
	}
	ok := true
	switch err {
	case kerr.FencedLeaderEpoch:
		ok = req.CurrentLeaderEpoch >= 0 && req.CurrentLeaderEpoch < p.leaderEpoch
	case kerr.UnknownLeaderEpoch:
		ok = req.CurrentLeaderEpoch > p.leaderEpoch || req.ReplicaID >= 0 && p.lead != nil && p.lead.follower(req.ReplicaID) == nil
	case kerr.NotLeaderForPartition:
		ok = req.ReplicaID >= 0 || p.lead == nil && !req.AllowFollower || p.isTiered() && p.leaderID == metadata.NoLeader
	case kerr.OffsetOutOfRange:
		_, end, lastEpoch := p.log.Bounds()
		ok = req.Offset < p.startSeenBy(req) || req.Offset > end || req.LastFetchedEpoch > lastEpoch
	}
	if !ok {
		return invariant.Violated("replica/fetch-error-has-cause", "%s: %v for replica %d at offset %d in epoch %d; leader %d in epoch %d",
			p, err, req.ReplicaID, req.Offset, req.CurrentLeaderEpoch, p.leaderID, p.leaderEpoch)
	}
	return nil
}

// verifyRedirect verifies that a consumer is redirected to an in-sync follower that has its offset,
// or to the leader for tiered records.
func (p *Partition) verifyRedirect(req *FetchRequest, to int32) error {
	start, end, _ := p.log.Bounds()
	if p.lead == nil && to == p.leaderID && p.isTiered() && (req.Offset < start || end < req.Offset && req.Offset < p.tier.End) {
		return nil
	}
	if p.lead != nil && req.ReplicaID < 0 && req.AllowFollower && slices.Contains(p.lead.isr.committed, to) {
		if f := p.lead.follower(to); f != nil && f.logStartOffset <= req.Offset && req.Offset <= f.logEndOffset {
			return nil
		}
	}
	return invariant.Violated("replica/redirect-to-in-sync-follower", "%s: redirecting replica %d at offset %d to node %d", p, req.ReplicaID, req.Offset, to)
}

// verifyFollowerFetch verifies that the leader has acted on a follower's successful fetch.
func (p *Partition) verifyFollowerFetch(req *FetchRequest, throttled bool, logEnd int64) error {
	l := p.lead
	f := l.follower(req.ReplicaID)
	if f == nil || !req.Again && (f.logEndOffset != req.Offset || f.logStartOffset != req.LogStartOffset || f.brokerEpoch != req.ReplicaEpoch) {
		return invariant.Violated("replica/fetch-records-progress", "%s: follower %d fetched at %d, from log start %d with broker epoch %d, but its progress is %+v",
			p, req.ReplicaID, req.Offset, req.LogStartOffset, req.ReplicaEpoch, f)
	}
	if throttled && (!p.quotas.leaderThrottled || slices.Contains(l.isr.committed, f.id)) {
		return invariant.Violated("replica/isr-is-not-throttled", "%s: throttling follower %d with ISR %v; the replica is listed: %t", p, f.id, l.isr.committed, p.quotas.leaderThrottled)
	}
	model := p.audit.isr
	if model == nil || req.Again {
		return nil
	}
	model.fetched(f.id, req.Offset, logEnd, f.fetchedAt)
	if img := p.stableImage(); l.isr.pending == nil && img != nil && model.mayJoin(f.id, p.highWatermark) && isEligible(img, f.id, req.ReplicaEpoch) &&
		!p.shuns(f.id) && p.hasStoredStart(f) {
		return invariant.Violated("replica/isr-matches-model", "%s: follower %d may join ISR %v at offset %d, but that was not proposed", p, f.id, l.isr.committed, req.Offset)
	}
	return nil
}
