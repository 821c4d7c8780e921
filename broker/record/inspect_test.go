package record

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"
)

// inspectMax is more than any body of these tests.
const inspectMax = 1 << 20

// encoded encodes a record from the fields after its attributes, and adds off to its length.
func encoded(off int, fields ...any) []byte {
	record := []byte{0}
	for _, field := range fields {
		switch f := field.(type) {
		case int:
			record = binary.AppendVarint(record, int64(f))
		case string:
			record = append(record, f...)
		}
	}
	return append(binary.AppendVarint(nil, int64(len(record)+off)), record...)
}

// batchWith returns a batch of count records whose body is compressed with codec.
func batchWith(t testing.TB, codec Codec, count int32, body []byte) Batch {
	t.Helper()
	packed, err := Compress(codec, nil, body)
	if err != nil {
		t.Fatal(err)
	}
	return batchAround(t, codec, count, packed)
}

// batchAround returns a batch of count records with an already compressed body.
func batchAround(t testing.TB, codec Codec, count int32, packed []byte) Batch {
	t.Helper()
	batch := append(build(t, NewBuilder(), []Record{{Timestamp: 1_000}})[:HeaderSize], packed...)
	put32(batch, lengthAt, int32(len(batch)-LogOverhead))
	put16(batch, attributesAt, int16(codec))
	put32(batch, numRecordsAt, count)
	put32(batch, lastOffsetDeltaAt, count-1)
	batch.SetCreateTime() // computes the CRC
	return batch
}

func TestInspectSummarizesRecords(t *testing.T) {
	for _, c := range codecs {
		t.Run(c.name, func(t *testing.T) {
			b := NewBuilder()
			b.Codec, b.Xerial = c.codec, c.xerial
			for _, test := range []struct {
				name    string
				records []Record
				want    Contents
			}{
				{"some", sampleRecords(300), Contents{MaxTimestamp: 1_006, MinTimestamp: 1_000, Keyless: true, Consecutive: true}},
				{"without timestamps", []Record{{Timestamp: -1, Key: []byte{}}, {Timestamp: -1, Key: []byte("k")}}, Contents{MaxTimestamp: -1, MinTimestamp: math.MaxInt64, Consecutive: true}},
				{"some with", []Record{{Timestamp: -1}, {Timestamp: 5}}, Contents{MaxTimestamp: 5, MinTimestamp: 5, Keyless: true, Consecutive: true}},
				{"the latest first", []Record{{Timestamp: 9}, {Timestamp: 5}}, Contents{MaxTimestamp: 9, MinTimestamp: 5, Keyless: true, Consecutive: true}},
				{"larger than a window", []Record{{Timestamp: 1, Key: []byte("k"), Value: []byte(strings.Repeat("0123456789", windowSize/8))}, {Timestamp: 2, Key: []byte("k")}},
					Contents{MaxTimestamp: 2, MinTimestamp: 1, Consecutive: true}},
			} {
				got, err := build(t, b, test.records).Inspect(4*windowSize, math.MaxInt32)
				if err != nil || got != test.want {
					t.Errorf("%s: %+v, %v, want %+v", test.name, got, err, test.want)
				}
			}
			if len(largeWindows) > 0 {
				t.Errorf("%d large windows are held", len(largeWindows))
			}
		})
	}
}

