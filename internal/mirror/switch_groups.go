package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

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

// planSelectedGroups adds to the plan the selected groups that the source does not have, that the user
// may not describe, or that an earlier switch has left behind. The last are a problem only if the
// selection names them, because the default selects those too that were left out on purpose.
func (s *Switch) planSelectedGroups(ctx context.Context) error {
	if err := s.link.checkNamedGroups(ctx); errors.As(err, new(permanentError)) {
		s.problemf("%v", err)
	} else if err != nil {
		return err
	}
	v, err := s.link.readPositions(ctx, slices.Concat(s.Topics, s.Switched), func(follow.Partition, int64) (int64, bool) { return 0, false })
	if err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(v.failed)) {
		if errors.Is(v.failed[group], kerr.GroupAuthorizationFailed) {
			s.problemf("the users of both clusters need Describe on group %s, unless --groups leaves it out: %v", group, v.failed[group])
		}
	}
	switched := setOf(s.Switched)
	for _, group := range slices.Sorted(maps.Keys(v.positions)) {
		var behind []string
		for _, p := range v.positions[group] {
			if p.got < 0 && switched[p.Topic] {
				behind = append(behind, fmt.Sprintf("%s, at offset %d on the source", p.Partition, p.source))
			}
		}
		report := s.notef
		if slices.Contains(s.link.options.Selection.namedGroups, group) {
			report = s.problemf
		}
		if len(behind) > 0 {
			report("group %s has no position on the target in partitions that were switched earlier, and are no longer copied (%s): "+
				"set it there with odradek group --reset-offsets", group, summarize(behind))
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
