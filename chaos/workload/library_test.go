package workload

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/record"
	"odradek/chaos"
)

func produceRequest(t *testing.T, version int16) []byte {
	t.Helper()
	b := record.NewBuilder()
	b.Codec = record.Gzip
	b.Append(record.Record{Timestamp: 7, Value: bytes.Repeat([]byte("v"), 100)})
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	request := kmsg.NewPtrProduceRequest()
	request.Version = version
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("c")).AppendRequest(nil, request, 1)
}

// Only the batch changes, and its checksum stays valid.
func TestImitationRewritesOnlyTheBatch(t *testing.T) {
	(&imitation{library: chaos.Sarama}).changeBatch(nil) // a batch whose records the client has failed
	for _, library := range chaos.Libraries {
		for _, version := range []int16{3, 9, 13} {
			i := &imitation{library: library, sent: map[uint32]bool{}}
			for _, again := range []bool{false, true} {
				before := produceRequest(t, version)
				after := bytes.Clone(before)
				i.change(after)
				at := bytes.Index(before, []byte{0xff, 0xff, 0xff, 0xff, record.Magic}) - 12 // leader epoch and magic
				batch, _, err := record.Split(after[at:])
				if err != nil || batch.Verify() != nil || !bytes.Equal(before[:at], after[:at]) {
					t.Fatalf("%s, version %d: the rewritten request is invalid (%v): %x", library, version, err, after)
				}
				want := map[string]int64{chaos.Sarama: -1, chaos.Librdkafka: 0, chaos.KafkaPython: 7}[library]
				if batch.MaxTimestamp() != want || batch.PartitionLeaderEpoch() != 0 {
					t.Errorf("%s: unexpected max timestamp %d or leader epoch %d", library, batch.MaxTimestamp(), batch.PartitionLeaderEpoch())
				}
				if _, err := batch.Inspect(1<<20, math.MaxInt32); (err != nil) != (again && library == chaos.KafkaPython) {
					t.Errorf("%s, retry=%v: got error %v, want one only for a retry by kafka-python", library, again, err)
				}
			}
		}
	}
	other := []byte{0, 0, 0, 8, 0, 3, 0, 1, 0, 0, 0, 1}
	(&imitation{}).change(other) // not a produce request
	if noTimestamp.UnixNano()/int64(time.Millisecond) != record.NoTimestamp {
		t.Errorf("noTimestamp is %d ms, want record.NoTimestamp", noTimestamp.UnixMilli())
	}
}
