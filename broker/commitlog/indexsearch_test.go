package commitlog

import (
	"slices"
	"testing"

	"odradek/broker/env"
)

// TestLookupsSurviveWrongIndexFiles changes the index files of an open log, and compares lookups by
// offset and by time with a scan of the timestamps. The files are larger than a block.
func TestLookupsSurviveWrongIndexFiles(t *testing.T) {
	t.Parallel()
	const count = 1500
	random := seeded(1)
	l, disk := newLog(t, func(c *Config) { c.IndexIntervalBytes = 0 })
	var times []int64
	for i := range int64(count) {
		times = append(times, 1000+10*i+random.Int64N(40))
		_, err := produce(l, batchAt(t, 1, times[i], nil), 0)
		must(t, err)
	}
	must(t, l.sealUpTo(0))
	check := func(state string, offset int64) {
		t.Helper()
		l.segments[0].index = nil
		l.hints.clear()
		end := min(offset+600, count)
		s, err := l.Read(offset, ReadLimits{MaxBytes: 1 << 20, EndOffset: end})
		must(t, err)
		if want := int(end-offset) * int(l.segments[0].size/count); s.NextOffset() != end || s.Len() != want {
			t.Fatalf("%s: read from %d has %d bytes up to %d, want %d up to %d", state, offset, s.Len(), s.NextOffset(), want, end)
		}
		s.Release()
		got, _, _, err := l.OffsetForTimestamp(times[offset], count)
		if want := slices.IndexFunc(times, func(ts int64) bool { return ts >= times[offset] }); err != nil || got != int64(want) {
			t.Fatalf("%s: offset for time %d is %d (error %v), want %d", state, times[offset], got, err, want)
		}
		_, latest, _, err := l.MaxTimestamp(offset + 1)
		if want := slices.Max(times[:offset+1]); err != nil || latest != want {
			t.Fatalf("%s: greatest time up to %d is %d (error %v), want %d", state, offset, latest, err, want)
		}
	}
	for offset := range int64(count) {
		if check("intact", offset); l.loaded != nil {
			t.Fatalf("a lookup of offset %d loaded the index, want only searches in its files", offset)
		}
	}
	for suffix, entrySize := range map[string]int{indexSuffix: indexEntrySize, timeIndexSuffix: timeIndexEntrySize} {
		name := l.path(segmentName(0, suffix))
		original, err := env.ReadFile(disk, name, 1<<20)
		must(t, err)
		// The search starts at the middle entry, so that one affects all lookups.
		middle := len(original) / entrySize / 2 * entrySize
		for i := range entrySize {
			damaged := slices.Clone(original)
			damaged[middle+i] ^= 0x90
			must(t, env.WriteFileAtomic(disk, name, damaged))
			for offset := int64(count/2 - 60); offset < count/2+60; offset += 7 {
				check("damaged "+suffix, offset)
			}
		}
		must(t, disk.Remove(name))
		check("missing "+suffix, count/2)
		must(t, env.WriteFileAtomic(disk, name, original))
	}
}

func TestTransactionIndexDamagedAfterOpenIsNotTrusted(t *testing.T) {
	for _, replacement := range [][]AbortedTxn{nil, {{9, 2, 5, 3}, {9, 7, 9, 10}, {9, 10, 11, 12}}} {
		l, _ := txnLog(t, indexedScript)
		want := committed(t, l)
		must(t, l.writeAborted(segmentName(4, txnIndexSuffix), replacement))
		if got := committed(t, l); !slices.Equal(got, want) {
			t.Errorf("with entries %v, committed offsets are %v, want %v", replacement, got, want)
		}
	}
}
