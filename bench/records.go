package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/bench/internal/precise"
	"odradek/broker/base/pause"
)

// bufferedRecordsMax is the number of records that a producer buffers before it blocks. It is
// larger than the number of records in a batch, so that a producer never blocks while it fills one.
const bufferedRecordsMax = 50_000

// bufferedBytesMax limits the same buffer for large records, unless a single batch is larger.
const bufferedBytesMax = 64 << 20

// preciseProducersMax is the largest number of producers that wait with precise.Sleep.
const preciseProducersMax = 4

// overtimeMax is how long producers that are behind their rate continue after the workload's
// duration. Without a limit, a rate that is far too high would prolong the run by hours.
const overtimeMax = 5 * time.Second

// produceRecords produces with franz-go's producer.
func (r *run) produceRecords(ctx context.Context, start func() error) error {
	sets := r.topicSets()
	var clients []*kgo.Client
	for i := range r.Producers * len(sets) {
		client, err := r.client(r.producerOptions(i)...)
		if err != nil {
			return err
		}
		defer client.Close()
		clients = append(clients, client)
	}
	if err := connect(ctx, clients, openProducer); err != nil {
		return err
	}
	if err := start(); err != nil {
		return err
	}
	var sequence atomic.Int64
	producers, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for i, client := range clients {
		producers.Go(func() error { return r.produceOne(ctx, client, i, sets, began, &sequence) })
	}
	return producers.Wait()
}

// topicSets returns the sets of topics that have their own producers and consumers.
func (r *run) topicSets() [][]string {
	if r.ClientsPerTopic {
		return slices.Collect(slices.Chunk(r.topics, 1))
	}
	return [][]string{r.topics}
}

func (r *run) producerOptions(number int) []kgo.Opt {
	options := []kgo.Opt{
		kgo.ProducerBatchCompression(compressions[r.Compression]), kgo.MaxBufferedRecords(bufferedRecordsMax),
		kgo.MaxBufferedBytes(max(bufferedBytesMax, int(r.BatchBytes))),
		kgo.ProducerBatchMaxBytes(r.BatchBytes), kgo.RequiredAcks(acknowledgments[r.Acks]), kgo.ProducerLinger(time.Duration(r.LingerMs) * time.Millisecond),
	}
	if r.Acks != "all" {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	if r.TransactionRecords > 0 {
		options = append(options, kgo.TransactionalID(fmt.Sprintf("%s-%d", r.topics[0], number)))
	}
	if r.RequestTimeoutMs > 0 {
		half := time.Duration(r.RequestTimeoutMs) * time.Millisecond / 2 // franz-go waits for the sum
		options = append(options, kgo.ProduceRequestTimeout(half), kgo.RequestTimeoutOverhead(half),
			kgo.RetryBackoffFn(func(int) time.Duration { return metadataAgeMin }))
	}
	return options
}

// outgoing is a record that awaits its acknowledgement. It is then reused, so that producing allocates
// nothing per record.
type outgoing struct {
	record   kgo.Record
	buffer   []byte // holds the key and the value
	intended time.Time
	done     func(*kgo.Record, error)
}

// produceOne runs one producer until all producers together have written the workload's records, or
// its duration has passed.
//
// Latency is measured from a record's intended send time. With a target rate, that is the record's
// scheduled time, however late it is actually sent. Records that are delayed by an earlier slow
// response thus count as slow too, which avoids coordinated omission. Without a target rate, it is
// the time at which the record is passed to the client library, so the latency is mostly time spent
// in the library's buffer.
func (r *run) produceOne(ctx context.Context, client *kgo.Client, number int, sets [][]string, began time.Time, sequence *atomic.Int64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var idle sync.Pool
	idle.New = func() any {
		out := new(outgoing)
		out.done = func(record *kgo.Record, err error) {
			if err != nil {
				cancel(err)
				return
			}
			now := time.Now()
			r.produced.timed(int64(len(record.Value)), now.Sub(out.intended), now)
			r.phases.written(record.Partition, out.intended, now)
			idle.Put(out)
		}
		return out
	}
	topics, producers, burst := sets[number%len(sets)], int64(r.Producers*len(sets)), int64(max(r.BurstRecords, 1))
	// Precise waits block a thread each, and would take CPU time from brokers on the same machine.
	coarse := producers > preciseProducersMax || r.LingerMs > 1
	for own := int64(0); ; own++ {
		intended := time.Now()
		if r.Rate > 0 {
			intended = began.Add(duration(float64((own/burst*producers+int64(number))*burst) / float64(r.Rate)))
		}
		next := sequence.Add(1) - 1
		if r.Records > 0 && next >= r.Records || r.timeIsUp(intended, began) {
			break
		}
		// Commit before waiting, so that consumers don't have to wait for the next burst.
		if err := r.transact(ctx, client, own); err != nil {
			return errors.Join(context.Cause(ctx), err)
		}
		if coarse && time.Now().Before(intended) {
			pause.For(ctx, time.Until(intended))
		}
		if !sleepUntil(ctx, intended) {
			break
		}
		out := idle.Get().(*outgoing)
		out.intended, out.record = intended, kgo.Record{Topic: topics[int(next)%len(topics)]}
		out.buffer = r.payload.fill(&out.record, out.buffer[:0], uint64(next), intended)
		client.Produce(ctx, &out.record, out.done)
	}
	err := client.Flush(ctx)
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if err == nil && r.TransactionRecords > 0 {
		err = r.commit(ctx, client)
	}
	return err
}

// timeIsUp reports whether the producers should stop because the workload's duration has passed. In
// a run with faults, they stop Trouble.After after the last fault instead.
func (r *run) timeIsUp(at, began time.Time) bool {
	if r.phases != nil {
		return r.phases.shouldStop(at)
	}
	end := began.Add(duration(r.LeadInSeconds + r.Seconds))
	return r.Seconds > 0 && (!at.Before(end) || r.Rate > 0 && time.Since(end) > overtimeMax)
}

// transact is called before each record, where own is the number of records that this producer has
// sent. Every TransactionRecords records, it commits the current transaction and begins a new one.
func (r *run) transact(ctx context.Context, client *kgo.Client, own int64) error {
	if r.TransactionRecords == 0 || own%int64(r.TransactionRecords) != 0 {
		return nil
	}
	if own > 0 {
		if err := client.Flush(ctx); err != nil {
			return err
		}
		if err := r.commit(ctx, client); err != nil {
			return err
		}
	}
	return client.BeginTransaction()
}

func (r *run) commit(ctx context.Context, client *kgo.Client) error {
	began := time.Now()
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	r.commits.observed(time.Since(began))
	return nil
}

// sleepUntil blocks until the given time, which may be in the past. It returns false if ctx is
// done.
func sleepUntil(ctx context.Context, at time.Time) bool {
	if wait := time.Until(at) - sleepMax; wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return false
		}
	}
	for wait := time.Until(at); wait > 0; wait = time.Until(at) {
		sleep(wait)
	}
	return ctx.Err() == nil
}

