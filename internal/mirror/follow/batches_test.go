package follow

import (
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

func TestChunksBridgeGapsThatExceedASegment(t *testing.T) {
	for _, offsets := range [][]int64{{0, 1<<31 - 2, 1 << 31}, {1<<31 - 1}, {0, 5 << 30, 6 << 30}, {1 << 34}} {
		var source []record.Batch
		for _, offset := range offsets {
			b := record.NewBuilder()
			b.BaseOffset = offset
			b.Append(record.Record{Key: []byte("a")})
			b.Append(record.Record{Key: []byte("b")})
			batch, err := b.Build()
			testutil.Must(t, err)
			source = append(source, batch)
		}
		log, err := commitlog.Open(memenv.NewDisk(), "mirror-0", commitlog.DefaultConfig(), commitlog.Options{})
		testutil.Must(t, err)
		for len(source) > 0 {
			c, err := parseChunk(slices.Concat(source...), log.EndOffset())
			testutil.Must(t, err)
			if _, err := log.Append(log.Admit(c.batches, commitlog.OriginMirror), 0, 0); err != nil || log.EndOffset() != c.next {
				t.Fatalf("%v: the chunk from %d to %d was appended up to %d, with the error %v", offsets, c.from, c.next, log.EndOffset(), err)
			}
			source = slices.DeleteFunc(source, func(b record.Batch) bool { return b.BaseOffset() < c.next })
		}
		var got []int64
		testutil.Must(t, log.EachBatch(0, func(b record.Batch) bool {
			if b.NumRecords() > 0 {
				got = append(got, b.BaseOffset())
			}
			return true
		}))
		if !slices.Equal(got, offsets) {
			t.Errorf("the mirror has batches at %v, want %v", got, offsets)
		}
		testutil.Must(t, log.Close())
	}
}
