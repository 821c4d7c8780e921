package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

const (
	renewPause  = 250 * time.Millisecond // between two records
	renewValue  = 100                    // bytes
	renewMargin = 7 * time.Second        // time reserved at the end for reading the last topic
)

// renew repeatedly creates a topic, writes to it, reads it and deletes it, until ctx is done. The
// last incarnation is kept. The history treats each incarnation as a separate topic with its own
// final read.
func renew(ctx context.Context, p *Process, plan chaos.Renewer, seed uint64) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	r := &renewer{
		Process: p, plan: plan, random: rand.New(rand.NewPCG(seed, 9)), until: p.until(ctx), client: client, admin: newAdmin(client),
		former: map[kadm.TopicID]bool{},
	}
	if r.producer, err = r.newProducer(); err != nil {
		return err
	}
	defer func() { r.producer.Close() }()
	watching, err := p.client(kgo.ConsumeTopics(plan.Topic.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer watching.Close()
	polls, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // this consumer's records are not checked; it only has to survive the re-creation
		for pause.For(polls, retryBackoffMax) {
			watching.PollRecords(polls, pollRecordsMax)
		}
	}()
	if plan.RestoresAfter > 0 {
		return r.undo(ctx)
	}
	for nth := 1; ; nth++ {
		if err := r.create(ctx); err != nil {
			return err
		}
		if err := r.use(ctx, nth); err != nil {
			return err
		}
		if nth == chaos.RenewalsMax || time.Until(r.until) < memberSettles {
			return nil
		}
		if err := r.remove(ctx); err != nil {
			return err
		}
	}
}

type renewer struct {
	*Process
	plan     chaos.Renewer
	random   *rand.Rand
	until    time.Time
	client   *kgo.Client
	admin    *kadm.Client
	producer *kgo.Client
	id       kadm.TopicID          // of the current incarnation
	former   map[kadm.TopicID]bool // IDs of all incarnations so far
	sent     int
	// doubts counts the restore requests that may still take effect.
	doubts   int
	replaced atomic.Bool // the producer learned that its topic was deleted
	written  atomic.Bool // the producer has written to the current incarnation
}

func (r *renewer) newProducer() (*kgo.Client, error) {
	return r.Process.client(kgo.DefaultProduceTopic(r.plan.Topic.Name), kgo.RecordDeliveryTimeout(deliveryTimeout),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(stickyBytes/4, false, true, nil)))
}

// create creates the topic, and waits until a node reports its new ID. A lagging node reports an
// earlier incarnation.
func (r *renewer) create(ctx context.Context) error {
	if err := create(ctx, r.admin, r.plan.Topic); err != nil {
		return err
	}
	for {
		topics, err := r.admin.ListTopics(ctx, r.plan.Topic.Name)
		topic := topics[r.plan.Topic.Name]
		if err == nil && topic.Err == nil && !r.former[topic.ID] && allHaveLeaders(ctx, r.admin, []chaos.Topic{r.plan.Topic}) {
			r.id, r.former[topic.ID] = topic.ID, true
			return nil
		}
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("topic %s was created, but has no leaders: %w", r.plan.Topic.Name, ctx.Err())
		}
	}
}

// remove deletes the current incarnation.
func (r *renewer) remove(ctx context.Context) error {
	return removeTopic(ctx, r.client, r.plan.Topic.Name, r.id)
}

// removeTopic deletes a topic by ID, so that a delayed request cannot delete the next one of that name.
func removeTopic(ctx context.Context, client *kgo.Client, name string, id kadm.TopicID) error {
	topic := kmsg.NewDeleteTopicsRequestTopic()
	topic.TopicID = id
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics, req.TimeoutMillis = []kmsg.DeleteTopicsRequestTopic{topic}, int32(adminTimeout.Milliseconds())
	for {
		resp, err := req.RequestWith(ctx, client)
		if err == nil && len(resp.Topics) == 1 {
			if err = kerr.ErrorForCode(resp.Topics[0].ErrorCode); err == nil || errors.Is(err, kerr.UnknownTopicID) {
				return nil
			}
		}
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("delete topic %s: %w", name, err)
		}
	}
}

