package tier

import (
	"context"
	"fmt"
	"time"

	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// The bounds of the delay before a change is sent to the controller again.
const (
	commitBackoffMin = 50 * time.Millisecond
	commitBackoffMax = 2 * time.Second
)

// commitTimeout bounds one request to the controller.
const commitTimeout = 10 * time.Second

// AdvanceStart commits a log start offset in the background. The caller learns the outcome from the
// partition's Tier. The store is not involved.
func (l *Leader) AdvanceStart(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wantedStart = max(l.wantedStart, offset)
	if !l.advancing {
		l.advancing = l.node.spawn(l.commitWantedStart)
	}
}

func (l *Leader) commitWantedStart() {
	for {
		l.mu.Lock()
		start := l.wantedStart
		l.wantedStart, l.advancing = 0, start > 0
		l.mu.Unlock()
		if start == 0 {
			return
		}
		_ = l.commitStart(start) // it fails only if the leader has stopped
	}
}

// commitStart commits a log start offset, unless tiering is disabled first.
func (l *Leader) commitStart(start int64) error {
	return l.propose(metadata.TierChange{Start: start}, func(st Status) bool { return st.Tier.Start >= start || !st.Policy.Tiered })
}

// commitManifest replaces the manifest of state before by m. It returns an error unless the
// metadata shows that this has happened.
func (l *Leader) commitManifest(before metadata.Tier, m *format.Manifest) error {
	l.mu.Lock()
	l.manifests.proposed = m
	l.mu.Unlock()
	change := metadata.TierChange{
		Start: m.Start, Manifest: m.Name, Predecessor: before.Version, Version: m.Version, End: m.End, LastEpoch: m.LastEpoch, Bytes: m.Bytes(),
	}
	var after metadata.Tier
	err := l.propose(change, func(st Status) bool {
		after = st.Tier
		return after.Version != before.Version
	})
	if err != nil {
		return err
	}
	if after.Manifest != m.Name {
		l.schedule.sweepAt = time.Time{}
		return fmt.Errorf("manifest %d was not committed, because the partition's tier changed to version %d", m.Version, after.Version)
	}
	return nil
}

// propose sends a change to the controller until this node's metadata shows its outcome, as decided
// by settled. It never concludes anything from a response: a rejected request may be the repetition
// of one that was applied. The only error is ErrStopped.
func (l *Leader) propose(change metadata.TierChange, settled func(Status) bool) error {
	change.TopicID, change.Index, change.LeaderEpoch = l.partition.TopicID, l.partition.Index, l.epoch
	retry := time.NewTimer(0)
	defer retry.Stop()
	for backoff := commitBackoffMin; ; {
		woken := l.woken.Next()
		st, err := l.currentStatus()
		if err != nil || settled(st) {
			return err
		}
		select {
		case <-retry.C:
			ctx, cancel := context.WithTimeout(l.ctx, commitTimeout)
			err := l.node.cfg.Commit(ctx, change)
			cancel()
			if err == nil && buggify.Fires(buggify.LoseTierCommit) {
				err = context.DeadlineExceeded
			}
			if err != nil && backoff == commitBackoffMax && l.ctx.Err() == nil {
				l.recordOutcome(fmt.Errorf("commit to the metadata quorum: %w", err))
			}
			retry.Reset(backoff)
			backoff = min(2*backoff, commitBackoffMax)
		case <-woken:
		case <-l.ctx.Done():
		}
	}
}
