package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

// A service reads one topic, writes its results to another, and commits its offset. If the target had
// that offset without the results, the service would skip input after a promotion. Any topic may be any
// group's output, so the mirror reads the offsets first, then the ends of all topics, and advances the
// target's offsets only once it has copied up to those ends.

// heldQuiet is how long group offsets may wait for records before that is reported.
const heldQuiet = time.Minute

// errSwitching means that the source's offsets may be ahead of output that a switch has rejected.
var errSwitching = errors.New("a switch has stopped the source's producers")

// positionID identifies a group's position in a partition.
type positionID struct {
	group string
	follow.Partition
}

// positionSet holds positions of the source's groups at one time.
type positionSet map[positionID]kadm.Offset

func (v groupView) sourcePositions() positionSet {
	set := positionSet{}
	for _, positions := range v.positions {
		for _, p := range positions {
			set[p.positionID] = p.theirs
		}
	}
	return set
}

// limit returns the set's position, or offset 0 if it has none, unless the group has been rewound since.
func (s positionSet) limit(p *groupPosition) kadm.Offset {
	limit := s[p.positionID]
	if p.theirs.At < limit.At {
		return p.theirs
	}
	if p.share && !groups.Finished(p.theirs).Contains(groups.Finished(limit).Within(p.theirs.At, math.MaxInt64)) {
		limit.Metadata = "" // A reset has made finished records available again.
	}
	return limit
}

// lower limits positions to those of a set, and returns the ones that this has changed. It aims at the
// target's log start in place of a deleted offset, because a consumer would then start at the log's
// end. If that start is unknown, the position is not copied.
func (l *Link) lower(ctx context.Context, positions []*groupPosition, set positionSet, translate translator) (lowered []*groupPosition) {
	starts, trimmed := l.logStarts(), map[string]bool{}
	for _, p := range positions {
		if limit := set.limit(p); limit.At != p.theirs.At || limit.Metadata != p.theirs.Metadata {
			p.theirs, lowered = limit, append(lowered, p)
			if limit.At < starts[p.Partition] {
				trimmed[p.Topic] = true
			}
		}
	}
	bounds, err := follow.ListBounds(ctx, l.targetClient, slices.Sorted(maps.Keys(trimmed)))
	for _, p := range lowered {
		floor, known := int64(0), true
		if p.theirs.At < starts[p.Partition] {
			log, logErr := bounds.Of(p.Partition)
			floor, known = min(log.Start, p.want), err == nil && logErr == nil
		}
		l.aim(p, func(partition follow.Partition, offset int64) (int64, bool) {
			at, ok := translate(partition, offset)
			return max(at, floor), ok && known
		})
	}
	return lowered
}

// checkpoint holds positions, and the end offsets that the source had after they were read.
type checkpoint struct {
	at        time.Time
	positions positionSet
	ends      offsetSet
}

// checkpoints tracks which positions have their output on the target.
type checkpoints struct {
	reached positionSet
	// pending holds at most two: the oldest, so that a mirror which always lags still reaches one, and
	// the newest, so that a mirror which catches up does not linger at the oldest.
	pending []checkpoint
}

// add adds the newest checkpoint. It returns the topics that the oldest pending one is waiting for.
func (c *checkpoints) add(newest checkpoint, copied offsetSet) (awaited []string) {
	all := append(c.pending, newest)
	c.pending = nil
	for _, each := range slices.Backward(all) {
		behind := map[string]bool{}
		for p, end := range each.ends {
			if max(copied[p], 0) < end {
				behind[p.Topic] = true
			}
		}
		if len(behind) == 0 {
			c.reached = each.positions
			break
		}
		c.pending, awaited = slices.Insert(c.pending, 0, each), slices.Sorted(maps.Keys(behind))
	}
	if len(c.pending) > 2 {
		c.pending = slices.Delete(c.pending, 1, 2)
	}
	return awaited
}

// keepNewest makes the newest checkpoint the oldest, so that later ones don't displace it.
func (c *checkpoints) keepNewest() { c.pending = c.pending[max(len(c.pending)-1, 0):] }

// advances reports whether copying the position would mark more records as processed.
func (p groupPosition) advances() bool {
	return p.want > p.got || p.want == p.got && p.outdated && !p.skips
}

