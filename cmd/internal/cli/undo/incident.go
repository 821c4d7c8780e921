package undo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

// incident holds the changes since a time, sorted by how they are reverted.
type incident struct {
	names map[string]string // of the existing topics, by ID
	kept  []*keptTopic
	// created holds the IDs of the topics that did not exist at the start, and deleted those of the
	// others that have been deleted since.
	created, deleted map[string]bool

	restores []*keptTopic
	acls     []changes.Change
	// values has one change for the settings, and one for the offsets, of each resource.
	values []changes.Change
}

// planIncident reverts the changes since u.sinceMs. ACLs come first, so that no topic returns without
// its own, and then topics, on which settings and offsets depend. A part that fails does not stop
// the others.
func (u *undoer) planIncident(ctx context.Context) error {
	in, err := u.readIncident(ctx)
	if err != nil {
		return err
	}
	if len(in.acls) > 0 {
		u.addPart(ctx, "ACLs", func(part *undoer) error { return part.planACLs(ctx, in.acls...) })
	}
	if len(in.restores) > 0 {
		u.addPart(ctx, "topics", func(part *undoer) error { return part.planKept(ctx, in.restores) })
	}
	for _, c := range in.values {
		makePlan := func(part *undoer) error { return part.planValues(ctx, c) }
		if !in.awaitsRestore(c) {
			u.addPart(ctx, resourceOf(c), makePlan)
			continue
		}
		addf(&u.Steps, "%s: Once the topics are back, revert %s", resourceOf(c), c.Summary(len(c.Items)))
		u.actions = append(u.actions, func(ctx context.Context) error {
			part := u.planPart(ctx, resourceOf(c), makePlan)
			if len(part.Conflicts) > 0 && !u.force {
				addf(&u.Unreverted, "%s: %s Add --force to overwrite that.", resourceOf(c), strings.Join(part.Conflicts, " "))
				return nil
			}
			return u.executePart(ctx, resourceOf(c), part)
		})
	}
	return nil
}

func (u *undoer) readIncident(ctx context.Context) (*incident, error) {
	history, err := readHistory(ctx, u.client, changes.Query{SinceMs: u.sinceMs, Principal: u.user})
	if len(history.Changes) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("the history has no such changes since %s that you may see", formatTime(u.sinceMs)))
	}
	if history.DroppedMs > u.sinceMs {
		addf(&u.Unreverted, "The history is full, and lacks changes up to %s.", formatTime(history.DroppedMs))
	}
	in := &incident{created: map[string]bool{}, deleted: map[string]bool{}}
	if in.names, err = u.topicNames(ctx); err != nil {
		return nil, err
	}
	if in.kept, err = u.keptTopics(ctx, changes.KeptQuery{Live: true}); err != nil {
		return nil, err
	}
	for _, c := range slices.Backward(history.Changes) {
		if reason := in.add(c, u.replace); reason != "" {
			addf(&u.Unreverted, "change %d (%s %s): %s", c.ID, c.Action, resourceOf(c), reason)
		}
	}
	return in, nil
}

// add takes the next change, and returns why it will remain, or "".
func (in *incident) add(c changes.Change, replace bool) (reason string) {
	t := findKept(in.kept, c.TopicID)
	switch {
	case t != nil && t.DisplacedFrom != "":
		if c.Action == changes.Delete && c.Name == t.Name && t.LiveAs == "" && t.AwaitsAppend() {
			return "its records have not been appended; to do that, run: odradek undo --topic " + t.ID + " --append"
		}
	case in.created[c.TopicID]:
		if c.Action == changes.Delete && t != nil && t.LiveAs == "" {
			if replace && in.restoresName(t.Name) {
				in.restores = append(in.restores, t)
				return ""
			} else if in.restoresName(t.Name) || t.isInterim() {
				return "an earlier topic gets its name; to get its records too, run afterwards: odradek undo --topic " + t.Name + " --replace"
			}
			return "the topic did not exist at that time; to restore it anyway, run: odradek undo --topic " + t.ID
		}
	case c.Kind == changes.ACL:
		in.acls = append(in.acls, c)
		if c.Omitted > 0 {
			return "it had too many ACLs to store them all."
		}
	case c.HasOffsets() || c.Action == changes.Configure:
		in.addValues(c)
	case c.Kind == changes.Topic && (c.Action == changes.Create || c.Action == changes.AutoCreate):
		in.created[c.TopicID] = true
		if in.names[c.TopicID] == c.Name && !isInternal(c.Name) && !in.restoresName(c.Name) {
			return "undo deletes no topic, because it may have records."
		}
	case c.Kind == changes.Topic && c.Action == changes.Delete:
		return in.addDeletion(c, t, replace)
	case in.deleted[c.TopicID] && (c.Action == changes.Restore || c.Action == changes.Rename): // an earlier undo
	case c.Action == changes.DeleteRecords:
		return "deleted records are not kept."
	default:
		return fmt.Sprintf("undo does not support it; odradek changes %d shows the previous values.", c.ID)
	}
	return ""
}

