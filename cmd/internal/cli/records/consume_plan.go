package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/browse"
)

// topicPlan is the part of a topic that the command has to read for its output to be complete.
type topicPlan struct {
	*browse.Topic
	ranges browse.Ranges // of all selected partitions, even if empty
}

// listTopics returns the selected topics. Like the client, it matches no internal ones by pattern.
func (c *consumer) listTopics(ctx context.Context) (kadm.TopicDetails, error) {
	found, err := kadm.NewClient(c.admin).Metadata(ctx, cmdutil.ListOf(c.topic)...)
	maps.DeleteFunc(found.Topics, func(name string, topic kadm.TopicDetail) bool {
		return c.pattern != nil && (topic.IsInternal || !c.pattern.MatchString(name))
	})
	return found.Topics, err
}

// makePlan sets c.plan from the current offsets of the selected topics.
func (c *consumer) makePlan(ctx context.Context) error {
	return c.retrier.Do(ctx, c.admin, cmdutil.ListOf(c.topic), func() error {
		topics, err := c.listTopics(ctx)
		if err != nil {
			return err
		}
		if len(topics) == 0 && c.span.bounded {
			return fmt.Errorf("--include %q matches no topic", c.include)
		}
		var committed kadm.OffsetResponses
		if c.group != "" {
			if committed, err = kadm.NewClient(c.admin).FetchOffsets(ctx, c.group); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return remote.GroupError(c.group, err)
			}
		}
		c.plan = map[string]topicPlan{}
		for name := range topics {
			if c.plan[name], err = c.planTopic(ctx, name, committed[name]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *consumer) planTopic(ctx context.Context, name string, committed map[int32]kadm.OffsetResponse) (p topicPlan, err error) {
	var partitions []int32
	if c.partition >= 0 {
		partitions = []int32{c.partition}
	}
	if p.Topic, err = browse.Open(ctx, c.admin, name, partitions); err != nil {
		return p, err
	}
	written, err := p.Bounds(ctx)
	logs := written
	// With --until, the read waits for open transactions instead of ending before them.
	if p.Stable = c.readCommitted; p.Stable && c.span.until == "" && err == nil {
		logs, err = p.Bounds(ctx)
	}
	if err != nil {
		return p, err
	}
	p.ranges, err = c.span.ranges(ctx, name, p.Topic, logs)
	for index, each := range p.ranges {
		if each.To == logs[index].To && each.To < written[index].To {
			c.status.warnOnce(fmt.Sprintf("%s-%d: %v from offset %d", name, index, errHeldBack, each.To))
		}
		// The client ignores a committed offset that is out of range.
		if offset, ok := committed[index]; ok && offset.At >= logs[index].From && offset.At <= written[index].To {
			p.ranges[index] = browse.Range{From: min(offset.At, each.To), To: each.To}
		}
	}
	return p, err
}

// assignPlan makes the client read the planned partitions.
func (c *consumer) assignPlan() {
	starts := map[string]map[int32]kgo.Offset{}
	for name, topic := range c.plan {
		for index, each := range topic.ranges {
			if c.span.bounded && each.From == each.To {
				continue
			}
			if starts[name] == nil {
				starts[name] = map[int32]kgo.Offset{}
			}
			starts[name][index] = kgo.NewOffset().At(each.From)
		}
	}
	c.client.AddConsumePartitions(starts)
}

// assignNewPartitions makes the client also read the partitions that were created after the plan.
func (c *consumer) assignNewPartitions(ctx context.Context) {
	topics, _ := c.listTopics(ctx) // After an error, the next call finds them.
	topics.EachPartition(func(p kadm.PartitionDetail) {
		id := remote.Partition{Topic: p.Topic, Index: p.Partition}
		_, planned := c.plan[p.Topic].ranges[p.Partition]
		if _, started := c.next[id]; !planned && !started {
			c.next[id] = 0
			c.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{p.Topic: {p.Partition: kgo.NewOffset().AtStart()}})
		}
	})
}

// remaining returns the planned offsets of a partition that the client has not passed yet.
func (c *consumer) remaining(id remote.Partition) browse.Range {
	planned := c.plan[id.Topic].ranges[id.Index]
	return browse.Range{From: min(max(planned.From, c.next[id]), planned.To), To: planned.To}
}

// unread returns the non-empty remaining ranges of a topic.
func (c *consumer) unread(name string) browse.Ranges {
	ranges := browse.Ranges{}
	for index := range c.plan[name].ranges {
		id := remote.Partition{Topic: name, Index: index}
		if left := c.remaining(id); left.From < left.To && (c.span.bounded || !c.membership.isForeign(id)) {
			ranges[index] = left
		}
	}
	return ranges
}

func (c *consumer) countUnread() (offsets int64) {
	for name := range c.plan {
		offsets += c.unread(name).Count()
	}
	return offsets
}

var errDeleted = errors.New("records were deleted before they could be read")

// checkRetained fails a bounded read if the start of a log has overtaken it.
func (c *consumer) checkRetained(id remote.Partition, logStart int64) error {
	if left := c.remaining(id); c.span.bounded && left.From < min(left.To, logStart) {
		return fmt.Errorf("%s-%d, offsets %d to %d: %w", id.Topic, id.Index, left.From, min(left.To, logStart)-1, errDeleted)
	}
	return nil
}

var errHeldBack = errors.New("an open transaction holds back the records")

// checkStable returns an error while an open transaction hides planned offsets from the consumer.
func (c *consumer) checkStable(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(c.plan)) {
		unread := c.unread(name)
		if !c.readCommitted || len(unread) == 0 {
			continue
		}
		stable, err := c.plan[name].Bounds(ctx)
		if err != nil {
			return err
		}
		for _, index := range slices.Sorted(maps.Keys(unread)) {
			if end := stable[index].To; end < unread[index].To {
				return fmt.Errorf("%s-%d: %w from offset %d", name, index, errHeldBack, end)
			}
		}
	}
	return nil
}

// checkComplete returns an error unless all planned records have been read. Offsets alone can't
// show that: the client returns nothing for those whose records were compacted or aborted.
func (c *consumer) checkComplete(ctx context.Context) error {
	if err := c.checkStable(ctx); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(c.plan)) {
		topic, unread := c.plan[name], c.unread(name)
		if len(unread) == 0 {
			continue
		}
		err := scan(ctx, topic.Topic, unread, func(r *kgo.Record) error {
			if c.group != "" && !c.membership.joined.Load() {
				return fmt.Errorf("group %s has not assigned its partitions yet", c.group)
			}
			if c.membership.isForeign(remote.Partition{Topic: name, Index: r.Partition}) {
				return fmt.Errorf("%s-%d is assigned to another member of group %s", name, r.Partition, c.group)
			}
			return fmt.Errorf("%s-%d has unread records from offset %d", name, r.Partition, r.Offset)
		})
		if err != nil {
			return err
		}
		logs, err := topic.Bounds(ctx)
		for index, log := range logs {
			err = errors.Join(err, c.checkRetained(remote.Partition{Topic: name, Index: index}, log.From))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
