package workload

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/admin/operate"
	"odradek/linearizability/history"
)

// RunActivity performs each step of an activity at its time after start. It then requires that every name is
// usable, and reads the topics to their ends. It fails if ctx is done first.
func RunActivity(ctx context.Context, p *Process, plan chaos.Activity, seed uint64, start time.Time) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	a := &activity{Process: p, plan: plan, seed: seed, client: client, admin: newAdmin(client), topics: map[string]*sharedTopic{}}
	for _, topic := range plan.Topics {
		a.topics[topic.Name] = newSharedTopic(a, topic)
		if err := a.topics[topic.Name].create(ctx); err != nil {
			return err
		}
	}
	var steps errgroup.Group
	for i, step := range plan.Steps {
		if !pause.For(ctx, time.Until(start.Add(step.At.D()))) {
			break
		}
		steps.Go(func() error {
			if err := a.perform(ctx, i, step); err != nil {
				return fmt.Errorf("step %d, %s at %s: %w", i, step.Do, step.At, err)
			}
			return nil
		})
	}
	if err := steps.Wait(); err != nil {
		return err
	}
	return a.finish(ctx)
}

type activity struct {
	*Process
	plan   chaos.Activity
	seed   uint64
	client *kgo.Client
	admin  *kadm.Client
	topics map[string]*sharedTopic
}

// perform runs one step. A request that the cluster rejects is no error.
func (a *activity) perform(ctx context.Context, index int, s chaos.ActivityStep) error {
	name, seed := fmt.Sprintf("%s-%d", s.Do, index), a.seed+uint64(index)
	p := a.bound(name)
	switch s.Do {
	case chaos.ActProduce:
		return runFor(ctx, p, s, func(ctx context.Context, _ *dialer) error {
			return produceUntilError(ctx, p.withProfile(s.Profile), s, seed)
		})
	case chaos.ActTransact:
		plan := chaos.Transactor{Topics: s.Topics, Records: 5, Keys: activityKeys, Tombstones: activityTombstones, Pause: s.Pause, Aborts: 0.3, Profile: s.Profile}
		return runFor(ctx, p, s, func(ctx context.Context, l *dialer) error {
			return (&transactor{Process: p.withProfile(s.Profile), id: s.ID, plan: plan, random: chaos.Stream(seed, name), dialer: l}).run(ctx)
		})
	case chaos.ActConsume:
		plan := chaos.Consumer{Topics: s.Topics, MaxBytes: 1 << 10, MaxWait: 4 * s.Pause, Pause: s.Pause, Committed: s.Committed, Profile: s.Profile}
		return runFor(ctx, p, s, func(ctx context.Context, _ *dialer) error {
			return Consume(ctx, p, plan, chaos.Cluster{Topics: a.plan.Topics})
		})
	case chaos.ActJoin:
		p = a.unrecorded(name, s.ID)
		return runFor(ctx, p, s, func(ctx context.Context, _ *dialer) error { return Member(ctx, p, groupOf(s), seed) })
	case chaos.ActShare:
		p = a.unrecorded(name, "")
		plan := chaos.ShareGroup{Name: s.Group, Topics: s.Topics, Pause: s.Pause, Release: 0.2, Reject: 0.1}
		return runFor(ctx, p, s, func(ctx context.Context, _ *dialer) error { return ShareMember(ctx, p, plan, seed) })
	case chaos.ActDrain:
		o := &operate.Operation{Client: a.client}
		drain := func(ctx context.Context, node int32) error { _, err := o.Drain(ctx, node); return err }
		return temporarily(ctx, s, drain, o.Undrain)
	case chaos.ActMaintain:
		o := &operate.Operation{Client: a.client}
		return temporarily(ctx, s, o.StartMaintenance, o.EndMaintenance)
	case chaos.ActRecreate, chaos.ActUndo, chaos.ActReplace:
		return a.topics[s.Topics[0]].replace(ctx, s)
	case chaos.ActDeleteRecords:
		return a.topics[s.Topics[0]].deleteRecords(ctx, p, s)
	}
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	_ = a.request(ctx, s) // The checks of responses judge the result.
	return nil
}

// temporarily makes one attempt at an operation on a node, which it abandons at the end of the step. It
// then undoes the operation.
func temporarily(ctx context.Context, s chaos.ActivityStep, do, undo func(context.Context, int32) error) error {
	node := int32(s.Nodes[0])
	limited, cancel := context.WithTimeout(ctx, s.For.D())
	defer cancel()
	_ = do(limited, node) // The cluster may have too few other nodes.
	<-limited.Done()
	return passing.Repeat(ctx, retryBackoffMax, func() error { return undo(ctx, node) })
}

// The records of an activity have activityKeys keys, and that fraction of them are tombstones.
const activityKeys, activityTombstones = 8, 0.25

