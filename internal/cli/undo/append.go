package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/topicinfo"
	"odradek/internal/cli/cmdutil"
	"odradek/internal/cli/remote"
	"odradek/internal/protocol/changes"
	"odradek/internal/protocol/fetchrpc"
)

const (
	appendEffects = "They then follow any records that were written after the replacement, also those with the same key, and consumers that have read them get them again."
	// chunkBytes is how much is read and written at a time, within chunkTimeout.
	chunkBytes   = 1 << 20
	chunkTimeout = time.Minute
)

// planAppend plans copying displaced topics to those that have their names now.
func (u *undoer) planAppend(ctx context.Context) error {
	pattern, err := cmdutil.TopicPattern("topic", u.topic)
	if err != nil {
		return err
	}
	topics, err := u.keptTopics(ctx, changes.KeptQuery{Live: true})
	for _, t := range topics {
		selected := t.ID == u.topic || t.LiveAs == u.topic || pattern.MatchString(t.DisplacedFrom)
		if !selected || t.LiveAs == "" || t.DisplacedFrom == "" || isInternal(t.DisplacedFrom) {
			continue
		}
		if t.Mirror {
			return errors.New(mirrorCopyAdvice(t))
		}
		if err := u.planOneAppend(ctx, t); err != nil {
			return fmt.Errorf("append %s to %s: %w", t.LiveAs, t.DisplacedFrom, err)
		}
	}
	if len(u.actions) == 0 {
		return cmp.Or(err, fmt.Errorf("there is nothing to append to %s: --replace has renamed no such topic, or it was empty or has been appended", u.topic))
	}
	addf(&u.Notes, "The records keep their keys, headers and timestamps. %s If this command is interrupted, repeating it appends records twice.", appendEffects)
	return nil
}

func (u *undoer) planOneAppend(ctx context.Context, t *keptTopic) error {
	starts, ends, err := u.bounds(ctx, t.LiveAs)
	if err != nil {
		return err
	}
	_, targets, err := u.bounds(ctx, t.DisplacedFrom)
	if err != nil {
		return err
	}
	if err := u.checkAppendPermissions(ctx, t); err != nil {
		return err
	}
	compacted := u.checkTarget(ctx, t.DisplacedFrom)
	var records int64
	for index := range int32(len(ends)) {
		c := &copier{client: u.client, from: t.LiveAs, to: t.DisplacedFrom, index: index, next: starts[index].Offset, partitions: len(targets), byKey: len(targets) != len(ends), needsKeys: compacted}
		count, err := c.inspect(ctx, ends[index].Offset, int(u.batchBytesMax(c.to)))
		if err != nil {
			return err
		}
		records += count
		u.actions = append(u.actions, func(ctx context.Context) error { return c.copyUntil(ctx, ends[index].Offset) })
	}
	u.actions = append(u.actions, func(ctx context.Context) error { return u.deleteDisplaced(ctx, t) })
	addf(&u.Steps, "Append the %d records of topic %s to %s. Once all are acknowledged, delete %[2]s.", records, t.LiveAs, t.DisplacedFrom)
	if len(targets) != len(ends) {
		addf(&u.Notes, "%s has %d partitions instead of %d. Keys are assigned to them as by Kafka's Java producer (murmur2), which is not librdkafka's default.", t.DisplacedFrom, len(targets), len(ends))
	}
	return nil
}

// checkAppendPermissions fails unless the user may also delete the source. If it stayed, the next
// attempt would append its records again.
func (u *undoer) checkAppendPermissions(ctx context.Context, t *keptTopic) error {
	_, writeErr := topicinfo.Authorized(ctx, u.client, t.DisplacedFrom, kmsg.ACLOperationWrite)
	_, deleteErr := topicinfo.Authorized(ctx, u.client, t.LiveAs, kmsg.ACLOperationDelete)
	err := cmp.Or(writeErr, deleteErr)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("appending needs the permission Delete on topic %s, as well as Read and Write", t.DisplacedFrom)
	}
	return err
}

