package replica

import (
	"slices"
	"time"

	"odradek/broker/tier"
	"odradek/broker/tier/format"
)

// A segment file stays until the local start has passed all of its records. Its earlier records are
// deleted as far as readers and replication are concerned, but they are the last copy if the store
// loses their object. So a replica puts such objects back: a leader when it finds a loss, and a
// follower, which does not learn of losses, after comparing a listing once per sweep interval.

// tierLeftover is the state of those attempts.
type tierLeftover struct {
	running bool
	// dueAt is the time of the next attempt, and losses are the leader's at the last one.
	dueAt  time.Time
	losses []tier.Loss
}

// putBackLeftover starts an attempt if one is due. tr.mu is held and the log is open.
func (tr *tiering) putBackLeftover() {
	state, node, now := &tr.leftover, tr.manager.cfg.Tiers, time.Now()
	if node == nil || state.running || !tr.settings.Tiering.uploads() || tr.tier.Empty() {
		return
	}
	var losses []tier.Loss
	if tr.leader != nil {
		losses = tr.leader.Losses()
	}
	known := slices.EqualFunc(losses, state.losses, func(a, b tier.Loss) bool { return a.Start == b.Start && a.End == b.End })
	if state.losses = losses; tr.lead != nil && len(losses) == 0 || known && now.Before(state.dueAt) {
		return
	}
	log, t, p := tr.log, tr.tier, tr.tierPartition()
	if max(log.StoredStart(), t.Start) >= log.StartOffset() {
		return
	}
	state.running, state.dueAt = true, now.Add(node.SweepInterval())
	local := &tier.LocalCopy{EachBatch: log.EachStoredBatch, Bounds: func() (start, end int64) { return log.StoredStart(), log.EndOffset() }}
	tr.manager.spawn(func() {
		// The leader reports a damaged manifest, and that of an outdated Tier is deleted.
		if err := node.PutBack(tr.manager.ctx, p, t, local); err != nil && !format.IsDamage(err) && tr.manager.ctx.Err() == nil {
			tr.manager.cfg.Logger.Warn("comparing deleted local records with the object store failed", "partition", tr.String(), "error", err)
		}
		tr.update(func() { state.running = false })
	})
}
