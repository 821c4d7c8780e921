package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/record"
	"odradek/internal/registry/store"
)

const (
	// producerID is shared by all registries. Brokers allocate IDs upward from 0 and never reach
	// it.
	producerID = 0x5343_4845_4d41_5300 // "SCHEMAS"
	// anchorAgeMax is how long after its last write a registry trusts its computed sequence
	// numbers. After that, it requests the last sequence from the leader again. See the package
	// comment.
	anchorAgeMax = time.Minute
	// uncompressedMax is the number of records above which a batch is compressed. Deleting a subject
	// writes one tombstone per version, and all of them must fit into max.message.bytes.
	uncompressedMax = 100
)

// writer holds the journal's fields that are guarded by writeLock.
type writer struct {
	anchor           anchor
	rejectedSequence int32 // the last sequence number that the leader rejected
}

// anchor relates a registry record's position to its producer sequence number: the count-th
// registry record read from the topic has this sequence. Later sequence numbers are computed by
// counting records from there.
type anchor struct {
	count    int64
	sequence int32
	// writtenAt is when this registry's last successful write started, or zero if the anchor is
	// invalid. The leader's expiration timer for the producer ID was restarted no earlier than
	// that.
	writtenAt time.Time
}

// errWriteConflict means that another registry wrote concurrently.
var errWriteConflict = errors.New("another registry wrote concurrently")

// change writes the records that decide returns, and retries after a conflict. The package comment
// describes the protocol.
func (j *journal) change(ctx context.Context, decide func(*store.State) ([]store.Record, error)) error {
	select {
	case j.writeLock <- struct{}{}:
		defer func() { <-j.writeLock }()
	case <-ctx.Done():
		return timedOut(ctx.Err())
	}
	defer j.stopObserving()
	for {
		err := j.attempt(ctx, decide)
		storeErr, _ := errors.AsType[*store.Error](err)
		if failed := storeErr != nil && storeErr.Code == store.CodeStore; !failed && !errors.Is(err, errWriteConflict) {
			return err
		}
		if j.ctx.Err() != nil {
			return errReloading
		}
		j.logger.Debug("retrying a schema registry change", "error", err)
		if !randomBackoff(ctx) {
			return timedOut(err)
		}
	}
}

// randomBackoff waits for a random time between attempts, so that one of several competing
// registries wins. It returns false if ctx is done first.
func randomBackoff(ctx context.Context) bool {
	return pause.For(ctx, time.Duration(rand.Int64N(int64(retryBackoff/10))))
}

func (j *journal) attempt(ctx context.Context, decide func(*store.State) ([]store.Record, error)) error {
	if err := j.catchUp(ctx); err != nil {
		return err
	}
	for {
		state, count := j.observe()
		records, err := decide(state)
		if err != nil || len(records) == 0 {
			return err
		}
		if time.Since(j.anchor.writtenAt) <= anchorAgeMax {
			return j.write(ctx, records, addSequence(j.anchor.sequence, count-j.anchor.count+1))
		}
		if err := j.checkNoPredecessor(ctx, state); err != nil {
			return err
		}
		// Synchronize only after decide, so that a request that changes nothing writes nothing.
		if err := j.synchronize(ctx); err != nil {
			return err
		}
	}
}

// addSequence advances a sequence number by a number of records. It wraps to 0 after math.MaxInt32.
func addSequence(sequence int32, records int64) int32 {
	return int32((int64(sequence) + records) % (math.MaxInt32 + 1))
}

// synchronize sets j.anchor, from which sequence numbers are computed. It requests the last
// sequence number from the leader, writes a no-op record with the next one, and reads the topic up
// to that record.
func (j *journal) synchronize(ctx context.Context) error {
	for {
		j.observe()
		last, err := j.lastSequence(ctx)
		if err == nil {
			err = j.write(ctx, []store.Record{store.Marker()}, addSequence(last, 1))
		}
		if !errors.Is(err, errWriteConflict) {
			return err
		}
		if !randomBackoff(ctx) {
			return timedOut(err)
		}
	}
}

