package mirror

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/internal/admin/groups"
)

// A fence rejects a service's output, but not its commits. A group that has members at any time during
// a switch therefore gets the positions that it had before the fence, unless it commits in transactions.

// outputGrace is the time between reading those positions and raising the fence. A consumer that commits
// automatically does not wait for its producer, so output can still be in flight.
const outputGrace = 2 * time.Second

// stoppedGroups holds the source's positions from before a fence.
type stoppedGroups struct {
	positions positionSet
	commits   *commitWatch
	running   sync.Map // the groups that have had members since, as keys
}

// limits reports whether a group, as the source has just listed it, is limited to s.positions.
func (s *stoppedGroups) limits(group groups.Listed) bool {
	if group.HasMembers() {
		s.running.Store(group.Group, true)
	}
	_, running := s.running.Load(group.Group)
	return running && !s.commits.isTransactional(group.Group)
}

// notePositions reads the positions that running groups will have on the target.
func (s *Switch) notePositions(ctx context.Context) error {
	if s.entry.Fence == manual {
		return nil // no output is rejected
	}
	var v groupView
	var commits *commitWatch
	err := s.timeout.retry(ctx, func(ctx context.Context) (err error) {
		if commits, err = watchCommits(ctx, s.link.sourceClient); err != nil {
			return err
		}
		v, err = s.link.readPositions(ctx, s.Topics, sameOffset)
		for _, group := range slices.Sorted(maps.Keys(v.failed)) {
			if err == nil && isTemporary(v.failed[group]) {
				err = v.failed[group]
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	stopped := &stoppedGroups{positions: v.sourcePositions(), commits: commits}
	for _, group := range v.running {
		stopped.running.Store(group, true)
	}
	s.link.stopped.Store(stopped)
	if len(v.running) > 0 && !pause.For(ctx, outputGrace) {
		return ctx.Err()
	}
	return nil
}

// planRunningGroups notes the groups that would repeat records.
func (s *Switch) planRunningGroups(v groupView) {
	running := slices.DeleteFunc(slices.Clone(v.running), func(group string) bool { return len(v.positions[group]) == 0 })
	if len(running) > 0 && s.entry.Fence != manual {
		s.notef("groups with members at the source may repeat records, because they get their offsets from before producers are stopped (%s): "+
			"to avoid that, stop them first; groups that commit in transactions repeat nothing if this user may read "+metadata.GroupTopic, summarize(running))
	}
}
