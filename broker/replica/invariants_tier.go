package replica

import "odradek/internal/base/invariant"

// verifyTiering compares the replica's work on the tier with its role. On a leader, it also compares
// the log with the tier.
func (p *Partition) verifyTiering(before, now *snapshot) error {
	t := &p.tiering
	wantLeader := p.lead != nil && p.hasUsedTier() && p.manager.cfg.Tiers != nil
	switch {
	case (t.leader != nil) != wantLeader || wantLeader && t.leaderEpoch != p.lead.epoch:
		return invariant.Violated("replica/tier-has-leader", "%s: maintains the tier %t in epoch %d; leader %d in epoch %d, tier %+v",
			p, t.leader != nil, t.leaderEpoch, p.leaderID, p.leaderEpoch, p.tier)
	case p.isRestarting() && (p.lead != nil || p.state != online), t.restart.delaysLeadership && !p.isRestarting():
		return invariant.Violated("replica/restart-has-role", "%s: restarting %t, leadership delayed %t; state %d with leader %d",
			p, p.isRestarting(), t.restart.delaysLeadership, p.state, p.leaderID)
	case p.lead == nil || !p.tier.Active:
		return nil
	case now.highWatermark < p.tier.Next() || invariant.Expensive() && p.contradictsTier():
		return invariant.Violated("replica/leader-continues-tier", "%s: leads with high watermark %d and epoch %d at the end of tier %+v",
			p, now.highWatermark, p.log.EpochAt(p.tier.End-1), p.tier)
	case now.lead == before.lead && now.start > max(before.start, p.tier.Next()):
		return invariant.Violated("replica/deleted-is-tiered", "%s: local start %d after %d, with tier %+v", p, now.start, before.start, p.tier)
	}
	return nil
}

// verifyLocalStart is the precondition for advancing the local start of a leader's log.
func (p *Partition) verifyLocalStart(offset int64) error {
	if p.isTiered() && offset > p.tier.Next() {
		return invariant.Violated("replica/deleted-is-tiered", "%s: deleting local records up to %d, with tier %+v", p, offset, p.tier)
	}
	return nil
}

// verifyRestart is the precondition for restarting the log at an end of the tier. It may discard only
// records that are tiered, or that continue another history than the tier's.
func (p *Partition) verifyRestart(at int64) error {
	if end := p.log.EndOffset(); p.lead != nil || at > p.tier.End || end > at && !p.contradictsTier() {
		return invariant.Violated("replica/restart-discards-tiered", "%s: restarting at %d with leader %d, but the log reaches %d and the tier is %+v", p, at, p.leaderID, end, p.tier)
	}
	p.audit.truncation.used = true
	return nil
}

// startSeenBy returns the log start offset that applies to a fetch.
func (p *Partition) startSeenBy(req *FetchRequest) int64 {
	if req.fromFollower() {
		return p.log.StartOffset()
	}
	return p.logStart()
}
