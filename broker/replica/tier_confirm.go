package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/protocol/problem"
	"odradek/broker/tier"
)

// Deleting the local copy of tiered records
//
// The store may have lost what the metadata shows to be tiered. A replica therefore deletes records
// that are still part of the partition only after they were read back from the store.
//
// The leader does that before it advances its local start. A follower that watches this happen
// relies on it, so that each record is normally downloaded once. Any other follower confirms the
// records itself: it may have been away, or its leader may never have had them. So does each follower
// the first time that a leader deletes records, because the two may not share the store. If its URL
// names a directory on each machine's own disk, the leader's machine would have the only copy.
//
// A follower puts a lost object back if it has exactly its batches. Only a leader can replace one by
// other batches, so a leader that lacks the lost records yields to an in-sync replica that has them.

// watchedTimeMax is the longest time within which a follower must have seen the leader's local start
// move, to rely on the leader's confirmation.
const watchedTimeMax = 5 * time.Second

// tierConfirmation is the state of the confirmations during one role.
type tierConfirmation struct {
	confirmer *tier.Confirmer // nil until it is needed
	// previous is the last confirmer of an earlier role, or nil.
	previous *tier.Confirmer
	// leaderStart is the leader's local start in the last response. answeredAt has the times of the
	// last two responses, the later one first.
	leaderStart int64
	answeredAt  [2]time.Time
}

func (c *tierConfirmation) reset() {
	if c.confirmer != nil {
		c.confirmer.Stop()
	}
	*c = tierConfirmation{previous: cmp.Or(c.confirmer, c.previous)}
}

// confirmedStart returns how far the local start may advance towards wanted. If that is less, local
// retention runs again when more is confirmed. tr.mu is held.
func (tr *tiering) confirmedStart(wanted int64) int64 {
	from := max(tr.log.StartOffset(), tr.tier.Start)
	if wanted <= from {
		return wanted
	}
	c, node := &tr.confirmation, tr.manager.cfg.Tiers
	if node == nil || tr.lead != nil && tr.leader == nil {
		return from
	}
	if c.confirmer == nil {
		notify := func() { tr.update(tr.scheduleTrim) }
		if tr.leader != nil {
			c.confirmer = tr.leader.Confirmer(notify)
		} else {
			c.confirmer = node.Confirmer(tr.tierPartition(), notify)
			c.confirmer.PutBackFrom(tr.localCopy())
		}
	}
	return c.confirmer.Confirm(tr.tier, from, wanted)
}

// localCopy returns the log as a source for lost objects. It has no records while uploads are
// disabled. tr.mu is held, but not when the result is used.
func (tr *tiering) localCopy() *tier.LocalCopy {
	log := tr.log
	return &tier.LocalCopy{EachBatch: log.EachBatch, Bounds: func() (start, end int64) {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		if tr.settings.Tiering.uploads() {
			start, end, _ = log.Bounds()
		}
		return start, end
	}}
}

// followedStart returns the local start that a follower may adopt, given the leader's in a response
// and the one that it has accepted so far. tr.mu is held.
func (tr *tiering) followedStart(leaderStart, accepted int64) int64 {
	c := &tr.confirmation
	if !tr.isTiered() {
		c.leaderStart, c.answeredAt = leaderStart, [2]time.Time{}
		return leaderStart
	}
	// The last response may have been delayed, but the leader sent it after the one before had arrived.
	now := time.Now()
	watched := now.Sub(c.answeredAt[1]) < watchedTimeMax && accepted >= c.leaderStart
	c.leaderStart, c.answeredAt = leaderStart, [2]time.Time{now, c.answeredAt[0]}
	sharesStore := c.confirmer != nil && c.confirmer.HasConfirmed()
	if watched && sharesStore || leaderStart > tr.highWatermark {
		return leaderStart
	}
	return tr.confirmedStart(leaderStart)
}

// keepsUnconfirmed reports whether a follower has committed records before its leader's local start.
// tr.mu is held.
func (tr *tiering) keepsUnconfirmed() bool {
	start := tr.confirmation.leaderStart
	return tr.lead == nil && tr.log.StartOffset() < start && start <= tr.highWatermark
}

// confirmedFollowerStart returns the end of those of such records that have been confirmed or deleted
// since the leader's last response, or 0. p.mu is held.
func (p *Partition) confirmedFollowerStart() int64 {
	if !p.tiering.keepsUnconfirmed() {
		return 0
	}
	start := p.tiering.confirmation.leaderStart
	if p.isTiered() {
		start = p.tiering.confirmedStart(start)
	}
	return start
}

