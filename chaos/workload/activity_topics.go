package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// A sharedTopic is a topic of an activity, which steps delete, create again and restore.
type sharedTopic struct {
	lineage
	name           string
	transactionIDs []string // of the steps that write to it

	replacing sync.Mutex // held while the topic is deleted; guards the following
	renewer   *renewer
	created   int  // the number of incarnations so far
	nth       int  // the current incarnation
	restored  bool // it has been restored

	deleting sync.Mutex // guards deletions
	// deletions holds the DeleteRecords requests without a response, which may reach any later incarnation.
	deletions []*history.Event
}

func newSharedTopic(a *activity, topic chaos.Topic) *sharedTopic {
	// With Replaces, a restore succeeds even if a delayed request has created the topic again.
	plan := chaos.Renewer{Topic: topic, Replaces: true}
	t := &sharedTopic{name: topic.Name, renewer: &renewer{Process: a.Process, plan: plan, client: a.client, admin: a.admin, former: map[kadm.TopicID]bool{}}}
	for _, s := range a.plan.Steps {
		if s.Do == chaos.ActTransact && slices.Contains(s.Topics, t.name) && !slices.Contains(t.transactionIDs, s.ID) {
			t.transactionIDs = append(t.transactionIDs, s.ID)
		}
	}
	return t
}

// create creates the first incarnation. No node knows an earlier one, so it is settled immediately.
func (t *sharedTopic) create(ctx context.Context) error {
	t.created, t.nth = 1, 1
	t.settle(0, 1)
	return t.renewer.create(ctx)
}

// replace performs a step that deletes the topic. It does nothing while an earlier one is in progress.
func (t *sharedTopic) replace(ctx context.Context, s chaos.ActivityStep) error {
	if !t.replacing.TryLock() {
		return nil
	}
	defer t.replacing.Unlock()
	r, changes := t.renewer, t.unsettle()
	id, nth := r.id, t.nth
	if r.doubts > 0 { // a delayed restore would displace a newer incarnation
		s.Do = chaos.ActUndo
	}
	if err := r.remove(ctx); err != nil {
		return err
	}
	if s.Do == chaos.ActReplace {
		if err := t.recreate(ctx, changes, nil); err != nil {
			return err
		}
	}
	pause.For(ctx, s.For.D())
	switch s.Do {
	case chaos.ActUndo:
		return t.restore(ctx, changes, id, nth)
	case chaos.ActRecreate:
		t.abandon()
		return t.recreate(ctx, changes, s.Config)
	}
	newer := r.id
	t.abandon()
	if err := t.restore(ctx, t.unsettle(), id, nth); err != nil {
		return err
	}
	return removeTopic(ctx, r.client, t.name, newer)
}

// abandon records that the current incarnation will not return.
func (t *sharedTopic) abandon() {
	t.renewer.invoke(history.Event{Op: history.DeleteTopic, Topic: chaos.Renewed(t.name, t.nth)})
}

// recreate creates a new incarnation, with some changed settings.
func (t *sharedTopic) recreate(ctx context.Context, changes int, config map[string]string) error {
	r := t.renewer
	r.plan.Topic.Config = maps.Clone(r.plan.Topic.Config)
	maps.Copy(r.plan.Topic.Config, config)
	if err := r.create(ctx); err != nil {
		return err
	}
	t.created++
	t.nth, t.restored = t.created, false
	t.inheritDeletions()
	go t.settleOnceKnown(ctx, changes, t.nth, r.id)
	return nil
}

// restore gives the name back to a deleted incarnation.
func (t *sharedTopic) restore(ctx context.Context, changes int, id kadm.TopicID, nth int) error {
	for _, transactionID := range t.transactionIDs {
		for t.mayCommit(ctx, transactionID) {
			if !pause.For(ctx, retryBackoffMax/2) {
				return fmt.Errorf("restore topic %s: the transaction of %s has not completed", t.name, transactionID)
			}
		}
	}
	t.renewer.id, t.nth, t.restored = id, nth, true
	if err := t.renewer.restore(ctx, t.name); err != nil {
		return err
	}
	t.inheritDeletions()
	go t.settleOnceKnown(ctx, changes, nth, id)
	return nil
}