func (in *incident) addDeletion(c changes.Change, t *keptTopic, replace bool) (reason string) {
	repeated := in.deleted[c.TopicID]
	in.deleted[c.TopicID] = true
	switch {
	case repeated:
	case in.names[c.TopicID] == c.Name:
		if slices.ContainsFunc(in.kept, func(newer *keptTopic) bool { return newer.DisplacedBy == c.TopicID && newer.AwaitsAppend() }) {
			return "the topic is back, but lacks the newer records; to append them, run: odradek undo --topic " + c.Name + " --append"
		}
	case t == nil:
		return "it is not kept, and " + cmp.Or(internalState[c.Name], "its records") + " can't be restored."
	case in.restoresName(t.Name):
		return "an earlier topic gets its name; to restore it too, run: odradek undo --topic " + t.ID
	case !replace && (t.LiveAs != "" || slices.Contains(slices.Collect(maps.Values(in.names)), t.Name)):
		return "to give the topic its name back, add --replace."
	default:
		in.restores = append(in.restores, t)
	}
	return ""
}

func (in *incident) restoresName(name string) bool {
	return slices.ContainsFunc(in.restores, func(t *keptTopic) bool { return t.Name == name })
}

// addValues merges a change into the earlier ones of its resource. Each item then has the first old
// value and the last new one.
func (in *incident) addValues(c changes.Change) {
	c.Items = slices.DeleteFunc(c.Items, func(item changes.Item) bool { return in.created[item.TopicID] })
	at := slices.IndexFunc(in.values, func(v changes.Change) bool {
		return v.Kind == c.Kind && cmp.Or(v.TopicID, v.Name) == cmp.Or(c.TopicID, c.Name) && v.HasOffsets() == c.HasOffsets()
	})
	if at < 0 {
		in.values = append(in.values, c)
		return
	}
	merged := &in.values[at]
	merged.Omitted += c.Omitted
	for _, item := range c.Items {
		if i := slices.IndexFunc(merged.Items, func(old changes.Item) bool { return old.Key == item.Key && old.TopicID == item.TopicID }); i >= 0 {
			merged.Items[i].New = item.New
		} else {
			merged.Items = append(merged.Items, item)
		}
	}
}

// awaitsRestore reports whether the current values of a change are in a topic that is to be restored.
func (in *incident) awaitsRestore(c changes.Change) bool {
	return slices.ContainsFunc(in.restores, func(t *keptTopic) bool {
		return t.ID == c.TopicID || c.HasOffsets() && metadata.HoldsGroupState(t.Name) ||
			slices.ContainsFunc(c.Items, func(item changes.Item) bool { return item.TopicID == t.ID })
	})
}

// planPart returns a separate plan, which is empty if planning has failed.
func (u *undoer) planPart(ctx context.Context, subject string, makePlan func(*undoer) error) *undoer {
	part := u.newPart()
	err := u.retrier.Do(ctx, u.client, nil, func() error {
		part.plan = plan{}
		return makePlan(part)
	})
	if err != nil {
		part.plan = plan{Unreverted: []string{err.Error()}}
	}
	addAll(&u.Unreverted, subject, part.Unreverted)
	return part
}

func (u *undoer) addPart(ctx context.Context, subject string, makePlan func(*undoer) error) {
	part := u.planPart(ctx, subject, makePlan)
	addAll(&u.Steps, subject, part.Steps)
	addAll(&u.Notes, subject, part.Notes)
	addAll(&u.Conflicts, subject, part.Conflicts)
	if len(part.actions) > 0 {
		u.actions = append(u.actions, func(ctx context.Context) error { return u.executePart(ctx, subject, part) })
	}
}

func (u *undoer) executePart(ctx context.Context, subject string, part *undoer) error {
	planned := len(part.Unreverted)
	if err := part.runActions(ctx); err != nil {
		addf(&part.Unreverted, "%v", err)
	}
	addAll(&u.Unreverted, subject, part.Unreverted[planned:])
	u.Next = append(u.Next, part.Next...)
	return ctx.Err()
}

func addAll(to *[]string, subject string, lines []string) {
	for _, line := range lines {
		addf(to, "%s: %s", subject, line)
	}
}
