package workload

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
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

// The copiers' timeouts ensure that an abandoned transaction is aborted before the final read must
// finish.
const (
	copySessionTimeout = 6 * time.Second
	copyHeartbeat      = 500 * time.Millisecond
	copyTxnTimeout     = 4 * time.Second
	copyEndTimeout     = 6 * time.Second
	zombiePause        = 2 * time.Second // time for the successor to get partitions and start a transaction
)

// Copy copies records in transactions until ctx is done: exactly once, if the cluster is correct.
// seed determines which transactions abort.
func Copy(ctx context.Context, p *Process, plan chaos.Copier, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 1))
	return runIncarnations(ctx, p.withProfile(plan.Profile), random, 0, chaos.Duration(retryBackoffMax), func(ctx context.Context, each *Process, _ *dialer) error {
		return (&copier{process: each, id: p.Prefix + p.Name, plan: plan, random: random, assigned: map[topicPartition]bool{}}).run(ctx)
	})
}

// copier is one incarnation of a copier.
type copier struct {
	process *Process
	id      string // transactional ID, shared by all incarnations
	plan    chaos.Copier
	random  *rand.Rand
	txns    int
	sent    int
	strays  strayCounter
	zombie  bool // another process has taken over the transactional ID

	rebalances atomic.Int64
	mu         sync.Mutex
	assigned   map[topicPartition]bool // now or earlier
}

// recordSeek records that the client may have returned to the committed offsets, and has been
// assigned the given partitions.
func (c *copier) recordSeek(added map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range sortedPartitions(added) {
		c.assigned[at] = true
	}
	c.process.recordAssignment(maps.Keys(c.assigned))
}

// run copies with one client until ctx is done, the client fails, or this incarnation becomes a
// zombie.
func (c *copier) run(ctx context.Context) error {
	opts := slices.Clone(c.process.Options)
	if c.plan.Protocol == chaos.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	session, err := kgo.NewGroupTransactSession(append(opts,
		kgo.SeedBrokers(c.process.Seeds...), kgo.ClientID(c.process.Name), kgo.Dialer(c.process.dial), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(requestOverhead), kgo.ProduceRequestTimeout(produceTimeout), kgo.RetryBackoffFn(backoff),
		kgo.MetadataMinAge(metadataMinAge), kgo.MetadataMaxAge(metadataMaxAge), kgo.UnknownTopicRetries(-1),
		kgo.RecordDeliveryTimeout(deliveryTimeout), kgo.TransactionalID(c.id), kgo.TransactionTimeout(copyTxnTimeout),
		kgo.ConsumerGroup(c.process.Prefix+chaos.CopierGroup), kgo.ConsumeTopics(c.plan.From), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(copySessionTimeout), kgo.HeartbeatInterval(copyHeartbeat),
		kgo.RebalanceTimeout(copySessionTimeout), kgo.DefaultProduceTopic(c.plan.To), kgo.Rack(chaos.RackName(c.plan.Rack)), recheckReadReplica,
		kgo.WithHooks(&c.strays),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			c.rebalances.Add(1)
			c.recordSeek(added)
		}),
	)...)
	if err != nil {
		return err
	}
	until := c.process.until(ctx)
	for ctx.Err() == nil && c.round(ctx, session) {
		pause.For(ctx, c.plan.Pause.D())
		if c.random.Float64() < c.plan.Overtaken && time.Until(until) > memberSettles {
			c.random = rand.New(rand.NewPCG(c.random.Uint64(), 5)) // the zombie needs its own generator
			go c.runAsZombie(session)
			return nil
		}
	}
	session.Close()
	return nil
}

