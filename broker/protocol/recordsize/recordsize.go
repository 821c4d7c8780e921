// Package recordsize lets a producer send records as large as the topic allows, regardless of the
// client's default limit. It also builds the error message for a record that is too large.
package recordsize

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/record"
)

// Max is the size, in bytes, of the largest request or response that franz-go can handle.
const Max = 1 << 30

// Unlimited returns client options that raise franz-go's size limits to Max, so that only the
// broker rejects large records. A client with these options must produce one record at a time, or
// it would form batches that are too large for the topic.
func Unlimited() []kgo.Opt {
	return []kgo.Opt{kgo.ProducerBatchMaxBytes(Max), kgo.BrokerMaxWriteBytes(Max)}
}

// Of returns the size, in bytes, of an uncompressed batch with only this record. That is what a broker
// compares with max.message.bytes.
func Of(r *kgo.Record) int {
	withLength := func(n int) int { return kbin.VarintLen(int32(n)) + n }
	const attributesAndDeltas = 3
	size := attributesAndDeltas + withLength(len(r.Key)) + withLength(len(r.Value)) + kbin.VarintLen(int32(len(r.Headers)))
	for _, h := range r.Headers {
		size += withLength(len(h.Key)) + withLength(len(h.Value))
	}
	return record.HeaderSize + withLength(size)
}

// Limit is the topic setting that limits the size of a batch.
type Limit struct {
	Topic string
	Key   string // max.message.bytes, or segment.bytes if that is smaller
	Bytes int    // 0 if unknown
}

// LimitOf queries a topic's limit. The limit stays unknown if the user may not describe the topic's
// configuration, a permission that producers do not need.
func LimitOf(ctx context.Context, client *kgo.Client, topic string) Limit {
	l := Limit{Topic: topic, Key: "max.message.bytes"}
	resources, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	if err != nil || len(resources) == 0 {
		return l
	}
	for _, c := range resources[0].Configs {
		n, err := strconv.Atoi(c.MaybeValue())
		if err == nil && (c.Key == "max.message.bytes" || c.Key == "segment.bytes") && (l.Bytes == 0 || n < l.Bytes) {
			l.Key, l.Bytes = c.Key, n
		}
	}
	return l
}

// ExceededBy reports whether the topic is known to reject a batch of this size.
func (l Limit) ExceededBy(size int) bool { return l.Bytes > 0 && size > l.Bytes }

// String names the limit.
func (l Limit) String() string {
	if l.Bytes == 0 {
		return fmt.Sprintf("%s of topic %s", l.Key, l.Topic)
	}
	return fmt.Sprintf("%s=%d of topic %s", l.Key, l.Bytes, l.Topic)
}

// Explain describes the rejection of a record of this size.
func (l Limit) Explain(size int) string {
	return fmt.Sprintf("the record has %d bytes with its batch header, which exceeds %s", size, l)
}

// Rejected reports whether a broker rejected a batch for its size, and returns the limit that applied.
func (l Limit) Rejected(err error) (Limit, bool) {
	if errors.Is(err, kerr.RecordListTooLarge) && l.Bytes == 0 {
		l.Key = "segment.bytes"
	}
	return l, errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}
