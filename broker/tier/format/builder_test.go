package format

import (
	"testing"

	"odradek/broker/record"
)

// Retention would otherwise keep this segment, and all later ones, until retention.ms after the upload.
func TestSegmentOfEmptyBatchesKeepsTheirAge(t *testing.T) {
	b := NewBuilder(0, 3, 0, 1024)
	for offset, timestamp := range []int64{1000, 3000, 2000} {
		if err := b.Add(record.EmptyBatch(int64(offset), timestamp)); err != nil {
			t.Fatal(err)
		}
	}
	if s := b.Segment; s.MaxTimestamp != record.NoTimestamp || s.CreatedMs != 3000 {
		t.Errorf("got the segment %+v, want no record's timestamp and the creation time 3000", s)
	}
}
