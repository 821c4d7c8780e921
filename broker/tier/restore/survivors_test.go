package restore

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"odradek/broker/record"
	"odradek/broker/tier/format"
)

func FuzzIndexBatches(f *testing.F) {
	batch, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 0, 0, 0)
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(batch))
	f.Add([]byte(slices.Concat(batch, batch))) // the second one repeats an offset
	f.Add([]byte(batch[:len(batch)-1]))
	f.Fuzz(func(t *testing.T, content []byte) {
		s := survivor{Segment: format.Segment{Next: math.MaxInt64, Size: int64(len(content))}, leaderEpoch: 2}
		index, _, err := s.indexBatches(bytes.NewReader(content), 1)
		var covered int64
		for _, c := range index.Chunks {
			covered += c.Size
		}
		if complete := covered == int64(len(content)); complete != (err == nil) || err != nil && !format.IsDamage(err) {
			t.Errorf("the index covers %d of %d bytes, with the error %v; want ErrCorrupt unless it covers all", covered, len(content), err)
		}
	})
}
