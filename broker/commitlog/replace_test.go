package commitlog

import (
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/record"
)

// Retention would otherwise delete a compacted segment immediately if it goes by the time of arrival:
// for records without a timestamp, and for the local logs of tiered topics.
func TestCompactionKeepsTheAgeOfSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newLog(t, func(cfg *Config) { cfg.SegmentBytes = 100 })
		for _, timestamp := range []int64{record.NoTimestamp, time.Now().Add(time.Minute).UnixMilli(), record.NoTimestamp} {
			time.Sleep(time.Second)
			_, err := produce(l, batchAt(t, 1, timestamp, nil), 0)
			must(t, err)
		}
		must(t, l.sealUpTo(l.active().base))
		before := l.SegmentsByArrival()
		time.Sleep(time.Second)
		compact(t, l, func(record.Batch) bool { return true })
		for i, s := range l.SegmentsByArrival() {
			if s.NewestMs != before[i].NewestMs {
				t.Errorf("segment %d has the time %d after compaction, want %d as before", i, s.NewestMs, before[i].NewestMs)
			}
		}
	})
}

// The file's modification time is that of the compaction, and would delay the later segments too.
func TestEmptiedSegmentKeepsItsAgeAcrossARestart(t *testing.T) {
	l, disk := newLog(t, func(cfg *Config) { cfg.SegmentBytes = 100 })
	written := time.Now().Add(-time.Hour).UnixMilli()
	for range 2 {
		_, err := produce(l, batchAt(t, 1, written, nil), 0)
		must(t, err)
	}
	must(t, l.sealUpTo(1))
	r, err := l.Replace(0, 1, 0)
	must(t, err)
	must(t, r.Each(func(batch record.Batch) error {
		emptied, err := batch.Compacted(nil, record.NoDeleteHorizon)
		must(t, err)
		return r.Append(emptied)
	}))
	must(t, r.Commit())
	must(t, l.Close())
	if got := openLog(t, disk, l.configuration()).Segments()[0].NewestMs; got != written {
		t.Errorf("the emptied segment has the time %d, want %d, as its records had", got, written)
	}
}
