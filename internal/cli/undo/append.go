package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/topicinfo"
	"odradek/internal/base/passing"
	"odradek/internal/cli/cmdutil"
	"odradek/internal/cli/remote"
	"odradek/internal/protocol/changes"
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
			if err := u.planOneAppend(ctx, t); err != nil {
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
	addf(&u.Notes, "The records keep their keys, headers and timestamps. %s If this command is interrupted, repeating it appends records twice.", appendEffects)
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
	compacted  bool
	// copiers has one element for each partition of the source, once that has been inspected.
	copiers []*copier
	records int64
}

func (u *undoer) planOneAppend(ctx context.Context, t *keptTopic) error {
	// The source has the target's ACLs. If it could not be deleted, the command would fail at its end.
	err := topicinfo.Require(ctx, u.client, t.DisplacedFrom, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribeConfigs)
	if err != nil {
		return err
	}
	a := &appender{undoer: u, source: t}
	if err := a.checkTarget(ctx); err != nil {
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
	a.findMissingLogs(t)
	return a.addCall(ctx, changes.OpRestore, changes.Target{TopicID: t.ID, Name: t.Name})
}

// checkTarget reads the partitions and the settings of the topic that is appended to.
func (a *appender) checkTarget(ctx context.Context) error {
	topic := a.source.DisplacedFrom
	_, ends, err := a.bounds(ctx, topic)
	if err != nil {
		return err
	}
	a.partitions = len(ends)
	described, err := kadm.NewClient(a.client).DescribeTopicConfigs(ctx, topic)
	settings, missing := described.On(topic, nil)
	if err := cmp.Or(err, missing, settings.Err); err != nil {
		return fmt.Errorf("read the settings of %s: %w", topic, err)
	}
	for _, c := range settings.Configs {
		if limit, err := strconv.ParseInt(c.MaybeValue(), 10, 32); err == nil && c.Key == "max.message.bytes" {
			a.batchLimits.Store(topic, int32(limit))
		}
		if c.Key == "cleanup.policy" && c.MaybeValue() != "delete" {
			addf(&a.Conflicts, "%s is compacted. If a key was written after the replacement, compaction deletes that value in favour of the appended, older one. "+
				"Records without a key get an empty one, so only the last of them remains.", topic)
			a.compacted = true
		}
	}
	return nil
}

// inspectSource checks that all records can be appended, and sets a.copiers and a.records.
func (a *appender) inspectSource(ctx context.Context) error {
	from, to := a.source.currentName(), a.source.DisplacedFrom
	starts, ends, err := a.bounds(ctx, from)
	if err != nil {
		return err
	}
	var keys *keyPlacer
	if a.partitioner != "" || a.partitions != len(ends) && a.partitions > 1 {
		keys = &keyPlacer{appender: a}
	}
	var copiers []*copier
	var records int64
	for index := range int32(len(ends)) {
		c := &copier{
			client: a.client, from: from, to: to, index: index, next: starts[index].Offset, end: ends[index].Offset,
			partitions: a.partitions, keys: keys, needsKeys: a.compacted,
		}
		count, err := c.inspect(ctx, int(a.batchBytesMax(to)))
		if err != nil {
			return err
		}
		records, copiers = records+count, append(copiers, c)
	}
	if keys != nil && keys.evidence != "" {
		addf(&a.Notes, "Keys are assigned to the %d partitions of %s by %s: %s.", a.partitions, to, strings.Join(keys.candidates, " or "), keys.evidence)
	}
	a.copiers, a.records = copiers, records
	return nil
}

func (a *appender) copyAll(ctx context.Context) error {
	if a.copiers == nil {
		if err := a.retry(ctx, a.inspectSource); err != nil {
			return err
		}
	}
	for _, c := range a.copiers {
		for c.next < c.end {
			if err := a.retry(ctx, c.copyChunk); err != nil {
				return fmt.Errorf("append %s-%d from offset %d (repeating the command appends the earlier records again): %w", c.from, c.index, c.next, err)
			}
		}
	}
	return nil
}

// retry runs a step that reads the source, and restores the source whenever it is missing. A tool may
// also delete it halfway, and repeating the command would then append the earlier records again.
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
// Release 0.7.0 can't record that. The topic is then erased too, or it would seem to await one.
func (u *undoer) retireDisplaced(ctx context.Context, t *keptTopic) error {
	target := changes.Target{TopicID: t.ID}
	_, err := changes.CallAny[any](ctx, u.client, changes.OpAppended, target)
	unsupported := passing.IsRejection(err) && !errors.Is(err, kerr.TopicAuthorizationFailed)
	if err != nil && !unsupported && !isUnknownTopic(err) {
		return err
	}
	_, err = kadm.NewClient(u.client).DeleteTopic(ctx, t.currentName())
	if unsupported && (err == nil || isUnknownTopic(err)) {
		_, err = changes.CallAny[any](ctx, u.client, changes.OpErase, target)
	}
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
