package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

func to(codec record.Codec) func(*Config) {
	return func(c *Config) { c.Convert, c.Compression = true, record.CompressionOf(codec) }
}

func TestBatchesAreConvertedToTopicCodec(t *testing.T) {
	for from := record.None; from.Known(); from++ {
		for codec := record.None; codec.Known(); codec++ {
			l, _ := newLog(t, to(codec))
			appendBatch(t, l, 2, 0)
			sent := batchAt(t, 3, 5_000, func(b *record.Builder) {
				idempotent(7, 2, 9)(b)
				b.Codec = from
			})
			info, err := produce(l, sent, 4)
			must(t, err)
			got, _, err := record.Split(readAll(t, l, 2, 1<<20))
			must(t, err)
			must(t, got.Validate())
			if info.FirstOffset != 2 || info.LastOffset != 4 || got.Codec() != codec || got.BaseOffset() != 2 || got.LastOffset() != 4 ||
				got.PartitionLeaderEpoch() != 4 || got.ProducerID() != 7 || got.ProducerEpoch() != 2 || got.BaseSequence() != 9 ||
				got.MaxTimestamp() != 5_000 || l.Size() == 0 {
				t.Errorf("converting %s to %s gave %+v and header %x, want offsets 2 to 4 and the original's other fields", from, codec, info, got[:record.HeaderSize])
			}
			// A retry of the original batch is recognized, and a follower stores the converted one
			// unchanged.
			if again, err := produce(l, sent, 4); err != nil || !again.Duplicate || again.FirstOffset != 2 {
				t.Errorf("retry returned %+v, %v; want a duplicate at offset 2", again, err)
			}
			follower, _ := newLog(t, to(record.Codec((codec+1)%5)))
			_, err = follower.AppendFollower(readAll(t, l, 0, 1<<20))
			must(t, err)
			if string(readAll(t, follower, 0, 1<<20)) != string(readAll(t, l, 0, 1<<20)) {
				t.Error("the follower's bytes differ from the leader's")
			}
		}
	}
}

func TestConversionSkipsMarkersAndMatchingCodec(t *testing.T) {
	l, _ := newLog(t, func(c *Config) { c.Convert, c.Compression = true, record.Compression{Codec: record.Gzip, Level: 9} })
	gzipped := batchOf(t, 3, func(b *record.Builder) { b.Codec = record.Gzip })
	body := slices.Clone(gzipped[record.HeaderSize:])
	_, err := produce(l, gzipped, 0)
	must(t, err)
	if got := readAll(t, l, 0, 1<<20); !slices.Equal(got[record.HeaderSize:], body) {
		t.Error("a batch that already had the topic's codec was recompressed")
	}
	marker, err := record.MarkerBatch(record.Marker{Type: record.ControlCommit}, 3, 0, 1)
	must(t, err)
	_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
	must(t, err)
	got, _, err := record.Split(readAll(t, l, 3, 1<<20))
	must(t, err)
	if !got.IsControl() || got.Codec() != record.None {
		t.Errorf("stored marker is %x, want an uncompressed control batch", got)
	}
	// A coordinator's batches are converted too, including all batches of one append.
	_, err = l.Append(l.Admit(append(append([]byte{}, batchOf(t, 2, func(b *record.Builder) { b.Codec = record.Gzip })...), batchOf(t, 3, nil)...), OriginCoordinator), 0, 0)
	must(t, err)
	if got := offsets(t, readAll(t, l, 4, 1<<20)); got != "4-5 6-8 " {
		t.Errorf("got batches %s, want 4-5 6-8", got)
	}
}

func TestConversionStampsTheLogAppendTime(t *testing.T) {
	l, _ := newLog(t, func(c *Config) {
		to(record.Zstd)(c)
		c.MessageTimestampType = record.LogAppendTime
	})
	info, err := produce(l, batchAt(t, 2, 5_000, nil), 0)
	must(t, err)
	got, _, err := record.Split(readAll(t, l, 0, 1<<20))
	must(t, err)
	must(t, got.Validate())
	if got.Codec() != record.Zstd || got.TimestampType() != record.LogAppendTime || got.MaxTimestamp() != info.LogAppendTime || got.BaseTimestamp() != 5_000 {
		t.Errorf("append returned %+v and stored header %x, want zstd with the log append time", info, got[:record.HeaderSize])
	}
}

// zeros returns a batch of a few KB that decompresses to n bytes.
func zeros(t *testing.T, codec record.Codec, n int) record.Batch {
	b := record.NewBuilder()
	b.Codec = codec
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k"), Value: make([]byte, n)})
	batch, err := b.Build()
	must(t, err)
	return batch
}

// bomb returns a batch of a few KB that decompresses to more than producedMax.
func bomb(t *testing.T) record.Batch {
	const records = producedMax>>22 + 1
	one := zeros(t, record.None, 4<<20)
	frame, err := record.Compress(record.Zstd, nil, one[record.HeaderSize:])
	must(t, err)
	batch := append(one[:record.HeaderSize:record.HeaderSize], bytes.Repeat(frame, records)...)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-record.LogOverhead))
	batch[22] = byte(record.Zstd)
	binary.BigEndian.PutUint32(batch[23:], records-1) // last offset delta
	binary.BigEndian.PutUint32(batch[57:], records)
	batch.SetCreateTime() // computes the CRC
	return batch
}

