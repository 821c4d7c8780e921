package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/record"
	"odradek/internal/broadcast"
	"odradek/internal/pause"
	"odradek/internal/registry/store"
)

const (
	// producerID is that of all registries. Brokers give out ids from 0 on, and never come near it.
	producerID = 0x5343_4845_4d41_5300 // "SCHEMAS"
	// anchorAge is how long the number of the last record is believed without a write: see the package's comment.
	anchorAge = time.Minute
	// recentMax is how many records are kept to be compared with those that were written.
	recentMax = 1 << 10
	// produceVersionMax is the last in which topics go by their names.
	produceVersionMax = 12
	// leaderMax is how long a client that has just begun may take to learn of the topic's leader.
	leaderMax = time.Second
)

// journal is the topic, as it is read and written.
type journal struct {
	client *kgo.Client
	logger *slog.Logger
	// turn is held by the one who writes.
	turn chan struct{}
	// failed gets the reason why the topic has to be read from its beginning.
	failed chan error
	stop   context.CancelFunc
	reader sync.WaitGroup

	applied broadcast.Signal // that next has moved

	mu      sync.RWMutex // of the state and what follows
	state   *store.State
	next    int64                   // offset after the last record that was applied
	ours    int64                   // how many of them were written by registries
	recent  [recentMax]recentRecord // by offset, modulo its length
	anchor  anchor
	refused int32 // the last sequence number that the leader refused
}

// recentRecord is a record that was applied.
type recentRecord struct {
	store.Record
	offset int64
	ours   int64 // journal.ours with it
}

// anchor ties the count of the registries' records to their sequence numbers.
type anchor struct {
	ours     int64
	sequence int32     // of that record
	written  time.Time // before which no leader can have forgotten the producer; zero when there is no anchor
}

func openJournal(ctx context.Context, options []kgo.Opt, replicas int, state *store.State, logger *slog.Logger) (*journal, error) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), produceVersionMax)
	options = append([]kgo.Opt{kgo.ClientID("schema-registry"), kgo.MaxVersions(versions), kgo.MetadataMinAge(retryPause)}, options...)
	if err := ensureTopic(ctx, options, replicas, logger); err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.KeepControlRecords(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{Topic: {0: kgo.NewOffset().AtStart()}}))...)
	if err != nil {
		return nil, err
	}
	reading, cancel := context.WithCancel(ctx)
	j := &journal{client: client, logger: logger, turn: make(chan struct{}, 1), failed: make(chan error, 1), stop: cancel, state: state}
	j.reader.Go(func() { j.read(reading) })
	return j, nil
}

func (j *journal) close() {
	j.stop()
	j.reader.Wait()
	j.client.Close()
}

// read applies the topic's records until ctx ends.
func (j *journal) read(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := j.client.PollFetches(ctx)
		var failure error
		fetches.EachError(func(_ string, _ int32, err error) {
			if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				failure = err
			}
		})
		fetches.EachRecord(j.apply)
		if failure == nil {
			continue
		}
		select {
		case j.failed <- failure:
		default:
		}
		return
	}
}

func (j *journal) apply(r *kgo.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !r.Attrs.IsControl() {
		if err := j.state.Apply(r.Key, r.Value, r.Timestamp.UnixMilli()); err != nil {
			j.logger.Warn("a record of the schema registry's topic is left out", "topic", Topic, "offset", r.Offset, "error", err)
		}
		if r.ProducerID == producerID {
			j.ours++
		}
		j.recent[r.Offset%recentMax] = recentRecord{store.Record{Key: r.Key, Value: r.Value}, r.Offset, j.ours}
	}
	j.next = r.Offset + 1
	j.applied.Send()
}

// wait returns the reason why the topic has to be read from its beginning; nil when ctx ends.
func (j *journal) wait(ctx context.Context) error {
	select {
	case err := <-j.failed:
		return err
	case <-ctx.Done():
		return nil
	}
}

func (j *journal) ask(question func(*store.State) error) error {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return question(j.state)
}

// reach returns when everything before an offset was applied.
func (j *journal) reach(ctx context.Context, offset int64) error {
	for {
		applied := j.applied.Next()
		j.mu.RLock()
		next := j.next
		j.mu.RUnlock()
		if next >= offset {
			return nil
		}
		select {
		case <-applied:
		case <-ctx.Done():
			return timedOut(ctx.Err())
		}
	}
}

func timedOut(err error) error {
	return &store.Error{Code: store.CodeTimeout, Text: "Operation timed out: " + err.Error()}
}

// catchUp returns when everything was applied that is in the topic now.
func (j *journal) catchUp(ctx context.Context) error {
	ends, err := kadm.NewClient(j.client).ListEndOffsets(ctx, Topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return storeError(err)
	}
	end, _ := ends.Lookup(Topic, 0)
	return j.reach(ctx, end.Offset)
}

func storeError(err error) error {
	return &store.Error{Code: store.CodeStore, Text: "Error in the backend data store: " + err.Error()}
}

// errOvertaken says that another registry has written at the same time.
var errOvertaken = errors.New("another registry has written at the same time")

// change writes what is decided, as the package's comment tells.
func (j *journal) change(ctx context.Context, decide func(*store.State) ([]store.Record, error)) error {
	select {
	case j.turn <- struct{}{}:
		defer func() { <-j.turn }()
	case <-ctx.Done():
		return timedOut(ctx.Err())
	}
	for {
		err := j.attempt(ctx, decide)
		refusal, _ := errors.AsType[*store.Error](err)
		if failed := refusal != nil && refusal.Code == store.CodeStore; !failed && !errors.Is(err, errOvertaken) {
			return err
		}
		j.logger.Debug("a change of schemas is tried again", "error", err)
		if !giveWay(ctx) {
			return timedOut(err)
		}
	}
}

