package undo

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/quote"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/cmd/internal/cli/remote"
)

// transactionQuiet is how long after its last write a transactional producer counts as running.
const transactionQuiet = 10 * time.Second

func (u *undoer) planReplace(ctx context.Context, topics []*keptTopic) error {
	var appendable []string
	named := map[string]bool{}
	for _, t := range topics { // the oldest first
		if named[t.Name] && !t.isInterim() {
			addf(&u.Conflicts, "%s was deleted more than once, and the topic that was deleted first would get the name. "+
				"To give it to the one that was deleted at %s, use --topic=%s instead.", t.Name, formatTime(t.DeletedMs), t.ID)
		}
		if named[t.Name] || t.isInterim() && u.topic != t.ID {
			if err := u.topicError(t, u.planInterim(ctx, t)); err != nil {
				return err
			}
			continue
		}
		named[t.Name] = true
		records, err := u.planOneReplace(ctx, t)
		if err := u.topicError(t, err); err != nil {
			return err
		}
		if records > 0 && acceptsAppend(t) {
			appendable = append(appendable, t.Name)
		}
	}
	if len(appendable) > 0 {
		addf(&u.Notes, "Where a group has no offset in a restored partition, it reads that partition from the start. "+
			"A group that has committed in neither topic follows its auto.offset.reset, so append only after it has rejoined.")
		addf(&u.Notes, "%s", appendAdvice(appendable))
	}
	u.checks = append(u.checks, func(ctx context.Context) error { return u.reviewDisplaced(ctx, topics) })
	return nil
}

// isInterim reports whether a topic had its name only while the topic that has it now was deleted.
func (t *keptTopic) isInterim() bool {
	return 0 < t.HolderDeletedMs && t.HolderDeletedMs <= t.DeletedMs
}

// displacedName returns the name under which a topic makes way for t, or for an older one of its name.
func (t *keptTopic) displacedName(id metadata.UUID) string {
	return kept.DisplacedName(t.DisplacedBase, id)
}

// planInterim restores a topic as a displaced one, because an older topic gets or has its name.
func (u *undoer) planInterim(ctx context.Context, t *keptTopic) error {
	if t.LiveAs != "" || !acceptsAppend(t) {
		addf(&u.Unreverted, "The topic %s that was deleted at %s (%s) is newer than the one that gets the name, and can't be appended to it.", t.Name, formatTime(t.DeletedMs), t.ID)
		return nil
	}
	id, err := metadata.ParseID(t.ID)
	if err != nil {
		return err
	}
	name := t.displacedName(id)
	if err := u.addCall(ctx, changes.OpRestore, changes.Target{TopicID: t.ID, Name: name}); err != nil {
		return err
	}
	u.expectOnline(t, name)
	addf(&u.Steps, "Restore the newer topic %s, deleted at %s, as %s, so that its records can be appended.", t.Name, formatTime(t.DeletedMs), name)
	return nil
}

// planOneReplace returns the number of records in the topic that would be displaced.
func (u *undoer) planOneReplace(ctx context.Context, t *keptTopic) (records int64, err error) {
	if err := u.addCall(ctx, changes.OpReplace, changes.Target{TopicID: t.ID, Name: t.Name}); err != nil {
		return 0, err
	}
	u.expectOnline(t, t.Name)
	if t.HolderDeletedMs > 0 {
		addf(&u.Conflicts, "An earlier undo has restored the topic that is named %s now. It would lose that name, with its partitions, settings and offsets.", t.Name)
	}
	if t.LiveAs == "" {
		addf(&u.Steps, "Restore topic %s, deleted at %s, with its records, its settings and its groups' offsets.", t.Name, formatTime(t.DeletedMs))
	} else {
		addf(&u.Steps, "Rename topic %s to %s, with its records, its settings and its groups' offsets.", t.LiveAs, t.Name)
		u.findTransactionalProducers(ctx, t.LiveAs)
	}
	resp, err := remote.Metadata(ctx, u.client, t.Name)
	if err != nil || len(resp.Topics) != 1 || resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return 0, err
	}
	displaced := t.displacedName(metadata.UUID(resp.Topics[0].TopicID))
	records, err = u.countRecords(ctx, t.Name)
	if err != nil {
		addf(&u.Conflicts, "The newer topic %s would be renamed to %s, but its records can't be counted: %v", t.Name, displaced, err)
		return 0, nil
	}
	addf(&u.Steps, "Rename the newer topic %s, which has %d records, to %s, or delete it if it is empty by then. Its consumer groups rejoin at their restored offsets.", t.Name, records, displaced)
	u.findTransactionalProducers(ctx, t.Name)
	if records > 0 {
		u.explainDisplacedState(t.Name)
	}
	return records, nil
}