func TestDecompressionBombsAreRejected(t *testing.T) {
	bomb := bomb(t)
	for name, change := range map[string]func(*Config){
		"stored as it is": nil, "converted": to(record.LZ4),
		"compacted, of a trusted producer": func(c *Config) { c.TrustProducers, c.Compacted = true, true },
	} {
		l, _ := newLog(t, change)
		_, err := produce(l, bomb, 0)
		if !errors.Is(err, record.ErrTooLarge) || l.EndOffset() != 0 {
			t.Errorf("%s: error %v and end offset %d, want ErrTooLarge and 0", name, err, l.EndOffset())
		}
	}
	l, _ := newLog(t, func(c *Config) { c.TrustProducers = true })
	_, err := produce(l, bomb, 0) // the records are not inspected
	must(t, err)
}

func TestConvertedBatchesThatGrowTooLargeAreRejected(t *testing.T) {
	l, disk := newLog(t, func(c *Config) {
		to(record.None)(c)
		c.MaxMessageBytes, c.SegmentBytes = 10_000, 10_000
	})
	_, err := produce(l, zeros(t, record.Gzip, 20_000), 0)
	wantErr(t, err, ErrMessageTooLarge)
	batch := zeros(t, record.Gzip, 6_000)
	_, err = produce(l, append(slices.Clone(batch), batch...), 0)
	wantErr(t, err, ErrRecordListTooLarge)
	// The stored size counts, not the size that was sent.
	disk.SetCapacity(4096)
	_, err = produce(l, slices.Clone(batch), 0)
	if err == nil || l.EndOffset() != 0 {
		t.Errorf("error %v and end offset %d, want an error and 0", err, l.EndOffset())
	}
}

// With a valid checksum, a retry would send the same bytes. So the error must be that the records
// are invalid, not corrupt.
func TestMalformedRecordsWithValidChecksumAreInvalid(t *testing.T) {
	l, _ := newLog(t, to(record.Gzip))
	bad := batchOf(t, 3, nil)
	bad[record.HeaderSize] = 0x7f // the length of the first record
	bad.SetCreateTime()           // computes the CRC
	_, err := produce(l, bad, 0)
	wantErr(t, err, record.ErrInvalid)
	if errors.Is(err, record.ErrCorrupt) || l.EndOffset() != 0 {
		t.Errorf("error %v and end offset %d, want no ErrCorrupt and 0", err, l.EndOffset())
	}
}

func TestEachRecordTimestampIsValidated(t *testing.T) {
	const hour = 3_600_000
	l, _ := newLog(t, func(c *Config) { c.MessageTimestampBeforeMaxMs = hour })
	now := time.Now().UnixMilli()
	b := record.NewBuilder()
	b.Codec = record.Zstd
	for _, age := range []int64{0, 2 * hour, 10, 3 * hour} {
		b.Append(record.Record{Timestamp: now - age})
	}
	batch, err := b.Build()
	must(t, err)
	_, err = produce(l, batch, 0)
	wantErr(t, err, ErrInvalidTimestamp)
	var invalid *InvalidRecordsError
	if !errors.As(err, &invalid) || !slices.Equal(invalid.Indexes, []int32{1, 3}) || invalid.Total != 2 {
		t.Errorf("got %+v, want records 1 and 3 to be listed", invalid)
	}
	for range 3 * invalidRecordsMax {
		b.Append(record.Record{Timestamp: 5})
	}
	batch, err = b.Build()
	must(t, err)
	_, err = produce(l, batch, 0)
	if !errors.As(err, &invalid) || len(invalid.Indexes) != invalidRecordsMax || invalid.Total != 3*invalidRecordsMax {
		t.Errorf("%d of %d invalid records are listed, want a third", len(invalid.Indexes), invalid.Total)
	}
}

// Kafka also clears the flag if the topic uses CreateTime.
func TestProducerSetLogAppendTimeIsCleared(t *testing.T) {
	l, _ := newLog(t, nil)
	_, err := produce(l, batchAt(t, 2, 5_000, func(b *record.Builder) { b.TimestampType = record.LogAppendTime }), 0)
	must(t, err)
	got, _, err := record.Split(readAll(t, l, 0, 1<<20))
	must(t, err)
	must(t, got.Validate())
	if got.TimestampType() != record.CreateTime || got.MaxTimestamp() != 5_000 {
		t.Errorf("stored header is %x, want CreateTime and max timestamp 5000", got[:record.HeaderSize])
	}
}

