package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/quote"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/stall"
)

// copiedPosition records in the state topic which offset the mirror committed for a group in a
// partition. The mirror uses it to distinguish its own commits, which it may rewind, from those of
// a consumer on the target.
type copiedPosition struct {
	// Source is the group's offset on the source, and Target its translation.
	Source int64 `json:"source"`
	Target int64 `json:"target"`
	// Previous is the target offset that Target replaces, or -1. This entry is written before the
	// offset is committed, so the group may have either offset on the target.
	Previous int64 `json:"previous"`
	// Kept is set if the source has deleted the group's offset, but the target's copy was kept
	// because the group had members there.
	Kept bool `json:"kept,omitempty"`
	// Share is set for a share group, whose type the source does not report once it is deleted.
	Share bool `json:"share,omitempty"`
}

const positionKeyPrefix = "group/"

func positionKey(group string, p follow.Partition) string {
	return fmt.Sprintf("%s%s/%d/%s", positionKeyPrefix, p.Topic, p.Index, group)
}

// groupPosition holds a group's committed offsets for one partition on both clusters.
type groupPosition struct {
	positionID
	source int64 // the offset committed on the source
	// theirs is the source's position as far as it may be copied, and ours is the target's.
	theirs, ours kadm.Offset
	share        bool
	metadata     string // to commit with want
	// want is the source's offset translated to the target, and got is the offset committed on the
	// target. Each is -1 if there is none.
	want, got int64
	// consumed is set if the group is ahead on the target because it has consumed there.
	consumed bool
	// unexplained is set, in addition to consumed, if no mirror has recorded a commit for this
	// group and partition. An earlier release of the mirror may have committed the offset. The
	// mirror therefore does not rewind it, and a switch does not accept it as a consumer's commit.
	unexplained bool
	// These apply to share groups. outdated is set if the target has other finished records than
	// metadata, skips if it has additional ones, and approximate if they can't be copied.
	outdated, skips, approximate bool
}

// translator returns the target's offset for a position in the source, if it is known.
type translator func(p follow.Partition, offset int64) (at int64, ok bool)

// groupView holds the committed offsets of the selected groups on both clusters. Each map is keyed
// by group name.
type groupView struct {
	positions      map[string][]groupPosition // the positions that the source has
	deleted        map[string][]deletedPosition
	failed         map[string]error
	groups         map[string]groups.Group    // with only their IDs and types
	source, target kadm.FetchOffsetsResponses // the positions in all topics
	running        []string                   // the groups that have members at the source
}

// transientFailure returns the error of a group whose positions another attempt may read, or nil.
func (v groupView) transientFailure() error {
	for _, group := range slices.Sorted(maps.Keys(v.failed)) {
		if !isPermanent(v.failed[group]) {
			return fmt.Errorf("group %s: %w", group, v.failed[group])
		}
	}
	return nil
}

// readPositions fetches the committed offsets of the selected groups in the given topics from both
// clusters, and compares them.
func (l *Link) readPositions(ctx context.Context, topics []string, translate translator) (v groupView, err error) {
	listed, err := groups.ListByID(ctx, l.sourceClient)
	if err != nil {
		return v, fmt.Errorf("groups of the source: %w", err)
	}
	if err := l.reverse.Refresh(ctx); err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return v, fmt.Errorf("source: %w", err)
	}
	if err := l.refreshState(ctx); err != nil {
		return v, err
	}
	// ListGroups can be incomplete, so only a group's coordinator can confirm that its positions
	// are deleted.
	selected := setOf(topics)
	copied := l.copiedPartitions(selected)
	names := slices.DeleteFunc(slices.Collect(maps.Keys(listed)), func(name string) bool { return !l.options.Selection.Group(name) })
	names = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(names, maps.Keys(copied)))))
	if len(names) == 0 || len(topics) == 0 {
		return groupView{failed: map[string]error{}}, nil
	}
	typed, byName := make([]groups.Group, len(names)), map[string]groups.Group{}
	for i, name := range names {
		typed[i] = groups.Group{Group: name, Type: cmp.Or(listed[name].Type, l.copiedType(name, copied[name]))}
		byName[name] = typed[i]
	}
	theirs, ours := groups.Positions(ctx, l.sourceClient, typed), groups.Positions(ctx, l.targetClient, typed)
	stall.Progress(ctx)
	positions, failed := map[string][]groupPosition{}, map[string]error{}
	var running []string
	for _, name := range names {
		if listed[name].HasMembers() {
			running = append(running, name)
		}
		if err := theirs[name].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) && listed[name].Group != "" {
			failed[name] = fmt.Errorf("source: %w", err)
		}
		for _, at := range theirs[name].Fetched.Sorted() {
			if !selected[at.Topic] || at.Err == nil && at.At < 0 {
				continue
			}
			has, found := ours[name].Fetched.Lookup(at.Topic, at.Partition)
			if err := errors.Join(at.Err, ours[name].Err, has.Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				failed[name] = err
				continue
			}
			id := positionID{name, follow.Partition{Topic: at.Topic, Index: at.Partition}}
			p := groupPosition{positionID: id, source: at.At, theirs: at.Offset, ours: has.Offset, share: byName[name].Type == groups.Share, got: -1}
			if found {
				p.got = has.At
			}
			l.aim(&p, translate)
			positions[name] = append(positions[name], p)
		}
	}
	if err := l.limitToFence(ctx, positions, translate); err != nil {
		return v, err
	}
	v = groupView{positions: positions, deleted: map[string][]deletedPosition{}, failed: failed, groups: byName, source: theirs, target: ours, running: running}
	return v, errors.Join(ctx.Err(), l.markConsumed(ctx, positions), l.findDeleted(ctx, &v, selected, copied, theirs, ours))
}

