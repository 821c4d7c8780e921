package commitlog

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

func TestAppendReadReopen(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 1_000 })
	for i := range 20 {
		info := appendBatch(t, l, i%3+1, 2)
		if info.Duplicate || info.LogAppendTime != -1 || info.LogStartOffset != 0 {
			t.Fatalf("append returned %+v, want no duplicate, no log append time and start offset 0", info)
		}
	}
	want := readAll(t, l, 0, 300)
	if got, whole := l.EndOffset(), offsets(t, want); got != 39 {
		t.Errorf("end offset is %d with batches %s, want 39", got, whole)
	}
	must(t, l.Close())
	_, err := produce(l, batchOf(t, 1, nil), 2)
	wantErr(t, err, ErrClosed)
	wantErr(t, l.Sync(50), ErrClosed)

	reads := countReads(disk)
	again := openLog(t, disk, l.configuration())
	t.Logf("%d reads at open, files %v", *reads, names(t, disk))
	if got := readAll(t, again, 0, 1<<20); string(got) != string(want) {
		t.Errorf("read %s, want %s", offsets(t, got), offsets(t, want))
	}
	if again.SyncedOffset() != 39 || again.LastEpoch() != 2 {
		t.Errorf("synced offset %d and epoch %d, want 39 and 2", again.SyncedOffset(), again.LastEpoch())
	}
	appendBatch(t, again, 1, 3)
	must(t, again.Sync(40))
	must(t, again.Close())
}

// countReads counts reads of record data from now on.
func countReads(disk *memenv.Disk) *int {
	n := new(int)
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpRead {
			*n++
		}
		return nil
	})
	return n
}

func (l *Log) configuration() Config { return *l.config.Load() }

func TestDelete(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 3, 0)
	s, err := l.Read(0, ReadLimits{MaxBytes: 1 << 20, EndOffset: 3})
	must(t, err)
	must(t, l.Delete())
	if list, err := disk.List("."); err != nil || len(list) != 0 {
		t.Errorf("directory has %v (error %v), want it empty", list, err)
	}
	buf := make([]byte, s.Len())
	must(t, s.ReadInto(buf))
	if got := offsets(t, buf); got != "0-2 " {
		t.Errorf("slice reads %s after the deletion", got)
	}
	s.Release()
	wantErr(t, l.Delete(), ErrClosed)
}

// A node with thousands of logs waits for the fsyncs of a clean shutdown: of the records, the
// recovery point and its directory entry. The first shutdown also syncs the leader epochs and
// directories, and a log with producers syncs their snapshot and its entry. A log without new
// appends needs none.
func TestFsyncCountOfCleanShutdown(t *testing.T) {
	for _, test := range []struct {
		producer bool
		first    int // for a new log, including the sync of its parent directory
		later    int
	}{{false, 6, 3}, {true, 7, 5}} {
		l, disk := newLog(t, nil)
		stop := func(batches int) (syncs int) {
			for range batches {
				batch := batchOf(t, 2, nil)
				if test.producer {
					batch = batchOf(t, 2, idempotent(l.EndOffset(), 0, 0))
				}
				_, err := produce(l, batch, 1)
				must(t, err)
			}
			disk.SetHook(func(op memenv.Op) error {
				if op.Kind == memenv.OpSync || op.Kind == memenv.OpSyncDir {
					syncs++
				}
				return nil
			})
			must(t, l.Close())
			disk.SetHook(nil)
			l = openLog(t, disk, l.configuration())
			return syncs
		}
		if first, later, none := stop(2), stop(2), stop(0); first != test.first || later != test.later || none != 0 {
			t.Errorf("producer %v: unexpected fsync counts: %d for the first shutdown, %d for a later one, %d without appends", test.producer, first, later, none)
		}
	}
}

// An empty time index is valid if the segment's records have no timestamps, or compaction has
// removed all that do. One that has lost its entries is rebuilt.
func TestEmptyTimeIndex(t *testing.T) {
	for _, timestamp := range []int64{record.NoTimestamp, 1_000} {
		disk, cfg := newDisk(), DefaultConfig()
		cfg.SegmentBytes = 100
		l := openLog(t, disk, cfg)
		for range 4 {
			b := record.NewBuilder()
			b.Append(record.Record{Timestamp: timestamp, Value: []byte("v")})
			batch, err := b.Build()
			must(t, err)
			_, err = produce(l, batch, 0)
			must(t, err)
		}
		must(t, l.Close())
		f, err := disk.Open(l.path(segmentName(1, timeIndexSuffix)), 0)
		must(t, err)
		must(t, f.Truncate(0))
		must(t, f.Close())
		for _, rebuilt := range []bool{timestamp != record.NoTimestamp, false} {
			var log bytes.Buffer
			l, err = Open(disk, l.dir, cfg, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			must(t, err)
			if got := strings.Count(log.String(), "rebuilding index"); (got > 0) != rebuilt || l.EndOffset() != 4 {
				t.Errorf("timestamp %d: end offset %d, log output: %s", timestamp, l.EndOffset(), &log)
			}
			must(t, l.Close())
		}
	}
}

// A small active segment has no index files after a shutdown. It gets them when the log rolls after
// the next start.
func TestSmallSegmentGetsIndexFilesWhenSealed(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 500 })
	appendBatch(t, l, 10, 0)
	must(t, l.Close())
	l = openLog(t, disk, l.configuration())
	appendBatch(t, l, 10, 0)
	must(t, l.Close())
	for _, kind := range []FileKind{FileIndex, FileTimeIndex} {
		if name := FileName(kind, 0); !slices.Contains(names(t, disk), name) {
			t.Errorf("%s is missing: %v", name, names(t, disk))
		}
	}
}

// Truncation invalidates a segment's index files, even if the log rolls before the next append.
func TestSealingTruncatedSegmentRewritesIndexFiles(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.IndexIntervalBytes = 12_000, 1_000 })
	for l.active().size < 2*indexlessBytesMax+1_000 {
		appendBatch(t, l, 20, 0)
	}
	must(t, l.Close())
	l = openLog(t, disk, l.configuration())
	must(t, l.TruncateTo(l.EndOffset()*3/4))
	size, next := l.active().size, l.active().nextOffset
	appendBatch(t, l, 400, 1)
	if len(l.segments) != 2 || size <= indexlessBytesMax {
		t.Fatalf("%d segments, the first of %d bytes", len(l.segments), size)
	}
	must(t, l.Close())
	if _, err := loadIndex(disk, testDir, 0, size, next, indexBytesMax(l.config.Load())); err != nil {
		t.Error(err)
	}
}

// Index files that are written during recovery must include the segment's latest timestamp, like
// those written at a roll.
func TestRecoveryIndexesLatestTimestamp(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.IndexIntervalBytes = 12_000, 5_000 })
	l.syncer.spawn = func(func()) {} // the process ends before the segment is sealed
	for at := time.Now().UnixMilli(); len(l.segments) == 1; at++ {
		_, err := produce(l, batchAt(t, 10, at, nil), 0)
		must(t, err)
	}
	s := l.segments[0]
	l = openLog(t, disk, l.configuration())
	x, err := loadIndex(disk, testDir, 0, s.size, s.nextOffset, indexBytesMax(l.config.Load()))
	must(t, err)
	if last := x.times[len(x.times)-1]; last.timestamp != s.maxTimestamp {
		t.Errorf("the latest time is %d, and the index ends with %d", s.maxTimestamp, last.timestamp)
	}
}