// lastSequence requests the sequence number of the last registry record from the leader. If the
// leader does not know the producer, any sequence is valid, and a random one is returned. Only a log
// that never had a record must start with 0 (KAFKA-15591).
func (j *journal) lastSequence(ctx context.Context) (int32, error) {
	topic := kmsg.NewDescribeProducersRequestTopic()
	topic.Topic, topic.Partitions = Topic, []int32{0}
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := j.requestLeader(ctx, req)
	if err != nil {
		return 0, err
	}
	response := resp.(*kmsg.DescribeProducersResponse)
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, storeError(errors.New("the DescribeProducers response lacks the topic's partition"))
	}
	partition := response.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
		return 0, storeError(err)
	}
	for _, p := range partition.ActiveProducers {
		if p.ProducerID == producerID && p.LastSequence >= 0 {
			return p.LastSequence, nil
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.next == 0 {
		return record.NoSequence, nil
	}
	return rand.Int32N(math.MaxInt32), nil
}

// write appends records as one batch with the given base sequence, and waits until they have been
// read back. It returns errWriteConflict if the log has different records at the offsets that the
// leader reported.
func (j *journal) write(ctx context.Context, records []store.Record, sequence int32) error {
	start := time.Now()
	base, err := j.append(ctx, records, sequence)
	if err != nil {
		return err
	}
	if err := j.waitForOffset(ctx, base+int64(len(records))); err != nil {
		return err
	}
	observed, count := j.stopObserving()
	at := slices.IndexFunc(observed, func(r *kgo.Record) bool { return r.Offset == base })
	if at < 0 {
		// The leader treated the batch as a duplicate of a batch that was already applied to the
		// snapshot, so the computed sequence number was wrong.
		j.sequenceRejected(sequence)
		return errWriteConflict
	}
	observed = observed[at:]
	if !slices.EqualFunc(observed[:min(len(records), len(observed))], records, func(got *kgo.Record, want store.Record) bool {
		return bytes.Equal(got.Key, want.Key) && bytes.Equal(got.Value, want.Value)
	}) {
		return errWriteConflict
	}
	j.anchor = anchor{count: count - int64(len(observed)) + 1, sequence: sequence, writtenAt: start}
	return nil
}

// append sends a batch to the leader, and returns the offset of its first record.
func (j *journal) append(ctx context.Context, records []store.Record, sequence int32) (offset int64, err error) {
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = producerID, 0, sequence
	if len(records) > uncompressedMax {
		b.Codec = record.Gzip
	}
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
	// Send the topic ID, so that the batch can't be appended to a re-created topic that this
	// journal has not read.
	topic.Topic, topic.TopicID, topic.Partitions = Topic, j.topicID, []kmsg.ProduceRequestTopicPartition{partition}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, int32(produceTimeout/time.Millisecond), []kmsg.ProduceRequestTopic{topic}
	resp, err := j.requestLeader(ctx, req)
	if err != nil {
		return 0, err
	}
	response := resp.(*kmsg.ProduceResponse)
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, storeError(fmt.Errorf("expected one partition in the Produce response, got %d topics", len(response.Topics)))
	}
	switch err := kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode); {
	case err == nil:
		return response.Topics[0].Partitions[0].BaseOffset, nil
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.DuplicateSequenceNumber):
		j.sequenceRejected(sequence)
		return 0, errWriteConflict
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return 0, &store.Error{Code: store.CodeSchemaTooLarge, Text: "Write failed because schema is too large: " + err.Error()}
	case errors.Is(err, kerr.PolicyViolation):
		return 0, errMirrored
	default:
		return 0, storeError(err)
	}
}

// errMirrored is returned for a change while _schemas is a mirror topic, which is read-only.
var errMirrored = &store.Error{
	Code: store.CodeNotPermitted,
	Text: "The registry is in read-only mode, because its topic " + Topic + " mirrors another cluster. " +
		"Use the registry of that cluster, or make this one writable with `odradek mirror switch`",
}

// produceTimeout is how long the leader waits for its replicas.
const produceTimeout = 10 * time.Second

// sequenceRejected records that the leader rejected a sequence number. Usually another registry
// wrote first, and this journal is about to read its record. If the same number is rejected twice,
// the computed sequence is wrong, so the anchor is invalidated and the next attempt calls
// synchronize.
func (j *journal) sequenceRejected(sequence int32) {
	if j.rejectedSequence == sequence {
		j.anchor.writtenAt = time.Time{}
	}
	j.rejectedSequence = sequence
}
