package commitlog

import (
	"errors"
	"math"
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

func TestReadClosedSkipsOnlyCompactionGaps(t *testing.T) {
	disk := memenv.NewDisk()
	testutil.Must(t, disk.MkdirAll("log"))
	// Offset 12 is a gap, 14 is damaged, and the segment of 16 to 19 is missing.
	for _, offsets := range [][]int64{{10, 11, 13, 14, 15}, {20, 21}} {
		var content []byte
		for _, offset := range offsets {
			b := record.NewBuilder()
			b.Append(record.Record{Value: []byte("value")})
			batch, err := b.Build()
			testutil.Must(t, err)
			if batch.SetBaseOffset(offset); offset == 14 {
				batch[len(batch)-1] ^= 1
			}
			content = append(content, batch...)
		}
		testutil.Must(t, env.WriteFileAtomic(disk, "log/"+segmentName(offsets[0], logSuffix), content))
		// The index wrongly claims that the last batch has the first offset.
		entry := []byte{0, 0, 0, 0, 0, 0, 0, 0}
		position := len(content) - len(content)/len(offsets)
		entry[6], entry[7] = byte(position>>8), byte(position)
		testutil.Must(t, env.WriteFileAtomic(disk, "log/"+segmentName(offsets[0], indexSuffix), entry))
	}
	for _, c := range []struct {
		offset, resume int64
		want           []int64
	}{
		{0, 10, nil}, {10, 0, []int64{10, 11, 13}}, {12, 0, []int64{13}}, {14, 15, nil}, {15, 0, []int64{15}},
		{17, 20, nil}, {21, 0, []int64{21}}, {22, math.MaxInt64, nil},
	} {
		batches, resume, err := new(ClosedReader).Read(disk, "log", c.offset, 22, 1<<20)
		testutil.Must(t, err)
		var got []int64
		for batch, rest, err := record.Split(batches); err == nil; batch, rest, err = record.Split(rest) {
			got = append(got, batch.BaseOffset())
		}
		if !slices.Equal(got, c.want) || got == nil && resume != c.resume {
			t.Errorf("offset %d: read %v and resume at %d, want %v or %d", c.offset, got, resume, c.want, c.resume)
		}
	}
}

func TestReadClosedComparesDigests(t *testing.T) {
	name := testDir + "/" + segmentName(0, logSuffix)
	l, disk := newLog(t, nil)
	for range 8 {
		appendBatch(t, l, 1, 0)
	}
	must(t, l.sealUpTo(0))
	uncompacted := copyFiles(t, disk)
	compactTo(t, l, 8, 0, 1, 3, 6, 7)
	earlier := copyFiles(t, disk)
	compactTo(t, l, 8, 0, 1, 3, 7)
	must(t, l.Close())
	current := copyFiles(t, disk)
	shifted := slices.Clone(current[name])
	record.Batch(shifted[len(shifted)/2:]).SetBaseOffset(4)

	digests := testDir + "/" + DigestFile
	for what, c := range map[string]struct {
		segment, digests []byte
		want             string
	}{
		"intact":          {current[name], current[digests], "0-0 1-1 3-3 7-7 "},
		"outdated digest": {current[name], earlier[digests], "0-0 1-1 3-3 7-7 "},
		"damaged digest":  {current[name], []byte("rubbish"), "0-0 1-1 3-3 7-7 "},
		"shifted":         {shifted, current[digests], "0-0 1-1 7-7 "},
		"outdated":        {earlier[name], current[digests], ""},
		"uncompacted":     {uncompacted[name], current[digests], ""},
	} {
		must(t, errors.Join(env.WriteFileAtomic(disk, name, c.segment), env.WriteFileAtomic(disk, digests, c.digests)))
		var reader ClosedReader
		var all []byte
		for offset := int64(0); offset < 8; {
			batch, resume, err := reader.Read(disk, testDir, offset, 8, 1)
			must(t, err)
			if all, offset = append(all, batch...), resume; len(batch) > 0 {
				offset = record.Batch(batch).NextOffset()
			}
		}
		if got := offsets(t, all); got != c.want {
			t.Errorf("%s: read the batches %q, want %q", what, got, c.want)
		}
	}
}

func FuzzReadClosed(f *testing.F) {
	b := record.NewBuilder()
	b.Append(record.Record{Value: []byte("value")})
	seed, err := b.Build()
	testutil.Must(f, err)
	f.Add([]byte(seed), make([]byte, indexEntrySize), uint8(0))
	f.Add([]byte(seed), []byte{0, 0, 0, 0, 255, 255, 255, 255}, uint8(1))
	f.Fuzz(func(t *testing.T, segment, index []byte, offset uint8) {
		disk := memenv.NewDisk()
		testutil.Must(t, disk.MkdirAll("log"))
		testutil.Must(t, env.WriteFileAtomic(disk, "log/"+segmentName(0, logSuffix), segment))
		testutil.Must(t, env.WriteFileAtomic(disk, "log/"+segmentName(0, indexSuffix), index))
		batches, resume, err := new(ClosedReader).Read(disk, "log", int64(offset), math.MaxInt64, 1<<20)
		testutil.Must(t, err)
		if len(batches) == 0 && resume <= int64(offset) {
			t.Errorf("a read at offset %d resumes at %d", offset, resume)
		}
		for len(batches) > 0 {
			var batch record.Batch
			batch, batches, err = record.Split(batches)
			testutil.Must(t, err)
			testutil.Must(t, batch.Verify())
		}
	})
}
