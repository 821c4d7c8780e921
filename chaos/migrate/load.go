package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/admin/groups"
)

const (
	writeEvery       = 120 * time.Millisecond
	transactionEvery = 700 * time.Millisecond
	// transactionTimeout lets a transaction stay open for longer than a switch takes.
	transactionTimeout = 5 * time.Second
	keys               = 4
	topicsMax          = 4
	partitionsMax      = 3
)

// producer returns a client that fails a record when the record's context is done.
func (c *cluster) producer(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(c.options(c.dial, append(more, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)...)
}

func (o *operator) newRecord(topic string, index int32, key string) *kgo.Record {
	id := []byte(strconv.FormatInt(o.records.Add(1), 10))
	return &kgo.Record{Topic: topic, Partition: index, Key: []byte(key), Value: id, Headers: []kgo.RecordHeader{{Key: "id", Value: id}}}
}

// randomRecord returns a record for any partition of the source; a few are tombstones.
func (o *operator) randomRecord(r *rand.Rand) *kgo.Record {
	topics := *o.known.Load()
	name := pick(r, topics)
	record := o.newRecord(name, r.Int32N(topics[name].partitions), "key-"+strconv.Itoa(r.IntN(keys)))
	if r.IntN(10) == 0 {
		record.Value = nil
	}
	return record
}

func pick(r *rand.Rand, topics map[string]topicState) string {
	return slices.Sorted(maps.Keys(topics))[r.IntN(len(topics))]
}

// write produces to the source until ctx is done, even if the source is fenced. The client is
// replaced when the topics change, because franz-go does not follow a re-created topic.
func (o *operator) write(ctx context.Context, r *rand.Rand, transactional bool) {
	for ctx.Err() == nil {
		topics, every := o.known.Load(), writeEvery
		client, err := o.source.producer()
		if transactional && err == nil {
			client.Close()
			every = transactionEvery
			client, err = kgo.NewClient(o.source.options(o.source.dial, kgo.TransactionalID("m-writer"), kgo.TransactionTimeout(transactionTimeout),
				kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		}
		if err != nil {
			panic(err) // the options are constant
		}
		for err == nil && topics == o.known.Load() && pause.For(ctx, every) {
			attempt, cancel := context.WithTimeout(ctx, transactionTimeout)
			stop := context.AfterFunc(attempt, client.Close)
			if transactional {
				err = o.transact(attempt, r, client)
			} else if err = client.ProduceSync(attempt, o.randomRecord(r)).FirstErr(); isRejection(err) {
				err = nil
			}
			stop()
			cancel()
		}
		client.Close()
	}
}

// transact writes one transaction and keeps it open for a random time. It aborts about a third of
// the transactions.
func (o *operator) transact(ctx context.Context, r *rand.Rand, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, o.randomRecord(r), o.randomRecord(r)).FirstErr()
	pause.For(ctx, []time.Duration{0, 300 * time.Millisecond, time.Second, transactionTimeout - time.Second}[r.IntN(4)])
	return errors.Join(err, client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil && r.IntN(3) > 0)))
}

// administer makes the plan's random changes to the source cluster, until the context stop is done
// or the fault phase is over. A change that has started is completed, so that its outcome is known.
func (o *operator) administer(ctx, stop context.Context, r *rand.Rand) error {
	for len(o.plan.Changes) > 0 && pause.For(stop, time.Duration(r.ExpFloat64()*float64(o.plan.ChangeEvery))) && time.Now().Before(o.faultsEnd) {
		o.changing.Lock()
		var err error
		if !o.frozen {
			err = o.change(ctx, r, o.plan.Changes[r.IntN(len(o.plan.Changes))])
		}
		o.changing.Unlock()
		if err != nil && !isRejection(err) {
			return err
		}
	}
	return nil
}

// change makes one change to a random topic, unless it does not apply to that topic.
func (o *operator) change(ctx context.Context, r *rand.Rand, change chaos.SourceChange) (err error) {
	topics := *o.known.Load()
	name := pick(r, topics)
	topic, index := topics[name], r.Int32N(topics[name].partitions)
	_, compacted := o.plan.Owns(name)
	if o.switching.Load() && slices.Contains([]chaos.SourceChange{chaos.CreateTopic, chaos.DeleteTopic, chaos.RecreateTopic}, change) {
		if o.topicChanges++; o.plan.TopicChangesMax > 0 && o.topicChanges > o.plan.TopicChangesMax {
			return nil
		}
	}
	switch {
	case change == chaos.AdvanceGroup || change == chaos.RewindGroup:
		return o.moveGroup(ctx, r, name, index, change == chaos.RewindGroup)
	case change == chaos.Reconfigure:
		return o.reconfigure(ctx, r, name)
	case change == chaos.TrimTopic && !compacted:
		return o.trim(ctx, r, name, index)
	case change == chaos.CreateTopic && len(topics) < topicsMax:
		o.created++
		name = fmt.Sprint([]string{chaos.MigratedPrefix, chaos.MigratedCompactedPrefix}[r.IntN(2)], "new", o.created)
		err = o.source.create(ctx, name, 1)
	case name == chaos.SchemasTopic:
		return nil
	case change == chaos.DeleteTopic && len(topics) > 2:
		err = o.source.delete(ctx, name, topic)
	case change == chaos.RecreateTopic:
		if err = o.source.delete(ctx, name, topic); err == nil {
			err = o.source.create(ctx, name, 1+r.Int32N(2))
		}
	case change == chaos.GrowTopic && topic.partitions < partitionsMax:
		_ = persist(ctx, func(ctx context.Context) error { // ignore the error: a retry of a successful request is rejected
			responses, err := o.source.admin.UpdatePartitions(ctx, int(topic.partitions)+1, name)
			return errors.Join(err, responses.Error())
		})
		err = o.source.await(ctx, func(topics map[string]topicState) bool { return topics[name].partitions > topic.partitions })
	default:
		return nil
	}
	o.logf("%s %s at %s", change, name, o.source.name)
	return errors.Join(err, o.refresh(ctx))
}

