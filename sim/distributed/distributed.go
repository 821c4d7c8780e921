// Package distributed runs one campaign on several machines that share nothing but a topic on a
// Kafka-compatible cluster.
//
// Each partition of the topic is a shard of the seeds (campaign.Shard). The machines form one
// consumer group: the owner of a partition runs its seeds, and writes their results to it. A
// machine that joins later gets some of the partitions. If one fails, others take over its
// partitions, and run the seeds that have no result yet. Every machine finishes when it has read
// the results of all seeds from the topic.
package distributed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/sim/campaign"
)

// PartsDefault is the default number of partitions of a campaign's topic. If there are more
// machines than partitions, the extra machines are idle standbys.
const PartsDefault = 64

// A Member is one machine that takes part in a distributed campaign.
type Member struct {
	Options []kgo.Opt // connection options
	Topic   string
	Parts   int32 // partitions of the topic, if it has to be created; 0 is PartsDefault
	// Header is the header of the campaign's results. A topic with the results of another campaign
	// is rejected.
	Header campaign.ResultsHeader
	Seeds  uint64 // total number of seeds
	// Run runs a shard's seeds that have no result yet, until ctx is done, and passes each result
	// to publish.
	Run func(ctx context.Context, part campaign.Shard, known []campaign.Record, publish func(campaign.Record) error) error
	// IdleFor is how often a machine without a partition checks whether the campaign is over; 0 is
	// five seconds.
	IdleFor time.Duration
}

// ErrOther means that a topic has the results of another campaign.
var ErrOther = errors.New("distributed: the topic belongs to another campaign")

// line is the JSON value of one record in the campaign's topic.
type line struct {
	campaign.ResultsHeader
	campaign.Record
}

// Work takes part in the campaign until all seeds have a result, and returns the results. Errors
// are those of the cluster, of Run and of ctx.
func (m *Member) Work(ctx context.Context) ([]campaign.Record, error) {
	parts, err := m.prepare(ctx)
	if err != nil {
		return nil, err
	}
	own := newAssignment()
	group, err := kgo.NewClient(append(slices.Clone(m.Options),
		kgo.ConsumeTopics(m.Topic), kgo.ConsumerGroup(m.Topic), kgo.DisableAutoCommit(), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, given map[string][]int32) { own.assign(given[m.Topic]) }),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, taken map[string][]int32) { own.revoke(taken[m.Topic]) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, taken map[string][]int32) { own.revoke(taken[m.Topic]) }))...)
	if err != nil {
		return nil, err
	}
	defer group.Close()
	group.PauseFetchTopics(m.Topic) // the group only assigns the work; Outcomes reads the records
	for {
		// Choose the shard first, so that the results include those of its previous owner.
		part, mine, ok := own.next(ctx)
		all, err := m.Outcomes(ctx)
		if err != nil || seeds(all) >= m.Seeds {
			return all, err
		}
		if !ok {
			select {
			case <-ctx.Done():
				return all, context.Cause(ctx)
			case <-own.changed:
			case <-time.After(max(m.IdleFor, time.Millisecond)):
			}
			continue
		}
		publish := func(r campaign.Record) error { return m.publish(ctx, group, part, r) }
		if err := m.Run(mine, campaign.Shard{Index: uint64(part), Of: uint64(parts)}, all, publish); err != nil && mine.Err() == nil {
			return all, err
		}
		own.finish(part, mine)
	}
}

// seeds counts the distinct seeds in sorted results.
func seeds(all []campaign.Record) (n uint64) {
	for i := range all {
		if i == 0 || all[i].Seed != all[i-1].Seed {
			n++
		}
	}
	return n
}

