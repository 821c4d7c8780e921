package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
)

// streamThread is one incarnation of a thread of a Kafka Streams application (KIP-1071). It has one
// subtopology per input topic, so each task is a partition. It implements the protocol itself,
// because no Go library does. Its heartbeats continue while it processes records.
type streamThread struct {
	*member
	id           string
	heartbeats   coordinator   // for heartbeats
	requests     coordinator   // for all other requests
	heartbeatNow chan struct{} // triggers an immediate heartbeat

	mu    sync.Mutex
	epoch int32
	// running holds the thread's current tasks, and wanted its latest assignment. changed is set if
	// the two may differ. sendFull is set if the next heartbeat must include all fields. fenced is
	// set if the group has removed the thread since it received its current tasks; a fenced thread
	// sends no heartbeats.
	running, wanted           []topicPartition
	changed, sendFull, fenced bool
}

// errNotAssigned means that a commit was not sent, because the thread knows that it was removed
// from the group.
var errNotAssigned = errors.New("removed from the group")

func (t *streamThread) run(ctx context.Context) (err error) {
	if t.client, err = t.Process.client(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(groupMaxWait)); err != nil {
		return err
	}
	t.membership, t.id, t.heartbeatNow = t, fmt.Sprintf("%016x", t.random.Uint64()), make(chan struct{}, 1)
	t.heartbeats, t.requests = coordinator{t.client, t.plan.Name, -1}, coordinator{t.client, t.plan.Name, -1}
	beating, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { t.heartbeatLoop(beating) })
	for ctx.Err() == nil && !t.invalid {
		t.reconcile(ctx)
		if len(t.running) == 0 {
			pause.For(ctx, retryBackoffMin)
			continue
		}
		t.poll(ctx)
	}
	stop()
	background.Wait()
	t.leave()
	return nil
}

// heartbeatLoop sends heartbeats until ctx is done.
func (t *streamThread) heartbeatLoop(ctx context.Context) {
	for ctx.Err() == nil {
		next := time.NewTimer(t.heartbeat(ctx))
		select {
		case <-next.C:
		case <-t.heartbeatNow:
		case <-ctx.Done():
		}
		next.Stop()
	}
}

// heartbeat reports the running tasks and receives the assignment. It returns the time until the
// next heartbeat.
func (t *streamThread) heartbeat(ctx context.Context) time.Duration {
	t.mu.Lock()
	fenced, req := t.fenced, t.request()
	t.mu.Unlock()
	if fenced {
		return retryBackoffMin
	}
	resp, err := t.heartbeats.request(ctx, req)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sendFull = true
	if err != nil {
		t.heartbeats.forget()
		return retryBackoffMin
	}
	response := resp.(*kmsg.StreamsGroupHeartbeatResponse)
	switch kerr.ErrorForCode(response.ErrorCode) {
	case nil:
		t.epoch, t.sendFull = response.MemberEpoch, false
		if response.ActiveTasks != nil {
			t.wanted, t.changed = nil, true
			for _, task := range response.ActiveTasks {
				for _, partition := range task.Partitions {
					t.wanted = append(t.wanted, topicPartition{task.SubtopologyID, partition})
				}
			}
		}
		return time.Duration(response.HeartbeatIntervalMillis) * time.Millisecond
	case kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.FencedInstanceID, kerr.GroupIDNotFound:
		t.epoch, t.wanted, t.changed, t.fenced = 0, nil, true, true
	default:
		t.heartbeats.forget()
	}
	return retryBackoffMin
}

func (t *streamThread) request() *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = t.plan.Name, t.id, t.epoch
	if t.plan.Static {
		req.InstanceID = &t.instance
	}
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if t.epoch == 0 || t.sendFull {
		req.RebalanceTimeoutMillis, req.ProcessID = int32(cmp.Or(t.plan.Rebalance, t.plan.Session).D()/time.Millisecond), &t.id
	}
	if t.epoch != 0 {
		for _, at := range t.running {
			req.ActiveTasks = append(req.ActiveTasks, kmsg.TaskIDs{SubtopologyID: at.topic, Partitions: []int32{at.partition}})
		}
		return req
	}
	topology := kmsg.NewStreamsGroupHeartbeatRequestTopology()
	for _, topic := range t.plan.Topics {
		sub := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
		sub.SubtopologyID, sub.SourceTopics = topic, []string{topic}
		topology.Subtopologies = append(topology.Subtopologies, sub)
	}
	req.Topology = &topology
	return req
}

// revocationHangFactor multiplies the probability of a hang while a thread revokes tasks, because
// it has more work then.
const revocationHangFactor = 15