// refresh reads the source's topics for the producers.
func (o *operator) refresh(ctx context.Context) error {
	topics, err := o.source.topics(ctx)
	if err == nil {
		o.known.Store(&topics)
	}
	return err
}

func (o *operator) reconfigure(ctx context.Context, r *rand.Rand, topic string) error {
	key := []string{"retention.ms", messageBytesKey, "delete.retention.ms"}[r.IntN(3)]
	value := strconv.Itoa(1_000_000 + r.IntN(1_000_000))
	if key == messageBytesKey && o.switching.Load() && o.source.kind != chaos.PeerOdradek {
		return nil
	}
	o.logf("set %s=%s of %s at %s", key, value, topic, o.source.name)
	return persist(ctx, func(ctx context.Context) error {
		responses, err := o.source.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
		if err != nil {
			return err
		}
		return responses[0].Err
	})
}

// moveGroup changes a group's committed offset. It commits an offset near the end of the partition
// or, if rewind is set, one before the group's current offset. A third of the rewinds delete the
// committed offset instead.
func (o *operator) moveGroup(ctx context.Context, r *rand.Rand, topic string, index int32, rewind bool) error {
	group := consumerGroups[r.IntN(len(consumerGroups))]
	if o.plan.ShareGroup && r.IntN(3) == 0 {
		group = shareGroup.Group
	}
	at, err := offset(ctx, o.source.admin.ListCommittedOffsets, topic, index)
	if err != nil {
		return err
	}
	at = max(at-r.Int64N(3), 0)
	if rewind {
		committed, err := o.source.positions(ctx, group)
		if err != nil {
			return err
		}
		if sorted := committed.Sorted(); len(sorted) > 0 {
			current := sorted[r.IntN(len(sorted))]
			topic, index, at = current.Topic, current.Partition, r.Int64N(max(current.At, 1))
		}
	}
	if _, exists := (*o.known.Load())[topic]; !exists {
		return nil
	}
	if err := o.noteEarlier(ctx, group, topic, index); err != nil {
		return err
	}
	if group == shareGroup.Group {
		return o.moveShareGroup(ctx, kadm.Offset{Topic: topic, Partition: index, At: at}, rewind && at%3 == 0)
	}
	if rewind && at%3 == 0 {
		return o.deletePosition(ctx, group, topic, index)
	}
	o.logf("commit offset %d of %s-%d for %s at %s", at, topic, index, group, o.source.name)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, index, at, -1)
	return persist(ctx, func(ctx context.Context) error {
		responses, err := o.source.admin.CommitOffsets(ctx, group, offsets)
		if err = errors.Join(err, responses.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil // the position was left over from a topic with more partitions
		}
		return err
	})
}

// position identifies a group's offset in a partition.
type position struct {
	group, topic string
	index        int32
}

// noteEarlier adds a group's offset to o.earlier before it is changed during a switch. A missing
// offset counts as 0.
func (o *operator) noteEarlier(ctx context.Context, group, topic string, index int32) error {
	if !o.switching.Load() {
		return nil
	}
	committed, err := o.source.positions(ctx, group)
	at, _ := committed.Lookup(topic, index)
	key := position{group, topic, index}
	if lowest, known := o.earlier[key]; !known || at.At < lowest {
		o.earlier[key] = max(at.At, 0)
	}
	return err
}

func (o *operator) deletePosition(ctx context.Context, group, topic string, index int32) error {
	o.logf("delete the position of %s in %s-%d at %s", group, topic, index, o.source.name)
	return persist(ctx, func(ctx context.Context) error {
		responses, err := groups.DeleteOffsets(ctx, o.source.client, groups.Group{Group: group}, kadm.TopicsSet{topic: {index: {}}})
		if err = errors.Join(err, responses.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return err
	})
}

// trim deletes a source partition's oldest records, often all of them. If no mirror is running and
// some of these records have not been copied, trim records a gap, which the switch must later
// report.
func (o *operator) trim(ctx context.Context, r *rand.Rand, topic string, index int32) error {
	started, idle := o.commands.Load(), o.running.Load() == 0
	end, err := offset(ctx, o.source.admin.ListCommittedOffsets, topic, index)
	if err != nil {
		return err
	}
	before, err := o.source.records(ctx, topic, index)
	if err != nil {
		return nil // skip this change instead of retrying the read
	}
	end = max(end-r.Int64N(3), 0)
	o.logf("delete the records of %s-%d before offset %d at %s", topic, index, end, o.source.name)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, index, end, -1)
	err = persist(ctx, func(ctx context.Context) error {
		responses, err := o.source.admin.DeleteRecords(ctx, offsets)
		return errors.Join(err, responses.Error())
	})
	if err != nil || !idle {
		return err
	}
	targets, err := o.target.topics(ctx)
	if err != nil || index >= targets[topic].partitions {
		return err
	}
	copied, err := o.target.records(ctx, topic, index)
	if err != nil || len(copied) == 0 || o.commands.Load() != started {
		return nil // whether there is a gap is unknown
	}
	last := slices.IndexFunc(before, func(r Record) bool { return r.ID == copied[len(copied)-1].ID })
	if last >= 0 && last+1 < len(before) && before[last+1].Offset < end {
		o.gaps = append(o.gaps, gap{topic, index, (*o.known.Load())[topic].id, targets[topic].id})
	}
	return nil
}

// gap is a partition whose records were deleted before they were copied.
type gap struct {
	topic          string
	index          int32
	source, target [16]byte
}
