package backup

import (
	"context"
	"maps"
	"slices"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
)

// TopicOffset is a group's offset in a topic.
type TopicOffset struct {
	Topic string `json:"topic"`
	Offset
}

// shardRequest is the part of a backuprpc.Offsets request for a partition of the offsets topic.
type shardRequest struct {
	partitionKey
	// Packed is always set, because release 0.8.0 fills shardOffsets.Packed only on request.
	Packed bool `json:"packed"`
}

// shardOffsets is the result of backuprpc.Offsets for a partition of the offsets topic.
type shardOffsets struct {
	Packed []packedGroup `json:"packed,omitempty"`
	failure
}

func (s *Service) localOffsets(ctx context.Context, shards []shardRequest) ([]shardOffsets, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	results := make([]shardOffsets, len(shards))
	for i, shard := range shards {
		offsets, err := s.cfg.Offsets(ctx, shard.Index)
		if err != nil {
			results[i].Error = err.Error()
		} else {
			results[i].Packed = pack(offsets)
		}
	}
	return results, nil
}

// groupOffsets holds the offsets of all groups.
type groupOffsets struct {
	byTopic map[TopicID][]Offset
	// failed holds the errors of the shards that could not be read, out of all shards.
	failed map[int32]string
	shards int32
}

// collectOffsets reads the offsets from the group coordinators. It identifies topics as in img, an
// image from before the call, so that a re-created topic never gets its predecessor's offsets.
func (s *Service) collectOffsets(ctx context.Context, img *metadata.Image) groupOffsets {
	all := groupOffsets{byTopic: map[TopicID][]Offset{}, failed: map[int32]string{}}
	topic := img.Topic(metadata.GroupTopic)
	if topic == nil {
		return all
	}
	all.shards = int32(len(topic.Partitions))
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	results := forLeaders(ctx, s, keysOf(topic), func(ctx context.Context, node int32, keys []partitionKey) ([]shardOffsets, error) {
		shards := make([]shardRequest, len(keys))
		for i, key := range keys {
			shards[i] = shardRequest{key, true}
		}
		if node == s.cfg.NodeID {
			return s.localOffsets(ctx, shards) // call would encode and decode them all
		}
		return call[[]shardOffsets](ctx, s, node, backuprpc.Offsets, shards)
	}, func(err error) shardOffsets { return shardOffsets{failure: failure{err.Error()}} })
	for _, key := range keysOf(topic) {
		if result := results[key]; result.failed() {
			all.failed[key.Index] = result.Error
			continue
		}
		for _, o := range unpack(results[key].Packed) {
			if t := img.Topic(o.Topic); t.Partition(o.Partition) != nil {
				all.byTopic[TopicID(t.ID)] = append(all.byTopic[TopicID(t.ID)], o.Offset)
			}
		}
	}
	return all
}

func keysOf(topic *metadata.Topic) []partitionKey {
	keys := make([]partitionKey, len(topic.Partitions))
	for i := range keys {
		keys[i] = partitionKey{TopicID(topic.ID), int32(i)}
	}
	return keys
}

// addTo adds the offsets to the topics of b. Those of unavailable shards come from the previous
// backup, which may be nil. So do those of deleted topics, which the coordinators have removed.
func (g groupOffsets) addTo(b, previous *Backup) {
	before := previous.topicsByID()
	for i := range b.Topics {
		t := &b.Topics[i]
		if !t.Deleted() {
			t.Offsets = g.byTopic[t.ID]
		}
		if old := before[t.ID]; old != nil {
			for _, o := range old.Offsets {
				if t.Deleted() || len(g.failed) > 0 && g.failed[coord.PartitionFor(o.Group, g.shards)] != "" {
					t.Offsets = append(t.Offsets, o)
				}
			}
		}
		slices.SortStableFunc(t.Offsets, compareOffsets)
	}
	for _, shard := range slices.Sorted(maps.Keys(g.failed)) {
		b.addGap(metadata.GroupTopic, shard, g.failed[shard], previous)
	}
}
