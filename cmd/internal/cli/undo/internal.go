package undo

import (
	"context"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/cmd/internal/cli/cmdutil"
)

// internalState describes what each internal topic holds.
var internalState = map[string]string{
	metadata.GroupTopic:       "the groups and their offsets",
	metadata.ShareTopic:       "the progress of share groups",
	metadata.TransactionTopic: "the state of transactions (restart their producers, and run odradek transactions find-hanging)",
	metadata.SchemasTopic:     "the schemas",
}

func isInternal(topic string) bool { return internalState[topic] != "" }

// incidentMargin is how long before a topic's deletion that of an internal topic counts as related.
const incidentMargin = time.Minute

// findInternalDeletions reports the internal topics that were deleted along with the selected ones,
// the oldest of which is first, and that the plan does not restore.
func (u *undoer) findInternalDeletions(ctx context.Context, selector string, selected []*keptTopic) error {
	history, err := readHistory(ctx, u.client, changes.Query{Kinds: []changes.Kind{changes.Topic}, SinceMs: selected[0].DeletedMs - incidentMargin.Milliseconds()})
	deletions := slices.DeleteFunc(history.Changes, func(c changes.Change) bool {
		return c.Action != changes.Delete || !isInternal(c.Name) || findKept(selected, c.TopicID) != nil
	})
	if len(deletions) == 0 {
		return err
	}
	names, err := u.topicNames(ctx)
	if err != nil {
		return err
	}
	all, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	pattern, invalid := cmdutil.TopicPattern("topic", selector)
	for _, c := range deletions {
		lines := &u.Notes
		if c.Name == metadata.GroupTopic || invalid == nil && pattern.MatchString(c.Name) {
			lines = &u.Unreverted
		}
		switch {
		case names[c.TopicID] == c.Name:
		case findKept(all, c.TopicID) != nil:
			addf(lines, "%s was deleted too, with %s. To restore it, run: odradek undo --topic %s --replace", c.Name, internalState[c.Name], c.TopicID)
		default:
			addf(lines, "%s was deleted too, and can't be restored. It had %s.", c.Name, internalState[c.Name])
		}
	}
	return err
}

func findKept(topics []*keptTopic, id string) *keptTopic {
	if at := slices.IndexFunc(topics, func(t *keptTopic) bool { return t.ID == id }); at >= 0 {
		return topics[at]
	}
	return nil
}

// explainDisplacedState describes the effect of displacing a topic with records, if it is internal.
func (u *undoer) explainDisplacedState(topic string) {
	switch {
	case topic == metadata.SchemasTopic:
		addf(&u.Conflicts, "The newer %s is not empty. Its schemas would be unregistered, and their IDs may mean other schemas afterwards.", topic)
	case metadata.HoldsGroupState(topic):
		addf(&u.Notes, "All groups return to their state at the deletion of %s. Their members rejoin, and read later records again. Groups that are new since then lose their offsets. "+
			"Restart the Java consumers with group.protocol=consumer, which have stopped.", topic)
	}
}