// sleepMax is the final part of a wait, for which sleepUntil uses the precise but uninterruptible
// precise.Sleep instead of a timer. It is longer than a timer usually overshoots.
const sleepMax = 2 * time.Millisecond

// sleep is a variable so that tests with virtual time can replace it with time.Sleep.
var sleep = precise.Sleep

// consumeRecords consumes with franz-go's consumer until it has read all produced records.
func (r *run) consumeRecords(ctx context.Context, start func() error, written <-chan struct{}) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	consumers, ctx := errgroup.WithContext(ctx)
	var clients []*kgo.Client
	assigned := r.newAssignment()
	contextOption, closing := lifetime(ctx)
	sets := r.topicSets()
	for i := range r.Consumers * r.readers() * len(sets) {
		group := i / r.Consumers
		options := append(r.consumerOptions(i%r.Consumers, r.groupName(group), sets[group%len(sets)]), contextOption, kgo.FetchMaxBytes(r.MaxFetchBytes), kgo.FetchMaxPartitionBytes(r.MaxFetchBytes))
		if r.FetchWaitMs > 0 {
			options = append(options, kgo.FetchMaxWait(time.Duration(r.FetchWaitMs)*time.Millisecond))
		}
		if r.Groups > 0 {
			options = append(options, kgo.OnPartitionsAssigned(assigned.onAssigned))
		}
		client, err := r.pausedConsumer(options)
		if err != nil {
			return err
		}
		defer client.Close()
		clients = append(clients, client)
	}
	defer closing()
	if err := connect(ctx, clients, openConsumer); err != nil {
		return err
	}
	assigned.wait(ctx)
	if err := start(); err != nil {
		return err
	}
	for _, client := range clients {
		client.ResumeFetchTopics(r.topics...)
		polled := make(chan struct{}, 1)
		consumers.Go(func() error { return r.consumeOne(ctx, client, polled, written, cancel) })
		if r.CommitEachPoll {
			consumers.Go(func() error { return r.commitPolls(ctx, client, polled) })
		}
	}
	err := consumers.Wait()
	if errors.Is(context.Cause(ctx), errAllRead) || errors.Is(err, errAllRead) {
		return nil
	}
	return err
}

// pausedConsumer returns a client that fetches nothing until its topics are resumed. A client starts to
// fetch as soon as it exists, so it may not connect before they are paused.
func (r *run) pausedConsumer(options []kgo.Opt) (*kgo.Client, error) {
	paused := make(chan struct{})
	defer close(paused)
	client, err := r.client(append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		<-paused
		return r.wire.dial(ctx, network, address)
	}))...)
	if err == nil {
		client.PauseFetchTopics(r.topics...)
	}
	return client, err
}

