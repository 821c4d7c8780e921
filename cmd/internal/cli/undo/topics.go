package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/permission"
	"odradek/broker/protocol/topicname"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// keptTopic is a deleted topic as all running brokers describe it.
type keptTopic struct {
	changes.KeptTopic
	// Missing lists the partitions of which no running candidate has a log.
	Missing []int32 `json:"missing"`
}

func (u *undoer) keptTopics(ctx context.Context, q changes.KeptQuery) ([]*keptTopic, error) {
	byNode, err := changes.CallAll[[]changes.KeptTopic](ctx, u.client, changes.OpKept, q)
	byID := map[string]*keptTopic{}
	for node, topics := range byNode {
		for _, t := range topics {
			if byID[t.ID] == nil {
				byID[t.ID] = &keptTopic{KeptTopic: t}
				for index := range t.Partitions {
					byID[t.ID].Missing = append(byID[t.ID].Missing, int32(index))
				}
			}
			byID[t.ID].Appended = byID[t.ID].Appended || t.Appended // a broker may lag
			byID[t.ID].DisplacedBy = cmp.Or(byID[t.ID].DisplacedBy, t.DisplacedBy)
			if known := byID[t.ID].Claim; known == nil || t.Claim != nil && t.Claim.RenewedMs > known.RenewedMs {
				byID[t.ID].Claim = t.Claim
			}
			byID[t.ID].Missing = slices.DeleteFunc(byID[t.ID].Missing, func(index int32) bool {
				return int(index) < len(t.Partitions) && t.Partitions[index].Local && slices.Contains(t.Partitions[index].Candidates, node)
			})
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *keptTopic) int {
		return cmp.Or(cmp.Compare(a.DeletedMs, b.DeletedMs), cmp.Compare(a.Name, b.Name))
	}), err
}

func (u *undoer) listKept(ctx context.Context, out io.Writer) error {
	topics, err := u.keptTopics(ctx, changes.KeptQuery{})
	if err != nil {
		return err
	}
	if u.output == "json" {
		return json.NewEncoder(out).Encode(append([]*keptTopic{}, topics...))
	}
	return printKept(out, topics)
}

func printKept(out io.Writer, topics []*keptTopic) error {
	table := cmdutil.NewTable(out, "DELETED-TOPIC", "TOPIC-ID", "DELETED", "KEPT-UNTIL", "PARTITIONS-AVAILABLE")
	for _, t := range topics {
		table.Row(t.Name, t.ID, formatTime(t.DeletedMs), formatTime(t.ExpiresMs), fmt.Sprintf("%d of %d", len(t.Partitions)-len(t.Missing), len(t.Partitions)))
	}
	return table.Flush()
}

// selectKept returns the topics with an ID or a name or, if there are none, those that match it as a
// regular expression.
func (u *undoer) selectKept(ctx context.Context, selector string) ([]*keptTopic, error) {
	topics, err := u.keptTopics(ctx, changes.KeptQuery{Live: u.replace})
	if err != nil {
		return nil, err
	}
	// A topic that has long been in use under another name is only renamed if its ID is given.
	topics = slices.DeleteFunc(topics, func(t *keptTopic) bool {
		return t.LiveAs != "" && (t.DisplacedFrom != "" || t.ID != selector && !t.AwaitsReplace(time.Now()))
	})
	matches := func(t *keptTopic) bool { return t.ID == selector || t.Name == selector }
	if !slices.ContainsFunc(topics, matches) {
		pattern, err := cmdutil.TopicPattern("topic", selector)
		if err != nil {
			return nil, err
		}
		matches = func(t *keptTopic) bool { return pattern.MatchString(t.Name) && (u.erase || t.DisplacedFrom == "") }
	}
	if topics = slices.DeleteFunc(topics, func(t *keptTopic) bool { return !matches(t) }); len(topics) == 0 {
		return nil, notKept(fmt.Sprintf("no deleted topic %s is kept: it has expired, was erased or restored, or you lack Describe on it. "+
			"If it was restored under another name, --replace needs Read and Delete on that name. "+
			"odradek restore reads a tiered topic from the object store. To revert a setting, pass its ID from odradek changes", selector))
	}
	return topics, nil
}

// notKept is the error for a selector that matches no topic.
type notKept string

func (n notKept) Error() string { return string(n) }

// planResumption plans the appends of an interrupted --replace, whose topics have their names back. It
// leaves out the names of the topics in restoring.
func (u *undoer) planResumption(ctx context.Context, selector string, restoring []*keptTopic) error {
	selects, err := selectDisplaced(selector)
	if err != nil {
		return err
	}
	return u.planPending(ctx, func(t *keptTopic) bool {
		return selects(t) && !t.Mirror && !slices.ContainsFunc(restoring, func(r *keptTopic) bool { return r.Name == t.DisplacedFrom || r.ID == t.ID })
	})
}

