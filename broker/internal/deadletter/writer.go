package deadletter

import (
	"context"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/protocol/topicname"
	"odradek/broker/record"
	"odradek/broker/replica"
	"odradek/broker/share/state"
)

const (
	// writesMax limits the writes in flight on a node, each of which holds one read and one batch.
	writesMax = 8
	// batchBytes limits a read and a batch, unless a single record or its batch is larger.
	batchBytes = 1 << 20
	// requestOverhead exceeds the size of a request without its batch, in bytes.
	requestOverhead = 100
	// produceVersion is the first version of Produce with topic IDs.
	produceVersion = 13
)

// Config holds the node's components that a Writer uses.
type Config struct {
	Image    func() *metadata.Image
	Layers   func(*metadata.Image) config.Layers
	Replicas *replica.Manager
	ACLs     *acl.Authorizer // nil if authorization is disabled
	// Create starts creating a dead-letter topic for a user, and returns why the last attempt failed.
	Create func(topic, user string) (failure string)
	// Send sends a request to a node once. It returns the error for the code that parse returns.
	Send func(ctx context.Context, node int32, req kmsg.Request, parse func(kmsg.Response) int16) error
	// Timeout limits the wait for a download from the object store, and for a batch to be committed.
	Timeout time.Duration
	// RequestBytesMax is socket.request.max.bytes. A larger request would only close the connection.
	RequestBytesMax int
}

// Writer writes the dead letters of the share-partitions that a node leads.
type Writer struct {
	Config
	slots chan struct{}
}

// NewWriter returns a Writer.
func NewWriter(c Config) *Writer { return &Writer{c, make(chan struct{}, writesMax)} }

// Write makes one attempt to write a batch of dead letters for the first of the pending records,
// which must be in ascending order. If it succeeds, the letters for all pending offsets before end
// are committed, and that is at least one offset.
func (w *Writer) Write(ctx context.Context, key state.Key, pending []Range) (end int64, f *Failure) {
	select {
	case w.slots <- struct{}{}:
		defer func() { <-w.slots }()
	case <-ctx.Done():
		return 0, failf(unavailable, "%v", ctx.Err())
	}
	img := w.Image()
	layers, source := w.Layers(img), img.TopicByID(key.Topic)
	if source == nil {
		return 0, failf(unreadable, "the group's topic was deleted")
	}
	queue := layers.DeadLetters(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: key.Group}))
	copies, access := queue.CopyRecord || queue.CopyHeaders, kmsg.ACLOperationDescribe
	if copies {
		access = kmsg.ACLOperationRead
	}
	if f = w.authorize(queue.Owner, access, source.Name); f != nil {
		return 0, f
	}
	to, f := w.destination(img, queue, key)
	if f != nil {
		return 0, f
	}
	b := &batcher{
		queue: queue, group: key.Group, topic: source.Name, partition: key.Partition, nowMs: time.Now().UnixMilli(),
		fullAt: min(to.bytesMax, batchBytes) / 2, pending: pending, next: pending[0].First, builder: record.NewBuilder(),
	}
	if !copies {
		b.addEmpty(math.MaxInt64)
	} else if err := w.copyRecords(ctx, key, b); err != nil {
		b.err = err
	}
	switch b.finish(); {
	case b.err != nil:
		return 0, failf(unreadable, "read offset %d: %v", b.next, b.err)
	case b.batch == nil: // there were only transaction markers
		return b.next, nil
	}
	return b.next, w.produce(ctx, to, b.batch)
}

// destination is a partition of a dead-letter topic.
type destination struct {
	topic             *metadata.Topic
	partition, leader int32
	bytesMax          int // of a batch
}

// destination returns the partition for a share-partition's dead letters, if it can be written to.
func (w *Writer) destination(img *metadata.Image, queue config.DeadLetters, key state.Key) (*destination, *Failure) {
	if f := w.authorize(queue.Owner, kmsg.ACLOperationWrite, queue.Topic); f != nil {
		return nil, f
	}
	topic, settings := img.Topic(queue.Topic), w.Layers(img).Topic(img.TopicConfig(queue.Topic))
	switch {
	case !topicname.Valid(queue.Topic):
		return nil, failf(misconfigured, "%.250q is not a valid topic name", queue.Topic)
	case !strings.HasPrefix(queue.Topic, queue.Prefix):
		return nil, failf(misconfigured, "topic %s does not start with errors.deadletterqueue.topic.name.prefix, which is %q", queue.Topic, queue.Prefix)
	case topic == nil:
		return nil, w.create(img, queue)
	case !settings.AcceptsDeadLetters:
		return nil, failf(misconfigured, "topic %s lacks %s=true", queue.Topic, config.AcceptsDeadLetters)
	}
	partition := key.Partition % int32(len(topic.Partitions))
	leader := topic.Partition(partition).Leader
	if !img.Alive(leader) {
		return nil, failf(unavailable, "%s-%d has no leader", queue.Topic, partition)
	}
	return &destination{topic, partition, leader, min(int(settings.MessageBytesMax), w.RequestBytesMax-requestOverhead)}, nil
}