// mayCommit reports whether a transaction in the topic may yet commit, or lack its markers. A restore would
// abort its records, so `odradek undo` tells the operator to wait.
func (t *sharedTopic) mayCommit(ctx context.Context, id string) bool {
	described, err := t.renewer.admin.DescribeTransactions(ctx, id)
	txn := described[id]
	if err != nil || txn.Err != nil {
		return !errors.Is(txn.Err, kerr.TransactionalIDNotFound)
	}
	return (txn.State == "Ongoing" || txn.State == "PrepareCommit") && len(txn.Topics[t.name]) > 0
}

// settleOnceKnown settles an incarnation when every node reports it, which a node that is down delays.
func (t *sharedTopic) settleOnceKnown(ctx context.Context, changes, nth int, id kadm.TopicID) {
	for _, node := range t.renewer.client.SeedBrokers() {
		for !reportsTopic(ctx, node, t.name, id) {
			if !pause.For(ctx, retryBackoffMax/2) || t.bind(t.name).changed != changes {
				return
			}
		}
	}
	t.settle(changes, nth)
}

func reportsTopic(ctx context.Context, node *kgo.Broker, name string, id kadm.TopicID) bool {
	topic, err := describeTopic(ctx, node, name)
	return err == nil && topic.TopicID == id
}

// describeTopic returns one node's metadata of a topic.
func describeTopic(ctx context.Context, node *kgo.Broker, name string) (kmsg.MetadataResponseTopic, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	topic, req := kmsg.NewMetadataRequestTopic(), kmsg.NewPtrMetadataRequest()
	topic.Topic = &name
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, node)
	if err != nil || len(resp.Topics) != 1 {
		return kmsg.MetadataResponseTopic{}, cmp.Or(err, error(kerr.UnknownTopicOrPartition))
	}
	return resp.Topics[0], nil
}

// keepRestored restores the topic whenever a node lacks it, until ctx is done. A delayed attempt of
// the step's deletion may delete it once more at any time.
func (t *sharedTopic) keepRestored(ctx context.Context) {
	for {
		for _, node := range t.renewer.client.SeedBrokers() {
			if topic, err := describeTopic(ctx, node, t.name); err == nil && topic.TopicID != t.renewer.id {
				_ = t.renewer.restore(ctx, t.name) // It fails only if ctx is done.
			}
		}
		if !pause.For(ctx, retryBackoffMax) {
			return
		}
	}
}

// awaitSettled waits until the last incarnation is settled, and returns it with its current partitions.
func (t *sharedTopic) awaitSettled(ctx context.Context) (chaos.Topic, error) {
	for {
		partitions := 0
		for _, node := range t.renewer.client.SeedBrokers() { // A node may not know the latest partitions yet.
			if resp, err := describeTopic(ctx, node, t.name); err == nil {
				partitions = max(partitions, len(resp.Partitions))
			}
		}
		if partitions > 0 && t.bind(t.name).valid() {
			return chaos.Topic{Name: t.name, Partitions: partitions}, nil
		}
		if !pause.For(ctx, retryBackoffMax/2) {
			return chaos.Topic{}, fmt.Errorf("not every node reports topic %s: %w", t.name, ctx.Err())
		}
	}
}

// deleteRecords makes one attempt to delete all but the last records of a partition.
func (t *sharedTopic) deleteRecords(ctx context.Context, p *Process, s chaos.ActivityStep) error {
	client, err := p.client(kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	admin, at := newAdmin(client), topicPartition{t.name, int32(s.Partition)}
	_, end, err := offsets(ctx, admin, at)
	deletion := &history.Event{Op: history.Delete, Partition: at.partition, Offset: max(end-int64(s.Count), 0)}
	t.deleting.Lock()
	proceed := err == nil && p.bindings.topics[t.name].valid()
	if proceed {
		t.deletions = append(t.deletions, deletion)
	}
	t.deleting.Unlock()
	if proceed && p.deleteBefore(ctx, admin, at, deletion.Offset) && p.bindings.topics[t.name].valid() {
		t.deleting.Lock()
		defer t.deleting.Unlock()
		t.deletions = slices.DeleteFunc(t.deletions, func(e *history.Event) bool { return e == deletion })
	}
	return nil
}

// inheritDeletions records the pending deletions of records as operations on the current incarnation.
func (t *sharedTopic) inheritDeletions() {
	t.deleting.Lock()
	defer t.deleting.Unlock()
	for _, deletion := range t.deletions {
		e := *deletion
		e.Topic = chaos.Renewed(t.name, t.nth)
		t.renewer.invoke(e)
	}
}
