package workload

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/internal/pause"
	"odradek/linearizability/history"
)

// transactBatchBytes is small enough for every segment, and for the memory that some brokers have.
const transactBatchBytes = 1 << 11

// stallOverMax is how much longer than the time-out of its transaction a transactor stands still at the most.
const stallOverMax = 2 * time.Second

// transact writes records in transactions until ctx ends. seed decides what becomes of each.
func transact(ctx context.Context, p *Process, plan chaos.Transactor, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 6))
	id := p.Prefix + p.Name
	return lives(ctx, p, random, 0, plan.Away, func(ctx context.Context, each *Process, l *line) error {
		if random.Float64() < plan.Renames {
			id = p.Prefix + each.Name
		}
		return (&transactor{Process: each, id: id, plan: plan, random: random, line: l}).live(ctx)
	})
}

// transactor is one process of a transactor.
type transactor struct {
	*Process
	id     string // its transactional id
	plan   chaos.Transactor
	random *rand.Rand
	line   *line
	client *kgo.Client
	txns   int
	sent   int
}

// live writes until ctx ends, the client can't go on, or the process is to end amid a transaction.
func (t *transactor) live(ctx context.Context) (err error) {
	t.client, err = t.Process.client(kgo.TransactionalID(t.id), kgo.TransactionTimeout(copyTxnTimeout), kgo.RecordDeliveryTimeout(deliveryTimeout),
		kgo.ProducerBatchMaxBytes(transactBatchBytes), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(stickyBytes, false, true, nil)))
	if err != nil {
		return err
	}
	defer t.client.Close()
	for pause.For(ctx, time.Duration(t.random.ExpFloat64()*float64(t.plan.Pause))) {
		if !t.transaction(ctx) {
			return nil
		}
	}
	return nil
}

// transaction is one transaction. It returns false when the process is at its end.
func (t *transactor) transaction(ctx context.Context) bool {
	if err := t.client.BeginTransaction(); err != nil {
		return false
	}
	name := t.Name + "/" + strconv.Itoa(t.txns)
	t.txns++
	failed := kgo.AbortingFirstErrPromise(t.client)
	for range 1 + t.random.IntN(t.plan.Records) {
		t.send(name, failed)
	}
	if t.plan.Stalls > 0 && t.random.Float64() < t.plan.Stalls && time.Until(t.until(ctx)) > memberSettles {
		pause.For(ctx, copyTxnTimeout+time.Duration(t.random.Int64N(int64(stallOverMax))))
		t.send(name, failed)
	}
	abandon, amid := t.random.Float64() < t.plan.Abandons, t.random.IntN(2) == 0
	commit := t.random.Float64() >= t.plan.Aborts
	if abandon && amid {
		t.line.cut()
		return false
	}
	// The promises are kept once all is flushed.
	flush, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	late := t.client.Flush(flush) != nil
	limited, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	if abandon || late && t.client.AbortBufferedRecords(limited) != nil { // what is still under way would be part of the next transaction
		t.line.cut()
		return false
	}
	commit = commit && !late && failed.Err() == nil
	id := t.invoke(history.Event{Op: history.EndTxn, Txn: name, Commit: commit})
	if err := t.client.EndTransaction(limited, kgo.TransactionEndTry(commit)); err != nil {
		t.end(id, history.EndTxn, history.Info, history.Event{Error: err.Error()})
		return false
	}
	t.end(id, history.EndTxn, history.OK, history.Event{})
	return true
}

func (t *transactor) send(txn string, failed *kgo.FirstErrPromise) {
	value := t.Name + "-" + strconv.Itoa(t.sent)
	event := history.Event{
		Op: history.Send, Topic: t.plan.Topics[t.sent%len(t.plan.Topics)], Partition: -1, Value: value, Acks: history.AcksAll, Idempotent: true, Txn: txn,
	}
	t.sent++
	record := &kgo.Record{Topic: event.Topic, Value: []byte(value)}
	if t.plan.Keys > 0 {
		event.Key = "k" + strconv.Itoa(t.random.IntN(t.plan.Keys))
		record.Key = []byte(event.Key)
	}
	if t.random.Float64() < t.plan.Tombstones {
		event.Tombstone = true
		record.Value, record.Headers = nil, []kgo.RecordHeader{{Key: tombstoneHeader, Value: []byte(value)}}
	}
	id := t.invoke(event)
	promise := failed.Promise()
	t.client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
		t.delivered(id, r, err)
		promise(r, err)
	})
}