// bound returns a process that is bound to the settled incarnations of all topics.
func (a *activity) bound(name string) *Process {
	p := *a.Process
	p.Name, p.History, p.Grace = name, a.History.As(name), 0
	p.bindings = &bindings{topics: map[string]binding{}, invoked: map[operationID]history.Event{}}
	for topic, t := range a.topics {
		p.bindings.topics[topic] = t.bind(topic)
	}
	return &p
}

// unrecorded returns a process whose operations are not in the history. The history checks of groups assume
// that no operator changes a group, so only the checks of responses judge these members. A static member's
// name is its instance ID.
func (a *activity) unrecorded(name, instance string) *Process {
	p := *a.Process
	if p.Name = name; instance != "" {
		p.Name = instance
	}
	p.History, p.Grace = history.NewRecorder(history.NewLineWriter(io.Discard), name, a.History.Now), 0
	return &p
}

func groupOf(s chaos.ActivityStep) chaos.Group {
	g := chaos.Group{
		Name: s.Group, Topics: s.Topics, Protocol: s.Protocol, Balancer: "range", Static: s.ID != "", Session: chaos.ActivitySession, Pause: s.Pause, Profile: s.Profile,
	}
	if s.Protocol == chaos.StreamsProtocol {
		g.Balancer = "sticky"
	}
	return g
}

// leaveMax is how long a client that does not vanish may take to finish its requests and to leave.
const leaveMax = time.Second

// runFor runs a client for the duration of its step, and then cuts its connections. It does not wait for a
// client that is cut off, which can only run into its timeouts.
func runFor(ctx context.Context, p *Process, s chaos.ActivityStep, run func(context.Context, *dialer) error) error {
	l := &dialer{dial: p.Dial}
	p.Dial = l.Dial
	defer l.cut()
	running, cancel := context.WithTimeout(ctx, s.For.D())
	defer cancel()
	limit := s.For.D()
	if !s.Vanishes {
		limit += leaveMax
	}
	done := make(chan error, 1)
	go func() { done <- run(running, l) }()
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return nil
	}
}

// produceUntilError produces keyed records. It stops at the first error, after which franz-go may reuse
// sequence numbers.
func produceUntilError(ctx context.Context, p *Process, s chaos.ActivityStep, seed uint64) error {
	client, err := p.client(kgo.RecordDeliveryTimeout(deliveryTimeout), kgo.ProducerBatchMaxBytes(1<<10), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer client.Close()
	t := &transactor{Process: p, client: client, random: chaos.Stream(seed, p.Name)}
	t.plan = chaos.Transactor{Topics: s.Topics, Keys: activityKeys, Tombstones: activityTombstones}
	for pause.For(ctx, time.Duration(t.random.ExpFloat64()*float64(s.Pause))) {
		var failed kgo.FirstErrPromise
		for range 1 + t.random.IntN(6) {
			t.send("", &failed)
		}
		if client.Flush(ctx) != nil || failed.Err() != nil {
			break
		}
	}
	return nil
}

// request sends the requests of an operator's step that neither deletes a topic nor records.
func (a *activity) request(ctx context.Context, s chaos.ActivityStep) (err error) {
	topic, index := s.Topics[0], int32(s.Partition)
	var partition kadm.TopicsSet
	partition.Add(topic, index)
	switch s.Do {
	case chaos.ActAddPartition:
		_, err = a.admin.UpdatePartitions(ctx, s.Partition+2, topic)
	case chaos.ActConfigure:
		err = changeTopic(ctx, a.admin, chaos.TopicChange{Topic: topic, Config: s.Config})
	case chaos.ActReassign:
		move := chaos.Reassignment{Topic: topic, Partition: s.Partition, Replicas: s.Nodes}
		if err = reassign(ctx, a.admin, move); err == nil && s.For > 0 && pause.For(ctx, s.For.D()) {
			move.Replicas = nil
			err = reassign(ctx, a.admin, move)
		}
	case chaos.ActMove:
		err = moveReplica(ctx, a.admin, chaos.ReplicaMove{Topic: topic, Partition: s.Partition, Node: s.Nodes[0], Dir: s.Count})
	case chaos.ActElect:
		_, err = a.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, partition)
	case chaos.ActResetOffset:
		var offsets kadm.Offsets
		offsets.AddOffset(topic, index, int64(s.Count), -1)
		_, err = a.admin.CommitOffsets(ctx, s.Group, offsets)
	case chaos.ActDeleteOffset:
		_, err = a.admin.DeleteOffsets(ctx, s.Group, partition)
	case chaos.ActDeleteGroup:
		_, err = a.admin.DeleteGroup(ctx, s.Group)
	}
	return err
}
