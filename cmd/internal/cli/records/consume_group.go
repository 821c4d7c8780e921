package records

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/remote"
)

// membership is the command's state in a consumer group.
type membership struct {
	starts startOffsets
	// abandoned prevents further commits. A reader that has closed the output may not have read
	// what was printed.
	abandoned atomic.Bool
	joined    atomic.Bool
	owned     sync.Map // its keys are the assigned partitions
}

func (m *membership) clientOptions(group string, r *remote.Cluster) []kgo.Opt {
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.OnPartitionsAssigned(m.onAssigned), kgo.OnPartitionsRevoked(m.onRevoked), kgo.OnPartitionsLost(m.onLost)}
	if id := r.Settings["group.instance.id"]; id != "" {
		options = append(options, kgo.InstanceID(id))
	}
	if strings.EqualFold(r.Settings["enable.auto.commit"], "false") {
		return append(options, kgo.DisableAutoCommit())
	}
	return append(options, kgo.AutoCommitMarks(), kgo.AdjustFetchOffsetsFn(m.starts.resolve(r)))
}

func (m *membership) onAssigned(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
	for topic, partitions := range assigned {
		for _, index := range partitions {
			m.owned.Store(remote.Partition{Topic: topic, Index: index}, true)
		}
	}
	m.joined.Store(true)
}

// onRevoked commits offsets before other members take over the partitions.
func (m *membership) onRevoked(ctx context.Context, client *kgo.Client, revoked map[string][]int32) {
	if !m.abandoned.Load() {
		_ = m.starts.commit(ctx, client) // If this fails, the next member reads the records again.
	}
	m.onLost(ctx, client, revoked)
}

// onLost forgets partitions that other members already own.
func (m *membership) onLost(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
	m.starts.mu.Lock()
	defer m.starts.mu.Unlock()
	for topic, partitions := range lost {
		for _, index := range partitions {
			id := remote.Partition{Topic: topic, Index: index}
			m.owned.Delete(id)
			delete(m.starts.offsets, id)
		}
	}
}

// isForeign reports whether the group has assigned a partition to another member.
func (m *membership) isForeign(id remote.Partition) bool {
	if !m.joined.Load() {
		return false
	}
	_, owned := m.owned.Load(id)
	return !owned
}

// startOffsets records where a group started to read each partition that had no committed offset.
// These offsets are committed even if no record is read. Otherwise, a group that starts at the end
// of the log would skip the records produced before its next run.
type startOffsets struct {
	mu      sync.Mutex
	offsets map[remote.Partition]kgo.EpochOffset
}

// resolve returns a callback that runs before the member starts fetching. The callback replaces
// "earliest" and "latest" with actual offsets, and stores those offsets in b.
func (b *startOffsets) resolve(r *remote.Cluster) func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	return func(ctx context.Context, starts map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		req := kmsg.NewPtrListOffsetsRequest()
		for name, partitions := range starts {
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic = name
			for index, start := range partitions {
				if at := start.EpochOffset().Offset; at < 0 {
					partition := kmsg.NewListOffsetsRequestTopicPartition()
					// Both kgo.Offset and ListOffsets use -1 for the end and -2 for the start.
					partition.Partition, partition.Timestamp = index, at
					topic.Partitions = append(topic.Partitions, partition)
				}
			}
			if len(topic.Partitions) > 0 {
				req.Topics = append(req.Topics, topic)
			}
		}
		if len(req.Topics) == 0 {
			return starts, nil
		}
		client, err := kgo.NewClient(r.Options()...)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return nil, err
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.offsets == nil {
			b.offsets = map[remote.Partition]kgo.EpochOffset{}
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if kerr.ErrorForCode(p.ErrorCode) == nil && p.Offset >= 0 {
					starts[topic.Topic][p.Partition] = kgo.NewOffset().At(p.Offset)
					b.offsets[remote.Partition{Topic: topic.Topic, Index: p.Partition}] = kgo.EpochOffset{Epoch: -1, Offset: p.Offset}
				}
			}
		}
		return starts, nil
	}
}

// commit commits the offsets of printed records, and the start offsets of the other partitions.
func (b *startOffsets) commit(ctx context.Context, client *kgo.Client) error {
	b.mu.Lock()
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for id, at := range b.offsets {
		if offsets[id.Topic] == nil {
			offsets[id.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[id.Topic][id.Index] = at
	}
	clear(b.offsets)
	b.mu.Unlock()
	for topic, partitions := range client.MarkedOffsets() {
		if offsets[topic] == nil {
			offsets[topic] = map[int32]kgo.EpochOffset{}
		}
		for index, at := range partitions {
			offsets[topic][index] = at
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	var failed error
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		failed = err
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				failed = errors.Join(failed, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	})
	return failed
}