// runAsZombie keeps this copier instance running after a new instance has taken over its
// transactional ID. From then on, the broker must reject the zombie's writes and abort its open
// transaction. The zombie pauses before it ends a transaction, to make sure that one is open.
// Finally, it tries to resume with its old producer ID and epoch.
func (c *copier) runAsZombie(session *kgo.GroupTransactSession) {
	c.zombie = true
	ctx, cancel := context.WithTimeout(context.Background(), copySessionTimeout)
	defer cancel()
	producer, epoch, err := session.Client().ProducerID(ctx)
	for ctx.Err() == nil && c.round(ctx, session) {
		pause.For(ctx, c.plan.Pause.D())
	}
	for range resumptions {
		if err != nil || !pause.For(ctx, time.Duration(c.random.Int64N(int64(resumptionIntervalMax)))) {
			break
		}
		_ = initProducer(ctx, session.Client(), c.id, producer, epoch) // the broker must reject this
	}
	session.Close()
}

// A zombie sends InitProducerId with its old epoch resumptions times, at most resumptionIntervalMax
// apart. It needs many attempts to coincide with a transaction of its successor, which is open for
// only milliseconds at a time.
const (
	resumptions           = 40
	resumptionIntervalMax = 100 * time.Millisecond
)

// initProducer sends InitProducerId with a previous producer ID and epoch, or with -1 for a new
// producer.
func initProducer(ctx context.Context, client *kgo.Client, id string, producer int64, epoch int16) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = &id, int32(copyTxnTimeout.Milliseconds()), producer, epoch
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// round polls once and copies the records in a transaction. It returns false if the session is no
// longer usable.
func (c *copier) round(ctx context.Context, session *kgo.GroupTransactSession) bool {
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	id, rebalances := c.process.invoke(history.Event{Op: history.View}), c.rebalances.Load()
	fetches := session.PollRecords(limited, c.plan.Records)
	c.process.end(id, history.View, history.OK, history.Event{Runs: runsOf(fetches)})
	if c.rebalances.Load() != rebalances {
		c.recordSeek(nil) // the records may be from before the rebalance
	}
	return !fetchFailed(limited, fetches) && (fetches.NumRecords() == 0 || c.transact(session, fetches))
}

// transact copies the fetched records in one transaction. It returns false if the session is no
// longer usable.
func (c *copier) transact(session *kgo.GroupTransactSession, fetches kgo.Fetches) bool {
	if err := session.Begin(); err != nil {
		return false
	}
	name := c.process.Name + "/" + strconv.Itoa(c.txns)
	c.txns++
	failed := kgo.AbortingFirstErrPromise(session.Client())
	fetches.EachRecord(func(r *kgo.Record) { c.copy(session, r, name, failed) })
	commit := c.random.Float64() >= c.plan.Aborts
	// All produce callbacks have run once Flush returns.
	flush, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	if err := session.Client().Flush(flush); err != nil || failed.Err() != nil {
		commit = false
	} else if !commit && c.plan.Protocol == chaos.ConsumerProtocol {
		c.commitStale(flush, session.Client(), fetches.RecordIter().Next())
	}
	if c.zombie {
		pause.For(flush, zombiePause)
	}
	id := c.process.invoke(history.Event{Op: history.EndTxn, Txn: name, Commit: commit})
	limited, cancel := context.WithTimeout(context.Background(), copyEndTimeout)
	defer cancel()
	committed, err := session.End(limited, kgo.TransactionEndTry(commit))
	switch {
	case err != nil:
		c.process.end(id, history.EndTxn, history.Info, history.Event{Error: err.Error()})
		return false
	case committed == commit:
		c.process.end(id, history.EndTxn, history.OK, history.Event{})
	default:
		c.process.end(id, history.EndTxn, history.Fail, history.Event{Error: "aborted"})
	}
	c.strays.record(c.process, c.plan.Profile, name, committed)
	if !committed {
		c.recordSeek(nil)
	}
	return !c.strays.needsNewEpoch(c.plan.Profile, failed.Err())
}

func (c *copier) copy(session *kgo.GroupTransactSession, source *kgo.Record, name string, failed *kgo.FirstErrPromise) {
	value := c.process.Name + "-" + strconv.Itoa(c.sent)
	c.sent++
	id := c.process.invoke(history.Event{
		Op: history.Send, Topic: c.plan.To, Partition: -1, Value: value, Acks: history.AcksAll, Idempotent: true, Txn: name, Copies: identity(source),
	})
	promise := failed.Promise()
	session.Produce(context.Background(), &kgo.Record{Key: source.Key, Value: []byte(value)}, func(r *kgo.Record, err error) {
		c.process.delivered(id, r, err)
		promise(r, err)
	})
}

