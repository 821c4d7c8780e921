package mirror

import (
	"context"
	"fmt"
	"time"

	"odradek/broker/config"
)

// completionMin is the minimum retry timeout for finishing or undoing a switch. Both operations
// ignore the cancellation of their context.
const completionMin = retryTimeout(30 * time.Second)

// finalSource returns the mirror.source value that the source topic gets after the switch. If both
// clusters have the same offsets, the value makes the source topic a mirror of the target topic.
// Otherwise it only marks the topic as moved.
func (e *switchEntry) finalSource(topic movedTopic) string {
	if e.Placed {
		return topic.Target
	}
	return e.Target + "/" + movedAway
}

// finish completes a committed switch: it hands the topics over to the target, and records that in
// the journal. It is idempotent.
func (s *Switch) finish(ctx context.Context, e *switchEntry) error {
	ctx, log := context.WithoutCancel(ctx), s.log
	log.timeout = max(log.timeout, completionMin)
	var changed []string
	err := log.timeout.retry(ctx, func(ctx context.Context) (err error) {
		changed, err = s.handOver(ctx, e)
		return err
	})
	if err == nil {
		_, err = log.append(ctx, switchEntry{Switch: e.Switch, Phase: finished})
	}
	if err != nil {
		return fmt.Errorf("%w; %w: repeat odradek mirror switch --execute to finish it", err, ErrCommitted)
	}
	if len(changed) > 0 {
		return fmt.Errorf("%w, except for topics that were changed after the commit and are not switched: %s", ErrCommitted, summarize(changed))
	}
	return nil
}

// handOver promotes the target's topics, and sets the final mirror.source on the source's topics.
// It skips topics that were deleted on the target or written to on the source since the commit, and
// returns a description of each.
func (s *Switch) handOver(ctx context.Context, e *switchEntry) (changed []string, err error) {
	l := s.link
	source, err := describeTopics(ctx, l.sourceClient, nameFilter(e.names()...), config.MirrorSource)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	ends, err := listOffsets(ctx, l.sourceClient, source, logEnd)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	target, err := describeTopics(ctx, l.targetClient, nameFilter(e.names()...), config.MirrorSource)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	var names []string
	final := map[string]string{}
	for _, topic := range e.Topics {
		theirs, ours := source[topic.Name], target[topic.Name]
		sameSource := SourceOf(l.sourceID, theirs.id) == topic.Source
		fenced := sameSource && e.Fence == readOnly && theirs.mirrorSource() == switchingPrefix+e.Switch
		handedOver := sameSource && e.Fence == readOnly && theirs.mirrorSource() == e.finalSource(topic)
		unchanged, err := topic.isUnchanged(ctx, l.sourceClient, ends)
		switch {
		case err != nil:
			return nil, fmt.Errorf("source: %w", err)
		case SourceOf(l.targetID, ours.id) != topic.Target:
			changed = append(changed, topic.Name+" was deleted at the target")
			if fenced {
				final[topic.Name] = topic.Previous
			}
		case sameSource && !handedOver && !unchanged:
			changed = append(changed, topic.Name+" was written to at the source")
		case !sameSource && !e.Placed:
			// The source topic is gone, so there are no settings to copy. The target's topic is not
			// a mirror topic, so it is already writable.
		default:
			// If the source's topic was deleted since, the target has the only copy.
			names = append(names, topic.Name)
			if fenced {
				final[topic.Name] = e.finalSource(topic)
			}
		}
	}
	if !e.Placed {
		err = l.FinishTopics(ctx, names)
	} else if err = alter(ctx, l.targetClient, promotion, names); err == nil {
		err = confirmPromoted(ctx, l.targetClient, names)
	}
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	if err := setMirrorSources(ctx, l.sourceClient, final); err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	return changed, nil
}

// abort undoes a switch and makes the source writable again. If the journal shows that the switch
// was committed first, abort does not undo it, and returns its entry as winner.
func (j switchLog) abort(ctx context.Context, e *switchEntry) (winner *switchEntry, err error) {
	ctx, j.timeout = context.WithoutCancel(ctx), max(j.timeout, completionMin)
	if e.Phase == committed {
		return e, nil
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("%w: %w: run odradek mirror switch --undo --execute", ErrNotUndone, err)
		}
	}()
	h, err := j.append(ctx, switchEntry{Switch: e.Switch, Phase: aborted})
	if err != nil {
		return nil, err
	}
	if e = h.find(e.Switch); e == nil {
		return nil, nil // it never started
	}
	if e.Phase == committed || e.Phase == finished {
		return e, nil
	}
	topics := h.claimed(e)
	if err := j.timeout.retry(ctx, func(ctx context.Context) error { return liftFence(ctx, j.client, e.Fence, topics) }); err != nil {
		// A user who is not authorized to remove the fence usually could not set it either. The
		// error does not matter if the fence is absent.
		if !isPermanent(err) || !fenceIsAbsent(ctx, j.client, e.Fence, topics) {
			return nil, err
		}
	}
	// Ignore the error: the controller has accepted the change, so a leader that can't confirm it
	// now will still apply it.
	_ = retryTimeout(attemptMin).retry(ctx, func(ctx context.Context) error { return confirmLifted(ctx, j.client, e.Fence, topics) })
	_, err = j.append(ctx, switchEntry{Switch: e.Switch, Phase: undone, Unchecked: e.Groups != nil})
	return nil, err
}
