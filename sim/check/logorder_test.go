package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/clock"
)

// written is a producer's batch of three records, or a marker.
type written struct {
	leaderEpoch int32
	base        int64
	producer    int64
	epoch       int16
	sequence    int32
	attributes  int16
}

func (w written) batch() []byte {
	batch := kmsg.RecordBatch{
		FirstOffset: w.base, Magic: 2, PartitionLeaderEpoch: w.leaderEpoch, LastOffsetDelta: 2, NumRecords: 3, Attributes: w.attributes,
		ProducerID: w.producer, ProducerEpoch: w.epoch, FirstSequence: w.sequence, MaxTimestamp: clock.Epoch/1e6 + 5000, Records: []byte("abc"),
	}
	if w.attributes&controlFlag != 0 {
		batch.LastOffsetDelta, batch.NumRecords = 0, 1
	}
	batch.Length = int32(len(batch.AppendTo(nil)) - batchPrefix)
	return batch.AppendTo(nil)
}

func TestLogsAreInOrder(t *testing.T) {
	const marker = txnFlag | controlFlag
	for _, c := range []struct {
		name   string
		log    []written
		gaps   bool
		detail string
	}{
		{"in order", []written{{0, 0, 1, 0, 0, 0}, {0, 3, 1, 0, 3, 0}, {1, 6, -1, -1, -1, 0}, {1, 9, 1, 1, 0, 0}, {2, 12, 2, 0, 7, 0}}, false, ""},
		{"the sequence wraps around", []written{{0, 3, 1, 0, 1<<31 - 3, 0}, {0, 6, 1, 0, 0, 0}}, false, ""},
		{"the first batch was overtaken", []written{{0, 0, 1, 0, 3, 0}}, false, "sequence number 3, expected 0"},
		{"an offset is missing", []written{{0, 0, -1, -1, -1, 0}, {0, 4, -1, -1, -1, 0}}, false, "starts at offset 4, but the previous one ends at 2"},
		{"compacted", []written{{0, 0, 1, 0, 0, 0}, {0, 4, 1, 0, 9, 0}}, true, ""},
		{"an offset is there twice", []written{{0, 0, -1, -1, -1, 0}, {0, 2, -1, -1, -1, 0}}, true, "starts at offset 2"},
		{"a leader epoch goes back", []written{{1, 0, -1, -1, -1, 0}, {0, 3, -1, -1, -1, 0}}, true, "has leader epoch 0, but the previous one has 1"},
		{"a fenced producer", []written{{0, 0, 1, 1, 0, 0}, {0, 3, 1, 0, 3, 0}}, true, "has epoch 0, after a batch with epoch 1"},
		{"a sequence has a gap", []written{{0, 0, 1, 0, 0, 0}, {0, 3, 1, 0, 4, 0}}, false, "sequence number 4, expected 3"},
		{"an epoch begins late", []written{{0, 0, 1, 0, 0, 0}, {0, 3, 1, 1, 3, 0}}, false, "sequence number 3, expected 0"},
		{"transactions", []written{{0, 0, 1, 0, 0, txnFlag}, {0, 3, 1, 1, -1, marker}, {0, 4, 1, 1, 0, txnFlag}, {0, 7, 1, 1, -1, marker}, {0, 8, 1, 1, 3, 0}}, false, ""},
		{"late after its marker", []written{{0, 0, 1, 0, 0, txnFlag}, {0, 3, 1, 1, -1, marker}, {0, 4, 1, 0, 3, txnFlag}}, false, "has epoch 0, after a batch with epoch 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log []byte
			for _, w := range c.log {
				log = slices.Concat(log, w.batch())
			}
			if detail := orderProblem(log, c.gaps); (detail == "") != (c.detail == "") || !strings.Contains(detail, c.detail) {
				t.Errorf("orderProblem() = %q, want %q", detail, c.detail)
			}
		})
	}
}
