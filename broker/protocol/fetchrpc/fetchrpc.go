// Package fetchrpc builds the Fetch requests of clients that read from a partition's leader without
// a consumer and without a fetch session.
package fetchrpc

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// From is a partition, the offset to read it from, and the size limit of its batches in the
// response. Versions 13 and later of the request need TopicID.
type From struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	Offset    int64
	MaxBytes  int32
}

// Request returns a consumer's request that waits up to maxWait for the first record. It is
// read_uncommitted, and does not limit the total size of the response.
func Request(maxWait time.Duration, partitions ...From) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	if maxWait > 0 {
		req.MaxWaitMillis, req.MinBytes = int32(maxWait.Milliseconds()), 1
	}
	topicIndex := map[string]int{}
	for _, from := range partitions {
		at, ok := topicIndex[from.Topic]
		if !ok {
			at, topicIndex[from.Topic] = len(req.Topics), len(req.Topics)
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: from.Topic, TopicID: from.TopicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = from.Partition, from.Offset, from.MaxBytes
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, p)
	}
	return req
}

// Send sends a request for one partition, without retries, and returns the result of [Partition].
func Send(ctx context.Context, leader kmsg.Requestor, req *kmsg.FetchRequest) (*kmsg.FetchResponseTopicPartition, error) {
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	}
	return Partition(resp)
}

// Partition returns the only partition of a response. The caller checks the partition's error code,
// which is that of [ErrorCode].
func Partition(resp *kmsg.FetchResponse) (*kmsg.FetchResponseTopicPartition, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errors.New("the fetch response does not have the requested partition")
	}
	p := &resp.Topics[0].Partitions[0]
	p.ErrorCode = ErrorCode(p)
	return p, nil
}

// ErrorCode returns a partition's error code, or NOT_LEADER_OR_FOLLOWER if the response redirects to
// another replica. A former leader does that for tiered offsets, immediately and without an error.
func ErrorCode(p *kmsg.FetchResponseTopicPartition) int16 {
	if p.ErrorCode == 0 && len(p.RecordBatches) == 0 && p.PreferredReadReplica >= 0 {
		return kerr.NotLeaderForPartition.Code
	}
	return p.ErrorCode
}
