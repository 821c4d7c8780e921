package mirror

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/store"
)

// key returns the key under which HealthTopic has the selection's lists. They can be long, so reports
// only refer to them.
func (s Selection) key() string {
	return fmt.Sprintf("selection/%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", s.lists)))
}

// promotionCheck finds the topics and group offsets that a promotion would leave at a running source.
type promotionCheck struct {
	target   *kgo.Client
	health   *store.Store
	promoted Selection
}

// uncopied describes what the reports' mirrors select at the source, and the target lacks. The source has
// listed the reports' topics.
func (c promotionCheck) uncopied(ctx context.Context, source *kgo.Client, listed clusterEnds, reports []Report) (found []string) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	topics := map[string][]string{} // by selection
	for _, r := range reports {
		topics[r.Selection] = append(topics[r.Selection], r.Topic)
	}
	for key, names := range topics {
		var lists selectionLists
		if !c.health.Get(key, &lists) {
			lists.Groups = ".*" // An earlier release has written the report.
		}
		mirrored, err := NewSelection(lists.Topics, lists.Exclude, lists.Groups)
		missing, topicsErr := c.missingTopics(ctx, listed, mirrored)
		behind, groupsErr := c.uncopiedGroups(ctx, source, listed, mirrored, names)
		found = slices.Concat(found, missing, behind)
		if err := errors.Join(err, topicsErr, groupsErr); err != nil {
			found = append(found, fmt.Sprintf("possibly topics or offsets that could not be compared (%v)", err))
		}
	}
	return found
}

func (c promotionCheck) missingTopics(ctx context.Context, source clusterEnds, mirrored Selection) (found []string, err error) {
	ours, err := listTopics(ctx, c.target, mirrored.Topic)
	if err != nil {
		return nil, err
	}
	for _, name := range source.metadata.Topics.Names() {
		if _, exists := ours[name]; !exists && mirrored.Topic(name) && c.promoted.Topic(name) {
			found = append(found, describeMissing(name))
		}
	}
	return found, nil
}

func describeMissing(topic string) string { return "topic " + topic }

func (c promotionCheck) uncopiedGroups(ctx context.Context, source *kgo.Client, ends clusterEnds, mirrored Selection, topics []string) (found []string, err error) {
	listed, err := groups.ListByID(ctx, source)
	if err != nil {
		return nil, err
	}
	var selected []groups.Group
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if mirrored.Group(name) {
			selected = append(selected, groups.Group{Group: name, Type: listed[name].Type})
		}
	}
	if len(selected) == 0 {
		return nil, nil
	}
	state := store.New(c.target, stateTopic(ends.metadata.Cluster))
	_ = state.Refresh(ctx) // Without it, only rewinds go unnoticed.
	theirs, ours, promoted := groups.Positions(ctx, source, selected), groups.Positions(ctx, c.target, selected), setOf(topics)
	for _, g := range selected {
		if err := theirs[g.Group].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return found, fmt.Errorf("group %s: %w", g.Group, err)
		}
		for _, at := range theirs[g.Group].Fetched.Sorted() {
			if !promoted[at.Topic] || at.At < 0 {
				continue
			}
			p := follow.Partition{Topic: at.Topic, Index: at.Partition}
			got, err := offsetIn(ours, g.Group, p)
			if err != nil {
				return found, fmt.Errorf("group %s: %w", g.Group, err)
			}
			// A position that is ahead on the target was consumed there, unless the mirror committed it.
			var last copiedPosition
			end, _ := ends.listed.Lookup(p.Topic, p.Index)
			if got < min(at.At, end.Offset) || got > at.At && state.Get(positionKey(g.Group, p), &last) && got == last.Target {
				found = append(found, "the offsets of group "+g.Group)
				break
			}
		}
	}
	return found, nil
}

// reportedUncopied is like uncopied for the sources that only their running mirrors can query. fresh has
// the topics whose reports are current.
func (c promotionCheck) reportedUncopied(reports []Report, fresh map[string]bool) (found []string) {
	sources := map[string]bool{}
	for _, r := range reports {
		if fresh[r.Topic] && !r.Skipped {
			cluster, _, _ := strings.Cut(r.Source, "/")
			if sources[cluster] = true; r.OffsetsBehind {
				found = append(found, "group offsets in topic "+r.Topic)
			}
		}
	}
	for cluster := range sources {
		for _, key := range c.health.Keys(skippedKeyPrefix(cluster)) {
			var r Report
			if c.health.Get(key, &r) && r.isCurrent(nil) && c.promoted.Topic(r.Topic) && r.Problem != errOrdinary.Error() {
				found = append(found, describeMissing(r.Topic))
			}
		}
	}
	return found
}