func TestJitterRollsEarlier(t *testing.T) {
	rolledAt := func(jitter int64) (first int64) {
		l, _ := newLog(t, func(c *Config) { c.SegmentMs, c.SegmentJitterMs = 1_000, jitter })
		for ms := range int64(1_200) {
			_, err := produce(l, batchAt(t, 1, 5_000+ms, nil), 0)
			must(t, err)
			if len(l.Segments()) > 1 {
				return ms
			}
		}
		return -1
	}
	if at := rolledAt(0); at != 1_001 {
		t.Errorf("without jitter: rolled after %d ms, want 1001", at)
	}
	different := false
	for range 5 {
		at := rolledAt(500)
		if at < 500 || at > 1_001 {
			t.Errorf("with 500 ms of jitter: rolled after %d ms, want 500 to 1001", at)
		}
		different = different || at != 1_001
	}
	if !different {
		t.Error("jitter changes nothing")
	}
}

func TestPreallocatedSegments(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.Preallocate = 2_000, true })
	sizeOf := func(d *memenv.Disk, base int64) int64 {
		info, err := d.Stat(testDir + "/" + segmentName(base, logSuffix))
		must(t, err)
		return info.Size
	}
	if got := sizeOf(disk, 0); got != 2_000 {
		t.Errorf("new segment has %d bytes, want 2000", got)
	}
	for len(l.Segments()) < 3 {
		appendBatch(t, l, 5, 0)
	}
	want := readAll(t, l, 0, 1<<20)
	for _, s := range l.Segments() {
		size := s.Size
		if s.Active {
			size = 2_000
		}
		if got := sizeOf(disk, s.Base); got != size {
			t.Errorf("segment %d: %d bytes, %d of them used", s.Base, got, s.Size)
		}
	}
	active := l.Segments()[2]
	must(t, l.Close())
	if got := sizeOf(disk, active.Base); got != active.Size {
		t.Errorf("closed: %d bytes, %d of them used", got, active.Size)
	}
	again := openLog(t, disk, l.configuration())
	if got := readAll(t, again, 0, 1<<20); !slices.Equal(got, want) {
		t.Errorf("reopened log has batches %s, which differ from those appended", offsets(t, got))
	}
}

// Unused preallocated space must not end the log.
func TestCrashBeforePreallocatedSegmentIsSealed(t *testing.T) {
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.Preallocate = 2_000, true
	disk := newDisk()
	never := Options{Go: func(func()) {}} // background tasks never run
	l, err := Open(disk, testDir, cfg, never)
	must(t, err)
	for len(l.Segments()) < 3 {
		appendBatch(t, l, 5, 0)
	}
	want := readAll(t, l, 0, 1<<20)
	again := openLog(t, disk.Kill(), cfg)
	if got := readAll(t, again, 0, 1<<20); !slices.Equal(got, want) {
		t.Errorf("recovered batches %s, want %s", offsets(t, got), offsets(t, want))
	}
}

// A rejection must not enter a lane twice, or concurrently rejected
// producers would deadlock.
func TestRejectionAcquiresDecompressionSlotOnce(t *testing.T) {
	for range cap(ordinaryLane) - 1 {
		ordinaryLane <- struct{}{}
		defer ordinaryLane.leave()
	}
	l, _ := newLog(t, func(c *Config) {
		to(record.LZ4)(c)
		c.Compacted = true
	})
	_, err := produce(l, batchOf(t, 2, nil), 0)
	wantErr(t, err, record.ErrInvalid)
}

func TestOrdinaryBatchesDoNotWaitForLargeOnes(t *testing.T) {
	b := record.NewBuilder()
	b.Codec = record.Zstd
	b.Append(record.Record{Value: make([]byte, ordinaryMax)})
	large, err := b.Build()
	wantErr(t, err, nil)
	for range cap(largeLane) {
		held, _, err := decompress(large)
		defer held.leave()
		if err != nil || held == ordinaryLane {
			t.Fatalf("a large batch: got error %v or the ordinary lane, want the large lane", err)
		}
	}
	l, _ := newLog(t, to(record.LZ4))
	_, err = produce(l, batchOf(t, 2, nil), 0)
	wantErr(t, err, nil)
}

func TestCompressedRecordsAreLimitedInLength(t *testing.T) {
	modes := map[string]func(*Config){
		"validated": func(*Config) {}, "trusted": func(c *Config) { c.TrustProducers = true }, "converted": to(record.Gzip),
	}
	// The first value takes the fast path of the scan.
	for value, length := range map[int]int64{10: 16, 20_000: 20_008} {
		for name, mode := range modes {
			for _, limit := range []int64{length - 1, length} {
				cfg := DefaultConfig()
				mode(&cfg)
				cfg.MaxDecompressedMessageBytes = limit
				for b := record.NewBuilder(); b.Codec.Known(); b.Codec++ {
					for range 3 {
						b.Append(record.Record{Timestamp: 1e12, Value: make([]byte, value)})
					}
					batch, err := b.Build()
					must(t, err)
					var want error
					if length > limit && b.Codec != record.None {
						want = record.ErrInvalid
					}
					if _, err := admit(batch, OriginClient, &cfg, 1e12); !errors.Is(err, want) {
						t.Errorf("%s, %s: records of %d bytes with a limit of %d: got %v, want %v", name, b.Codec, length, limit, err, want)
					}
				}
			}
		}
	}
}