func runsOf(fetches kgo.Fetches) []history.Run {
	runs := []history.Run{}
	fetches.EachPartition(func(fetched kgo.FetchTopicPartition) { runs = appendRuns(runs, fetched) })
	return runs
}

// FinalView reads every committed record once, after all transactions have ended. It fails if ctx
// is done first.
func FinalView(ctx context.Context, p *Process, cluster chaos.Cluster) error {
	var topics []string
	for _, topic := range cluster.Topics {
		topics = append(topics, topic.Name)
	}
	ends, err := stableEnds(ctx, p, topics)
	if err != nil {
		return err
	}
	// If retention overtakes the reader, it resumes only when its waiting fetch returns. By default,
	// retention would have advanced again by then.
	client, err := p.client(kgo.ConsumeTopics(topics...), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(groupMaxWait))
	if err != nil {
		return err
	}
	defer client.Close()
	id := p.invoke(history.Event{Op: history.View, Final: true})
	runs := []history.Run{}
	for len(ends) > 0 {
		limited, cancel := context.WithTimeout(ctx, pollTimeout)
		fetches := client.PollRecords(limited, pollRecordsMax)
		cancel()
		if ctx.Err() != nil {
			p.end(id, history.View, history.Info, history.Event{Error: ctx.Err().Error()})
			return errors.New("the final read_committed read did not reach the end of every partition")
		}
		if fetches.NumRecords() == 0 {
			starts := p.logStarts(ctx, topics)
			maps.DeleteFunc(ends, func(at topicPartition, end int64) bool { return starts[at] >= end })
		}
		runs = append(runs, runsOf(fetches)...)
		fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
			at := topicPartition{fetched.Topic, fetched.Partition}
			if n := len(fetched.Records); n > 0 && fetched.Records[n-1].Offset+1 >= ends[at] {
				delete(ends, at)
			}
		})
	}
	p.end(id, history.View, history.OK, history.Event{Runs: runs})
	// Retention may have advanced since the final read listed the start offsets.
	_, err = newReader(p, cluster, topics).findBounds(ctx)
	return err
}

// stableEnds waits until no transaction is open, and returns the end offsets of the non-empty
// partitions.
func stableEnds(ctx context.Context, p *Process, topics []string) (map[topicPartition]int64, error) {
	client, err := p.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := newAdmin(client)
	for {
		starts, err := admin.ListStartOffsets(ctx, topics...)
		stable, stableErr := admin.ListCommittedOffsets(ctx, topics...)
		ends, endErr := admin.ListEndOffsets(ctx, topics...)
		open := errors.Join(err, stableErr, endErr, starts.Error(), stable.Error(), ends.Error()) != nil
		at := map[topicPartition]int64{}
		ends.Each(func(end kadm.ListedOffset) {
			start, _ := starts.Lookup(end.Topic, end.Partition)
			last, ok := stable.Lookup(end.Topic, end.Partition)
			open = open || !ok || last.Offset < end.Offset
			if end.Offset > start.Offset {
				at[topicPartition{end.Topic, end.Partition}] = end.Offset
			}
		})
		if !open {
			return at, nil
		}
		if !pause.For(ctx, retryBackoffMax) {
			return nil, errors.New("transactions are still open")
		}
	}
}

// commitStale commits a record's offset in the open transaction, with a member epoch from before the
// partition was assigned.
func (c *copier) commitStale(ctx context.Context, client *kgo.Client, r *kgo.Record) {
	producer, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group, req.Generation = c.id, producer, epoch, c.process.Prefix+chaos.CopierGroup, 0
	req.MemberID, _ = client.GroupMetadata()
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: r.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: r.Partition, Offset: r.Offset, LeaderEpoch: -1}},
	}}
	group := coordinator{client, req.Group, -1}
	_, _ = group.request(ctx, pinned{req, txnOffsetCommitByName}) // the simulator checks the error code
}
