package workload

import (
	"context"
	"math/rand/v2"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// transactBatchBytes is the maximum batch size of a transactor. It is small enough for any segment
// size and request memory limit that a plan can have.
const transactBatchBytes = 1 << 11

// stallOverMax is the most by which a stall exceeds the transaction timeout.
const stallOverMax = 2 * time.Second

// earlyAbortMax is the longest time between a transaction's records and an early abort.
const earlyAbortMax = 100 * time.Millisecond

// transact writes records in transactions until ctx is done. seed determines the outcome of each.
func transact(ctx context.Context, p *Process, plan chaos.Transactor, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 6))
	id := p.Prefix + p.Name
	return runIncarnations(ctx, p.withProfile(plan.Profile), random, 0, plan.Away, func(ctx context.Context, each *Process, l *dialer) error {
		if random.Float64() < plan.Renames {
			id = p.Prefix + each.Name
		}
		return (&transactor{Process: each, id: id, plan: plan, random: random, dialer: l}).run(ctx)
	})
}

// transactor is one incarnation of a transactor.
type transactor struct {
	*Process
	id      string // transactional ID
	plan    chaos.Transactor
	random  *rand.Rand
	dialer  *dialer
	client  *kgo.Client
	txns    int
	sent    int
	strays  strayCounter
	delayer endDelayer
}

// run writes until ctx is done, the client fails, or the process abandons a transaction.
func (t *transactor) run(ctx context.Context) (err error) {
	delayed := t.wrapConns(func(conn net.Conn) net.Conn { return &delayingConn{Conn: conn, delayer: &t.delayer} })
	t.client, err = delayed.client(kgo.TransactionalID(t.id), kgo.TransactionTimeout(copyTxnTimeout), kgo.RecordDeliveryTimeout(deliveryTimeout),
		kgo.WithHooks(&t.strays), kgo.ProducerBatchMaxBytes(transactBatchBytes), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(stickyBytes, false, true, nil)))
	if err != nil {
		return err
	}
	defer t.client.Close()
	defer t.delayer.discard()
	for pause.For(ctx, time.Duration(t.random.ExpFloat64()*float64(t.plan.Pause))) {
		if !t.transaction(ctx) {
			return nil
		}
	}
	return nil
}

// transaction runs one transaction. It returns false if the process must exit.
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
	if t.plan.EarlyAborts > 0 && keepsEpoch(t.plan.Profile) && t.random.Float64() < t.plan.EarlyAborts && time.Until(t.until(ctx)) > memberSettles {
		t.abortEarly(ctx)
		return false
	}
	if t.delayer.held.Load() != nil && t.client.Flush(ctx) == nil {
		t.delayer.deliver()
		t.send(name, failed)
	}
	if t.plan.Stalls > 0 && t.random.Float64() < t.plan.Stalls && time.Until(t.until(ctx)) > memberSettles {
		pause.For(ctx, copyTxnTimeout+time.Duration(t.random.Int64N(int64(stallOverMax))))
		t.send(name, failed)
	}
	abandon, amid := t.random.Float64() < t.plan.Abandons, t.random.IntN(2) == 0
	commit := t.random.Float64() >= t.plan.Aborts
	if abandon && amid {
		t.dialer.cut()
		return false
	}
	// All produce callbacks have run once Flush returns.
	flush, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	late := t.client.Flush(flush) != nil
	limited, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	// Records that are still in flight would become part of the next transaction. Exit if they
	// cannot be aborted.
	if abandon || late && t.client.AbortBufferedRecords(limited) != nil {
		t.dialer.cut()
		return false
	}
	commit = commit && !late && failed.Err() == nil
	t.delayer.armed.Store(t.plan.LateEnds > 0 && t.random.Float64() < t.plan.LateEnds && time.Until(t.until(ctx)) > memberSettles)
	if t.endTransaction(limited, name, commit) != nil {
		return false
	}
	t.strays.record(t.Process, t.plan.Profile, name, commit)
	return !t.strays.needsNewEpoch(t.plan.Profile, failed.Err())
}

// commitToEachTopic commits one transaction with a record for each topic.
func (t *transactor) commitToEachTopic(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, copyEndTimeout)
	defer cancel()
	if t.client, err = t.Process.client(kgo.TransactionalID(t.id), kgo.TransactionTimeout(copyTxnTimeout), kgo.WithContext(ctx)); err != nil {
		return err
	}
	defer t.client.Close()
	if err := t.client.BeginTransaction(); err != nil {
		return err
	}
	var failed kgo.FirstErrPromise
	for range t.plan.Topics {
		t.send(t.Name, &failed)
	}
	if err := t.client.Flush(ctx); err != nil {
		return err
	}
	if err := failed.Err(); err != nil {
		return err
	}
	return t.endTransaction(ctx, t.Name, true)
}

func (t *transactor) endTransaction(ctx context.Context, name string, commit bool) error {
	id := t.invoke(history.Event{Op: history.EndTxn, Txn: name, Commit: commit})
	err := t.client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	if err != nil {
		t.end(id, history.EndTxn, history.Info, history.Event{Error: err.Error()})
	} else {
		t.end(id, history.EndTxn, history.OK, history.Event{})
	}
	return err
}

// abortEarly aborts the transaction without waiting for its records, like a client whose delivery
// timeout has expired. franz-go always waits, so the request bypasses its producer.
func (t *transactor) abortEarly(ctx context.Context) {
	defer t.dialer.cut()
	ctx, cancel := context.WithTimeout(ctx, copyEndTimeout)
	defer cancel()
	id, epoch, err := t.client.ProducerID(ctx)
	if err != nil || !pause.For(ctx, time.Duration(t.random.Int64N(int64(earlyAbortMax)))) {
		return
	}
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = t.id, id, epoch
	if _, err := req.RequestWith(ctx, t.client); err == nil {
		_ = t.client.Flush(ctx) // the history has the outcome of each record
	}
}

// randomKey returns a key's name in the history, and its bytes. Two of the keys are the 32-bit
// integers 0 and 1, which are also the keys of abort and commit markers.
func (t *transactor) randomKey() (name string, key []byte) {
	const firstInteger = 2 // the keys before it are always shared with other producers
	n := t.random.IntN(t.plan.Keys)
	if i := n - firstInteger; i == 0 || i == 1 {
		return "int" + strconv.Itoa(i), []byte{0, 0, 0, byte(i)}
	}
	name = "k" + strconv.Itoa(n)
	return name, []byte(name)
}

func (t *transactor) send(txn string, failed *kgo.FirstErrPromise) {
	value := t.Name + "-" + strconv.Itoa(t.sent)
	event := history.Event{
		Op: history.Send, Topic: t.plan.Topics[t.sent%len(t.plan.Topics)], Partition: -1, Value: value, Acks: history.AcksAll, Idempotent: true, Txn: txn,
	}
	t.sent++
	record := &kgo.Record{Topic: event.Topic, Value: []byte(value)}
	if t.plan.Keys > 0 {
		name, key := t.randomKey()
		event.Key, record.Key = t.bindings.scopedKey(event.Topic, name, key)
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