// prepare creates the topic if necessary, and returns its partition count.
func (m *Member) prepare(ctx context.Context) (parts int, err error) {
	if m.IdleFor == 0 {
		m.IdleFor = 5 * time.Second
	}
	if m.Parts == 0 {
		m.Parts = PartsDefault
	}
	client, err := kgo.NewClient(m.Options...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	forever := "-1"
	_, err = admin.CreateTopic(ctx, m.Parts, -1, map[string]*string{"retention.ms": &forever}, m.Topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return 0, fmt.Errorf("create topic %s: %w", m.Topic, err)
	}
	for {
		topics, err := admin.Metadata(ctx, m.Topic)
		if err != nil {
			return 0, err
		}
		if n := len(topics.Topics[m.Topic].Partitions); n > 0 {
			return n, nil
		}
		select { // not every broker knows the topic yet
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// publish writes a result to its shard's partition.
func (m *Member) publish(ctx context.Context, client *kgo.Client, part int32, r campaign.Record) error {
	value, err := json.Marshal(line{m.Header, r})
	if err != nil {
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: m.Topic, Partition: part, Value: value}).FirstErr()
}

// Outcomes reads the results that are currently in the topic, sorted by seed. A seed appears
// several times if its runs had different hashes.
func (m *Member) Outcomes(ctx context.Context) ([]campaign.Record, error) {
	client, err := kgo.NewClient(append(slices.Clone(m.Options), kgo.ConsumeTopics(m.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	starts, err := admin.ListStartOffsets(ctx, m.Topic)
	if err != nil {
		return nil, fmt.Errorf("list the start offsets of topic %s: %w", m.Topic, err)
	}
	ends, err := admin.ListEndOffsets(ctx, m.Topic)
	if err = errors.Join(err, starts.Error(), ends.Error()); err != nil {
		return nil, fmt.Errorf("list the end offsets of topic %s: %w", m.Topic, err)
	}
	left := int64(0)
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(end.Topic, end.Partition)
		left += end.Offset - start.Offset
	})
	seen := map[string]bool{}
	var all []campaign.Record
	for left > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read topic %s: %w", m.Topic, err)
		}
		for _, record := range fetches.Records() {
			if end, _ := ends.Lookup(m.Topic, record.Partition); record.Offset >= end.Offset {
				continue // written after the end offsets were listed
			}
			left--
			var l line
			if err := json.Unmarshal(record.Value, &l); err != nil || l.ResultsHeader != m.Header {
				return nil, fmt.Errorf("%w: %s-%d, offset %d: %.200s", ErrOther, m.Topic, record.Partition, record.Offset, record.Value)
			}
			if key := fmt.Sprint(l.Seed, l.Hash); !seen[key] { // a rebalance can make two members run it
				seen[key] = true
				all = append(all, l.Record)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b campaign.Record) int { return cmp.Compare(a.Seed, b.Seed) })
	return all, nil
}

// assignment holds the shards that a member currently owns.
type assignment struct {
	mu      sync.Mutex
	parts   map[int32]*part
	changed chan struct{}
}

type part struct {
	done bool
	end  context.CancelFunc // cancels the work on it; nil if none is running
}

func newAssignment() *assignment {
	return &assignment{parts: map[int32]*part{}, changed: make(chan struct{}, 1)}
}

func (h *assignment) assign(indexes []int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, index := range indexes {
		h.parts[index] = &part{}
	}
	select {
	case h.changed <- struct{}{}:
	default: // a notification is already pending
	}
}

func (h *assignment) revoke(indexes []int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, index := range indexes {
		if p := h.parts[index]; p != nil && p.end != nil {
			p.end()
		}
		delete(h.parts, index)
	}
}

// next returns the lowest unfinished shard, and a context that is cancelled when the shard is
// revoked.
func (h *assignment) next(ctx context.Context) (index int32, mine context.Context, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	index = -1
	for i, p := range h.parts {
		if !p.done && (index < 0 || i < index) {
			index = i
		}
	}
	if index < 0 {
		return 0, nil, false
	}
	mine, h.parts[index].end = context.WithCancel(ctx)
	return index, mine, true
}

// finish marks a shard as finished, unless it has been revoked.
func (h *assignment) finish(index int32, mine context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.parts[index]; p != nil && mine.Err() == nil {
		p.done = true
		p.end()
	}
}