// Inspect rejects what Kafka's consumers cannot read. Kafka 4.3.1 rejects the same inputs, except
// where noted.
func TestInspectRejectsMalformedRecords(t *testing.T) {
	record := func(delta int) []byte { return encoded(0, 0, delta, -1, 1, "v", 0) }
	two := slices.Concat(record(0), record(1))
	for _, test := range []struct {
		name  string
		count int32
		body  []byte
		want  error
	}{
		{"nothing wrong", 2, two, nil},
		{"one record too many", 1, two, ErrCorrupt},
		{"one too few", 3, two, ErrCorrupt},
		{"none", 2, nil, ErrCorrupt},
		// Kafka accepts it if it is compressed
		{"a length that is one short", 2, slices.Concat(encoded(-1, 0, 0, -1, 1, "v", 0), record(1)), ErrCorrupt},
		{"a length that is one long", 2, slices.Concat(encoded(1, 0, 0, -1, 1, "v", 0), record(1)), ErrCorrupt}, // likewise
		{"a length of nothing", 2, slices.Concat([]byte{0}, two), ErrCorrupt},
		{"a negative length", 2, slices.Concat([]byte{13}, two), ErrCorrupt},
		{"a length that never ends", 2, slices.Concat([]byte(strings.Repeat("\xff", 50)), two), ErrCorrupt},
		{"a length of more bytes than a number has", 2, slices.Concat([]byte{two[0] | 0x80, 0x80, 0x80, 0x80, 0x80, 0}, two[1:]), ErrCorrupt},
		{"a length in more bytes than it needs", 2, slices.Concat([]byte{two[0] | 0x80, 0}, two[1:]), nil},
		{"a key past the end", 1, encoded(0, 0, 0, 500, -1, 0), ErrCorrupt},
		{"a key past every end", 1, encoded(0, 0, 0, math.MaxInt32, -1, 0), ErrCorrupt},
		// Kafka reads it as null, but other clients do not
		{"a key of -2 bytes", 1, encoded(0, 0, 0, -2, -1, 0), ErrCorrupt},
		{"a value of -2 bytes", 1, encoded(0, 0, 0, -1, -2, 0), ErrCorrupt},
		{"no number of headers", 1, encoded(0, 0, 0, -1, 1, "vv"), ErrCorrupt},
		{"-1 headers", 1, encoded(0, 0, 0, -1, -1, -1), ErrCorrupt},
		{"a header that is not there", 1, encoded(0, 0, 0, -1, -1, 1), ErrCorrupt},
		{"a billion headers", 1, encoded(0, 0, 0, -1, -1, 1<<30), ErrCorrupt},
		{"a header without a key", 1, encoded(0, 0, 0, -1, -1, 1, -1, -1), ErrCorrupt},
		{"a header without a value", 1, encoded(0, 0, 0, -1, -1, 1, 1, "k", -1), nil},
		{"a timestamp of ten bytes", 1, encoded(0, math.MinInt64, 0, -1, -1, 0), nil},
	} {
		for codec := None; codec.Known(); codec++ {
			batch := batchWith(t, codec, test.count, test.body)
			if _, err := batch.Inspect(inspectMax, math.MaxInt32); !errors.Is(err, test.want) {
				t.Errorf("%s, %s: error %v, want %v", test.name, codec, err, test.want)
			}
		}
	}
}

// Inspect rejects bodies that the codec cannot decompress, or that only some clients can.
func TestInspectRejectsInvalidCompression(t *testing.T) {
	two := slices.Concat(encoded(0, 0, 0, -1, 1, "v", 0), encoded(0, 5, 1, -1, 1, "v", 0))
	for codec := Gzip; codec.Known(); codec++ {
		pack := func(b []byte) []byte {
			packed, err := Compress(codec, nil, b)
			if err != nil {
				t.Fatal(err)
			}
			return packed
		}
		packed := pack(two)
		for name, body := range map[string][]byte{
			"not compressed": two, "nothing": nil, "compressed twice": pack(packed), "cut short": packed[:len(packed)-5],
			"something behind": slices.Concat(packed, []byte("something else")),
		} {
			if _, err := batchAround(t, codec, 2, body).Inspect(inspectMax, math.MaxInt32); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%s, %s: got error %v, want ErrCorrupt", codec, name, err)
			}
		}
		_, err := batchAround(t, codec, 2, slices.Concat(pack(two[:9]), pack(two[9:]))).Inspect(inspectMax, math.MaxInt32)
		if joined := codec == Gzip || codec == Zstd; joined != (err == nil) {
			t.Errorf("%s, two frames: got error %v, want accepted = %v", codec, err, joined)
		}
	}
}

