package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/chaos"
	"odradek/linearizability/history"
)

const waiterBytesMax = 1 << 20 // per fetch

// wait long-polls each partition of a topic until ctx is done. Each partition has its own
// connection and history process. The waiter sends its own fetches so that the history has each
// one, because a library's poll may return while its fetch is still in flight.
func wait(ctx context.Context, p *Process, plan chaos.Waiter, cluster chaos.Cluster) error {
	var all errgroup.Group
	for i, at := range newReader(p, cluster, []string{plan.Topic}).order {
		each := *p
		each.Name = fmt.Sprintf("%s.%d", p.Name, i+1)
		each.History = p.History.As(each.Name)
		all.Go(func() error { return (&waiter{Process: &each, at: at, maxWait: plan.Wait.D(), leader: -1}).run(ctx) })
	}
	return all.Wait()
}

// waiter reads one partition.
type waiter struct {
	*Process
	at       topicPartition
	maxWait  time.Duration // maximum wait per poll
	client   *kgo.Client
	topic    [16]byte // topic ID
	leader   int32    // -1 if unknown
	position int64
}

func (w *waiter) run(ctx context.Context) (err error) {
	if w.client, err = w.Process.client(); err != nil {
		return err
	}
	defer w.client.Close()
	w.seek(0)
	for ctx.Err() == nil {
		if w.leader < 0 {
			w.findLeader(ctx)
		}
		if w.leader < 0 || w.poll(ctx) != nil {
			w.leader = -1
			pause.For(ctx, retryBackoffMin)
		}
	}
	return nil
}

// seek sets and records the position of the next poll.
func (w *waiter) seek(offset int64) {
	w.position = offset
	at := history.Position{Topic: w.at.topic, Partition: w.at.partition, Offset: offset}
	w.end(w.invoke(history.Event{Op: history.Assign, Positions: []history.Position{at}}), history.Assign, history.OK, history.Event{})
}

func (w *waiter) findLeader(ctx context.Context) {
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = kmsg.StringPtr(w.at.topic)
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{topic}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, w.client)
	if err != nil || len(resp.Topics) != 1 {
		return
	}
	w.topic = resp.Topics[0].TopicID
	for _, partition := range resp.Topics[0].Partitions {
		if partition.Partition == w.at.partition {
			w.leader = partition.Leader
		}
	}
}

// poll fetches once. It records the position even if no records arrive.
func (w *waiter) poll(ctx context.Context) error {
	id := w.invoke(history.Event{Op: history.Poll})
	fetched, next, err := w.fetch(ctx)
	if err != nil {
		w.end(id, history.Poll, history.Info, history.Event{Error: err.Error()})
		if errors.Is(err, kerr.OffsetOutOfRange) {
			var start int64
			if start, _, err = offsets(ctx, newAdmin(w.client), w.at); err == nil {
				w.seek(start)
			}
		}
		return err
	}
	runs := appendRuns(nil, kgo.FetchTopicPartition{Topic: w.at.topic, FetchPartition: fetched})
	if len(runs) == 0 {
		runs = []history.Run{{Topic: w.at.topic, Partition: w.at.partition, Offset: w.position, Values: []string{}}}
	}
	if last := &runs[len(runs)-1]; next > last.After() {
		last.Next = next
	}
	w.end(id, history.Poll, history.OK, history.Event{Runs: runs})
	w.position = max(w.position, next)
	return nil
}

// fetch fetches from the leader at the current position, and returns the next position.
func (w *waiter) fetch(ctx context.Context) (fetched kgo.FetchPartition, next int64, err error) {
	req := fetchrpc.Request(w.maxWait, fetchrpc.From{Topic: w.at.topic, TopicID: w.topic, Partition: w.at.partition, Offset: w.position, MaxBytes: waiterBytesMax})
	req.MinBytes, req.MaxBytes = 1, waiterBytesMax
	response, err := fetchrpc.Send(ctx, w.client.Broker(int(w.leader)), req)
	if err != nil {
		return fetched, 0, err
	}
	opts := kgo.ProcessFetchPartitionOpts{Topic: w.at.topic, Partition: w.at.partition, Offset: w.position, KeepControlRecords: true}
	fetched, next = kgo.ProcessFetchPartition(opts, response, kgo.DefaultDecompressor(), nil)
	return fetched, next, fetched.Err
}
