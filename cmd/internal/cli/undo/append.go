package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/topicinfo"
)

// planAppend plans copying displaced topics to those that have their names now.
func (u *undoer) planAppend(ctx context.Context) error {
	selects, err := selectDisplaced(u.topic)
	if err == nil {
		err = u.planPending(ctx, selects)
	}
	if err != nil || len(u.actions) > 0 {
		return err
	}
	topics, err := u.keptTopics(ctx, changes.KeptQuery{})
	if slices.ContainsFunc(topics, func(t *keptTopic) bool { return t.Appended && selects(t) }) {
		addf(&u.Steps, "The records that were written to %s while it was deleted have been appended already.", u.topic)
		return nil
	}
	return cmp.Or(err, fmt.Errorf("there is nothing to append to %s: no topic that --replace has renamed still awaits that, or you may not see it. "+
		"If such a topic was deleted without an append, and has expired since, its records are lost; odradek changes shows its deletion", u.topic))
}

// selectDisplaced returns a function that reports whether --topic names a displaced topic, or the one
// to which it has ceded its name.
func selectDisplaced(selector string) (func(*keptTopic) bool, error) {
	pattern, err := cmdutil.TopicPattern("topic", selector)
	return func(t *keptTopic) bool {
		return t.DisplacedFrom != "" && (t.ID == selector || t.DisplacedBy == selector || t.currentName() == selector || pattern.MatchString(t.DisplacedFrom))
	}, err
}