// holdBack lowers the positions in v that would advance past the output that the target has. It returns
// the topics in which it has done so. After an error, the positions of earlier checkpoints still apply.
func (l *Link) holdBack(ctx context.Context, v groupView, round topicRound) (held map[string]bool, err error) {
	var advancing []*groupPosition
	for _, positions := range v.positions {
		for i := range positions {
			if positions[i].advances() {
				advancing = append(advancing, &positions[i])
			}
		}
	}
	if len(advancing) == 0 {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.checkpoints = checkpoints{}
		return map[string]bool{}, nil
	}
	reached, err := l.takeCheckpoint(ctx, v.sourcePositions(), round)
	held = map[string]bool{}
	for _, p := range l.lower(ctx, advancing, reached, l.copier.Translate) {
		held[p.Topic] = true
		if !p.advances() {
			p.want = -1
		}
	}
	return held, err
}

// takeCheckpoint adds a checkpoint for positions that were just read, and returns the newest positions
// whose output is on the target.
func (l *Link) takeCheckpoint(ctx context.Context, positions positionSet, round topicRound) (positionSet, error) {
	ends, err := l.outputEnds(ctx, round)
	var copied offsetSet
	if err == nil {
		copied, err = l.copiedEnds(ctx, round)
	}
	l.mu.Lock()
	var awaited []string
	if errors.Is(err, errSwitching) {
		l.checkpoints = checkpoints{} // The switch chooses the final positions.
	} else if err == nil {
		awaited = l.checkpoints.add(checkpoint{time.Now(), positions, ends}, copied)
	}
	c := l.checkpoints
	l.mu.Unlock()
	if len(awaited) > 0 && time.Since(c.pending[0].at) >= heldQuiet {
		l.notify("the offsets of all groups are held back until topic %s has caught up, because it may be their output", awaited[0])
	}
	return c.reached, err
}

// outputEnds returns the source's end offsets in the topics that have a mirror or should have one.
// It lists the topics again, because a service may have created its output since the round started.
func (l *Link) outputEnds(ctx context.Context, round topicRound) (offsetSet, error) {
	mirrored := setOf(round.mirrored)
	topics, err := describeTopics(ctx, l.sourceClient, func(name string) bool {
		reason := round.skipped[name]
		return l.options.Selection.Topic(name) && (reason == nil || mirrored[name] || isTemporary(reason) ||
			errors.Is(reason, errExposed) || errors.Is(reason, follow.ErrRecreated))
	}, config.MirrorSource, messageBytesKey)
	if err == nil && l.stopped.Load() == nil {
		err = l.checkNotSwitching(ctx, topics)
	}
	if err != nil {
		return nil, err
	}
	return listOffsets(ctx, l.sourceClient, topics, highWatermark)
}

// checkNotSwitching returns errSwitching if one of the source's topics has a fence, unless that is left
// from a switch to another copy of the topic.
func (l *Link) checkNotSwitching(ctx context.Context, topics topicSet) (err error) {
	var history *switchHistory
	for _, name := range topics.names() {
		topic, mirror := topics[name], SourceOf(l.targetID, l.followed[name].MirrorID)
		if mark := topic.mirrorSource(); strings.HasPrefix(mark, switchingPrefix) || mark == mirror || mark == l.targetID+"/"+movedAway {
			return errSwitching
		}
		if !hasSizeLimit(topic.configs) {
			continue
		}
		if history == nil {
			if history, err = (switchLog{client: l.sourceClient}).read(ctx); err != nil {
				return err
			}
		}
		if c, known := history.claims[name]; known && (c.owner.Phase.open() || c.Target == mirror) {
			return errSwitching
		}
	}
	return nil
}

// copiedEnds returns the source offset before which each partition is copied.
func (l *Link) copiedEnds(ctx context.Context, round topicRound) (offsetSet, error) {
	copied := offsetSet{}
	// The copier does not know the paused topics. They have the source's offsets.
	if paused := slices.DeleteFunc(slices.Clone(round.mirrored), func(name string) bool { return !errors.Is(round.skipped[name], errPaused) }); len(paused) > 0 {
		topics, err := listTopics(ctx, l.targetClient, nameFilter(paused...))
		if err == nil {
			copied, err = listOffsets(ctx, l.targetClient, topics, highWatermark)
		}
		if err != nil {
			return nil, fmt.Errorf("target: %w", err)
		}
	}
	for _, s := range l.Status() {
		copied[s.Partition] = s.End + s.Skipped
	}
	return copied, nil
}
