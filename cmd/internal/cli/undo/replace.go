package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/topicinfo"
)

func (u *undoer) planReplace(ctx context.Context, topics []*keptTopic) error {
	all, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return err
	}
	planned := map[string]bool{}
	for _, t := range topics {
		if planned[t.Name] {
			continue
		}
		planned[t.Name] = true
		namesakes := slices.DeleteFunc(slices.Clone(topics), func(other *keptTopic) bool { return other.Name != t.Name })
		pending := slices.ContainsFunc(all, func(other *keptTopic) bool { return other.DisplacedFrom == t.Name && other.AwaitsAppend() })
		if err := u.topicError(t, u.planName(ctx, namesakes, pending)); err != nil {
			return err
		}
	}
	u.checks = append(u.checks, func(ctx context.Context) error { return u.reviewDisplaced(ctx, topics) })
	return nil
}

// planName gives a name back to the oldest of the topics that were deleted under it, and appends the
// records of all later ones. pending is set if an earlier undo has left such records.
func (u *undoer) planName(ctx context.Context, topics []*keptTopic, pending bool) error {
	t, exchange := topics[0], u.newPart()
	held := &heldAppend{undoer: u, name: t.Name, selects: (*keptTopic).AwaitsAppend, exchange: exchange}
	interims := topics
	if !t.isInterim() || u.topic == t.ID {
		interims = topics[1:]
		appends, err := exchange.planOneReplace(ctx, t, held)
		if err != nil {
			return err
		}
		pending = pending && acceptsAppend(t) || appends
	}
	for _, interim := range interims {
		if !interim.isInterim() && u.since == "" {
			addf(&exchange.Conflicts, "%s was deleted more than once, and the topic that was deleted first would get the name. "+
				"To give it to the one that was deleted at %s, use --topic=%s instead.", t.Name, formatTime(interim.DeletedMs), interim.ID)
		}
		if interim.LiveAs != "" || !acceptsAppend(interim) || !acceptsAppend(t) {
			addf(&u.Unreverted, "The topic %s that was deleted at %s (%s) is newer than the one that gets the name, and can't be appended to it.", t.Name, formatTime(interim.DeletedMs), interim.ID)
		} else if err := exchange.planInterim(ctx, interim); err != nil {
			return err
		} else {
			pending = true
			if t != interim && t.LiveAs == "" {
				exchange.checkPartitionCount(t.Name, len(interim.Partitions), len(t.Partitions))
			}
		}
	}
	if pending {
		if err := topicinfo.Require(ctx, u.client, t.Name, kmsg.ACLOperationWrite); err != nil && !isUnknownTopic(err) {
			return err
		}
		addf(&exchange.Notes, "Where a group has no offset in a restored partition, it reads that partition from the start. A group that has committed in neither topic follows its auto.offset.reset.")
		addf(&exchange.Steps, "Append the records that were written to %s since its deletion, and delete the renamed topics. Consumers that have read those records get them again.", t.Name)
		if err := held.addToPlan(ctx); err != nil {
			return err
		}
	} else {
		u.actions, u.checks = append(u.actions, exchange.actions...), append(u.checks, exchange.checks...)
	}
	u.Steps, u.Notes, u.Conflicts = append(u.Steps, exchange.Steps...), append(u.Notes, exchange.Notes...), append(u.Conflicts, exchange.Conflicts...)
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

// planOneReplace gives a topic its name back, and reports whether it displaces one that can be appended.
func (u *undoer) planOneReplace(ctx context.Context, t *keptTopic, held *heldAppend) (appends bool, err error) {
	resp, err := remote.Metadata(ctx, u.client, t.Name)
	if err != nil || len(resp.Topics) != 1 {
		return false, cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	newer, op := resp.Topics[0], changes.OpReplace
	free := newer.ErrorCode == kerr.UnknownTopicOrPartition.Code
	if free && t.LiveAs == "" && acceptsAppend(t) {
		op = changes.OpRestore // It fails if a producer, which would not be held, takes the name first.
	}
	if err := u.addCall(ctx, op, changes.Target{TopicID: t.ID, Name: t.Name}); err != nil {
		return false, err
	}
	u.checks = append(u.checks, func(ctx context.Context) error { return u.checkReplaced(ctx, t) })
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
	if free {
		return false, nil
	}
	displaced := t.displacedName(metadata.UUID(newer.TopicID))
	records, err := u.countRecords(ctx, t.Name)
	if err != nil {
		addf(&u.Conflicts, "The newer topic %s would be renamed to %s, but its records can't be counted: %v", t.Name, displaced, err)
		return acceptsAppend(t), nil
	}
	addf(&u.Steps, "Rename the newer topic %s, which has %d records, to %s. Its consumer groups rejoin at their restored offsets.", t.Name, records, displaced)
	u.findTransactionalProducers(ctx, t.Name)
	if records > 0 {
		u.explainDisplacedState(t.Name)
	}
	if !acceptsAppend(t) {
		return false, nil
	}
	if described, err := u.describeTarget(ctx, metadata.FormatID(newer.TopicID), t.Name); err != nil || described.Mirror {
		return false, err
	}
	held.prepare = func(ctx context.Context) error { return u.drain(ctx, t) }
	return true, u.previewAppend(ctx, t)
}

// previewAppend checks the records of the newer topic while it still has the name. Only their partitions
// can't be decided yet, because that needs the keys of the deleted topic.
func (u *undoer) previewAppend(ctx context.Context, t *keptTopic) (err error) {
	a := &appender{undoer: u, source: &keptTopic{KeptTopic: changes.KeptTopic{LiveAs: t.Name, DisplacedFrom: t.Name}}}
	if a.target, err = u.describeTarget(ctx, t.ID, t.Name); err != nil {
		return err
	}
	starts, _, err := u.bounds(ctx, t.Name)
	if err != nil {
		return err
	}
	stable, err := kadm.NewClient(u.client).ListCommittedOffsets(ctx, t.Name) // an open transaction would block the read
	if err := cmp.Or(err, stable.Error()); err != nil {
		return err
	}
	c, whole := a.newCopier(starts, stable[t.Name])
	if err := a.inspect(ctx, c, whole); errors.As(err, new(rejection)) {
		addf(&u.Conflicts, "The append would stop, because %v. That is possible only after the restore. Add --force, and when the command has stopped, change the setting and repeat it.", err)
	} else if err != nil {
		return err
	}
	u.checkPartitionCount(t.Name, c.keys.sourcePartitions, a.target.Partitions)
	return u.checkProducers(ctx, t.Name, a.records > heldRecordsMax || a.bytes > heldBytesMax)
}

// checkReplaced returns a transient error until no broker lists a topic as lacking its name. Before
// that, the name may stand for the newer topic.
func (u *undoer) checkReplaced(ctx context.Context, t *keptTopic) error {
	all, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if findKept(all, t.ID) != nil {
		return remote.Reword(remote.ErrNoLeader, "not all nodes report that topic "+t.Name+" is restored")
	}
	return err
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

// reviewDisplaced deletes the displaced topics that could not be appended if they are empty, and reports
// the others. Their sizes are final only now.
func (u *undoer) reviewDisplaced(ctx context.Context, restored []*keptTopic) error {
	all, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return err
	}
	var next, unreverted []string
	for _, t := range all {
		if t.LiveAs == "" || t.Appended || !slices.ContainsFunc(restored, func(r *keptTopic) bool { return r.Name == t.DisplacedFrom }) {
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
		const has = "Topic %s has the %d records that were written to %s since its deletion."
		switch {
		case records == 0:
		case t.Mirror:
			addf(&next, "%s", mirrorCopyAdvice(t))
		case t.AwaitsAppend():
			addf(&unreverted, has+" To append them, run: odradek undo --topic %[1]s --append", t.LiveAs, records, t.DisplacedFrom)
		default:
			addf(&next, has, t.LiveAs, records, t.DisplacedFrom)
		}
	}
	u.Next, u.Unreverted = append(u.Next, next...), append(u.Unreverted, unreverted...)
	return nil
}

func acceptsAppend(t *keptTopic) bool { return !t.Mirror && !isInternal(t.Name) }

func mirrorCopyAdvice(t *keptTopic) string {
	return fmt.Sprintf("Topic %s is a mirror's copy of the source's %s, so appending it would duplicate records. "+
		"Delete it once odradek mirror status shows that %[2]s has caught up without gaps.", t.LiveAs, t.DisplacedFrom)
}
