package replica

import "odradek/broker/base/invariant"

// verify compares the replica's work on the tier with its role. On a leader, it also compares
// the log with the tier.
func (tr *tiering) verify(before, now *snapshot) error {
	wantLeader := tr.lead != nil && tr.hasUsedTier() && tr.manager.cfg.Tiers != nil
	switch {
	case (tr.leader != nil) != wantLeader || wantLeader && tr.epoch != tr.lead.epoch:
		return invariant.Violated("replica/tier-has-leader", "%s: maintains the tier %t in epoch %d; leader %d in epoch %d, tier %+v",
			tr, tr.leader != nil, tr.epoch, tr.leaderID, tr.leaderEpoch, tr.tier)
	case tr.isRestarting() && (tr.lead != nil || !tr.life.Online()), tr.restart.delaysLeadership && !tr.isRestarting():
		return invariant.Violated("replica/restart-has-role", "%s: restarting %t, leadership delayed %t; state %q with leader %d",
			tr, tr.isRestarting(), tr.restart.delaysLeadership, tr.life.State(), tr.leaderID)
	case tr.lead == nil || !tr.tier.Active:
		return nil
	case now.highWatermark < tr.tier.Next() || invariant.Expensive() && tr.contradictsTier():
		return invariant.Violated("replica/leader-continues-tier", "%s: leads with high watermark %d and epoch %d at the end of tier %+v",
			tr, now.highWatermark, tr.log.EpochAt(tr.tier.End-1), tr.tier)
	case now.lead == before.lead && now.start > max(before.start, tr.tier.Next()):
		return invariant.Violated("replica/deleted-is-tiered", "%s: local start %d after %d, with tier %+v", tr, now.start, before.start, tr.tier)
	}
	return nil
}

// verifyLocalStart is the precondition for advancing the local start of a leader's log.
func (tr *tiering) verifyLocalStart(offset int64) error {
	if tr.isTiered() && offset > tr.tier.Next() {
		return invariant.Violated("replica/deleted-is-tiered", "%s: deleting local records up to %d, with tier %+v", tr, offset, tr.tier)
	}
	return nil
}

// verifyRestart is the precondition for restarting the log at an end of the tier. It may discard only
// records that are tiered, or that continue another history than the tier's.
func (tr *tiering) verifyRestart(at int64) error {
	if end := tr.log.EndOffset(); tr.lead != nil || at > tr.tier.End || end > at && !tr.contradictsTier() {
		return invariant.Violated("replica/restart-discards-tiered", "%s: restarting at %d with leader %d, but the log reaches %d and the tier is %+v", tr, at, tr.leaderID, end, tr.tier)
	}
	tr.audit.truncation.used = true
	return nil
}

// startSeenBy returns the log start offset that applies to a fetch.
func (p *Partition) startSeenBy(req *FetchRequest) int64 {
	if req.fromFollower() {
		return p.log.StartOffset()
	}
	return p.logStart()
}