// planPending plans the appends that an earlier --replace has left undone.
func (u *undoer) planPending(ctx context.Context, selects func(*keptTopic) bool) error {
	appenders, err := u.planSources(ctx, selects)
	if err != nil {
		return err
	}
	planned := map[string]bool{}
	for _, a := range appenders {
		if name := a.source.DisplacedFrom; !planned[name] {
			planned[name] = true
			if err := (&heldAppend{undoer: u, name: name, selects: selects}).addToPlan(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// planSources returns an appender for each selected topic that awaits an append, the oldest first. The
// plan's actions only restore those that are deleted, and delete those that have been appended.
func (u *undoer) planSources(ctx context.Context, selects func(*keptTopic) bool) (appenders []*appender, err error) {
	topics, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(topics, func(a, b *keptTopic) int { return cmp.Compare(a.displacedMs(), b.displacedMs()) })
	laterKeys := map[string]keySet{}
	for i, t := range topics {
		switch {
		case !selects(t):
		case t.AwaitsAppend():
			a := &appender{undoer: u, source: t, laterKeys: laterKeys[t.DisplacedFrom]}
			a.older = slices.DeleteFunc(slices.Clone(topics[:i]), func(other *keptTopic) bool { return !other.precedes(t) })
			if err := a.planOne(ctx, topics); err != nil {
				return nil, fmt.Errorf("append %s to %s: %w", t.currentName(), t.DisplacedFrom, err)
			}
			appenders, laterKeys[t.DisplacedFrom] = append(appenders, a), a.laterKeys
		case t.LiveAs == "":
		case t.Mirror:
			return nil, errors.New(mirrorCopyAdvice(t))
		case t.Appended && !slices.ContainsFunc(topics[i:], t.precedes):
			addf(&u.Steps, "Delete topic %s, whose records have been appended to %s.", t.LiveAs, t.DisplacedFrom)
			u.actions = append(u.actions, func(ctx context.Context) error { return u.retireDisplaced(ctx, t) })
		}
	}
	return appenders, nil
}

// precedes reports whether a topic that was displaced earlier is part of the same undo as a source that
// awaits its append. That source may then have retries of its records.
func (t *keptTopic) precedes(source *keptTopic) bool {
	current := t.AwaitsAppend() || t.Appended && (t.LiveAs != "" || t.DeletedMs > source.displacedMs())
	return current && source.AwaitsAppend() && t.DisplacedFrom == source.DisplacedFrom
}

// currentName returns the name that a topic has, or had at its deletion.
func (t *keptTopic) currentName() string { return cmp.Or(t.LiveAs, t.Name) }

func (t *keptTopic) displacedMs() int64 { return cmp.Or(t.DisplacedMs, t.DeletedMs) }

// appender appends one displaced topic.
type appender struct {
	*undoer
	source *keptTopic
	// older holds the sources that precede this one, also if they have been appended.
	older  []*keptTopic
	target targetRules
	// claim is the last one that the controller has accepted or, before that, where the append starts.
	claim changes.Claim
	// laterKeys holds the keys that producers have written to the target since its restore. The first
	// source of a target finds them.
	laterKeys keySet
	// held is set if the target's producers wait for this append.
	held bool
	// retries is nil while the target is deleted.
	retries *retryFilter
	// copier is set once the source has been inspected.
	copier *copier
	// records and bytes measure what remains to be copied.
	records, bytes int64
}

// planOne checks the append. all holds the kept and the renamed topics.
func (a *appender) planOne(ctx context.Context, all []*keptTopic) error {
	err := a.checkTarget(ctx, all)
	if err == nil {
		err = a.planClaim(ctx)
	}
	if err == nil {
		a.held, err = a.isHeld(ctx, a.source.DisplacedFrom)
	}
	switch t := a.source; {
	case err != nil:
	case t.LiveAs == "":
		a.laterKeys = keySet{} // They are checked once all sources exist.
		err = a.planRestoreSource(ctx)
	default:
		err = a.inspectSource(ctx, all)
		addf(&a.Steps, "Append the %d records of topic %s to %s. Once all are acknowledged, delete %[2]s.", a.records, t.LiveAs, t.DisplacedFrom)
	}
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
	err := a.addCall(ctx, changes.OpRestore, changes.Target{TopicID: t.ID, Name: t.Name})
	a.actions = append(a.actions, func(ctx context.Context) error { return a.checkOnline(ctx, t.Name) })
	return err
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
	err = topicinfo.Require(ctx, a.client, name, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete)
	if err := cmp.Or(err, kerr.ErrorForCode(holder.ErrorCode)); err != nil {
		return err
	}
	if err := remote.CheckLeaders(name, holder.Partitions, -1); err != nil {
		return err
	}
	if a.target, err = a.describeTarget(ctx, a.claim.TargetID, name); err != nil {
		return err
	}
	a.batchLimits.Store(name, int32(a.target.batchBytesMax()))
	return a.target.checkWritable(name, holder.Partitions)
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
func (a *appender) inspectSource(ctx context.Context, all []*keptTopic) error {
	from := a.source.currentName()
	if err := a.checkOnline(ctx, from); err != nil {
		return err
	}
	starts, ends, err := a.bounds(ctx, from)
	if err != nil {
		return err
	}
	if a.retries, err = a.newRetryFilter(ctx); err != nil {
		return err
	}
	c, whole := a.newCopier(starts, ends)
	if a.laterKeys == nil {
		if a.laterKeys, err = a.findLaterKeys(ctx, c, all); err != nil {
			return err
		}
	}
	if err := a.inspect(ctx, c, whole); err != nil {
		return err
	}
	a.copier = c
	return c.keys.decide(ctx)
}

// newCopier returns a copier that continues at a.claim, and a merger of the whole source.
func (a *appender) newCopier(starts, ends map[int32]kadm.ListedOffset) (*copier, *merger) {
	keys := &keyPlacer{appender: a, partitions: a.target.Partitions, sourcePartitions: len(ends), keys: map[string]*keyState{}}
	c := &copier{undoer: a.undoer, to: a.source.DisplacedFrom, keys: keys, target: &a.target, source: &merger{}}
	whole := &merger{}
	for index := range int32(len(ends)) {
		all := reader{client: a.client, topic: a.source.currentName(), index: index, next: starts[index].Offset, end: ends[index].Offset, fetchBytes: mergeFetchBytes(len(ends))}
		if a.retries != nil {
			all.skips, all.omitted = a.retries.isRetry, a.retries.resent
		}
		rest := all
		rest.next = max(rest.next, a.claim.Offset(int(index)))
		whole.unread, c.source.unread, c.acknowledged = append(whole.unread, &all), append(c.source.unread, &rest), append(c.acknowledged, rest.next)
	}
	return c, whole
}

// inspect shows all records to c.keys, and counts those that remain to be copied. It fails if the target
// would reject one, and adds the conflicts that do not depend on the keys' partitions.
func (a *appender) inspect(ctx context.Context, c *copier, whole *merger) error {
	var overtaken []byte
	keyless := false
	for {
		r, err := whole.next(ctx)
		if err != nil {
			return err
		} else if r == nil {
			break
		}
		if c.keys.observe(r); r.Offset < c.acknowledged[r.Partition] {
			continue
		}
		if problem, setting := a.target.check(r, time.Now()); problem != "" {
			return rejection(fmt.Sprintf("the record at offset %d of partition %d is %s; first run: odradek config alter --topic %s --add-config %s",
				r.Offset, r.Partition, problem, c.to, setting))
		}
		if overtaken == nil && a.laterKeys.contains(r.Key) {
			overtaken = r.Key
		}
		a.records, a.bytes, keyless = a.records+1, a.bytes+batchBytes(r), keyless || r.Key == nil
	}
	if overtaken != nil {
		a.addRecordConflict("Keys of %s, such as %.60q, have been written to %s since its restore. Their appended records would follow those newer ones, and compaction would keep the older value.",
			a.source.currentName(), overtaken, c.to)
	}
	if keyless && a.target.Compacted {
		a.addRecordConflict("%s is compacted. Records without a key get an empty one, so only the last of them remains.", c.to)
	}
	if a.records > 0 {
		for _, key := range a.target.Validations {
			a.addRecordConflict("%s validates schemas, which can't be checked in advance, so the append would stop at a record without a registered schema. "+
				"To admit all records, first run: odradek config alter --topic %[1]s --add-config %s=false", c.to, key)
		}
	}
	return c.keys.checkSource()
}

// addRecordConflict adds a conflict about the source's records. While producers wait for the append, refusing
// would make their records fail too. So the append then proceeds, and the undo fails at its end.
func (a *appender) addRecordConflict(format string, args ...any) {
	if a.held && !a.force {
		addf(&a.Unreverted, format, args...)
	} else {
		addf(&a.Conflicts, format, args...)
	}
}

// rejection is the error for a record that the target would reject.
type rejection string

func (r rejection) Error() string { return string(r) }

func (a *appender) copyAll(ctx context.Context) error {
	// The last step only renews the claim and the hold, which shows that nothing has interfered.
	for done := false; !done; {
		err := a.retry(ctx, func(ctx context.Context) error {
			err := a.copier.prepare(ctx)
			if err == nil {
				err = a.renewClaim(ctx)
			}
			if err == nil {
				err = a.changeHold(ctx, a.copier.to, changes.HoldRenew)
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

func (u *undoer) markAppended(ctx context.Context, t *keptTopic) error {
	_, err := changes.CallAny[any](ctx, u.client, changes.OpAppended, changes.Target{TopicID: t.ID})
	if isUnknownTopic(err) {
		return nil
	}
	return err
}

// retireDisplaced records that no record of a displaced topic awaits an append, and deletes the topic.
func (u *undoer) retireDisplaced(ctx context.Context, t *keptTopic) error {
	if err := u.markAppended(ctx, t); err != nil {
		return err
	}
	_, err := kadm.NewClient(u.client).DeleteTopic(ctx, t.currentName())
	if isUnknownTopic(err) {
		return nil // a retry, or another tool has deleted it
	}
	return err
}