// errAllRead is the cause with which the consumers are cancelled on success.
var errAllRead = errors.New("all records were read")

// readers returns how many times each record is read.
func (r *run) readers() int { return max(r.Groups, 1) }

// groupName returns the name of the group with the given index.
func (r *run) groupName(number int) string { return fmt.Sprintf("%s-group-%d", r.topics[0], number) }

// consumerOptions returns the options of a consumer, which either joins its group or is assigned a
// share of the partitions.
func (r *run) consumerOptions(number int, group string, topics []string) []kgo.Opt {
	isolation := kgo.FetchIsolationLevel(kgo.ReadUncommitted())
	if r.TransactionRecords > 0 {
		isolation = kgo.FetchIsolationLevel(kgo.ReadCommitted())
	}
	if r.Groups > 0 {
		return []kgo.Opt{isolation, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	}
	share := map[string]map[int32]kgo.Offset{}
	at := 0
	for _, topic := range topics {
		share[topic] = map[int32]kgo.Offset{}
		for partition := range r.Partitions {
			if at%r.Consumers == number {
				share[topic][partition] = kgo.NewOffset().AtStart()
			}
			at++
		}
	}
	return []kgo.Opt{isolation, kgo.ConsumePartitions(share)}
}

// consumeOne runs one consumer. The first consumer to see that all records were read calls end,
// which stops the others. It signals polled after each poll that returns records.
func (r *run) consumeOne(ctx context.Context, client *kgo.Client, polled chan<- struct{}, written <-chan struct{}, end context.CancelCauseFunc) error {
	for number := int64(0); ; {
		pollCtx, cancel := context.WithTimeout(ctx, watchInterval)
		fetches := client.PollFetches(pollCtx)
		cancel()
		if ctx.Err() != nil { // Its deadline would look like that of the poll.
			return context.Cause(ctx)
		}
		if err := fetches.Err0(); err != nil && !errors.Is(err, context.DeadlineExceeded) && !r.fromFault(err) {
			return errors.Join(context.Cause(ctx), err)
		}
		if err := r.countFetches(fetches, &number); err != nil {
			return err
		}
		if !fetches.Empty() && len(polled) == 0 {
			polled <- struct{}{}
		}
		switch done, err := r.allRead(written, time.Now()); {
		case err != nil:
			return err
		case done:
			end(errAllRead)
			return nil
		}
	}
}

// commitPolls commits a group member's offsets whenever polled is signalled. If a rebalance or a
// fault makes a commit fail, the next one includes its offsets.
func (r *run) commitPolls(ctx context.Context, client *kgo.Client, polled <-chan struct{}) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-polled:
		}
		err := client.CommitUncommittedOffsets(ctx)
		rebalanced := errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.UnknownMemberID)
		if err != nil && !rebalanced && r.Trouble == nil {
			return fmt.Errorf("commit offsets: %w", err)
		}
	}
}

// fromFault reports whether a consumer's error is an expected, temporary result of a fault: the
// consumer failed to join its group, and will retry.
func (r *run) fromFault(err error) bool {
	_, isSession := errors.AsType[*kgo.ErrGroupSession](err)
	return r.phases != nil && isSession
}

// countFetches counts the records of a poll, and fully verifies one in checkEvery. number is the
// consumer's running record count.
func (r *run) countFetches(fetches kgo.Fetches, number *int64) error {
	now := time.Now()
	var records, size int64
	for each := fetches.RecordIter(); !each.Done(); *number++ {
		record := each.Next()
		sequence, intended, stamped, err := r.payload.stamp(record.Value, *number%checkEvery == 0)
		if err != nil {
			return err
		}
		if stamped && !r.phases.read(record.Partition, sequence, intended, now) {
			continue
		}
		if stamped {
			r.consumed.observed(now.Sub(intended))
		} else if record.Attrs.TimestampType() == 0 { // CreateTime
			r.consumed.observed(now.Sub(record.Timestamp))
		}
		records++
		size += int64(len(record.Value))
	}
	if records > 0 {
		r.consumed.add(records, size, now)
	}
	return nil
}

// allRead reports whether all produced records were read. It returns an error if no record has
// arrived within the stall limit.
func (r *run) allRead(written <-chan struct{}, now time.Time) (bool, error) {
	select {
	case <-written:
	default:
		return false, nil
	}
	produced, _ := r.produced.counts()
	consumed, _ := r.consumed.counts()
	due := produced * int64(r.readers())
	switch {
	case consumed == due:
		return true, nil
	case consumed > due:
		return false, fmt.Errorf("read %d records, want %d", consumed, due)
	case now.Sub(later(r.consumed.end(), r.produced.end())) > r.stallLimit():
		return false, fmt.Errorf("no records arrived for %v, after %d of %d", r.stallLimit(), consumed, due)
	}
	return false, nil
}

func later(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}