// finishedWithin is for how long after a restore a repeated --replace counts as a repetition.
const finishedWithin = time.Hour

// planFinished plans nothing if the selector names a topic that has recently got its name back, and still
// has it. Otherwise it returns missing.
func (u *undoer) planFinished(ctx context.Context, selector string, missing error) error {
	pattern, err := cmdutil.TopicPattern("topic", selector)
	if err != nil {
		return err
	}
	history, err := changes.Read(ctx, u.client, changes.Query{Kinds: []changes.Kind{changes.Topic}, SinceMs: time.Now().Add(-finishedWithin).UnixMilli()})
	if err != nil {
		return err
	}
	names, err := u.topicNames(ctx)
	if err != nil {
		return err
	}
	var restored []string
	for _, c := range history.Changes {
		named := c.Action == changes.Restore || c.Action == changes.Rename
		if named && names[c.TopicID] == c.Name && (c.TopicID == selector || pattern.MatchString(c.Name)) {
			restored = append(restored, c.Name)
		}
	}
	if len(restored) == 0 {
		return missing
	}
	addf(&u.Steps, "Nothing is left to do: an earlier undo has restored %s.", strings.Join(slices.Compact(slices.Sorted(slices.Values(restored))), ", "))
	return nil
}

func (u *undoer) planTopics(ctx context.Context, selector string) error {
	topics, err := u.selectKept(ctx, selector)
	if u.replace && (err == nil || errors.As(err, new(notKept))) {
		if err := u.planResumption(ctx, selector, topics); err != nil || len(topics) == 0 && len(u.actions) > 0 {
			return err
		}
		if len(topics) == 0 {
			return u.planFinished(ctx, selector, err)
		}
	}
	if err != nil {
		return err
	}
	if !u.erase {
		if err := u.findInternalDeletions(ctx, selector, topics); err != nil {
			return err
		}
	}
	return u.planKept(ctx, topics)
}

func (u *undoer) planKept(ctx context.Context, topics []*keptTopic) error {
	planOne, names := u.planErase, map[string]bool{}
	if !u.erase {
		for _, t := range topics {
			names[t.Name] = true
		}
		if len(names) < len(topics) && !u.replace || u.as != "" && len(topics) > 1 {
			var table strings.Builder
			_ = printKept(&table, topics) // a Builder does not fail
			return fmt.Errorf("several deleted topics match; choose one with --topic TOPIC-ID:\n%s", strings.TrimSpace(table.String()))
		}
		planOne = u.planRestore
		u.findOpenTransactions(ctx, topics)
	}
	if u.replace {
		return u.planReplace(ctx, topics)
	}
	for _, t := range topics {
		if err := u.topicError(t, planOne(ctx, t)); err != nil {
			return err
		}
	}
	return nil
}

// topicError returns the error, if any, with which a topic fails the entire plan. An incident
// continues without a topic that the cluster has rejected.
func (u *undoer) topicError(t *keptTopic, err error) error {
	switch {
	case err == nil:
	case u.since != "" && errors.As(err, new(*kerr.Error)) && !kerr.IsRetriable(err):
		addf(&u.Unreverted, "%s: %v", t.Name, err)
	default:
		return fmt.Errorf("topic %s: %w", t.Name, err)
	}
	return nil
}

// addCall validates a call, and adds it to the plan.
func (u *undoer) addCall(ctx context.Context, op backuprpc.Operation, target changes.Target) error {
	validation := target
	validation.ValidateOnly = true
	if _, err := changes.CallAny[any](ctx, u.client, op, validation); err != nil {
		return err
	}
	u.actions = append(u.actions, func(ctx context.Context) error {
		_, err := changes.CallAny[any](ctx, u.client, op, target)
		return err
	})
	return nil
}

func (u *undoer) planErase(ctx context.Context, t *keptTopic) error {
	addf(&u.Steps, "Erase topic %s (%s), deleted at %s. Running nodes delete its files within seconds, and others when they start.", t.Name, t.ID, formatTime(t.DeletedMs))
	if t.Tiered {
		addf(&u.Notes, "The objects of %s stay in the object store for remote.log.deleted.topic.retention.ms.", t.Name)
	}
	return u.addCall(ctx, changes.OpErase, changes.Target{TopicID: t.ID})
}

