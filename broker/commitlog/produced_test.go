package commitlog

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// claim changes fields of a batch's header, as a client may send them, and computes the CRC.
func claim(batch record.Batch, attributes int16, baseTimestamp, maxTimestamp int64) record.Batch {
	binary.BigEndian.PutUint16(batch[21:], uint16(attributes))
	binary.BigEndian.PutUint64(batch[27:], uint64(baseTimestamp))
	binary.BigEndian.PutUint64(batch[35:], uint64(maxTimestamp))
	binary.BigEndian.PutUint32(batch[17:], crcOf(batch))
	return batch
}

// sarama leaves the largest timestamp of a batch at -1.
func sarama(t tester, timestamp int64, change func(*record.Builder)) record.Batch {
	return claim(batchAt(t, 2, timestamp, change), 0, timestamp, record.NoTimestamp)
}

// The log derives a produced batch's header from its records, whatever the producer has set. The
// expected values are those of Kafka 4.3.1, which keeps a delete horizon and reserved bits if it
// has nothing else to change.
func TestHeaderIsDerivedFromRecords(t *testing.T) {
	now := time.Now().UnixMilli()
	for _, test := range []struct {
		name         string
		attributes   int16
		base, claims int64
		want         int64
		err          error
	}{
		{"correct header", 0, now, now, now, nil},
		{"no largest timestamp, as Sarama", 0, now, -1, now, nil},
		{"max timestamp 0, as librdkafka sends for records without one", 0, -1, 0, -1, nil},
		{"max timestamp too high", 0, now, now + 1_000_000, now, nil},
		{"max timestamp outside the allowed range", 0, now, now + 7_200_000, now, nil},
		{"a delete horizon", 0x40, now, now, now, nil},
		{"reserved bits", 0x7f80, now, now, now, nil},
		{"LogAppendTime flag", 0x08, now, now, now, nil},
		{"LogAppendTime flag with an old timestamp", 0x08, now, 7, now, nil}, // Kafka keeps the 7
		{"LogAppendTime flag without a timestamp", 0x08, now, -1, 0, ErrInvalidTimestamp},
		{"LogAppendTime flag with a future timestamp", 0x08, now, now + 86_400_000, 0, ErrInvalidTimestamp},
	} {
		for codec := record.None; codec.Known(); codec++ {
			l, _ := newLog(t, nil)
			sent := claim(batchAt(t, 2, test.base, func(b *record.Builder) { b.Codec = codec }), test.attributes|int16(codec), test.base, test.claims)
			_, err := produce(l, sent, 3)
			wantErr(t, err, test.err)
			if test.err != nil {
				continue
			}
			got := record.Batch(readAll(t, l, 0, 1<<20))
			must(t, got.Verify())
			if got.MaxTimestamp() != test.want || got.Attributes() != int16(codec) || got.BaseTimestamp() != test.base {
				t.Errorf("%s, %s: attributes %#x, timestamps %d to %d, want %d", test.name, codec, got.Attributes(), got.BaseTimestamp(), got.MaxTimestamp(), test.want)
			}
		}
	}
}

func TestNonConsecutiveOffsetsAreRejected(t *testing.T) {
	for codec := record.None; codec.Known(); codec++ {
		b := record.NewBuilder()
		b.Codec = codec
		b.AppendAt(record.Record{Offset: 0})
		b.AppendAt(record.Record{Offset: 2})
		batch, err := b.Build()
		must(t, err)
		binary.BigEndian.PutUint32(batch[23:], 1) // last offset delta
		batch.SetCreateTime()
		l, _ := newLog(t, nil)
		_, err = produce(l, batch, 0)
		wantErr(t, err, record.ErrInvalid)
	}
}

// The headers of trusted producers are accepted unless they are impossible.
func TestTrustedProducers(t *testing.T) {
	now := time.Now().UnixMilli()
	unreadable := batchOf(t, 2, nil)
	unreadable[record.HeaderSize+1] ^= 0xff
	unreadable.SetCreateTime() // computes the CRC
	l, _ := newLog(t, func(c *Config) { c.TrustProducers = true })
	_, err := produce(l, unreadable, 0)
	must(t, err)
	_, err = produce(l, sarama(t, now, nil), 0)
	must(t, err)
	if got := record.Batch(readAll(t, l, 2, 1<<20)); got.MaxTimestamp() != now {
		t.Errorf("largest timestamp %d, want %d", got.MaxTimestamp(), now)
	}
}

