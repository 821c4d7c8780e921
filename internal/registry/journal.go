package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/broadcast"
	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/internal/registry/store"
)

// leaderWaitMax is how long a query waits for the partition to have a leader.
const leaderWaitMax = 3 * time.Second

// errReloading means that the journal has stopped and the topic is being reloaded.
var errReloading = errors.New("the topic is being reloaded")

// journal consumes the _schemas topic into a store.State, and writes changes to the topic. If the
// topic is replaced or loses records, the journal stops and the Registry opens a new one.
type journal struct {
	client  *kgo.Client
	logger  *slog.Logger
	topicID [16]byte
	// ctx is canceled, with a cause, when the topic must be reloaded from the beginning.
	ctx    context.Context
	stop   context.CancelCauseFunc
	reader sync.WaitGroup

	writeLock chan struct{} // held by the request that is writing
	writer

	applied broadcast.Signal // signaled when next advances

	mu              sync.Mutex
	snapshot        *store.State  // the state after applying the records before next
	next            int64         // offset after the last record that was applied
	registryRecords int64         // number of applied records that carry producerID
	observing       bool          // whether a writer is waiting to find its records in observed
	observed        []*kgo.Record // the records counted by registryRecords since observe was called
}

func openJournal(ctx context.Context, options []kgo.Opt, replicas int, state *store.State, logger *slog.Logger) (*journal, error) {
	options = append([]kgo.Opt{kgo.ClientID("schema-registry"), kgo.MetadataMinAge(retryBackoff)}, options...)
	if err := ensureTopic(ctx, options, replicas, logger); err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.KeepControlRecords())...)
	if err != nil {
		return nil, err
	}
	j := &journal{client: client, logger: logger, writeLock: make(chan struct{}, 1), snapshot: state.Snapshot()}
	j.ctx, j.stop = context.WithCancelCause(ctx)
	// Fetch the topic ID before reading any record, so that the journal notices if the topic is
	// re-created in between.
	topic, err := j.describe(ctx)
	if err != nil {
		j.close()
		return nil, err
	}
	j.topicID = topic.TopicID
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{Topic: {0: kgo.NewOffset().AtStart()}})
	j.reader.Go(func() { j.read(state) })
	return j, nil
}

func (j *journal) close() {
	j.stop(nil)
	j.reader.Wait()
	j.client.Close()
}

// read applies the topic's records to state until the journal stops, and publishes snapshots of it.
func (j *journal) read(state *store.State) {
	for j.ctx.Err() == nil {
		fetches := j.client.PollFetches(j.ctx)
		fetches.EachError(func(_ string, _ int32, err error) {
			if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				j.stop(err)
			}
		})
		records := fetches.Records()
		for _, r := range records {
			if r.Attrs.IsControl() {
				continue
			}
			if err := state.Apply(r.Key, r.Value, r.Timestamp.UnixMilli()); err != nil {
				j.logger.Warn("skipping an invalid record in the schema registry's topic", "topic", Topic, "offset", r.Offset, "error", err)
			}
		}
		if len(records) > 0 {
			j.publish(state.Snapshot(), records)
		}
	}
}

// publish installs snapshot, the state after applying records, and wakes the waiters.
func (j *journal) publish(snapshot *store.State, records []*kgo.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range records {
		if r.ProducerID != producerID || r.Attrs.IsControl() {
			continue
		}
		j.registryRecords++
		if j.observing {
			j.observed = append(j.observed, r)
		}
	}
	j.snapshot, j.next = snapshot, records[len(records)-1].Offset+1
	j.applied.Send()
}

// state returns the current snapshot.
func (j *journal) state() *store.State {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.snapshot
}

// observe starts collecting the records that any registry writes from now on, so that a writer can
// read its own records back. It returns the current snapshot, and the number of registry records
// applied to that snapshot.
func (j *journal) observe() (*store.State, int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.observing, j.observed = true, nil
	return j.snapshot, j.registryRecords
}

// stopObserving returns the records collected since observe was called, and the total number of
// registry records applied so far.
func (j *journal) stopObserving() (observed []*kgo.Record, count int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	observed, j.observed, j.observing = j.observed, nil, false
	return observed, j.registryRecords
}

// waitForOffset blocks until all records before offset have been applied.
func (j *journal) waitForOffset(ctx context.Context, offset int64) error {
	for {
		applied := j.applied.Next()
		j.mu.Lock()
		next := j.next
		j.mu.Unlock()
		if next >= offset {
			return nil
		}
		select {
		case <-applied:
		case <-time.After(retryBackoff):
			if err := j.skipGap(ctx, next); err != nil {
				j.logger.Debug("checking the schema registry's topic for a gap failed", "offset", next, "error", err)
			}
		case <-j.ctx.Done():
			return errReloading
		case <-ctx.Done():
			return timedOut(ctx.Err())
		}
	}
}