// reconcile revokes the tasks that are no longer assigned, and starts new ones at their committed
// offsets. As in Kafka Streams, a fenced member only rejoins after revoking everything, because
// other members may have advanced its tasks.
func (t *streamThread) reconcile(ctx context.Context) {
	t.mu.Lock()
	epoch, wanted, changed, fenced := t.epoch, slices.Clone(t.wanted), t.changed, t.fenced
	t.changed = false
	t.mu.Unlock()
	if !changed {
		return
	}
	revoked := slices.DeleteFunc(slices.Clone(t.running), func(at topicPartition) bool { return !fenced && slices.Contains(wanted, at) })
	added := slices.DeleteFunc(wanted, func(at topicPartition) bool { return !fenced && slices.Contains(t.running, at) })
	if len(revoked) > 0 {
		t.hang(ctx, t.plan.Hang*revocationHangFactor)
		t.client.RemoveConsumePartitions(byTopic(revoked))
		t.onRevoked(byTopic(revoked))
	}
	starts := map[string]map[int32]kgo.Offset{}
	if len(added) > 0 {
		var err error
		if starts, err = t.committed(ctx, epoch, added); err != nil {
			added = nil // retried later
		}
	}
	if len(added) > 0 {
		t.onAssigned(t.id, epoch, byTopic(added))
		t.client.AddConsumePartitions(starts)
	}
	t.mu.Lock()
	t.running = append(slices.DeleteFunc(slices.Clone(t.running), func(at topicPartition) bool { return slices.Contains(revoked, at) }), added...)
	t.changed = t.changed || len(starts) == 0 && len(t.running) < len(t.wanted)
	t.fenced = t.fenced && !fenced
	t.mu.Unlock()
	select {
	case t.heartbeatNow <- struct{}{}:
	default:
	}
}

func byTopic(places []topicPartition) map[string][]int32 {
	all := map[string][]int32{}
	for _, at := range places {
		all[at.topic] = append(all[at.topic], at.partition)
	}
	return all
}

// committed returns the offsets at which to start the given partitions.
func (t *streamThread) committed(ctx context.Context, epoch int32, places []topicPartition) (map[string]map[int32]kgo.Offset, error) {
	req, group := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.MemberID, group.MemberEpoch, req.RequireStable = t.plan.Name, &t.id, epoch, true
	for topic, partitions := range byTopic(places) {
		group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: partitions})
	}
	req.Groups = append(req.Groups, group)
	resp, err := t.requests.request(ctx, pinned{req, offsetFetchByName})
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode)
	}
	if err != nil {
		t.requests.forget()
		return nil, err
	}
	starts := map[string]map[int32]kgo.Offset{}
	for _, topic := range resp.(*kmsg.OffsetFetchResponse).Groups[0].Topics {
		starts[topic.Topic] = map[int32]kgo.Offset{}
		for _, partition := range topic.Partitions {
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
				return nil, err
			}
			start := kgo.NewOffset().AtStart()
			if partition.Offset >= 0 {
				start = kgo.NewOffset().At(partition.Offset).WithEpoch(partition.LeaderEpoch)
			}
			starts[topic.Topic][partition.Partition] = start
		}
	}
	return starts, nil
}

func (t *streamThread) memberID() string { return t.id }

// generation implements membership. It returns the member epoch, or 0 while the thread runs tasks
// from before it was fenced.
func (t *streamThread) generation() int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.fenced {
		return 0
	}
	return t.epoch
}

// send implements membership.
func (t *streamThread) send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error {
	if generation == 0 {
		return errNotAssigned
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = t.plan.Name, t.id, generation
	for topic, partitions := range offsets {
		one := kmsg.NewOffsetCommitRequestTopic()
		one.Topic = topic
		for partition, at := range partitions {
			part := kmsg.NewOffsetCommitRequestTopicPartition()
			part.Partition, part.Offset, part.LeaderEpoch = partition, at.Offset, at.Epoch
			one.Partitions = append(one.Partitions, part)
		}
		req.Topics = append(req.Topics, one)
	}
	resp, err := t.requests.request(ctx, pinned{req, offsetCommitByName})
	if err != nil {
		t.requests.forget()
		return err
	}
	err = commitOutcome(req, resp.(*kmsg.OffsetCommitResponse), nil, generation)
	if err != nil && !commitRejected(err) {
		t.requests.forget()
	}
	return err
}

// leave ends the incarnation. It notifies the coordinator, except for a fraction of incarnations.
func (t *streamThread) leave() {
	defer t.client.Close()
	if t.random.Float64() < t.plan.Vanish {
		t.dialer.cut()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	t.onRevoked(byTopic(t.running))
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = t.plan.Name, t.id, -1
	if t.plan.Static {
		req.InstanceID, req.MemberEpoch = &t.instance, -2 // its tasks wait for the next incarnation
	}
	_, _ = t.requests.request(ctx, req) // no check depends on the result
}

// The newest request versions that identify topics by name.
const (
	offsetFetchByName     = 9
	offsetCommitByName    = 9
	txnOffsetCommitByName = 5
)

// pinned wraps a request to limit its version.
type pinned struct {
	kmsg.Request
	maxVersion int16
}

func (p pinned) MaxVersion() int16 { return p.maxVersion }