// Kafka does the same, using the file's modification time.
func TestRecordsWithoutTimestampsAgeFromTheLastAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newLog(t, nil)
		for range 3 {
			time.Sleep(time.Hour)
			_, err := produce(l, claim(batchAt(t, 1, -1, nil), 0, -1, 0), 0)
			must(t, err)
		}
		if s := l.Segments()[0]; s.NewestMs != time.Now().UnixMilli() {
			t.Errorf("the segment is %d ms old", time.Now().UnixMilli()-s.NewestMs)
		}
	})
}

// Such producers are remembered for as long as others.
func TestProducersWithoutTimestampsAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, disk := newLog(t, nil)
		sent := batchAt(t, 1, -1, idempotent(7, 0, 0))
		_, err := produce(l, sent, 0)
		must(t, err)
		must(t, l.Close())
		l = openLog(t, disk, l.configuration())
		again, err := produce(l, sent, 0)
		must(t, err)
		if !again.Duplicate {
			t.Errorf("a retry after a restart was written again at %d", again.FirstOffset)
		}
		time.Sleep(25 * time.Hour)
		appendBatch(t, l, 1, 0)
		if known := l.Producers(); len(known) > 0 {
			t.Errorf("%d producers are known after a day of silence", len(known))
		}
		must(t, l.Close())
	})
}

// storedBefore returns a log as written by a broker that trusted producers' headers: one segment
// per batch, with time indexes of the timestamps in those headers.
func storedBefore(t tester, batches ...record.Batch) (*memenv.Disk, Config) {
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes = 1, 0
	disk := newDisk()
	l := openLog(t, disk, cfg)
	for i, batch := range batches {
		batch.SetBaseOffset(int64(2 * i))
		batch.SetPartitionLeaderEpoch(0)
		_, err := l.AppendFollower(batch)
		must(t, err)
	}
	must(t, l.Close())
	for i, batch := range batches[:len(batches)-1] {
		times := index{}
		times.observeTime(int64(2*i), batch.MaxTimestamp(), int64(2*i+1))
		f, err := disk.Open(fmt.Sprintf("%s/%020d.timeindex", testDir, 2*i), 0)
		must(t, err)
		must(t, f.Truncate(0))
		_, err = f.WriteAt(times.encodeTimes(), 0)
		must(t, err)
		must(t, f.Close())
	}
	return disk, cfg
}

func TestLogsWrittenWithUnvalidatedHeaders(t *testing.T) {
	now := time.Now().UnixMilli()
	spread := func(first, second int64, claims int64) record.Batch { // two records
		b := record.NewBuilder()
		idempotent(9, 0, 0)(b)
		b.Append(record.Record{Timestamp: first})
		b.Append(record.Record{Timestamp: second})
		batch, err := b.Build()
		must(t, err)
		return claim(batch, 0, first, claims)
	}
	disk, cfg := storedBefore(t, spread(now-9_000, now-8_000, -1), spread(-1, -1, 0), spread(now-5_000, now-4_000, -1), batchAt(t, 2, now, nil))
	l := openLog(t, disk, cfg)
	for i, s := range l.Segments() {
		if s.NewestMs < now-9_000 {
			t.Errorf("segment %d: its newest record is said to be of %d, %d ms ago", i, s.NewestMs, now-s.NewestMs)
		}
	}
	for _, test := range []struct{ at, offset int64 }{{0, 0}, {now - 8_500, 1}, {now - 8_000, 1}, {now - 7_000, 4}, {now - 4_500, 5}, {now - 3_000, 6}, {now + 1, -1}} {
		offset, _, _, err := l.OffsetForTimestamp(test.at, math.MaxInt64)
		must(t, err)
		if offset != test.offset {
			t.Errorf("the first record of %d ms ago or later is at %d, want %d", now-test.at, offset, test.offset)
		}
	}
	if known := l.Producers(); len(known) != 1 {
		t.Errorf("%d producers are known, want 1", len(known))
	}
	must(t, l.Close())
}