// skipGap advances j.next past offsets that have no records. from is the current value of j.next.
// Compaction and mirroring can leave such offsets at the end of the log. The consumer does not
// report passing them, so waitForOffset would otherwise never return.
func (j *journal) skipGap(ctx context.Context, from int64) error {
	start, err := j.listOffset(ctx, earliestOffset)
	if err != nil {
		return err
	}
	first := fetchrpc.From{Topic: Topic, TopicID: j.topicID, Offset: max(from, start), MaxBytes: 1} // returns one batch
	resp, err := j.requestLeader(ctx, fetchrpc.Request(0, first))
	if err != nil {
		return err
	}
	partition, err := fetchrpc.Partition(resp.(*kmsg.FetchResponse))
	if err != nil {
		return err
	}
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: first.Offset}
	fetched, to := kgo.ProcessFetchPartition(options, partition, kgo.DefaultDecompressor(), nil)
	if fetched.Err != nil || len(fetched.Records) > 0 {
		return fetched.Err
	}
	if len(partition.RecordBatches) == 0 {
		to = max(to, fetched.HighWatermark)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.next == from && to > from {
		j.next = to
		j.applied.Send()
	}
	return nil
}

// catchUp blocks until every record that is currently in the topic has been applied. It waits up to
// leaderWaitMax for a partition that was just created or is electing a leader.
func (j *journal) catchUp(ctx context.Context) error {
	for start := time.Now(); ; {
		end, err := j.listOffset(ctx, latestOffset)
		if err == nil {
			return j.waitForOffset(ctx, end)
		}
		if errors.Is(err, errReloading) || time.Since(start) > leaderWaitMax || !pause.For(ctx, retryBackoff/4) {
			return err
		}
	}
}

// These are the special ListOffsets timestamps for the end and the start of a log.
const latestOffset, earliestOffset = -1, -2

func (j *journal) listOffset(ctx context.Context, timestamp int64) (int64, error) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = timestamp
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic, topic.Partitions = Topic, []kmsg.ListOffsetsRequestTopicPartition{partition}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := j.requestLeader(ctx, req)
	if err != nil {
		return 0, err
	}
	topics := resp.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return 0, storeError(errIncomplete)
	}
	if err := kerr.ErrorForCode(topics[0].Partitions[0].ErrorCode); err != nil {
		return 0, storeError(err)
	}
	return topics[0].Partitions[0].Offset, nil
}

var errIncomplete = errors.New("the broker's response lacks the topic " + Topic)

// describe fetches the topic's metadata, bypassing the client's cache.
func (j *journal) describe(ctx context.Context) (*kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(Topic)}}
	resp, err := req.RequestWith(ctx, j.client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, errIncomplete
	}
	return &resp.Topics[0], kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// leader returns the ID of the partition's leader. It stops the journal if the topic was deleted or
// replaced.
func (j *journal) leader(ctx context.Context) (int32, error) {
	topic, err := j.describe(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && topic.TopicID != j.topicID {
		j.stop(errors.New("the topic was deleted or replaced, or is too new for this broker to know it"))
		return 0, errReloading
	}
	if err != nil {
		return 0, storeError(err)
	}
	for _, p := range topic.Partitions {
		if p.Partition == 0 && p.Leader >= 0 {
			return p.Leader, nil
		}
	}
	return 0, storeError(kerr.LeaderNotAvailable)
}

// requestLeader sends a request to the partition's leader.
func (j *journal) requestLeader(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	leader, err := j.leader(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := j.client.Broker(int(leader)).Request(ctx, req)
	if err != nil {
		return nil, storeError(err)
	}
	return resp, nil
}

// maintain is called periodically. It detects a replaced topic even if no requests arrive. It also
// writes records that prevent the reuse of schema IDs which another registry implementation has
// deleted.
func (j *journal) maintain() error {
	ctx, cancel := context.WithTimeout(j.ctx, startupWaitMax)
	defer cancel()
	if _, err := j.leader(ctx); err != nil || len(j.state().RetireLostIDs()) == 0 {
		return err
	}
	if mirrored, err := isMirror(ctx, kadm.NewClient(j.client)); mirrored || err != nil {
		return err
	}
	return j.change(ctx, func(s *store.State) ([]store.Record, error) { return s.RetireLostIDs(), nil })
}

func timedOut(err error) error {
	return &store.Error{Code: store.CodeTimeout, Text: fmt.Sprintf("Operation timed out: %v", err)}
}

func storeError(err error) error {
	return &store.Error{Code: store.CodeStore, Text: fmt.Sprintf("Error in the backend data store: %v", err)}
}
