package counts

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// storedLog is a partition's log on a counted disk, without a broker.
type storedLog struct {
	*commitlog.Log
	f    *fixture
	disk env.Disk
	cfg  commitlog.Config
}

func (f *fixture) storedLog(segmentBytes int) *storedLog {
	l := &storedLog{f: f, disk: f.count.newDisk(), cfg: commitlog.DefaultConfig()}
	l.cfg.SegmentBytes, l.cfg.IndexIntervalBytes, l.cfg.VerifyTransactions = int64(segmentBytes), 0, false
	l.open()
	f.Cleanup(func() { l.must(l.Close()) })
	return l
}

func (l *storedLog) must(err error) {
	if err != nil {
		l.f.Helper()
		l.f.Fatal(err)
	}
}

func (l *storedLog) open() {
	var err error
	l.Log, err = commitlog.Open(l.disk, "topic-0", l.cfg, commitlog.Options{Go: func(f func()) { f() }})
	l.must(err)
}

// storedBatchSize is the size in bytes of what storedLog.add appends.
const storedBatchSize = 68

// timeOf returns the timestamp that storedLog.add gives the record at an offset.
func (l *storedLog) timeOf(offset int64) int64 { return time.Now().UnixMilli() + offset }

// add appends a batch of one empty record.
func (l *storedLog) add(producerID int64, transactional bool) {
	b := record.NewBuilder()
	if producerID != record.NoProducerID {
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = producerID, 0, 0, transactional
	}
	b.Append(record.Record{Timestamp: l.timeOf(l.EndOffset())})
	batch, err := b.Build()
	l.must(err)
	_, err = l.Append(l.Admit(batch, commitlog.OriginCoordinator), 0, 0)
	l.must(err)
}

func (l *storedLog) fill(batches int) {
	for range batches {
		l.add(record.NoProducerID, false)
	}
}

func (l *storedLog) abort(producerID int64) {
	marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, producerID, 0, l.timeOf(0))
	l.must(err)
	_, err = l.Append(l.Admit(marker, commitlog.OriginCoordinator), 0, 0)
	l.must(err)
}

// lookUp reads at an offset, and finds it by its time.
func (l *storedLog) lookUp(offset int64) {
	slice, err := l.Read(offset, commitlog.ReadLimits{MaxBytes: 40 << 10, EndOffset: math.MaxInt64})
	l.must(err)
	defer slice.Release()
	found, _, _, err := l.OffsetForTimestamp(l.timeOf(offset), math.MaxInt64)
	l.must(err)
	if slice.Len() == 0 || found != offset {
		l.f.Fatalf("read %d bytes and found offset %d by time, want some and %d", slice.Len(), found, offset)
	}
}

func TestGrowthOfLookupsWithSegmentSize(t *testing.T) {
	growth{small: 6_000, large: 60_000, prepare: func(f *fixture, size int) func(int) {
		l := f.storedLog(size * storedBatchSize)
		l.fill(2*size + 1)
		return func(i int) { l.lookUp(int64(i%2*size + size/4 + i)) } // in the sealed segments by turns
	}}.check(t)
}

func TestConsumerSeldomSearchesTheIndexFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batches, perFetch = 4_000, 40
		f := &fixture{T: t, count: new(count)}
		l := f.storedLog(1 << 30)
		batch := record.NewBuilder()
		batch.Append(record.Record{Value: make([]byte, 1000)})
		content, err := batch.Build()
		l.must(err)
		for range batches {
			_, err := l.Append(l.Admit(content, commitlog.OriginClient), 0, 0)
			l.must(err)
		}
		l.must(l.Close()) // like a checkpoint, this leaves the index in its file
		l.open()
		searches := 0
		l.disk.(*memenv.Disk).SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpOpen && strings.HasSuffix(op.Name, ".index") {
				searches++
			}
			return nil
		})
		consume := func() {
			for offset := int64(0); offset < batches; offset += perFetch {
				slice, err := l.Read(offset, commitlog.ReadLimits{MaxBytes: perFetch * len(content), EndOffset: batches})
				l.must(err)
				if slice.Release(); slice.NextOffset() != offset+perFetch {
					t.Fatalf("the read from offset %d ends at %d, want %d", offset, slice.NextOffset(), offset+perFetch)
				}
			}
		}
		consume() // verifies what Open has trusted
		searches = 0
		if consume(); searches == 0 || searches > 10 {
			t.Errorf("%d fetches opened the index file %d times, want 1 to 10", batches/perFetch, searches)
		}
	})
}

func TestGrowthOfLookupsWithSegmentCount(t *testing.T) {
	growth{small: 100, large: 1_000, prepare: func(f *fixture, size int) func(int) {
		l := f.storedLog(storedBatchSize)
		l.fill(size)
		return func(i int) {
			l.lookUp(int64(size - 2 - i))
			aborted, err := l.AbortedTransactions(0, 1)
			if err != nil || len(aborted) > 0 || l.Size() != int64(size)*storedBatchSize {
				f.Fatalf("aborted %v (error %v) in %d bytes, want none in %d", aborted, err, l.Size(), size*storedBatchSize)
			}
		}
	}}.check(t)
}

func TestGrowthOfCleanStartWithSegmentCount(t *testing.T) {
	growth{small: 100, large: 1_000, maxRatio: 15, runs: 2, prepare: func(f *fixture, size int) func(int) {
		l := f.storedLog(storedBatchSize)
		l.fill(size)
		return func(int) {
			l.must(l.Close())
			l.open()
		}
	}}.check(t)
}

// One transaction spans all the others, so that their last stable offsets don't end the search.
func TestGrowthOfCommittedFetchWithAbortedTransactions(t *testing.T) {
	growth{small: 1_000, large: 10_000, prepare: func(f *fixture, size int) func(int) {
		l := f.storedLog(size * storedBatchSize / 2)
		l.add(0, true)
		for range size {
			l.add(1, true)
			l.abort(1)
		}
		l.abort(0)
		return func(i int) {
			from := int64(1 + 2*(i*7919%size))
			if aborted, err := l.AbortedTransactions(from, from+2); err != nil || len(aborted) != 2 {
				f.Fatalf("aborted at offset %d: got %v (error %v), want two", from, aborted, err)
			}
		}
	}}.check(t)
}

func TestGrowthOfMarkerWithOpenTransactions(t *testing.T) {
	growth{small: 300, large: 3_000, prepare: func(f *fixture, size int) func(int) {
		l := f.storedLog(1 << 30)
		for id := range int64(size) {
			l.add(id, true)
		}
		for id := range int64(size / 4) { // not replicated yet
			l.abort(4*id + 1)
		}
		return func(i int) {
			l.abort(int64(4*i + 2))
			if stable := l.LastStableOffset(int64(size)); stable != 0 {
				f.Fatalf("last stable offset is %d, want 0", stable)
			}
		}
	}}.check(t)
}

func TestGrowthOfRollWithProducers(t *testing.T) {
	growth{small: 300, large: 3_000, runs: 300, prepare: func(f *fixture, size int) func(int) {
		const perSegment = 50
		l := f.storedLog(perSegment * storedBatchSize)
		for id := range int64(size) {
			l.add(id, false)
		}
		return func(int) { l.fill(perSegment) }
	}}.check(t)
}
