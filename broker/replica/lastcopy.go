package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
)

// A reassignment that removes replicas of a partition deletes the copies from which the remaining ones
// could be repaired. Their damage may be unknown, until the next scrub. So the controller waits until
// one remaining replica has read its whole log, and has repaired what the others can supply. If replicas
// are added, only they are checked: the leader verifies what it copies, but their disks may damage it.

// verifiedDirectory is a reserved directory ID. A node assigns a replica to it in AssignReplicasToDirs
// to report that it needs nothing from the replicas that are being removed.
var verifiedDirectory = metadata.UUID{15: 4}

// lastCopyCheck is the state of that check.
type lastCopyCheck struct {
	scheduled bool
	scrubbed  *commitlog.Log // the log that was read during this reassignment
}

// becomesLastCopy reports whether a reassignment waits for the check of this replica. rp.mu is held.
func (rp *repairer) becomesLastCopy() bool {
	reg, self := rp.registration, rp.manager.cfg.NodeID
	if !rp.life.Online() || len(reg.Removing) == 0 || slices.Contains(reg.Removing, self) {
		return false
	}
	return len(reg.Adding) == 0 || slices.Contains(reg.Adding, self) && len(without(reg.Adding, reg.ISR)) == 0
}

// watchLastCopy starts the check if the registration requires it. rp.mu is held.
func (rp *repairer) watchLastCopy() {
	if c := &rp.lastCopy; !rp.becomesLastCopy() {
		c.scrubbed = nil
	} else if !c.scheduled {
		c.scheduled = true
		rp.manager.lastCopies.add(rp.checkLastCopy)
	}
}

// checkLastCopy reports the replica as verified if it is. It repeats until the reassignment has ended.
func (rp *repairer) checkLastCopy() {
	m := rp.manager
	var log, scrubbed *commitlog.Log
	rp.update(func() {
		if rp.lastCopy.scheduled = rp.becomesLastCopy(); rp.lastCopy.scheduled {
			log, scrubbed = rp.log, rp.lastCopy.scrubbed
		}
	})
	if log == nil {
		return
	}
	var err error
	if log != scrubbed {
		err = scrubWhole(m.ctx, log)
	}
	if errors.Is(err, commitlog.ErrFileReplaced) {
		rp.update(func() { rp.failIfCurrent(log, err) })
	}
	var verified bool
	rp.update(func() {
		if err == nil && rp.log == log && rp.becomesLastCopy() {
			rp.lastCopy.scrubbed, verified = log, !rp.partialLog() && !rp.hasRepairableDamage()
		}
	})
	if p := m.hosted(rp.topicID, rp.index); verified && p != nil {
		err = m.reportAs(verifiedDirectory, p)
	}
	if err != nil && !rp.failOnViolation(log, err) && m.ctx.Err() == nil {
		m.cfg.Logger.Warn("verifying the replica that a reassignment keeps failed", "partition", rp.String(), "error", err)
	}
	time.AfterFunc(removalRetry, func() { m.lastCopies.add(rp.checkLastCopy) })
}

// scrubWhole records all damage of a log, and checks that the next start will find the same files.
func scrubWhole(ctx context.Context, log *commitlog.Log) error {
	if err := log.CompareFiles(ctx); err != nil {
		return err
	}
	for from, end := log.StartOffset(), log.EndOffset(); from < end; {
		next, _, err := log.Scrub(from, func(int64, int) error { return ctx.Err() })
		if err != nil || next == from {
			return err
		}
		from = next
	}
	return nil
}

// hasRepairableDamage reports whether another replica may have a copy of damaged records that the
// operator has not given up. rp.mu is held.
func (rp *repairer) hasRepairableDamage() bool {
	cfg, _ := rp.manager.scrub.get()
	return slices.ContainsFunc(rp.damage(), func(d commitlog.Damage) bool {
		start := max(d.StartOffset, rp.log.StartOffset())
		// A discard waits for the replicas that are down, so it must let them be removed.
		givenUp := errors.Is(rp.outcomes[d].err, errNoCopyYet) && cfg.MayDiscard(rp.String(), start, d.EndOffset-1)
		return d.EndOffset > rp.log.StartOffset() && !rp.outcomes[d].lostAll(start, d.EndOffset) && !givenUp
	})
}
