package workload

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/chaos"
	"odradek/linearizability/history"
)

var errNotAppended = errors.New("the newer topic acknowledged the record, but its append is not confirmed")

// An appendRun is an undo with the calls of `odradek undo --replace`, during which a producer keeps
// writing. The history has only the restored topic. A send to the newer topic completes when its copy
// is acknowledged, so the check of a producer's order covers each partition across the whole undo. A
// partition stands for the keys that it has.
type appendRun struct {
	*renewer
	as              *Process
	byID            *kgo.Client
	original, newer [16]byte
	displaced       string // the newer topic's name after the exchange

	mu sync.Mutex
	// pending holds the sends that the newer topic has acknowledged, by their padded values.
	pending map[string]int64
}

// appendNewer writes to the topic, deletes it, writes to a newer one for a delay, and undoes the deletion.
func (r *renewer) appendNewer(ctx context.Context, as *Process, lasts, delay time.Duration) (err error) {
	a := &appendRun{renewer: r, as: as, original: r.id, pending: map[string]int64{}}
	if a.byID, err = r.Process.client(kgo.MaxVersions(kversion.V4_3_0())); err != nil { // Produce has topic IDs since 4.1
		return err
	}
	defer a.byID.Close()
	for end := time.Now().Add(lasts); time.Now().Before(end) && pause.For(ctx, renewPause); {
		a.sendNext(ctx, a.original)
	}
	if err := errors.Join(r.remove(ctx), r.create(ctx)); err != nil {
		return err
	}
	a.newer, r.id = r.id, a.original
	a.displaced = kept.DisplacedName(kept.NeutralBase, a.newer)
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	writing, stop := context.WithCancel(running)
	defer stop()
	var producer sync.WaitGroup
	producer.Go(func() { a.produce(writing) })
	pause.For(ctx, delay)
	err = a.exchangeAndAppend(running)
	pause.For(ctx, time.Second)
	stop()
	producer.Wait()
	for _, id := range slices.Sorted(maps.Values(a.pending)) {
		as.delivered(id, nil, errNotAppended)
	}
	if err != nil {
		return err
	}
	return FinalRead(ctx, as, chaos.Cluster{Topics: []chaos.Topic{r.plan.Topic}}, nil, nil)
}

// produce writes to the newer topic until a node reports the exchange, and then to the restored one.
func (a *appendRun) produce(ctx context.Context) {
	for to := a.newer; pause.For(ctx, renewPause/10); {
		if !a.sendNext(ctx, to) && to == a.newer && reportsTopic(ctx, a.byID.SeedBrokers()[a.sent%len(a.Seeds)], a.displaced, a.newer) {
			to = a.original
		}
	}
}

// sendNext makes one attempt to write a new record, and reports whether it was acknowledged. Without
// retries, the producer is as good as an idempotent one.
func (a *appendRun) sendNext(ctx context.Context, to [16]byte) bool {
	a.sent++
	leader, partition := findLeader(ctx, a.byID, to, a.sent)
	// A node that has missed the deletion still leads the original topic, which no client would return to.
	if leader == nil || to == a.original && a.displaced != "" && !reportsTopic(ctx, leader, a.displaced, a.newer) {
		return false
	}
	value := a.as.Name + "-" + strconv.Itoa(a.sent)
	id := a.as.invoke(history.Event{Op: history.Send, Topic: a.plan.Topic.Name, Partition: -1, Value: value, Acks: history.AcksAll, Idempotent: true})
	sent, err := produceOnce(ctx, leader, to, partition, value)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil && to == a.newer {
		a.pending[string(padded(value, renewValue))] = id
	} else {
		a.as.delivered(id, sent, err)
	}
	return err == nil
}

// exchangeAndAppend holds the producer until the restored topic has the newer one's records. It keeps the
// topic restored until ctx is done, because a delayed request may delete it once more.
func (a *appendRun) exchangeAndAppend(ctx context.Context) error {
	name := a.plan.Topic.Name
	if err := a.repeat(ctx, changes.OpHold, changes.Target{Name: name, Hold: changes.HoldStart}); err != nil {
		return err
	}
	if err := a.restore(ctx, name); err != nil {
		return err
	}
	go func() {
		for pause.For(ctx, time.Second) && a.restore(ctx, name) == nil {
		}
	}()
	a.awaitMetadata(ctx)
	pause.For(ctx, renewPause) // The command first inspects both topics.
	records, err := a.readDisplaced(ctx)
	if err == nil {
		err = a.copy(ctx, records)
	}
	if err == nil {
		err = a.repeat(ctx, changes.OpAppended, changes.Target{TopicID: base64.RawURLEncoding.EncodeToString(a.newer[:])})
	}
	return errors.Join(err, a.repeat(ctx, changes.OpHold, changes.Target{Name: name, Hold: changes.HoldRelease}))
}

// repeat sends a call to one broker after another, until it succeeds.
func (a *appendRun) repeat(ctx context.Context, op backuprpc.Operation, target changes.Target) error {
	for attempt := 0; ; attempt++ {
		_, err := changes.Call[any](ctx, a.byID.SeedBrokers()[attempt%len(a.Seeds)], op, target)
		if err == nil || errors.Is(err, kerr.ProducerFenced) {
			return err
		} else if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("call %d for topic %s: %w", op, a.plan.Topic.Name, err)
		}
	}
}

// readDisplaced returns the records of the newer topic, which accepts no more.
func (a *appendRun) readDisplaced(ctx context.Context) (records []*kgo.Record, err error) {
	for partition := range int32(a.plan.Topic.Partitions) {
		read, err := a.readPartition(ctx, partition)
		for ; err != nil; read, err = a.readPartition(ctx, partition) {
			if !pause.For(ctx, retryBackoffMin) {
				return nil, fmt.Errorf("read %s-%d: %w", a.displaced, partition, err)
			}
		}
		records = append(records, read...)
	}
	return records, nil
}

func (a *appendRun) readPartition(ctx context.Context, partition int32) (records []*kgo.Record, err error) {
	client, err := a.Process.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	next, end, err := offsets(ctx, newAdmin(client), topicPartition{a.displaced, partition})
	if err != nil {
		return nil, err
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{a.displaced: {partition: kgo.NewOffset().At(next)}})
	for next < end {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for r := range fetches.RecordsAll() {
			records, next = append(records, r), r.Offset+1
		}
	}
	return records, nil
}

// copy appends the records, and completes their sends. It repeats none whose outcome is unknown.
func (a *appendRun) copy(ctx context.Context, records []*kgo.Record) error {
	client, err := a.Process.client(kgo.ClientID(changes.AppendClientID), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(deliveryTimeout))
	if err != nil {
		return err
	}
	defer client.Close()
	copies := make([]*kgo.Record, len(records))
	for i, r := range records {
		copies[i] = &kgo.Record{Topic: a.plan.Topic.Name, Partition: r.Partition, Value: r.Value}
	}
	results := client.ProduceSync(ctx, copies...)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, result := range results {
		if id, acknowledged := a.pending[string(result.Record.Value)]; acknowledged {
			delete(a.pending, string(result.Record.Value))
			a.as.delivered(id, result.Record, result.Err)
		}
	}
	return nil
}
