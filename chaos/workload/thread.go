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

	"odradek/internal/pause"
)

// thread is one life of a thread of a Kafka Streams application (KIP-1071) that has a subtopology for each topic that it reads, so that a task
// is a partition. It speaks the protocol itself, as there is no library in Go that does. Its heartbeats go on while it works.
type thread struct {
	*member
	id    string
	beats coordinator   // for the heartbeats
	asks  coordinator   // for the rest
	hurry chan struct{} // has the next heartbeat sent at once

	mu    sync.Mutex
	epoch int32
	// runs are the tasks that it has, wanted those that it was told last; news says that they may differ. whole says that the next heartbeat
	// has to say everything, out that the group has put it out since it got what it runs: it sends no heartbeats then.
	runs, wanted     []place
	news, whole, out bool
}

// errNotAssigned says that a commit was not sent, as the thread has learned that it is out of the group.
var errNotAssigned = errors.New("out of the group")

func (t *thread) live(ctx context.Context) (err error) {
	if t.client, err = t.Process.client(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(groupMaxWait)); err != nil {
		return err
	}
	t.seat, t.id, t.hurry = t, fmt.Sprintf("%016x", t.random.Uint64()), make(chan struct{}, 1)
	t.beats, t.asks = coordinator{t.client, t.plan.Name, -1}, coordinator{t.client, t.plan.Name, -1}
	beating, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { t.beat(beating) })
	for ctx.Err() == nil && !t.spoiled {
		t.change(ctx)
		if len(t.runs) == 0 {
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

// beat sends heartbeats until ctx ends.
func (t *thread) beat(ctx context.Context) {
	for ctx.Err() == nil {
		next := time.NewTimer(t.heartbeat(ctx))
		select {
		case <-next.C:
		case <-t.hurry:
		case <-ctx.Done():
		}
		next.Stop()
	}
}

// heartbeat says what the thread runs and learns what it is to run. It returns when the next is due.
func (t *thread) heartbeat(ctx context.Context) time.Duration {
	t.mu.Lock()
	out, req := t.out, t.request()
	t.mu.Unlock()
	if out {
		return retryBackoffMin
	}
	resp, err := t.beats.ask(ctx, req)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.whole = true
	if err != nil {
		t.beats.forget()
		return retryBackoffMin
	}
	answer := resp.(*kmsg.StreamsGroupHeartbeatResponse)
	switch kerr.ErrorForCode(answer.ErrorCode) {
	case nil:
		t.epoch, t.whole = answer.MemberEpoch, false
		if answer.ActiveTasks != nil {
			t.wanted, t.news = nil, true
			for _, task := range answer.ActiveTasks {
				for _, partition := range task.Partitions {
					t.wanted = append(t.wanted, place{task.SubtopologyID, partition})
				}
			}
		}
		return time.Duration(answer.HeartbeatIntervalMillis) * time.Millisecond
	case kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.GroupIDNotFound:
		t.epoch, t.wanted, t.news, t.out = 0, nil, true, true
	default:
		t.beats.forget()
	}
	return retryBackoffMin
}

func (t *thread) request() *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = t.plan.Name, t.id, t.epoch
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if t.epoch == 0 || t.whole {
		req.RebalanceTimeoutMillis, req.ProcessID = int32(cmp.Or(t.plan.Rebalance, t.plan.Session).D()/time.Millisecond), &t.id
	}
	if t.epoch != 0 {
		for _, at := range t.runs {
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

// hangsGivingUp is how many times as likely a thread hangs when it has to end its work on something: there is more to do then.
const hangsGivingUp = 15

// change gives up what the thread is to run no more, and takes up what it is to run besides, from where that was committed. A member
// that was put out comes back when it has given up everything, as one of Kafka Streams does: others may have gone on with what it ran.
func (t *thread) change(ctx context.Context) {
	t.mu.Lock()
	epoch, wanted, news, out := t.epoch, slices.Clone(t.wanted), t.news, t.out
	t.news = false
	t.mu.Unlock()
	if !news {
		return
	}
	gone := slices.DeleteFunc(slices.Clone(t.runs), func(at place) bool { return !out && slices.Contains(wanted, at) })
	come := slices.DeleteFunc(wanted, func(at place) bool { return !out && slices.Contains(t.runs, at) })
	if len(gone) > 0 {
		t.hang(ctx, t.plan.Hang*hangsGivingUp)
		t.client.RemoveConsumePartitions(byTopic(gone))
		t.taken(byTopic(gone))
	}
	starts := map[string]map[int32]kgo.Offset{}
	if len(come) > 0 {
		var err error
		if starts, err = t.committed(ctx, epoch, come); err != nil {
			come = nil // to be tried again
		}
	}
	if len(come) > 0 {
		t.given(t.id, epoch, byTopic(come))
		t.client.AddConsumePartitions(starts)
	}
	t.mu.Lock()
	t.runs = append(slices.DeleteFunc(slices.Clone(t.runs), func(at place) bool { return slices.Contains(gone, at) }), come...)
	t.news = t.news || len(starts) == 0 && len(t.runs) < len(t.wanted)
	t.out = t.out && !out
	t.mu.Unlock()
	select {
	case t.hurry <- struct{}{}:
	default:
	}
}

func byTopic(places []place) map[string][]int32 {
	all := map[string][]int32{}
	for _, at := range places {
		all[at.topic] = append(all[at.topic], at.partition)
	}
	return all
}

// committed is where each of some partitions begins.
func (t *thread) committed(ctx context.Context, epoch int32, places []place) (map[string]map[int32]kgo.Offset, error) {
	req, group := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.MemberID, group.MemberEpoch, req.RequireStable = t.plan.Name, &t.id, epoch, true
	for topic, partitions := range byTopic(places) {
		group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: partitions})
	}
	req.Groups = append(req.Groups, group)
	resp, err := t.asks.ask(ctx, pinned{req, offsetFetchByName})
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode)
	}
	if err != nil {
		t.asks.forget()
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

func (t *thread) memberID() string { return t.id }

// generation implements seat: it is the thread's epoch, or 0 while it runs what it got before it was put out.
func (t *thread) generation() int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out {
		return 0
	}
	return t.epoch
}

// send implements seat.
func (t *thread) send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error {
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
	resp, err := t.asks.ask(ctx, pinned{req, offsetCommitByName})
	if err != nil {
		t.asks.forget()
		return err
	}
	err = commitOutcome(req, resp.(*kmsg.OffsetCommitResponse), nil, generation)
	if err != nil && !refusedCommit(err) {
		t.asks.forget()
	}
	return err
}

// leave ends the life: with a word to the coordinator, or, for a share of lives, without any.
func (t *thread) leave() {
	defer t.client.Close()
	if t.random.Float64() < t.plan.Vanish {
		t.line.cut()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	t.taken(byTopic(t.runs))
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = t.plan.Name, t.id, -1
	_, _ = t.asks.ask(ctx, req) // whether it was heard makes no difference to anybody
}

// The newest versions in which topics go by their names.
const (
	offsetFetchByName  = 9
	offsetCommitByName = 9
)

// pinned is a request in no newer version than one.
type pinned struct {
	kmsg.Request
	most int16
}

func (p pinned) MaxVersion() int16 { return p.most }
