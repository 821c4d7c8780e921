package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"odradek/internal/groups"
	"odradek/internal/mirror/follow"
)

// planGroups adds a problem to the plan for each group whose offsets the mirror will not be able to
// copy. The switch would otherwise discover this only after it has stopped producers.
func (s *Switch) planGroups(ctx context.Context, v *survey) error {
	active, err := s.link.targetGroups(ctx)
	if err != nil || len(active) == 0 {
		return err
	}
	// No copier is running yet, so translate offsets with the progress stored on the target.
	groups, err := s.link.readPositions(ctx, s.Topics, func(p follow.Partition, offset int64) (int64, bool) {
		if s.link.sameOffsets {
			return offset, true
		}
		progress := v.copied[p]
		if progress == nil || offset > progress.Next || !progress.Matches(v.source[p.Topic].id, v.target[p.Topic].id) {
			return 0, false
		}
		return progress.Translate(offset)
	})
	if err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(groups.positions)) {
		blocked := false
		for _, p := range groups.positions[group] {
			needsCommit := p.got < 0 || p.want >= 0 && p.got != p.want && !p.consumed
			if p.unexplained || needsCommit && active[group] && !blocked {
				s.problemf("%v", p.difference(active[group]))
				blocked = blocked || !p.unexplained
			}
		}
	}
	return nil
}

// targetGroups returns the selected groups that exist on the target, and whether each has members.
func (l *Link) targetGroups(ctx context.Context) (map[string]bool, error) {
	listed, err := groups.ListByID(ctx, l.targetClient)
	if err != nil {
		return nil, fmt.Errorf("groups of the target: %w", err)
	}
	active := map[string]bool{}
	for name, group := range listed {
		if l.options.Selection.Group(name) {
			active[name] = group.State != "" && group.State != "Empty" && group.State != "Dead"
		}
	}
	return active, nil
}