// checkTarget applies the settings of a topic that is appended to, if the user may read them.
func (u *undoer) checkTarget(ctx context.Context, topic string) (compacted bool) {
	described, _ := kadm.NewClient(u.client).DescribeTopicConfigs(ctx, topic)
	settings, _ := described.On(topic, nil)
	for _, c := range settings.Configs {
		if limit, err := strconv.ParseInt(c.MaybeValue(), 10, 32); err == nil && c.Key == "max.message.bytes" {
			u.batchLimits.Store(topic, int32(limit))
		}
		if c.Key == "cleanup.policy" && c.MaybeValue() != "delete" {
			addf(&u.Conflicts, "%s is compacted. If a key was written after the replacement, compaction deletes that value in favour of the appended, older one. "+
				"Records without a key get an empty one, so only the last of them remains.", topic)
			compacted = true
		}
	}
	return compacted
}

// producerOptions disables compression, because a topic's consumers may lack a codec that its own
// producers don't use.
func (u *undoer) producerOptions() []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytesFn(u.batchBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression())}
}

func (u *undoer) batchBytesMax(topic string) int32 {
	if limit, known := u.batchLimits.Load(topic); known {
		return limit.(int32)
	}
	return chunkBytes
}

// copier appends the committed records of a partition to another topic.
type copier struct {
	client     *kgo.Client
	from, to   string
	index      int32
	next       int64 // the records before it are acknowledged, so a retry continues there
	partitions int   // of to
	byKey      bool
	needsKeys  bool
}

// inspect counts the records before end, without advancing the caller's copier. It fails if one is
// too large, because an append that stops halfway leads to duplicates.
func (c copier) inspect(ctx context.Context, end int64, batchBytesMax int) (count int64, err error) {
	for c.next < end {
		records, next, err := c.readChunk(ctx)
		if err != nil {
			return 0, err
		}
		for _, r := range records {
			if size := batchBytes(r); size > batchBytesMax {
				return 0, fmt.Errorf("the record at offset %d of partition %d is too large without compression; first run: odradek config alter --topic %s --add-config max.message.bytes=%d",
					r.Offset, c.index, c.to, 2*size)
			}
		}
		count, c.next = count+int64(len(records)), next
	}
	return count, nil
}

// batchBytes returns an upper bound for the size of a batch with only this record.
func batchBytes(r *kgo.Record) int {
	const batchOverhead, headerOverhead = 100, 10
	size := batchOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func (c *copier) copyUntil(ctx context.Context, end int64) error {
	for c.next < end {
		if err := c.copyChunk(ctx); err != nil {
			return fmt.Errorf("append %s-%d from offset %d (repeating the command appends the earlier records again): %w", c.from, c.index, c.next, err)
		}
	}
	return nil
}

func (c *copier) readChunk(ctx context.Context) ([]*kgo.Record, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	records, next, err := c.read(ctx)
	for err == nil && next == c.next { // a tiered record is being downloaded
		records, next, err = c.read(ctx)
	}
	return records, next, err
}

func (c *copier) copyChunk(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	records, next, err := c.readChunk(ctx)
	if err != nil {
		return err
	}
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic(c.to)
	for i, r := range records {
		records[i] = &kgo.Record{Topic: c.to, Partition: c.index % int32(c.partitions), Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
		if c.needsKeys && r.Key == nil {
			records[i].Key = []byte{}
		}
		if c.byKey && r.Key != nil {
			records[i].Partition = int32(partitioner.Partition(r, c.partitions))
		}
	}
	if err := c.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	c.next = next
	return nil
}

// read uses no consumer, which would not report that it has passed offsets without records.
func (c *copier) read(ctx context.Context) (records []*kgo.Record, next int64, err error) {
	resp, err := remote.Metadata(ctx, c.client, c.from)
	if err != nil || len(resp.Topics) != 1 {
		return nil, 0, cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Partition != c.index || p.Leader < 0 {
			continue
		}
		req := fetchrpc.Request(time.Second, fetchrpc.From{Topic: c.from, TopicID: resp.Topics[0].TopicID, Partition: c.index, Offset: c.next, MaxBytes: chunkBytes})
		req.IsolationLevel = 1
		batches, err := fetchrpc.Send(ctx, c.client.Broker(int(p.Leader)), req)
		if err != nil {
			return nil, 0, err
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: c.next, IsolationLevel: kgo.ReadCommitted()}, batches, kgo.DefaultDecompressor(), nil)
		return fetched.Records, next, fetched.Err
	}
	return nil, 0, kerr.LeaderNotAvailable
}