// giveWay waits between two attempts, for a time that differs between registries, so that one of them wins. It returns false if ctx ended first.
func giveWay(ctx context.Context) bool {
	return pause.For(ctx, time.Duration(rand.Int64N(int64(retryPause/10))))
}

func (j *journal) attempt(ctx context.Context, decide func(*store.State) ([]store.Record, error)) error {
	if err := j.catchUp(ctx); err != nil {
		return err
	}
	j.mu.RLock()
	isOld := time.Since(j.anchor.written) > anchorAge
	j.mu.RUnlock()
	if isOld {
		if err := j.synchronize(ctx); err != nil {
			return err
		}
	}
	j.mu.RLock()
	records, err := decide(j.state)
	sequence := follow(j.anchor.sequence, j.ours-j.anchor.ours+1)
	j.mu.RUnlock()
	if err != nil || len(records) == 0 {
		return err
	}
	return j.write(ctx, records, sequence)
}

// follow is the sequence number that comes so many after another. After the greatest comes 0.
func follow(sequence int32, records int64) int32 {
	return int32((int64(sequence) + records) % (math.MaxInt32 + 1))
}

// synchronize finds out the number of the registries' last record, and reads everything before it.
func (j *journal) synchronize(ctx context.Context) error {
	for {
		last, err := j.lastSequence(ctx)
		if err == nil {
			err = j.write(ctx, []store.Record{store.Marker()}, follow(last, 1))
		}
		if !errors.Is(err, errOvertaken) {
			return err
		}
		if !giveWay(ctx) {
			return timedOut(err)
		}
	}
}

// lastSequence asks the leader for the number of the registries' last record. If it knows none, the numbers begin anywhere.
func (j *journal) lastSequence(ctx context.Context) (int32, error) {
	topic := kmsg.NewDescribeProducersRequestTopic()
	topic.Topic, topic.Partitions = Topic, []int32{0}
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := j.askLeader(ctx, req)
	if err != nil {
		return 0, err
	}
	answer := resp.(*kmsg.DescribeProducersResponse)
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return 0, storeError(errors.New("the leader doesn't describe the topic's producers"))
	}
	partition := answer.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
		j.client.ForceMetadataRefresh()
		return 0, storeError(err)
	}
	for _, p := range partition.ActiveProducers {
		if p.ProducerID == producerID && p.LastSequence >= 0 {
			return p.LastSequence, nil
		}
	}
	return rand.Int32N(math.MaxInt32), nil
}

// askLeader sends a request to the partition's leader.
func (j *journal) askLeader(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	leader, _, err := j.client.PartitionLeader(Topic, 0)
	for began := time.Now(); err == nil && leader < 0 && time.Since(began) < leaderMax && pause.For(ctx, retryPause/20); {
		leader, _, err = j.client.PartitionLeader(Topic, 0) // the client has not asked yet
	}
	if err == nil && leader < 0 {
		err = kerr.LeaderNotAvailable
	}
	var resp kmsg.Response
	if err == nil {
		resp, err = j.client.Broker(int(leader)).Request(ctx, req)
	}
	if err != nil {
		j.client.ForceMetadataRefresh()
		return nil, storeError(err)
	}
	return resp, nil
}

// write appends records as one batch that begins with a sequence number, and returns when they were read back. The error is errOvertaken if others stand
// in their place.
func (j *journal) write(ctx context.Context, records []store.Record, sequence int32) error {
	began := time.Now()
	base, err := j.append(ctx, records, sequence)
	if err != nil {
		return err
	}
	end := base + int64(len(records))
	if err := j.reach(ctx, end); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for i, r := range records {
		written := j.recent[(base+int64(i))%recentMax]
		if written.offset != base+int64(i) || !bytes.Equal(written.Key, r.Key) || !bytes.Equal(written.Value, r.Value) {
			return errOvertaken
		}
	}
	j.anchor = anchor{ours: j.recent[base%recentMax].ours, sequence: sequence, written: began}
	return nil
}

// append sends a batch to the leader, and returns the offset of its first record.
func (j *journal) append(ctx context.Context, records []store.Record, sequence int32) (offset int64, err error) {
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = producerID, 0, sequence
	now := time.Now().UnixMilli()
	for _, r := range records {
		b.Append(record.Record{Timestamp: now, Key: r.Key, Value: r.Value})
	}
	batch, err := b.Build()
	if err != nil {
		return 0, err
	}
	partition := kmsg.NewProduceRequestTopicPartition()
	partition.Records = batch
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.Partitions = Topic, []kmsg.ProduceRequestTopicPartition{partition}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, int32(produceTimeout/time.Millisecond), []kmsg.ProduceRequestTopic{topic}
	resp, err := j.askLeader(ctx, req)
	if err != nil {
		return 0, err
	}
	answer := resp.(*kmsg.ProduceResponse)
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return 0, storeError(fmt.Errorf("an answer for %d topics", len(answer.Topics)))
	}
	switch err := kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode); {
	case err == nil:
		return answer.Topics[0].Partitions[0].BaseOffset, nil
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.DuplicateSequenceNumber):
		j.refuse(sequence)
		return 0, errOvertaken
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return 0, &store.Error{Code: store.CodeSchemaTooLarge, Text: "Write failed because schema is too large: " + err.Error()}
	default:
		j.client.ForceMetadataRefresh()
		return 0, storeError(err)
	}
}

// produceTimeout is how long the leader waits for its replicas.
const produceTimeout = 10 * time.Second

// refuse takes in that the leader has not taken a sequence number. Most often another registry was faster, and its record is about to be read. If the number
// is refused again, it was counted wrongly.
func (j *journal) refuse(sequence int32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.refused == sequence {
		j.anchor.written = time.Time{}
	}
	j.refused = sequence
}