// aim sets the position that the target should have, from p.theirs.
func (l *Link) aim(p *groupPosition, translate translator) {
	p.want, p.metadata = -1, p.theirs.Metadata
	if offset, ok := translate(p.Partition, p.theirs.At); ok {
		p.want = offset
	}
	if p.share {
		l.compareFinished(p, p.theirs, translate)
	}
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// markConsumed sets the consumed flag on each position that is ahead on the target because a
// consumer committed there. A position can also be ahead because the group was rewound on the
// source. That is the case if this mirror committed the target's offset, or if the offset is
// unchanged since the mirror in the opposite direction last copied it.
func (l *Link) markConsumed(ctx context.Context, positions map[string][]groupPosition) error {
	refreshed := false
	for _, group := range slices.Sorted(maps.Keys(positions)) {
		for i := range positions[group] {
			p := &positions[group][i]
			if p.want < 0 || p.got <= p.want {
				continue
			}
			if !refreshed {
				if err := l.refreshState(ctx); err != nil {
					return err
				}
				refreshed = true
			}
			var last, opposite copiedPosition
			key := positionKey(group, p.Partition)
			copied := l.store.Get(key, &last) && (p.got == last.Target || p.got == last.Previous)
			unchanged := l.reverse.Get(key, &opposite) && p.got == opposite.Source
			p.consumed = !copied && !unchanged
			p.unexplained = !l.store.Get(key, &last) && !l.reverse.Get(key, &opposite)
		}
	}
	return nil
}

// syncGroups copies the positions and settings of the source's groups to the target's groups of the
// same name. Groups with members on the target keep their positions. It never rewinds an offset
// that a consumer committed there. failures has an error for each group that failed permanently.
func (l *Link) syncGroups(ctx context.Context, round topicRound) (failures []error, err error) {
	starts := l.logStarts()
	v, err := l.readPositions(ctx, l.Topics(), l.copier.Translate)
	if err != nil {
		return nil, err
	}
	behind, err := l.holdBack(ctx, v, round)
	if err != nil {
		failures = append(failures, fmt.Errorf("the offsets of all groups are held back: %w", err))
	}
	positions, failed := v.positions, v.failed
	state, commits := map[string]any{}, map[string]kadm.Offsets{}
	for group, all := range positions {
		var offsets kadm.Offsets
		for _, p := range all {
			if p.unexplained {
				l.notify("group %s is not copied in %s: it is ahead on the target for an unknown reason; odradek mirror switch shows what to do", group, p.Partition)
			}
			if p.want < 0 || p.consumed {
				continue
			}
			next := copiedPosition{Source: p.source, Target: p.want, Previous: -1, Share: p.share}
			if p.got != p.want || p.outdated {
				offsets.Add(kadm.Offset{Topic: p.Topic, Partition: p.Index, At: p.want, LeaderEpoch: -1, Metadata: p.metadata})
				commits[group] = offsets
			}
			var last copiedPosition
			key := positionKey(group, p.Partition)
			known := l.store.Get(key, &last)
			if p.got > p.want || p.got < p.want && known && (p.got == last.Target || p.got == last.Previous) {
				next.Previous = p.got
			}
			if !known || last != next {
				state[key] = next
			}
		}
	}
	if err := l.saveState(ctx, state); err != nil {
		return nil, err
	}
	commitErrs := map[string]error{}
	for _, group := range slices.Sorted(maps.Keys(commits)) {
		commitErrs[group] = groups.Commit(ctx, l.targetClient, v.groups[group], commits[group])
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	l.allowDeletions(starts, v, commitErrs)
	for _, group := range slices.Sorted(maps.Keys(commitErrs)) {
		switch err := commitErrs[group]; {
		case isRejectedForMembers(err):
			l.notify("group %s is not copied while it has members at the target", group)
		case errors.Is(err, kerr.GroupIDNotFound):
			failed[group] = errOtherType
		case err != nil:
			failed[group] = err
		}
	}
	if err := l.deletePositions(ctx, v); err != nil {
		return nil, err
	}
	if err := l.syncGroupSettings(ctx, v); err != nil {
		return nil, err
	}
	var pending error
	for _, group := range slices.Sorted(maps.Keys(failed)) {
		for topic := range commits[group] {
			behind[topic] = true
		}
		if isTemporary(failed[group]) {
			pending = fmt.Errorf("%w: group %s: %w", errPending, group, failed[group])
		} else {
			failures = append(failures, fmt.Errorf("group %s is not copied: %w", group, failed[group]))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offsetsBehind = behind
	return failures, pending
}

// isRejectedForMembers reports whether a commit has failed because its group has members.
func isRejectedForMembers(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress) ||
		errors.Is(err, kerr.StaleMemberEpoch) || errors.Is(err, kerr.NonEmptyGroup)
}

// GroupDifference describes a committed offset of a group that differs between the clusters. Want
// and Got are both offsets in the target's log.
type GroupDifference struct {
	Group     string
	Topic     string
	Partition int32
	// Want is the expected offset, or -1 if the partition is not being copied. Got is the offset
	// committed on the target, or -1 if there is none.
	Want, Got int64
	// Ahead reports that the group has consumed further on the target, so it is not rewound.
	Ahead bool
	// Deleted reports that the source no longer has a committed offset. In that case Want is -1,
	// and Ahead means that the target's offset is kept.
	Deleted bool
	// Unexplained reports that the target is ahead, and that the origin of its commit is unknown.
	Unexplained bool
	// HasMembers reports that the group has members on the target, which rejects the mirror's commits.
	HasMembers bool
	// Skips reports that a share group has the expected start offset, but that the target counts later
	// records as finished which the source does not.
	Skips bool
}

func (p groupPosition) difference(hasMembers bool) GroupDifference {
	return GroupDifference{
		Group: p.group, Topic: p.Topic, Partition: p.Index, Want: p.want, Got: p.got,
		Ahead: p.consumed && !p.unexplained, Unexplained: p.unexplained, HasMembers: hasMembers, Skips: p.skips && p.got == p.want,
	}
}

func (d GroupDifference) String() string {
	prefix := fmt.Sprintf("group %s in %s-%d", d.Group, d.Topic, d.Partition)
	switch {
	case d.Deleted && d.Ahead:
		return fmt.Sprintf("%s: keeps offset %d on the target, where it may be in use, although the source has no position", prefix, d.Got)
	case d.Deleted:
		return fmt.Sprintf("%s: the source has deleted the position, and the target still has offset %d: delete it there", prefix, d.Got)
	case d.Unexplained:
		arguments := fmt.Sprintf("--group %s --topic %s:%d", quote.Shell(d.Group), d.Topic, d.Partition)
		return fmt.Sprintf("%s: the target has offset %d, expected %d, and the mirror has no record of who committed it. "+
			"If the group was rewound on the source, run odradek group --bootstrap-server TARGET --reset-offsets %s --to-offset %d --execute. "+
			"If it has consumed on the target, run odradek group --bootstrap-server SOURCE --delete-offsets %s", prefix, d.Got, d.Want, arguments, d.Want, arguments)
	case d.HasMembers && !d.Ahead:
		return prefix + ": the position can't be copied while the group has members on the target: stop them, or leave the group out with --groups"
	case d.Skips:
		return prefix + ": the target would not deliver records that are unfinished at the source"
	case d.Want < 0:
		return prefix + ": the partition is not copied"
	case d.Got < 0:
		return fmt.Sprintf("%s: the target has no position, expected offset %d", prefix, d.Want)
	case d.Ahead:
		return fmt.Sprintf("%s: has consumed up to offset %d on the target, and up to %d on the source", prefix, d.Got, d.Want)
	}
	return fmt.Sprintf("%s: the target has offset %d, expected %d", prefix, d.Got, d.Want)
}

// GroupDifferences compares the positions of the selected groups in topics. It changes nothing, but
// Run must be active and caught up, because only the copier can translate offsets.
func (l *Link) GroupDifferences(ctx context.Context, topics []string) ([]GroupDifference, error) {
	return l.compareGroups(ctx, topics, l.copier.Translate)
}

func (l *Link) compareGroups(ctx context.Context, topics []string, translate translator) ([]GroupDifference, error) {
	v, err := l.readPositions(ctx, topics, translate)
	positions, failed := v.positions, v.failed
	for _, group := range slices.Sorted(maps.Keys(failed)) {
		err = errors.Join(err, fmt.Errorf("group %s: %w", group, failed[group]))
	}
	if err != nil {
		return nil, err
	}
	existing, err := l.targetGroups(ctx)
	if err != nil {
		return nil, err
	}
	var differences []GroupDifference
	for _, group := range slices.Sorted(maps.Keys(positions)) {
		for _, p := range positions[group] {
			if p.want < 0 || p.got != p.want || p.skips {
				differences = append(differences, p.difference(existing[group].HasMembers()))
			}
		}
	}
	for _, group := range slices.Sorted(maps.Keys(v.deleted)) {
		for _, p := range v.deleted[group] {
			if p.got >= 0 {
				differences = append(differences, GroupDifference{Group: group, Topic: p.Topic, Partition: p.Index, Want: -1, Got: p.got, Ahead: p.kept, Deleted: true})
			}
		}
	}
	return differences, nil
}