// create starts creating a missing topic if that is allowed, and returns why letters have to wait.
func (w *Writer) create(img *metadata.Image, queue config.DeadLetters) *Failure {
	if !queue.AutoCreate {
		for t := range kept.All(img) {
			if t.IsKept() && t.Name() == queue.Topic {
				return failf(missing, "topic %s does not exist, because it was deleted: restore it and its letters with odradek undo --topic %[1]s", queue.Topic)
			}
		}
		return failf(missing, "topic %s does not exist: create it with %s=true", queue.Topic, config.AcceptsDeadLetters)
	}
	if f := w.authorize(queue.Owner, kmsg.ACLOperationCreate, queue.Topic); f != nil {
		return f
	}
	owner, _ := parseOwner(queue.Owner) // without an owner, no quota applies
	if failure := w.Create(queue.Topic, owner.Principal.Name); failure != "" {
		return failf(missing, "create topic %s: %s", queue.Topic, failure)
	}
	return failf(missing, "topic %s is being created", queue.Topic)
}

// copyRecords reads the log once, from the first pending offset, and adds what it finds to b.
func (w *Writer) copyRecords(ctx context.Context, key state.Key, b *batcher) error {
	partition, err := w.Replicas.Partition(key.Topic, key.Partition)
	if err != nil {
		return err
	}
	first := b.next
	data, err := w.read(ctx, partition, first)
	if err == kerr.OffsetOutOfRange { // the record was deleted
		start, err := partition.ListOffset(-1, replica.HighWatermark, replica.TimestampEarliest)
		if err == nil {
			b.addEmpty(max(start.Offset, first+1))
		}
		return err
	}
	for err == nil && !b.done() {
		var source record.Batch
		if source, data, err = record.Split(data); err == nil {
			err = source.Verify()
		}
		if err == nil {
			b.addFrom(source)
		}
	}
	if b.next > first {
		return nil // a read may end within a batch, where the next one starts
	}
	return err
}

// read returns batches from offset on. It waits for them if they are in the object store.
func (w *Writer) read(ctx context.Context, partition *replica.Partition, offset int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	for {
		result := partition.Fetch(replica.FetchRequest{
			Offset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, MaxBytes: batchBytes, AtLeastOne: true,
			Isolation: replica.HighWatermark, ReplicaID: -1, ReplicaEpoch: -1,
		})
		switch {
		case result.Err != nil:
			return nil, result.Err
		case result.Slice != nil:
			data := make([]byte, result.Slice.Len())
			err := result.Slice.ReadInto(data)
			result.Slice.Release()
			return data, err
		case result.Download == nil:
			return nil, errors.New("the high watermark has not passed it")
		case result.Download.Wait(ctx) != nil:
			return nil, result.Download
		}
	}
}

// produce returns nil once all in-sync replicas of the destination have the batch.
func (w *Writer) produce(ctx context.Context, to *destination, batch record.Batch) *Failure {
	if len(batch) > to.bytesMax {
		return failf(rejected, "a dead letter has %d bytes, but max.message.bytes of topic %s and socket.request.max.bytes allow %d", len(batch), to.topic.Name, to.bytesMax)
	}
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = produceVersion, -1, int32(w.Timeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{TopicID: to.topic.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.partition, Records: batch}}}}
	message := ""
	err := w.Send(ctx, to.leader, req, func(resp kmsg.Response) int16 {
		topics := resp.(*kmsg.ProduceResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return kerr.UnknownServerError.Code
		}
		if text := topics[0].Partitions[0].ErrorMessage; text != nil {
			message = " " + *text
		}
		return topics[0].Partitions[0].ErrorCode
	})
	reason := unavailable
	switch err {
	case nil:
		return nil
	case kerr.TopicAuthorizationFailed:
		return failf(denied, "the nodes' own user lacks the permission WRITE on topic %s", to.topic.Name)
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord:
		reason = rejected
	}
	return failf(reason, "produce to %s-%d: %v%s", to.topic.Name, to.partition, err, message)
}
