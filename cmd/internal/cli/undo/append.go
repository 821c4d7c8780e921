package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/topicinfo"
)

const appendEffects = "They then follow any records that were written after the replacement, also those with the same key, and consumers that have read them get them again."

// planAppend plans copying displaced topics to those that have their names now.
func (u *undoer) planAppend(ctx context.Context) error {
	pattern, err := cmdutil.TopicPattern("topic", u.topic)
	if err != nil {
		return err
	}
	topics, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return err
	}
	slices.SortStableFunc(topics, func(a, b *keptTopic) int { return cmp.Compare(a.displacedMs(), b.displacedMs()) })
	for _, t := range topics {
		selected := t.ID == u.topic || t.currentName() == u.topic || pattern.MatchString(t.DisplacedFrom)
		switch {
		case !selected:
		case t.AwaitsAppend():
			if err := u.planOneAppend(ctx, t, topics); err != nil {
				return fmt.Errorf("append %s to %s: %w", t.currentName(), t.DisplacedFrom, err)
			}
		case t.LiveAs == "" || t.DisplacedFrom == "":
		case t.Mirror:
			return errors.New(mirrorCopyAdvice(t))
		case t.Appended:
			addf(&u.Steps, "Delete topic %s, whose records have been appended to %s.", t.LiveAs, t.DisplacedFrom)
			u.actions = append(u.actions, func(ctx context.Context) error { return u.retireDisplaced(ctx, t) })
		}
	}
	if len(u.actions) == 0 {
		return fmt.Errorf("there is nothing to append to %s: no topic that --replace has renamed still awaits that, or you may not see it. "+
			"If such a topic was deleted without an append, and has expired since, its records are lost; odradek changes shows its deletion", u.topic)
	}
	addf(&u.Notes, "The records keep their keys, headers and timestamps. %s If this command is interrupted, repeating it continues, and may append the last MiB twice.", appendEffects)
	return nil
}

// currentName returns the name that a topic has, or had at its deletion.
func (t *keptTopic) currentName() string { return cmp.Or(t.LiveAs, t.Name) }

func (t *keptTopic) displacedMs() int64 { return cmp.Or(t.DisplacedMs, t.DeletedMs) }

// appender appends one displaced topic.
type appender struct {
	*undoer
	source     *keptTopic
	partitions int // of the target
	rules      targetRules
	// claim is the last one that the controller has accepted or, before that, where the append starts.
	claim changes.Claim
	// copier is set once the source has been inspected.
	copier  *copier
	records int64
}

func (u *undoer) planOneAppend(ctx context.Context, t *keptTopic, all []*keptTopic) error {
	a := &appender{undoer: u, source: t}
	err := a.checkTarget(ctx, all)
	if err == nil {
		err = a.planClaim(ctx)
	}
	if err != nil {
		return err
	}
	if t.LiveAs == "" {
		err = a.planRestoreSource(ctx)
	} else {
		err = a.inspectSource(ctx)
		addf(&u.Steps, "Append the %d records of topic %s to %s. Once all are acknowledged, delete %[2]s.", a.records, t.LiveAs, t.DisplacedFrom)
	}
	u.actions = append(u.actions, a.copyAll, func(ctx context.Context) error { return u.retireDisplaced(ctx, t) })
	return err
}

// planRestoreSource plans restoring a source that was deleted before its records were appended.
func (a *appender) planRestoreSource(ctx context.Context) error {
	t := a.source
	addf(&a.Steps, "Restore topic %s, which was deleted at %s without a recorded append. Append its records to %s, and delete it again.", t.Name, formatTime(t.DeletedMs), t.DisplacedFrom)
	if t.DisplacedBy == "" && t.Claim == nil {
		addf(&a.Conflicts, "Release 0.7.0 has renamed or deleted %s, and does not record an append. If %s has its records already, this would duplicate them. "+
			"In that case, run this instead: odradek undo --topic %s --erase", t.Name, t.DisplacedFrom, t.Name)
	}
	a.findMissingLogs(t)
	return a.addCall(ctx, changes.OpRestore, changes.Target{TopicID: t.ID, Name: t.Name})
}

// checkTarget identifies the topic that is appended to, and reads its partitions and its settings.
func (a *appender) checkTarget(ctx context.Context, all []*keptTopic) error {
	name := a.source.DisplacedFrom
	resp, err := remote.Metadata(ctx, a.client, name)
	if err != nil || len(resp.Topics) != 1 {
		return cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	holder := resp.Topics[0]
	a.claim = changes.Claim{Owner: a.owner, TargetID: metadata.FormatID(holder.TopicID)}
	if holder.ErrorCode == 0 || holder.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		if err := a.checkIdentity(all); err != nil {
			return err
		}
	}
	// The source has the target's ACLs. If it could not be deleted, the command would fail at its end.
	err = topicinfo.Require(ctx, a.client, name, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribeConfigs)
	if err := cmp.Or(err, kerr.ErrorForCode(holder.ErrorCode)); err != nil {
		return err
	}
	a.partitions = len(holder.Partitions)
	if err := remote.CheckLeaders(name, holder.Partitions, -1); err != nil {
		return err
	}
	return a.readRules(ctx, holder.Partitions)
}

