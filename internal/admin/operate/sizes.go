package operate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/tiersize"
)

// PartitionSize is the size of a partition in bytes.
type PartitionSize struct {
	// Local is the size of its largest replica.
	Local int64
	// Tiered is the size of its records in the object store, or nil if it is not tiered. Uploaded
	// records that are still on disk count in both sizes.
	Tiered *int64
}

// PartitionSizes returns sizes by topic and partition, for the given topics or for all if topics is
// nil. Any replica can report a partition. If none does, because their nodes or directories fail or
// the user lacks permission, the partition has no entry: its size is unknown, not 0.
func PartitionSizes(ctx context.Context, client *kgo.Client, topics kadm.TopicsSet) map[string]map[int32]PartitionSize {
	sizes := map[string]map[int32]PartitionSize{}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for _, topic := range topics.Sorted() {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic.Topic, Partitions: topic.Partitions})
	}
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, dir := range shard.Resp.(*kmsg.DescribeLogDirsResponse).Dirs {
			if dir.ErrorCode != 0 {
				continue
			}
			for _, topic := range dir.Topics {
				if sizes[topic.Topic] == nil {
					sizes[topic.Topic] = map[int32]PartitionSize{}
				}
				for _, replica := range topic.Partitions {
					size := sizes[topic.Topic][replica.Partition]
					size.Local = max(size.Local, replica.Size)
					if bytes, ok := tiersize.Attached(&replica); ok {
						size.Tiered = &bytes
					}
					sizes[topic.Topic][replica.Partition] = size
				}
			}
		}
	}
	return sizes
}
