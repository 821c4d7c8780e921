package restore

import (
	"bytes"
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// batchAt returns a batch with one record.
func batchAt(t testing.TB, offset int64, value []byte) record.Batch {
	b := record.NewBuilder()
	b.Append(record.Record{Timestamp: 1, Value: value})
	batch, err := b.Build()
	testutil.Must(t, err)
	batch.SetBaseOffset(offset)
	batch.SetPartitionLeaderEpoch(2)
	return batch
}

// salvageChunk salvages a segment of one chunk with the given batches, whose object has content.
func salvageChunk(t *testing.T, batches []record.Batch, content []byte, withIndex, withManifest bool) (restored []byte) {
	ctx, s, p := t.Context(), &store.Memory{}, Partition{}
	b := format.NewBuilder(0, batches[len(batches)-1].NextOffset(), 2, chunkBytes)
	for _, batch := range batches {
		testutil.Must(t, b.Add(batch))
	}
	testutil.Must(t, store.PutBytes(ctx, s, p.source.Prefix()+b.Segment.Stem+format.LogSuffix, content))
	if withIndex {
		testutil.Must(t, format.SaveIndex(ctx, s, p.source, b.Segment, &b.Index))
	}
	m := &format.Manifest{}
	if withManifest {
		m.Segments, m.Epochs = []format.Segment{b.Segment}, b.Epochs
	}
	sizes, err := store.Sizes(ctx, s, "")
	testutil.Must(t, err)
	p.from = s
	_, err = p.salvage(ctx, sizes, m)
	if testutil.Must(t, err); p.manifest == nil {
		return nil
	}
	for _, segment := range p.manifest.Segments {
		restored = append(restored, content[p.excerpts[segment.Stem].position:][:segment.Size]...)
	}
	return restored
}

func TestChangedByteLosesOnlyItsBatch(t *testing.T) {
	var batches []record.Batch
	for offset := range int64(4) {
		// Each value is a batch that would fit in its place.
		batches = append(batches, batchAt(t, offset, batchAt(t, offset, nil)))
	}
	content, size := []byte(slices.Concat(batches...)), len(batches[0])
	for at := range content {
		want := slices.Concat(content[:at/size*size], content[at/size*size+size:])
		for _, has := range []struct{ index, manifest bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
			if !has.index && at%size < 8 {
				continue // only an index covers the offset
			}
			for _, bit := range []byte{1, 0x80} {
				changed := slices.Clone(content)
				changed[at] ^= bit
				if got := salvageChunk(t, batches, changed, has.index, has.manifest); !bytes.Equal(got, want) {
					t.Fatalf("%+v, byte %d of batch %d ^ %#x: restored %d bytes, want the %d of the other batches", has, at%size, at/size, bit, len(got), len(want))
				}
			}
		}
		if got := salvageChunk(t, batches, content[:at], true, true); !bytes.Equal(got, content[:at/size*size]) {
			t.Fatalf("truncated to %d bytes: restored %d, want the %d complete batches", at, len(got), at/size)
		}
	}
}

func TestIntactBatchesOfAnotherSegmentAreNotRestored(t *testing.T) {
	batches := []record.Batch{batchAt(t, 0, []byte("own")), batchAt(t, 1, []byte("own"))}
	other := slices.Concat(batchAt(t, 0, []byte("not")), batchAt(t, 1, []byte("not")))
	if got := salvageChunk(t, batches, other, true, true); len(got) > 0 {
		t.Errorf("restored %d bytes, want none", len(got))
	}
}

// The manifest is from before a compaction that has removed a value and its tombstone at offset 3.
func TestLaterCompactionIsNotJoinedToAnEarlierOne(t *testing.T) {
	ctx, s := t.Context(), &store.Memory{}
	p := Partition{from: s}
	upload := func(offsets ...int64) format.Segment {
		b := format.NewBuilder(0, offsets[len(offsets)-1]+1, 2, chunkBytes)
		var content []byte
		for _, offset := range offsets {
			batch := batchAt(t, offset, nil)
			testutil.Must(t, b.Add(batch))
			content = append(content, batch...)
		}
		testutil.Must(t, store.PutBytes(ctx, s, p.source.Prefix()+b.Segment.Stem+format.LogSuffix, content))
		testutil.Must(t, format.SaveIndex(ctx, s, p.source, b.Segment, &b.Index))
		return b.Segment
	}
	earlier, later := upload(0, 1, 2), upload(1, 4)
	sizes, err := store.Sizes(ctx, s, "")
	testutil.Must(t, err)
	lost, err := p.salvage(ctx, sizes, &format.Manifest{End: 3, Segments: []format.Segment{earlier}})
	if testutil.Must(t, err); len(lost) > 0 || len(p.manifest.Segments) != 1 || p.manifest.Segments[0].Stem != later.Stem {
		t.Errorf("got the segments %+v and the lost offsets %v, want only the later segment", p.manifest.Segments, lost)
	}
}

func FuzzFindBatches(f *testing.F) {
	f.Add([]byte(slices.Concat(batchAt(f, 0, nil)[1:], batchAt(f, 1, nil))))
	f.Fuzz(func(t *testing.T, content []byte) {
		found, skipped := findBatches(content, 100)
		end, size := 0, 0
		for _, b := range found {
			if b.position < end || b.Verify() != nil {
				t.Fatalf("the batch at %d is invalid, or overlaps the one that ends at %d", b.position, end)
			}
			end, size = b.position+len(b.Batch), size+len(b.Batch)
		}
		if skipped != (size < len(content)) {
			t.Errorf("skipped is %v, but the batches have %d of %d bytes", skipped, size, len(content))
		}
	})
}

func TestCorruptOffsetWithoutIndexIsDroppedOrReported(t *testing.T) {
	for name, test := range map[string]struct {
		corrupt       int
		savedEnd, end int64
		lost          []gap
		doubtful      gap
	}{
		"first":                  {0, 0, 4, []gap{{0, 1}}, gap{}},
		"middle":                 {1, 0, 4, []gap{{1, 2}}, gap{}},
		"last":                   {3, 4, 4, []gap{{3, 4}}, gap{}},
		"last, after the backup": {3, 0, 260, nil, gap{3, 260}},
	} {
		var content []byte
		for i := range 4 {
			batch := batchAt(t, int64(i), nil)
			if i == test.corrupt {
				batch[6] ^= 1
			}
			content = append(content, batch...)
		}
		ctx, s := t.Context(), &store.Memory{}
		p := Partition{from: s, End: test.savedEnd}
		p.saved.End = test.savedEnd
		testutil.Must(t, store.PutBytes(ctx, s, p.source.Prefix()+format.NewStem(0, 2)+format.LogSuffix, content))
		sizes, err := store.Sizes(ctx, s, "")
		testutil.Must(t, err)
		lost, err := p.salvage(ctx, sizes, &format.Manifest{})
		if testutil.Must(t, err); p.End != test.end || !slices.Equal(lost, test.lost) || p.doubtful != test.doubtful {
			t.Errorf("%s: got the end %d, the lost offsets %v and the doubtful ones %v, want %d, %v and %v", name, p.End, lost, p.doubtful, test.end, test.lost, test.doubtful)
		}
	}
}
