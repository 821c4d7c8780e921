package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

// planGroups adds a problem to the plan for each group whose offsets the mirror will not be able to
// copy. The switch would otherwise discover this only after it has stopped producers.
func (s *Switch) planGroups(ctx context.Context, v *survey) error {
	existing, err := s.link.targetGroups(ctx)
	if err != nil {
		return err
	}
	// No copier is running yet, so translate offsets with the progress stored on the target.
	view, err := s.link.readPositions(ctx, s.Topics, func(p follow.Partition, offset int64) (int64, bool) {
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
	for _, group := range slices.Sorted(maps.Keys(view.positions)) {
		if there, exists := existing[group]; exists && (there.Type == groups.Share) != (view.groups[group].Type == groups.Share) {
			s.problemf("group %s: %v", group, errOtherType)
			continue
		}
		active, blocked := existing[group].HasMembers(), false
		for _, p := range view.positions[group] {
			needsCommit := p.got < 0 || p.want >= 0 && p.got != p.want && !p.consumed
			if p.unexplained || needsCommit && active && !blocked {
				s.problemf("%v", p.difference(active))
				blocked = blocked || !p.unexplained
			}
		}
	}
	if err := s.planRepeated(ctx, v.history, view); err != nil {
		return err
	}
	s.planRunningGroups(view)
	return s.planGroupSettings(ctx, view)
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
		} else if errors.Is(v.failed[group], kerr.UnsupportedVersion) {
			s.problemf("group %s can't be copied, so leave it out with --groups: %v", group, v.failed[group])
		} else if v.groups[group].Type == groups.Share && isTransient(v.failed[group]) {
			return fmt.Errorf("group %s: %w", group, v.failed[group]) // It may hide one of the above.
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

// planGroupSettings adds a problem to the plan for each group whose settings the target rejects.
func (s *Switch) planGroupSettings(ctx context.Context, v groupView) error {
	all, err := s.link.compareGroupSettings(ctx, v)
	if err != nil {
		return err
	}
	for _, g := range all {
		s.Notes = append(s.Notes, g.notes...)
		if err := g.apply(ctx, s.link, true); isPermanent(err) {
			s.problemf("group %s: %v: correct that, or leave the group out with --groups", g.group, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// verifyGroupState fails if settings of groups remain to be copied. It returns notes on how the
// groups differ between the clusters, apart from their offsets.
func (s *Switch) verifyGroupState(ctx context.Context) (notes []string, err error) {
	v, err := s.link.readPositions(ctx, s.Topics, sameOffset)
	if err != nil {
		return nil, err
	}
	all, err := s.link.compareGroupSettings(ctx, v)
	for _, g := range all {
		if g.err != nil || len(g.changes) > 0 {
			return nil, pendingf("the settings of group %s are not on the target: %v", g.group, cmp.Or(g.err, errPending))
		}
		notes = append(notes, g.notes...)
	}
	return append(notes, v.shareNotes(setOf(s.Topics))...), err
}

// targetGroups returns the groups that exist on the target.
func (l *Link) targetGroups(ctx context.Context) (map[string]groups.Listed, error) {
	listed, err := groups.ListByID(ctx, l.targetClient)
	if err != nil {
		return nil, fmt.Errorf("groups of the target: %w", err)
	}
	return listed, nil
}