func TestInspectAcceptsOnlyLZ4FramesThatClientsRead(t *testing.T) {
	body := slices.Concat(encoded(0, 0, 0, -1, 300_000, strings.Repeat("0123456789abcdef", 300_000/16), 0), encoded(0, 5, 1, -1, 1, "v", 0))
	frame := func(options ...lz4.Option) []byte {
		var out strings.Builder
		w := lz4.NewWriter(&out)
		_, err := must(w, w.Apply(options...)).Write(body)
		if must(0, err); w.Close() != nil {
			t.Fatal("the frame is not closed")
		}
		return []byte(out.String())
	}
	changed := func(frame []byte, at int, by byte) []byte { frame[at] ^= by; return frame }
	for _, test := range []struct {
		name  string
		frame []byte
		good  bool
	}{
		{"as Kafka writes it", frame(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)), true},
		{"in large blocks", frame(lz4.BlockSizeOption(lz4.Block4Mb)), true},
		{"with checksums of blocks", frame(lz4.BlockSizeOption(lz4.Block64Kb), lz4.BlockChecksumOption(true)), true},
		{"with a wrong one", changed(frame(lz4.BlockSizeOption(lz4.Block4Mb), lz4.BlockChecksumOption(true), lz4.ChecksumOption(false)), 15, 1), false},
		{"with a wrong checksum of the content, which Kafka doesn't look at", changed(frame(), len(frame())-1, 1), true},
		{"with its size", frame(lz4.SizeOption(uint64(len(body)))), true},
		{"with a wrong checksum of the header", changed(frame(), 6, 1), false},
		{"of blocks that depend on each other", changed(frame(), 4, lz4Independent), false},
		{"of a dictionary", changed(frame(), 4, 1), false},
	} {
		batch := batchAround(t, LZ4, 2, test.frame)
		if _, err := batch.Inspect(inspectMax, math.MaxInt32); test.good != (err == nil) || err != nil && !errors.Is(err, ErrCorrupt) {
			t.Errorf("frame %s: got error %v, want accepted: %t", test.name, err, test.good)
		}
		if records, err := collect(batch, inspectMax); test.good && (err != nil || len(records) != 2) {
			t.Errorf("%s: Inspect accepted a batch that cannot be read: %v", test.name, err)
		}
	}
}

func TestInspectEnforcesSizeLimit(t *testing.T) {
	for codec := None; codec.Known(); codec++ {
		want := ErrTooLarge
		if codec == None {
			want = ErrCorrupt // the whole body is visible
		}
		if _, err := batchWith(t, codec, 1, binary.AppendVarint(nil, math.MaxInt32)).Inspect(inspectMax, math.MaxInt32); !errors.Is(err, want) {
			t.Errorf("%s, a record of 2 GiB: error %v", codec, err)
		}
	}
	for _, c := range codecs[1:] {
		b := NewBuilder()
		b.Codec, b.Xerial = c.codec, c.xerial
		batch := build(t, b, []Record{{Value: make([]byte, 3*windowSize)}, {Value: make([]byte, 3*windowSize)}})
		if _, err := batch.Inspect(5*windowSize, math.MaxInt32); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: got error %v, want ErrTooLarge", c.name, err)
		}
	}
}

func TestInspectDoesNotAllocatePerRecord(t *testing.T) {
	for _, c := range codecs {
		b := NewBuilder()
		b.Codec, b.Xerial = c.codec, c.xerial
		batch := build(t, b, sampleRecords(1_000))
		allocs := testing.AllocsPerRun(100, func() {
			if _, err := batch.Inspect(inspectMax, math.MaxInt32); err != nil {
				t.Fatal(err)
			}
		})
		if allocs > 4+poolLoss || c.codec == None && allocs > 0 {
			t.Errorf("%s: %v allocations, want at most %d, and none without compression", c.name, allocs, 4+poolLoss)
		}
	}
}

// FuzzInspect checks that every accepted batch can be read completely and matches the returned
// Contents.
func FuzzInspect(f *testing.F) {
	for _, c := range codecs {
		b := kafkaBuilder()
		b.Codec, b.Xerial = c.codec, c.xerial
		f.Add([]byte(build(f, b, kafkaRecords)))
	}
	const limit = 1 << 16
	f.Fuzz(func(t *testing.T, buf []byte) {
		b := Batch(buf)
		if len(buf) < HeaderSize {
			return
		}
		binary.BigEndian.PutUint32(buf[crcAt:], b.computeCRC())
		if b.Validate() != nil {
			return
		}
		got, err := b.Inspect(limit, math.MaxInt32)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrTooLarge) {
				t.Errorf("error %v wraps none of the package's errors", err)
			}
			return
		}
		want := Contents{MaxTimestamp: NoTimestamp, MinTimestamp: math.MaxInt64, Consecutive: true}
		if b.TimestampType() == LogAppendTime || !got.Consecutive {
			return // the header overrides the records' timestamps and offsets
		}
		next := b.BaseOffset()
		for r, err := range b.Records(limit + readMin) {
			if err != nil {
				t.Fatalf("Inspect accepted a batch that cannot be read: %v", err)
			}
			want.MaxTimestamp = max(want.MaxTimestamp, r.Timestamp)
			if r.Timestamp != NoTimestamp {
				want.MinTimestamp = min(want.MinTimestamp, r.Timestamp)
			}
			want.Keyless = want.Keyless || r.Key == nil
			want.Consecutive = want.Consecutive && r.Offset == next
			next++
		}
		if got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}
