package mirror

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

var errOtherType = errors.New("the target has a group of another type with this name: delete it there, or leave it out with --groups")

// copiedType returns groups.Share if a mirror has copied a group's positions as those of a share
// group, and otherwise "".
func (l *Link) copiedType(group string, partitions []follow.Partition) string {
	for _, p := range partitions {
		var last copiedPosition
		if key := positionKey(group, p); (l.store.Get(key, &last) || l.reverse.Get(key, &last)) && last.Share {
			return groups.Share
		}
	}
	return ""
}

// compareFinished sets the finished records that a share group should have on the target. A target
// with its own offsets gets none, because an approximate translation could cover waiting records.
func (l *Link) compareFinished(p *groupPosition, source kadm.Offset, translate translator) {
	theirs, ours := groups.Finished(source), groups.Finished(p.ours)
	want := theirs.Within(0, 0)
	if len(theirs) > 0 && l.sameOffsets {
		copied, _ := translate(p.Partition, theirs[len(theirs)-1].Last+1)
		want = theirs.Within(p.want, copied)
	}
	p.metadata = groups.WithFinished(source, want).Metadata
	p.outdated = ours != nil && !slices.Equal(ours, want)
	p.skips = !want.Contains(ours)
	p.approximate = theirs == nil || len(theirs) > 0 && (ours == nil || !l.sameOffsets)
}

// shareNotes names the share groups that do not resume on the target exactly where they stopped.
func (v groupView) shareNotes(topics map[string]bool) (notes []string) {
	for _, group := range slices.Sorted(maps.Keys(v.groups)) {
		if v.groups[group].Type != groups.Share {
			continue
		}
		if slices.ContainsFunc(v.positions[group], func(p groupPosition) bool { return p.approximate || p.outdated }) {
			notes = append(notes, fmt.Sprintf("share group %s resumes at its oldest unfinished record in each partition, so later ones that it has finished may be delivered again", group))
		}
		var unset []follow.Partition
		for _, at := range v.source[group].Fetched.Sorted() {
			if topics[at.Topic] && at.Err == nil && at.At < 0 {
				unset = append(unset, follow.Partition{Topic: at.Topic, Index: at.Partition})
			}
		}
		if len(unset) > 0 {
			notes = append(notes, fmt.Sprintf("share group %s has no position yet in %s, and starts there according to share.auto.offset.reset: start its members before the producers", group, summarize(unset)))
		}
	}
	return notes
}