// incarnation returns the process that records the operations on the nth topic.
func (r *renewer) incarnation(nth int) *Process {
	each := *r.Process
	each.Name = r.Name + "." + strconv.Itoa(nth)
	each.History, each.topic = r.History.As(each.Name), chaos.Renewed(r.plan.Topic.Name, nth)
	each.ends = map[int32]int64{}
	return &each
}

// use writes to the topic for a while, and reads it to its end.
func (r *renewer) use(ctx context.Context, nth int) error {
	each := r.incarnation(nth)
	lasts := min(time.Duration(r.random.ExpFloat64()*float64(r.plan.Lasts)), time.Until(r.until)-renewMargin)
	for end := time.Now().Add(lasts); time.Now().Before(end) && pause.For(ctx, renewPause); {
		if err := r.send(ctx, each); err != nil {
			return err
		}
	}
	if !r.flush(ctx) { // buffered records must not reach the next incarnation
		if err := r.replaceProducer(); err != nil {
			return err
		}
	}
	r.written.Store(false)
	reader := *each
	reader.Dial = r.dialerFor(r.id)
	return FinalRead(ctx, &reader, chaos.Cluster{Topics: []chaos.Topic{r.plan.Topic}}, nil, nil)
}

var errOtherIncarnation = errors.New("the node knows another topic of that name, or none")

// dialerFor returns a function that connects only to nodes that know an incarnation. Readers select
// topics by name, and an isolated node may still lead the deleted topic of that name.
func (r *renewer) dialerFor(id kadm.TopicID) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := r.checkIncarnation(ctx, address, id); err != nil {
			return nil, err
		}
		return r.Dial(ctx, network, address)
	}
}

// awaitMetadata waits until every responsive node knows the current incarnation, or ctx is done.
func (r *renewer) awaitMetadata(ctx context.Context) {
	lags := func(address string) bool {
		return errors.Is(r.checkIncarnation(ctx, address, r.id), errOtherIncarnation)
	}
	for slices.ContainsFunc(r.Seeds, lags) && pause.For(ctx, retryBackoffMax) {
	}
}

// checkIncarnation returns nil if the node at address resolves the topic's name to id. It uses a new
// client, because an existing one may have idle connections that the node has closed.
func (r *renewer) checkIncarnation(ctx context.Context, address string, id kadm.TopicID) error {
	client, err := r.Process.client(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &r.plan.Topic.Name}}}
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	if err == nil && (len(resp.Topics) != 1 || resp.Topics[0].TopicID != id) {
		return errOtherIncarnation
	}
	return err
}

// send sends a record. franz-go keeps using a deleted topic's ID until the topic is purged from the
// client. Like a real application, send purges it after an error has revealed the deletion.
//
// A lagging node can cause that error for the current incarnation too. A purge would then reset the
// sequence numbers, and the leader would take the next batch for a duplicate. So a producer that has
// written to this incarnation is replaced instead.
func (r *renewer) send(ctx context.Context, as *Process) error {
	if replaced := r.replaced.Swap(false); replaced && r.written.Swap(false) {
		r.flush(ctx) // the records that remain have an unknown outcome
		if err := r.replaceProducer(); err != nil {
			return err
		}
	} else if replaced {
		r.producer.PurgeTopicsFromProducing(r.plan.Topic.Name)
	}
	value := as.Name + "-" + strconv.Itoa(r.sent)
	r.sent++
	id := as.invoke(history.Event{Op: history.Send, Topic: r.plan.Topic.Name, Partition: -1, Value: value, Acks: history.AcksAll, Idempotent: true})
	r.producer.Produce(context.Background(), &kgo.Record{Value: padded(value, renewValue)}, func(record *kgo.Record, err error) {
		r.replaced.CompareAndSwap(false, errors.Is(err, kerr.UnknownTopicID))
		r.written.CompareAndSwap(false, err == nil)
		as.delivered(id, record, err)
	})
	return nil
}

// flush reports whether the producer has delivered or failed all its records in time.
func (r *renewer) flush(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	return r.producer.Flush(ctx) == nil
}

func (r *renewer) replaceProducer() error {
	producer, err := r.newProducer()
	if err == nil {
		r.producer.Close()
		r.producer = producer
	}
	return err
}