// checkIdentity checks that the name still belongs to the topic to which the source has ceded it, or to
// one that has displaced that topic in turn. all holds the kept and the renamed topics.
func (a *appender) checkIdentity(all []*keptTopic) error {
	name, id := a.source.DisplacedFrom, a.source.DisplacedBy
	var lost *keptTopic
	for range all {
		at := slices.IndexFunc(all, func(t *keptTopic) bool {
			if id == "" { // release 0.7.0 does not record it
				return t.Name == name && t.DisplacedFrom == "" && t.DeletedMs > a.source.displacedMs()
			}
			return t.ID == id
		})
		if at < 0 {
			break
		} else if all[at].DisplacedFrom == "" {
			lost = all[at]
			break
		}
		id = all[at].DisplacedBy
	}
	switch {
	case id == a.claim.TargetID:
	case lost != nil:
		selector := lost.Name
		if lost.LiveAs != "" {
			selector = lost.ID
		}
		return fmt.Errorf("the restored topic %s (%s) was deleted again at %s. First run odradek undo --topic=%s --replace, and then repeat this command, which appends the newer topics in their order",
			name, lost.ID, formatTime(lost.DeletedMs), selector)
	case id != "":
		addf(&a.Conflicts, "The restored topic %s (%s) was deleted again, and is no longer kept. The records would go to another topic of that name, after its newer ones.", name, id)
	}
	return nil
}

// inspectSource checks that all records can be appended, and sets a.copier and a.records. It also reads
// those that an earlier append has copied, so that both place the keys alike.
func (a *appender) inspectSource(ctx context.Context) error {
	from, to := a.source.currentName(), a.source.DisplacedFrom
	starts, ends, err := a.bounds(ctx, from)
	if err != nil {
		return err
	}
	keys := &keyPlacer{appender: a, sourcePartitions: len(ends), keys: map[string]*keyState{}}
	c := &copier{client: a.client, to: to, keys: keys, rules: &a.rules}
	var all, remaining []*reader
	for index := range int32(len(ends)) {
		whole := reader{client: a.client, topic: from, index: index, next: starts[index].Offset, end: ends[index].Offset, fetchBytes: mergeFetchBytes(len(ends))}
		rest := whole
		rest.next = max(rest.next, a.claim.Offset(int(index)))
		all, remaining, c.acknowledged = append(all, &whole), append(remaining, &rest), append(c.acknowledged, rest.next)
	}
	c.source = &merger{unread: remaining}
	records, err := c.inspect(ctx, &merger{unread: all})
	if err == nil {
		err = keys.decide(ctx)
	}
	if err == nil {
		a.copier, a.records = c, records
	}
	return err
}

// inspectRestoredSource inspects a source that could not be read for the plan.
func (a *appender) inspectRestoredSource(ctx context.Context) error {
	planned := len(a.Conflicts)
	if err := a.retry(ctx, a.inspectSource); err != nil {
		return err
	}
	for _, conflict := range a.Conflicts[planned:] {
		if !a.force {
			return fmt.Errorf("nothing of %s was appended because of a conflict: %s To proceed anyway, add --force", a.source.currentName(), conflict)
		}
		addf(&a.Next, "Conflict: %s", conflict)
	}
	return nil
}

func (a *appender) copyAll(ctx context.Context) error {
	if a.copier == nil {
		if err := a.inspectRestoredSource(ctx); err != nil {
			return err
		}
	}
	// The last step only renews the claim, which shows that no other append or target has interfered.
	for done := false; !done; {
		err := a.retry(ctx, func(ctx context.Context) error {
			err := a.copier.fill(ctx)
			if err == nil {
				err = a.renewClaim(ctx)
			}
			if done = len(a.copier.chunk) == 0; err != nil || done {
				return err
			}
			return a.copier.write(ctx)
		})
		if err != nil {
			a.releaseClaim(ctx)
			return fmt.Errorf("append %s: %w", a.source.currentName(), err)
		}
	}
	return nil
}

// retry runs a step that reads the source, and restores the source whenever it is missing. A tool may
// also delete it halfway.
func (a *appender) retry(ctx context.Context, step func(context.Context) error) error {
	restore := changes.Target{TopicID: a.source.ID, Name: a.source.currentName()}
	return a.retrier.Do(ctx, a.client, nil, func() error {
		err := step(ctx)
		if !isUnknownTopic(err) {
			return err
		}
		if _, err := changes.CallAny[any](ctx, a.client, changes.OpRestore, restore); err != nil {
			return fmt.Errorf("restore the deleted topic %s: %w", restore.Name, err)
		}
		return remote.Reword(remote.ErrNoLeader, err.Error())
	})
}

func isUnknownTopic(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID)
}

// retireDisplaced records that no record of a displaced topic awaits an append, and deletes the topic.
func (u *undoer) retireDisplaced(ctx context.Context, t *keptTopic) error {
	_, err := changes.CallAny[any](ctx, u.client, changes.OpAppended, changes.Target{TopicID: t.ID})
	if err != nil && !isUnknownTopic(err) {
		return err
	}
	_, err = kadm.NewClient(u.client).DeleteTopic(ctx, t.currentName())
	if isUnknownTopic(err) {
		return nil // a retry, or another tool has deleted it
	}
	return err
}

// producerOptions disables compression, because a topic's consumers may lack a codec that its own
// producers don't use.
func (u *undoer) producerOptions() []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytesFn(u.batchBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression())}
}

func (u *undoer) batchBytesMax(topic string) int32 {
	if limit, known := u.batchLimits.Load(topic); known {
		return limit.(int32)
	}
	return chunkBytes
}
