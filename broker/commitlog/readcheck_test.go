package commitlog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/record"
)

func TestFreshnessLastsBetweenHalfAndAllOfItsTime(t *testing.T) {
	var f freshness
	start, step := time.Now(), freshTime/10
	for position := range int64(50) {
		now := start.Add(time.Duration(position) * step)
		f.observe(position, now)
		if !f.covers(max(position-4, 0), now) || f.covers(position-10, now) {
			t.Fatalf("at position %d, %v is wrong about what was just written", position, f)
		}
	}
}

func TestReadReturnsNoBatchThatWasDamagedWhileTheLogIsOpen(t *testing.T) {
	// The larger batches don't fit in the scanner's window.
	for _, records := range []int{1, 20_000} {
		for damaged := range int64(3) {
			synctest.Test(t, func(t *testing.T) {
				l, disk := newLog(t, nil)
				for range 3 {
					appendBatch(t, l, records, 0)
				}
				size := len(readAll(t, l, 0, 1<<30)) / 3
				time.Sleep(freshTime)
				flipBit(t, disk, 0, 8*(size*int(damaged+1)-2))
				for batch := range int64(3) {
					slice, err := l.Read(batch*int64(records), ReadLimits{MaxBytes: 1 << 30, EndOffset: l.EndOffset()})
					want := int(3-batch) * size
					if batch <= damaged {
						want = int(damaged-batch) * size
					}
					if slice.Release(); slice.Len() != want || (err != nil) != (batch == damaged) {
						t.Errorf("batch %d of %d records is damaged; a read of batch %d got %d bytes and the error %v, want %d bytes",
							damaged, records, batch, slice.Len(), err, want)
					}
				}
			})
		}
	}
}

func TestSearchByTimestampFailsInsteadOfSkippingADamagedBatch(t *testing.T) {
	strict.Disable(t) // the assertions read the log
	synctest.Test(t, func(t *testing.T) {
		l, disk := newLog(t, nil)
		for _, timestamp := range []int64{1000, 1001, 2000} {
			batch := batchAt(t, 0, 0, func(b *record.Builder) { b.Append(record.Record{Timestamp: timestamp}) })
			_, err := l.Append(l.Admit(batch, OriginClient), 0, 0)
			must(t, err)
		}
		time.Sleep(freshTime)
		const lastByteOfMaxTimestamp = 42
		flipBit(t, disk, 0, 8*(int(l.Size())/3+lastByteOfMaxTimestamp))
		if offset, _, _, err := l.OffsetForTimestamp(1001, l.EndOffset()); !errors.Is(err, ErrDamaged) {
			t.Errorf("got offset %d and error %v, want ErrDamaged", offset, err)
		}
	})
}
