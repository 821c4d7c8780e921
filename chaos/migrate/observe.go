package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/internal/admin/groups"
)

// consumerGroups are the groups, besides shareGroup, whose positions the operator changes.
var consumerGroups = []string{"m-billing", "m-audit"}

// describe returns a cluster's topics with their settings.
func (c *cluster) describe(ctx context.Context) (map[string]*Topic, error) {
	states, err := c.topics(ctx)
	if err != nil {
		return nil, err
	}
	topics := map[string]*Topic{}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		topic := &Topic{Partitions: make([]Partition, states[name].partitions)}
		if topic.Settings, err = c.settings(ctx, name); isRejection(err) {
			topic.Partitions[0].ReadError = err.Error()
		} else if err != nil {
			return nil, err
		}
		topics[name] = topic
	}
	return topics, nil
}

// eachPartition calls fn concurrently for all partitions, and returns the first error.
func eachPartition(topics map[string]*Topic, fn func(topic string, index int32, p *Partition) error) (err error) {
	results, count := make(chan error), 0
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		for i := range topics[name].Partitions {
			count++
			go func() { results <- fn(name, int32(i), &topics[name].Partitions[i]) }()
		}
	}
	for range count {
		if failure := <-results; err == nil {
			err = failure
		}
	}
	return err
}

// read adds the committed records and the positions of groups to the topics.
func (c *cluster) read(ctx context.Context, topics map[string]*Topic) error {
	positions := map[string]kadm.OffsetResponses{}
	for _, group := range append(slices.Clip(consumerGroups), shareGroup.Group) {
		var err error
		if positions[group], err = c.positions(ctx, group); err != nil {
			return err
		}
	}
	return eachPartition(topics, func(topic string, index int32, p *Partition) error {
		p.Positions, p.Earlier = map[string]int64{}, map[string]int64{}
		for group, committed := range positions {
			if at, ok := committed.Lookup(topic, index); ok && at.At >= 0 {
				if p.Positions[group] = at.At; group == shareGroup.Group {
					p.Finished = groups.Finished(at.Offset)
				}
			}
		}
		err := persist(ctx, func(ctx context.Context) (err error) {
			p.Records, err = c.records(ctx, topic, index)
			return err
		})
		if isRejection(err) {
			p.ReadError, err = err.Error(), nil
		}
		return err
	})
}

func (c *cluster) positions(ctx context.Context, group string) (committed kadm.OffsetResponses, err error) {
	err = persist(ctx, func(ctx context.Context) error {
		if group == shareGroup.Group {
			fetched := groups.Positions(ctx, c.client, []groups.Group{shareGroup})[group]
			committed = fetched.Fetched
			return errors.Join(fetched.Err, committed.Error())
		}
		if committed, err = c.admin.FetchOffsets(ctx, group); errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return err
	})
	return committed, err
}

// records reads a partition up to its last stable offset.
func (c *cluster) records(ctx context.Context, topic string, index int32) (records []Record, err error) {
	next, err := offset(ctx, c.admin.ListStartOffsets, topic, index)
	if err != nil {
		return nil, err
	}
	end, err := offset(ctx, c.admin.ListCommittedOffsets, topic, index)
	if err != nil || next >= end {
		return nil, err
	}
	consumer, err := kgo.NewClient(c.options(c.dial, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.DisableFetchSessions(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {index: kgo.NewOffset().At(next)}}))...)
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	for next < end {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read %s-%d at %s: %w", topic, index, c.name, err)
		}
		for _, r := range fetches.Records() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				records = append(records, Record{r.Offset, string(r.Key), string(r.Headers[0].Value)})
			}
		}
	}
	return records, nil
}

// probe writes a record to every partition, and sets WriteError for those that reject it. It uses only
// the brokers that the cluster lists, because a fenced one may not know the latest changes.
func (o *operator) probe(ctx context.Context, c *cluster, topics map[string]*Topic) error {
	var listed []string
	err := persist(ctx, func(ctx context.Context) error {
		brokers, err := c.brokers(ctx)
		for _, b := range brokers {
			listed = append(listed, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
		return err
	})
	if err != nil {
		return err
	}
	producer, err := c.producer(kgo.SeedBrokers(listed...))
	if err != nil {
		return err
	}
	defer producer.Close()
	return eachPartition(topics, func(topic string, index int32, p *Partition) error {
		err := persist(ctx, func(ctx context.Context) error {
			return producer.ProduceSync(ctx, o.newRecord(topic, index, "probe")).FirstErr()
		})
		if isRejection(err) {
			p.WriteError, err = err.Error(), nil
		}
		return err
	})
}

// observeSwitched reports the state after a successful switch.
func (o *operator) observeSwitched(ctx context.Context, report Report) (err error) {
	if report.Source, err = o.source.describe(ctx); err != nil {
		return err
	}
	if report.Target, err = o.target.describe(ctx); err != nil {
		return err
	}
	for name, topic := range report.Source {
		if o.source.kind != chaos.PeerOdradek && topic.Settings != nil {
			topic.Settings[messageBytesKey] = cmp.Or(o.messageBytes[(*o.known.Load())[name].id], messageBytesDefault)
		}
	}
	if err := errors.Join(o.source.read(ctx, report.Source), o.target.read(ctx, report.Target)); err != nil {
		return err
	}
	for at, offset := range o.earlier {
		if topic := report.Source[at.topic]; topic != nil && int(at.index) < len(topic.Partitions) {
			topic.Partitions[at.index].Earlier[at.group] = offset
		}
	}
	if report.GroupSettings, err = o.target.groupSettings(ctx); err != nil {
		return err
	}
	if err := errors.Join(o.probe(ctx, o.source, report.Source), o.probe(ctx, o.target, report.Target)); err != nil {
		return err
	}
	return o.report(report)
}

// observeReverted reports the state after a switch that failed or was undone.
func (o *operator) observeReverted(ctx context.Context, report Report) (err error) {
	o.changing.Lock()
	defer o.changing.Unlock()
	if report.Source, err = o.source.describe(ctx); err != nil {
		return err
	}
	if report.Target, err = o.target.describe(ctx); err != nil {
		return err
	}
	if err := o.probe(ctx, o.source, report.Source); err != nil {
		return err
	}
	return o.report(report)
}