// countRecords counts offsets, which include transaction markers and compacted records.
func (u *undoer) countRecords(ctx context.Context, topic string) (records int64, err error) {
	starts, ends, err := u.bounds(ctx, topic)
	for index, end := range ends {
		records += end.Offset - starts[index].Offset
	}
	return records, err
}

func (u *undoer) bounds(ctx context.Context, topic string) (starts, ends map[int32]kadm.ListedOffset, err error) {
	admin := kadm.NewClient(u.client)
	first, err := admin.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, first.Error()); err != nil {
		return nil, nil, err
	}
	last, err := admin.ListEndOffsets(ctx, topic)
	if err == nil && len(last[topic]) == 0 {
		err = kerr.UnknownTopicOrPartition
	}
	return first[topic], last[topic], cmp.Or(err, last.Error())
}

// findTransactionalProducers adds a conflict if a rename could abort a part of a transaction.
func (u *undoer) findTransactionalProducers(ctx context.Context, topic string) {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	described, err := kadm.NewClient(u.client).DescribeProducers(ctx, kadm.TopicsSet{topic: nil})
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	running := func(p kadm.DescribedProducer) bool {
		return p.CurrentTxnStartOffset >= 0 || p.CoordinatorEpoch >= 0 && time.Since(time.UnixMilli(p.LastTimestamp)) < transactionQuiet
	}
	const risk = "The records of a transaction that is open during the rename are aborted there, even if it commits."
	if slices.ContainsFunc(described.SortedProducers(), running) {
		addf(&u.Conflicts, "Transactional producers write to %s. Stop them, and wait %s. %s", topic, transactionQuiet, risk)
	} else if err != nil {
		addf(&u.Conflicts, "Listing the producers of %s failed: %v. %s", topic, err, risk)
	}
}

// reviewDisplaced deletes the displaced topics that are empty, and reports the others. Their sizes are
// final only now.
func (u *undoer) reviewDisplaced(ctx context.Context, restored []*keptTopic) error {
	all, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return err
	}
	u.Next = nil
	var appendable []string
	for _, t := range all {
		at := slices.IndexFunc(restored, func(r *keptTopic) bool { return r.Name == t.DisplacedFrom })
		if at >= 0 && t.LiveAs == "" && t.AwaitsAppend() {
			addf(&u.Next, "Topic %s may have records that were written to %s since its deletion. It has been deleted too, and is kept until %s.", t.Name, t.DisplacedFrom, formatTime(t.ExpiresMs))
			appendable = append(appendable, t.DisplacedFrom)
		}
		if at < 0 || t.LiveAs == "" || t.Appended {
			continue
		}
		if err := u.checkOnline(ctx, t.LiveAs); err != nil {
			return err
		}
		records, err := u.countRecords(ctx, t.LiveAs)
		if isUnknownTopic(err) { // a tool has just deleted it
			return remote.Reword(remote.ErrNoLeader, "topic "+t.LiveAs+" is being deleted")
		} else if err == nil && records == 0 {
			err = u.retireDisplaced(ctx, t)
		}
		if err != nil {
			return fmt.Errorf("topic %s is restored, but checking %s failed: %w", t.DisplacedFrom, t.LiveAs, err)
		}
		switch {
		case records == 0:
			continue
		case t.Mirror:
			addf(&u.Next, "%s", mirrorCopyAdvice(t))
			continue
		}
		addf(&u.Next, "Topic %s has the %d records that were written to %s since its deletion.", t.LiveAs, records, t.DisplacedFrom)
		if acceptsAppend(restored[at]) {
			appendable = append(appendable, t.DisplacedFrom)
		}
	}
	if len(appendable) > 0 {
		addf(&u.Next, "%s", appendAdvice(appendable))
	}
	return nil
}

func acceptsAppend(t *keptTopic) bool { return !t.Mirror && !isInternal(t.Name) }

func mirrorCopyAdvice(t *keptTopic) string {
	return fmt.Sprintf("Topic %s is a mirror's copy of the source's %s, so appending it would duplicate records. "+
		"Delete it once odradek mirror status shows that %[2]s has caught up without gaps.", t.LiveAs, t.DisplacedFrom)
}

func appendAdvice(topics []string) string {
	patterns := make([]string, len(topics))
	for i, name := range topics {
		patterns[i] = regexp.QuoteMeta(name)
	}
	slices.Sort(patterns)
	patterns = slices.Compact(patterns)
	return fmt.Sprintf("The newer records can be appended to the restored ones. %s To do that, run: odradek undo --topic %s --append", appendEffects, quote.Shell(strings.Join(patterns, "|")))
}
