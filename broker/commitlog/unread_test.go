package commitlog

import (
	"slices"
	"testing"

	"odradek/broker/record"

	"pgregory.net/rapid"
)

// TestNextTimestamp compares with a walk through all batches, on logs with markers, whose indexes
// are in memory or on the disk.
func TestNextTimestamp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := DefaultConfig()
		cfg.VerifyTransactions = false
		cfg.SegmentBytes = rapid.Int64Range(400, 5_000).Draw(t, "segment.bytes")
		cfg.IndexIntervalBytes = rapid.SampledFrom([]int64{0, 300, 4_096}).Draw(t, "index.interval.bytes")
		disk := newDisk()
		l := openLog(t, disk, cfg)
		var times []int64 // of each offset's batch, NoTimestamp for markers
		for i := range rapid.IntRange(0, 40).Draw(t, "batches") {
			if rapid.IntRange(0, 3).Draw(t, "marker") == 0 {
				marker, err := record.MarkerBatch(record.Marker{Type: record.ControlCommit}, 1, 0, 5)
				must(t, err)
				_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
				must(t, err)
				times = append(times, record.NoTimestamp)
				continue
			}
			n, at := rapid.IntRange(1, 4).Draw(t, "records"), int64(1000+i)
			_, err := produce(l, batchAt(t, n, at, nil), 0)
			must(t, err)
			for range n {
				times = append(times, at)
			}
		}
		if rapid.Bool().Draw(t, "reopened") {
			must(t, l.Close())
			l = openLog(t, disk, cfg)
		}
		start := rapid.Int64Range(0, l.EndOffset()).Draw(t, "start")
		must(t, l.AdvanceStart(start))
		for from := range l.EndOffset() + 1 {
			want, wantFound := record.NoTimestamp, false
			for _, at := range times[max(from, start):] {
				if at != record.NoTimestamp {
					want, wantFound = at, true
					break
				}
			}
			records, got, err := l.Unread(from, l.EndOffset())
			must(t, err)
			if found := records > 0; got != want || found != wantFound {
				t.Fatalf("next record from offset %d has timestamp %d (found %v), want %d (%v)", from, got, found, want, wantFound)
			}
		}
	})
}

// TestUnread compares with a model of each offset, on logs with interleaved transactions.
func TestUnread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := DefaultConfig()
		cfg.VerifyTransactions = false
		cfg.SegmentBytes = rapid.Int64Range(400, 5_000).Draw(t, "segment.bytes")
		disk := newDisk()
		l := openLog(t, disk, cfg)
		const unreadable = record.NoTimestamp
		var times []int64 // by offset
		var sequences [3]int32
		var open [3][]int // offsets of each producer's open transaction; producer 0 has none
		for i := range rapid.IntRange(0, 40).Draw(t, "batches") {
			id := rapid.IntRange(0, 2).Draw(t, "producer")
			if len(open[id]) > 0 && rapid.Bool().Draw(t, "ends") {
				end := record.Marker{Type: record.ControlCommit}
				if rapid.Bool().Draw(t, "aborts") {
					end.Type = record.ControlAbort
					for _, offset := range open[id] {
						times[offset] = unreadable
					}
				}
				marker, err := record.MarkerBatch(end, int64(id), 0, 5)
				must(t, err)
				_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
				must(t, err)
				times, open[id] = append(times, unreadable), nil
				continue
			}
			n, at := rapid.IntRange(1, 4).Draw(t, "records"), int64(1000+i)
			_, err := produce(l, batchAt(t, n, at, func(b *record.Builder) {
				b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = int64(id), 0, sequences[id], id > 0
			}), 0)
			must(t, err)
			sequences[id] += int32(n)
			for range n {
				if id > 0 {
					open[id] = append(open[id], len(times))
				}
				times = append(times, at)
			}
		}
		if rapid.Bool().Draw(t, "reopened") {
			must(t, l.Close())
			l = openLog(t, disk, cfg)
		}
		start := rapid.Int64Range(0, l.EndOffset()).Draw(t, "start")
		must(t, l.AdvanceStart(start))
		for from := int64(-1); from <= l.EndOffset()+1; from++ {
			left := slices.Clone(times[min(max(from, start), l.EndOffset()):])
			left = slices.DeleteFunc(left, func(at int64) bool { return at == unreadable })
			wantRecords, wantMs := int64(len(left)), append(left, unreadable)[0]
			records, ms, err := l.Unread(from, l.EndOffset())
			must(t, err)
			if records != wantRecords || ms != wantMs {
				t.Fatalf("from offset %d: got %d records from time %d, want %d from time %d", from, records, ms, wantRecords, wantMs)
			}
		}
	})
}

func TestUnreadCountsOffsetsBeyondItsLimit(t *testing.T) {
	cfg := DefaultConfig()
	cfg.VerifyTransactions = false
	l := openLog(t, newDisk(), cfg)
	const transactions = 2000
	for i := range int32(transactions) {
		_, err := produce(l, batchOf(t, 1, func(b *record.Builder) {
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 1, 0, i, true
		}), 0)
		must(t, err)
		marker, err := record.MarkerBatch(record.Marker{Type: record.ControlCommit}, 1, 0, 5)
		must(t, err)
		_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
		must(t, err)
	}
	records, _, err := l.Unread(0, l.EndOffset())
	must(t, err)
	if records <= transactions || records >= l.EndOffset() {
		t.Errorf("got %d records, want more than the %d that exist and fewer than the %d offsets", records, transactions, l.EndOffset())
	}
}
