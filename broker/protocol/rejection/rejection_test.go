package rejection

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func response(version int16, partition int32) []byte {
	p := kmsg.ProduceResponseTopicPartition{Partition: partition, ErrorCode: kerr.InvalidRecord.Code, ErrorMessage: new("no key")}
	resp := kmsg.ProduceResponse{Version: version, Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{p}}}}
	header := kbin.AppendInt32(nil, 1)
	if resp.IsFlexible() {
		header = append(header, 0)
	}
	return kbin.AppendBytes(nil, resp.AppendTo(header))
}

func TestResponsesMayArriveInPieces(t *testing.T) {
	for _, version := range []int16{8, 13} {
		for _, size := range []int{1, 7, 1000} {
			c := conn{reasons: new(Reasons), producing: true, version: version}
			for piece := range slices.Chunk(append(response(version, 0), response(version, 1)...), size) {
				c.receive(piece)
			}
			for partition, want := range []string{"no key", "no key", ""} {
				if got := c.reasons.Message(&kgo.Record{Partition: int32(partition)}, kerr.InvalidRecord); got != want {
					t.Errorf("version %d in pieces of %d bytes: partition %d has the message %q, want %q", version, size, partition, got, want)
				}
			}
		}
	}
}

func FuzzReceive(f *testing.F) {
	f.Add(response(8, 0))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := conn{reasons: new(Reasons), producing: true, version: 8}
		if c.receive(data); len(c.received) > len(data) {
			t.Errorf("%d bytes are buffered, want at most the %d received", len(c.received), len(data))
		}
	})
}
