package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/internal/mirror/follow"
)

// CatchUp waits until the target has every record that the source had at the time of the call, and
// group offsets are copied. Run must be active. If a topic, partition, setting, group or ACL can't
// be copied, CatchUp waits for all others and then fails. So it does for a topic that is paused or
// promoted, but not for one that a switch has moved.
func (l *Link) CatchUp(ctx context.Context) error {
	failures := []error{l.catchUp(ctx), l.checkNamedGroups(ctx)}
	skipped := l.Skipped()
	switched, err := l.switchedTopics(ctx, skipped)
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		if reason := skipped[name]; isLeftToSwitch(reason) && !errors.Is(reason, errSwitched) && !switched[name] {
			failures = append(failures, fmt.Errorf("topic %s: %w", name, reason))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(append(failures, err, l.failedItems)...)
}

// isLeftToSwitch reports whether a reason for not copying a topic is one that a switch checks itself.
func isLeftToSwitch(reason error) bool {
	return errors.Is(reason, errPaused) || errors.Is(reason, errOrdinary) || errors.Is(reason, errSwitched) || errors.Is(reason, errMarked)
}

// switchedTopics reports, for each topic that is skipped with errOrdinary, whether a switch has moved it.
// A source that has no mirror topics shows that only in its journal.
func (l *Link) switchedTopics(ctx context.Context, skipped map[string]error) (map[string]bool, error) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(skipped)), func(name string) bool { return !errors.Is(skipped[name], errOrdinary) })
	if len(names) == 0 {
		return nil, nil
	}
	var v survey
	var err error
	if v.history, err = (switchLog{client: l.sourceClient}).read(ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, nil // this user can't have switched them
	} else if err == nil {
		v.source, err = describeTopics(ctx, l.sourceClient, nameFilter(names...), config.MirrorSource)
	}
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	if v.target, err = describeTopics(ctx, l.targetClient, nameFilter(names...), config.MirrorSource); err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	switched := map[string]bool{}
	for _, name := range names {
		if switched[name], err = l.wasSwitched(ctx, &v, name); err != nil {
			return nil, fmt.Errorf("source: %w", err)
		}
	}
	return switched, nil
}

// catchUp is like CatchUp, but does not fail for settings, groups, missing topics and the topics that
// a switch checks itself.
func (l *Link) catchUp(ctx context.Context) error {
	if err := l.awaitSync(ctx); err != nil {
		return err
	}
	l.mu.Lock()
	topics, followed := l.topics, l.followed
	l.checkpoints.keepNewest() // The end offsets that are listed next cover it.
	l.mu.Unlock()
	listed, err := follow.ListBounds(ctx, l.sourceClient, topics)
	if err != nil {
		return fmt.Errorf("end offsets of the source's partitions: %w", err)
	}
	var failures []error
	ends := map[follow.Partition]int64{}
	for _, topic := range topics {
		for index := range max(listed.Partitions(topic), followed[topic].Partitions) {
			p := follow.Partition{Topic: topic, Index: index}
			if bounds, err := listed.Of(p); err != nil {
				failures = append(failures, fmt.Errorf("source: %w", err))
			} else {
				ends[p] = bounds.End
			}
		}
	}
	deniedSince, endsInGap := map[follow.Partition]time.Time{}, false
	for len(ends) > 0 {
		for _, s := range l.Status() {
			if since, known := deniedSince[s.Partition]; !isDenial(s.Err) {
				delete(deniedSince, s.Partition)
			} else if !known {
				deniedSince[s.Partition] = time.Now()
			} else if time.Since(since) >= denialGrace {
				s.Stopped = true
			}
			end, waiting := ends[s.Partition]
			copied := s.End+s.Skipped >= end
			endsInGap = endsInGap || s.Skipped > 0
			if waiting && !copied && s.Stopped {
				failures = append(failures, fmt.Errorf("%s: %w", s.Partition, s.Err))
			}
			if copied || s.Stopped {
				delete(ends, s.Partition)
			}
		}
		if !l.stillFollows(followed) {
			// A topic was deleted, paused or promoted, so the end offsets are obsolete. Start
			// again.
			return l.catchUp(ctx)
		}
		if len(ends) > 0 && !pause.For(ctx, catchUpInterval) {
			return ctx.Err()
		}
	}
	err = l.awaitDeletions(ctx)
	if err == nil && endsInGap {
		err = l.awaitSync(ctx) // Positions can pass a gap only after the log has.
	}
	if err != nil {
		return err
	}
	skipped := l.Skipped()
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		if err := skipped[name]; !isLeftToSwitch(err) {
			failures = append(failures, fmt.Errorf("topic %s: %w", name, err))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(append(failures, l.failedACLs)...)
}

// denialGrace is how long a partition may lack a permission before waiting for it fails. A new ACL takes
// a moment to reach all nodes, and the copier to try again.
const denialGrace = 15 * time.Second

func isDenial(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed,
	}, func(denial error) bool { return errors.Is(err, denial) })
}

// stillFollows reports whether all of these topics are still copied.
func (l *Link) stillFollows(topics map[string]follow.Topic) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, topic := range topics {
		if now, ok := l.followed[name]; !ok || now.ID != topic.ID {
			return false
		}
	}
	return true
}

// catchUpInterval is the polling interval of callers that wait for progress.
const catchUpInterval = 100 * time.Millisecond

// awaitSync waits until a sync round that started after the call has succeeded.
func (l *Link) awaitSync(ctx context.Context) error {
	l.mu.Lock()
	before := l.synced
	l.denied = nil
	l.mu.Unlock()
	for {
		l.mu.Lock()
		done, denied := l.synced, l.denied
		l.mu.Unlock()
		if denied != nil {
			return denied
		}
		// Wait for two rounds, because the first may have started before the call.
		if done >= before+2 {
			return nil
		}
		select {
		case l.syncNow <- struct{}{}:
		default:
		}
		if !pause.For(ctx, catchUpInterval) {
			return ctx.Err()
		}
	}
}