func (u *undoer) planRestore(ctx context.Context, t *keptTopic) error {
	const namesMax = 20
	name := cmp.Or(u.as, t.Name)
	for n := 1; ; n++ {
		err := u.addCall(ctx, changes.OpRestore, changes.Target{TopicID: t.ID, Name: name})
		if n == 1 && u.as == "" && errors.Is(err, kerr.TopicAuthorizationFailed) && u.exists(ctx, name) {
			err = kerr.TopicAlreadyExists // a name that is taken needs no permission Create
		}
		if err == nil {
			break
		} else if u.as != "" || n == namesMax || !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		} else if metadata.HoldsGroupState(t.Name) {
			addf(&u.Unreverted, "The cluster has created %s again, without the groups' offsets. To restore them, run: odradek undo --topic %s --replace", t.Name, t.ID)
			return nil
		}
		suffix := strings.TrimSuffix(fmt.Sprint("-restored-", n), "-1")
		name = t.Name[:min(len(t.Name), topicname.BytesMax-len(suffix))] + suffix
	}
	addf(&u.Steps, "Restore topic %s, deleted at %s, as %s with its records, its settings and its groups' offsets.", t.Name, formatTime(t.DeletedMs), name)
	if name != t.Name {
		addf(&u.Notes, "The ACLs and schema subjects of the name %s will apply to it.", name)
		if err := u.require(ctx, permission.OnTopic(name, permission.Describe)...); err != nil { // to wait for it
			return err
		}
		if err := u.findNewAccess(ctx, cmp.Or(t.DisplacedFrom, t.Name), name); err != nil {
			return err
		}
		if t.Mirror {
			addf(&u.Notes, "%s will not be a mirror topic.", name)
		}
	}
	if name != t.Name && u.as == "" {
		addf(&u.Notes, "Another topic is named %s now. To get that name back and keep the records of both, run this instead or afterwards: odradek undo --topic %s --replace", t.Name, t.ID)
	}
	u.expectOnline(t, name)
	return nil
}

func (u *undoer) exists(ctx context.Context, topic string) bool {
	resp, err := remote.Metadata(ctx, u.client, topic)
	return err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == 0
}

// expectOnline makes the plan wait for the partitions of a restored topic.
func (u *undoer) expectOnline(t *keptTopic, name string) {
	u.findMissingLogs(t)
	u.checks = append(u.checks, func(ctx context.Context) error { return u.checkOnline(ctx, name) })
}

func (u *undoer) findMissingLogs(t *keptTopic) {
	if len(t.Missing) > 0 {
		addf(&u.Conflicts, "No running node is known to have all records of %s in partitions %s: their nodes are down, or have erased them for disk space. "+
			"These partitions would stay offline until such a node returns, or you elect a leader uncleanly.", t.Name, cmdutil.JoinIDs(t.Missing))
	}
}

// checkOnline returns a transient error until all partitions of a restored topic can be read.
func (u *undoer) checkOnline(ctx context.Context, name string) error {
	hasLeaders := func(ctx context.Context, broker kmsg.Requestor) (bool, error) {
		resp, err := remote.Metadata(ctx, broker, name)
		return err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == 0 && remote.CheckLeaders(name, resp.Topics[0].Partitions, -1) == nil, err
	}
	if ok, _ := hasLeaders(ctx, u.client); ok {
		u.retrier.AwaitPropagation(ctx, u.client, hasLeaders)
		if ends, err := kadm.NewClient(u.client).ListEndOffsets(ctx, name); err == nil && ends.Error() == nil {
			return nil
		}
	}
	return remote.Reword(remote.ErrNoLeader, "topic "+name+" exists again, but not all of its partitions are online yet; odradek doctor shows why")
}

// findOpenTransactions adds a conflict for each transaction from before a deletion that may still
// commit, because the restore would abort its records.
func (u *undoer) findOpenTransactions(ctx context.Context, topics []*keptTopic) {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	listed, failure := remote.ListTransactions(ctx, u.client, -1, nil)
	for _, each := range listed {
		if each.State != "Ongoing" && each.State != "PrepareCommit" {
			continue
		}
		txn, err := remote.DescribeTransaction(ctx, u.client, each.TxnID)
		failure = cmp.Or(failure, err)
		for _, t := range topics {
			if t.LiveAs == "" && len(txn.Topics[t.Name]) > 0 && txn.StartTimestamp <= t.DeletedMs {
				addf(&u.Conflicts, "Transaction %s is still open, until %s at the latest. Wait for it, or its records in %s are aborted even if it commits.",
					changes.Printable(each.TxnID), formatTime(txn.StartTimestamp+int64(txn.TimeoutMillis)), t.Name)
			}
		}
	}
	if failure != nil {
		addf(&u.Conflicts, "The records of transactions that are still open would be aborted. Listing them failed: %v", failure)
	}
}
