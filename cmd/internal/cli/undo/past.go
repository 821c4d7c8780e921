package undo

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/protocol/changes"
	"odradek/internal/admin/groups"
)

// planPastOffsets sets a group's offsets to those at u.sinceMs, regardless of later commits.
func (u *undoer) planPastOffsets(ctx context.Context) error {
	c := changes.Change{Kind: changes.Group, Name: u.group}
	g, current, err := u.idleGroup(ctx, c)
	if err != nil {
		return err
	}
	if g.Type == groups.Share {
		return fmt.Errorf("%s is a share group, whose earlier progress is not kept; without --since, undo reverts its last reset", u.group)
	}
	past, err := u.pastOffsets(ctx)
	if err != nil {
		return err
	}
	ids, err := u.topicsOfThatTime(ctx)
	if err != nil {
		return err
	}
	addf(&u.Steps, "Restore the offsets that group %s had at %s.", changes.Printable(u.group), formatTime(u.sinceMs))
	if past.Omitted > 0 {
		addf(&u.Unreverted, "%d offsets are for topics that you may not see.", past.Omitted)
	}
	if past.Compacted && len(current) == 0 {
		addf(&u.Notes, "Check that no partition is missing: compaction may have removed offsets that were deleted since.")
	}
	found := map[string]bool{}
	for _, item := range past.Items {
		found[item.Key] = true
	}
	for _, o := range current.Sorted() {
		switch key := changes.PartitionKey(o.Topic, o.Partition); {
		case found[key]:
		case past.Compacted:
			addf(&u.Unreverted, "%s had no offset at that time, or compaction has removed it.", key)
		default:
			past.Items = append(past.Items, changes.Item{Key: key})
		}
	}
	for _, item := range past.Items {
		topic, index := item.Partition()
		if o, ok := current.Lookup(topic, index); ok && o.At >= 0 {
			item.New = changes.Text(o.At)
		}
		item.TopicID = ids[topic]
		if item.TopicID == "" {
			addf(&u.Unreverted, "%s: its topic has been deleted, created or replaced since.", item.Key)
		} else {
			c.Items = append(c.Items, item)
		}
	}
	if err := u.rewindUncommitted(ctx, c.Items); err != nil {
		return err
	}
	return u.planOffsets(ctx, c)
}

// rewindUncommitted gives the log start offset to the partitions that had no offset. Without one, a
// consumer with auto.offset.reset=latest would skip the records that it is meant to read again.
func (u *undoer) rewindUncommitted(ctx context.Context, items []changes.Item) (err error) {
	starts := map[string]map[int32]kadm.ListedOffset{}
	for i, item := range items {
		if item.Old != nil {
			continue
		}
		topic, index := item.Partition()
		if starts[topic] == nil {
			if starts[topic], _, err = u.bounds(ctx, topic); err != nil {
				return err
			}
		}
		items[i].Old = changes.Text(starts[topic][index].Offset)
		addf(&u.Notes, "%s had no offset at that time, so the group will read it from the start.", item.Key)
	}
	return nil
}

func (u *undoer) pastOffsets(ctx context.Context) (changes.PastOffsets, error) {
	coordinator := kadm.NewClient(u.client).FindGroupCoordinators(ctx, u.group)[u.group]
	if coordinator.Err != nil {
		return changes.PastOffsets{}, coordinator.Err
	}
	past, err := changes.Call[changes.PastOffsets](ctx, u.client.Broker(int(coordinator.NodeID)), changes.OpPastOffsets, changes.Query{Name: u.group, UntilMs: u.sinceMs})
	if err == nil && len(past.Items) == 0 {
		err = fmt.Errorf("group %s had no offsets at %s that you may see, or compaction has removed them; try a later time", u.group, formatTime(u.sinceMs))
	}
	return past, err
}

// topicsOfThatTime returns the IDs, by name, of the topics that had their current names at u.sinceMs.
func (u *undoer) topicsOfThatTime(ctx context.Context) (map[string]string, error) {
	names, err := u.topicNames(ctx)
	if err != nil {
		return nil, err
	}
	ids := map[string]string{}
	for id, name := range names {
		ids[name] = id
	}
	history, err := readHistory(ctx, u.client, changes.Query{Kinds: []changes.Kind{changes.Topic}, SinceMs: u.sinceMs})
	for _, c := range history.Changes { // the earliest is the last, and decides
		switch {
		case names[c.TopicID] != c.Name:
		case c.Action == changes.Delete:
			ids[c.Name] = c.TopicID
		case slices.Contains([]changes.Action{changes.Create, changes.AutoCreate, changes.Restore, changes.Rename}, c.Action):
			delete(ids, c.Name)
		}
	}
	return ids, err
}