// trimFollower advances a follower's log start offset between two responses. p.mu is held.
func (p *Partition) trimFollower(start int64) error {
	if err := p.log.AdvanceStart(start); err != nil {
		return p.storageError(err)
	}
	p.readers.unparkAll()
	p.manager.fetchers.assign(p, p.leaderID) // its position has changed
	return nil
}

// handleLosses looks for other copies of the records that the leader could not upload again. tr.mu is
// held.
func (tr *tiering) handleLosses() {
	if tr.leader != nil {
		tr.putBackLeftover()
		tr.yieldForRepair()
	}
}

// yieldForRepair asks for another leader if an in-sync follower has lost records that this log
// lacks. It does so once for each loss, because the controller may elect a replica that lacks them
// too. tr.mu is held and tr.leader is set.
func (tr *tiering) yieldForRepair() {
	if tr.settings.Tiering.CopyDisabled {
		return
	}
	for _, loss := range tr.leader.Losses() {
		hasRecords := func(f *progress) bool {
			return 0 <= f.logStartOffset && f.logStartOffset <= loss.Start && slices.Contains(tr.lead.isr.committed, f.id)
		}
		if loss.Start < tr.log.StartOffset() && loss.End > tr.yieldedFor && slices.ContainsFunc(tr.lead.followers, hasRecords) {
			tr.manager.cfg.Logger.Warn("yielding to a replica that has records which the object store has lost", "partition", tr.String(), "error", &loss)
			tr.yieldedFor = loss.End
			tr.host.YieldLeadership()
			return
		}
	}
}

// lossesMax limits the number of a partition's losses that are reported.
const lossesMax = 10

// problems returns the problems of the replica's use of the store. tr.mu is held.
func (tr *tiering) problems() (found []problem.Problem) {
	if err := tr.restart.failure; err != nil && tr.isRestarting() {
		kind := problem.TieringFailed
		if tr.restart.delaysLeadership {
			kind = problem.LeaderStartFailed
		}
		found = append(found, tr.problem(kind, 0, 0, err.Error()))
	}
	if r := &tr.removal; r.confirmer != nil {
		if err := r.confirmer.Failure(tr.tier, r.next); err != nil {
			found = append(found, tr.problem(problem.TieringFailed, 0, 0, "a reassignment waits until the store has the records of the old replicas: "+err.Error()))
		}
	}
	var losses []tier.Loss
	if tr.leader != nil {
		losses = tr.leader.Losses()
	}
	localStart := tr.log.StartOffset()
	if c := tr.confirmation.confirmer; c != nil && (tr.lead != nil || tr.keepsUnconfirmed()) {
		err := c.Failure(tr.tier, localStart)
		if loss, lost := errors.AsType[*tier.Loss](err); lost && tr.lead == nil {
			losses = append(losses, *loss)
		} else if !lost && err != nil {
			found = append(found, tr.problem(problem.TieringFailed, 0, 0, "confirm local records before their deletion: "+err.Error()))
		}
	}
	for i, loss := range losses[:min(len(losses), lossesMax)] {
		local := "this replica lacks them"
		if localStart <= loss.Start {
			local = "this replica keeps them"
		} else if localStart < loss.End {
			local = fmt.Sprintf("this replica keeps those from %d", localStart)
		}
		switch {
		case tr.settings.Tiering.CopyDisabled:
			local += "; nothing is repaired while remote.log.copy.disable is set"
		case loss.Manifest:
			local += "; their manifest is damaged but they may be intact, so delete none after the last offset that a restore lists as missing"
		case tr.lead != nil && loss.Start < localStart:
			local += "; " + describeDeletion(tr.tier.Start, losses[:i+1], min(loss.End, localStart))
		}
		found = append(found, tr.problem(problem.TierDamaged, loss.Start, loss.End, fmt.Sprintf("%s; %v", local, loss.Cause)))
	}
	return found
}

// describeDeletion describes how to give up the last of the losses, which are in order, by moving the
// log start offset from start to end.
func describeDeletion(start int64, losses []tier.Loss, end int64) string {
	var intact []string
	for _, loss := range losses {
		if start < loss.Start {
			intact = append(intact, fmt.Sprintf("%d to %d", start, loss.Start-1))
		}
		start = max(start, loss.End)
	}
	if len(intact) == 0 {
		return fmt.Sprintf("delete-records at offset %d gives them up, and no intact earlier records", end)
	}
	return fmt.Sprintf("delete-records at offset %d gives them up, and also deletes the intact offsets %s", end, strings.Join(intact, " and "))
}
