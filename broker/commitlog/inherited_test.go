package commitlog

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// plainLog returns a log of n equally large batches of one record, and those batches.
func plainLog(t *testing.T, n int, rest string) (*Log, *memenv.Disk, []record.Batch) {
	l, disk := txnLog(t, strings.Repeat(". ", n)+rest)
	return l, disk, slices.Collect(eachBatch(readAll(t, l, 0, 1<<20)))
}

func TestNoReadReturnsInheritedDamage(t *testing.T) {
	for _, c := range []struct {
		batches int
		rest    string
	}{{6, ""}, {60, ""}, {6, "| . | . | ."}} {
		for _, damaged := range []int{0, 3, c.batches - 1} {
			for _, bit := range []int{7, 40, 56, 57, 103, 120} { // of the offset and the epoch
				l, disk, batches := plainLog(t, c.batches, c.rest)
				must(t, l.Close())
				flipBit(t, disk, 0, 8*damaged*len(batches[0])+bit)
				l = openLog(t, disk, *l.config.Load())
				for from, want := range slices.Backward(batches) {
					s, err := l.Read(int64(from), ReadLimits{MaxBytes: 1, EndOffset: l.EndOffset(), AtLeastOne: true})
					got := make([]byte, s.Len())
					must(t, s.ReadInto(got))
					if s.Release(); from == damaged && !errors.Is(err, ErrDamaged) || from != damaged && !bytes.Equal(got, want) {
						t.Fatalf("%+v, bit %d of batch %d: offset %d returned %x and error %v", c, bit, damaged, from, got, err)
					}
				}
				must(t, l.Repair(t.Context(), 0, func(_ Damage, add func(record.Batch) error) error { return add(batches[damaged]) }))
				if !bytes.Equal(readAll(t, l, 0, 1<<20), slices.Concat(batches...)) {
					t.Fatalf("%+v, bit %d of batch %d: the repaired log differs from the original", c, bit, damaged)
				}
			}
		}
	}
}

func TestReadsVerifyOnlyNearbyInheritedBatches(t *testing.T) {
	l, disk := newLog(t, nil)
	for l.Size() < 4*scanWindow {
		appendBatch(t, l, 500, 0)
	}
	end := l.EndOffset()
	must(t, l.Close())
	flipBit(t, disk, 0, 40)
	l = openLog(t, disk, *l.config.Load())
	appendBatch(t, l, 1, 0)
	before := l.active().inherited.extents
	if readAll(t, l, end, 1<<20); !slices.Equal(l.active().inherited.extents, before) {
		t.Error("a read of new records verified inherited ones")
	}
	if readAll(t, l, end/2, 1000); len(l.Damage()) > 0 {
		t.Error("reads of the second half verified the first batch")
	}
	wantErr(t, l.EachBatch(0, func(record.Batch) bool { return true }), ErrDamaged)
}

func TestRecoveryEndsBeforeDamageOutsideChecksum(t *testing.T) {
	for _, bit := range []int{40, 56, 120} {
		l, disk, batches := plainLog(t, 6, "")
		flipBit(t, disk, 0, 8*2*len(batches[0])+bit)
		if end := openLog(t, disk, *l.config.Load()).EndOffset(); end != 2 {
			t.Errorf("bit %d: the log ends at %d, want 2", bit, end)
		}
	}
}

func TestInheritedTransactionIndexIsVerifiedBeforeUse(t *testing.T) {
	for _, rest := range []string{"", "| . | ."} {
		for bit := -5; bit < 8*abortedEntrySize; bit += 5 {
			l, disk := txnLog(t, "1d 1c 2d 2c | . 1d | 1d 1a . "+rest)
			must(t, l.Close())
			name := l.path(segmentName(6, txnIndexSuffix))
			content, err := env.ReadFile(disk, name, 1<<20)
			must(t, errors.Join(err, disk.Remove(name)))
			if bit >= 0 {
				content[bit/8] ^= 1 << (bit % 8)
				must(t, env.WriteFileAtomic(disk, name, content))
			}
			l = openLog(t, disk, *l.config.Load())
			readAll(t, l, 0, 1<<20)
			for i, want := range [][]AbortedTxn{nil, {{1, 5, 7, 8}}} {
				if got, err := l.AbortedTransactions(0, int64(4+2*i)); err != nil || !slices.Equal(got, want) {
					t.Fatalf("%q, bit %d: got %v and error %v, want %v", rest, bit, got, err, want)
				}
			}
		}
	}
}

func TestWrongTransactionIndexOfADamagedSegmentIsNotUsed(t *testing.T) {
	for _, index := range []string{"intact", "changed", "deleted"} {
		l, disk := txnLog(t, "1d 1c 1d 1a . | .")
		size := int(l.segments[0].size)
		must(t, l.Close())
		flipBit(t, disk, 0, 8*(size-2))
		name := l.path(segmentName(0, txnIndexSuffix))
		content, err := env.ReadFile(disk, name, 1<<20)
		must(t, err)
		switch index {
		case "changed":
			content[9] ^= 0x55
			must(t, env.WriteFileAtomic(disk, name, content))
		case "deleted":
			must(t, disk.Remove(name))
		}
		l = openLog(t, disk, l.configuration())
		slice, err := l.Read(0, ReadLimits{MaxBytes: 1 << 20, EndOffset: 4})
		must(t, err)
		slice.Release()
		for range 2 {
			got, err := l.AbortedTransactions(0, 4)
			if right := err == nil && slices.Equal(got, []AbortedTxn{{1, 2, 3, 4}}); !right && (index == "intact" || !errors.Is(err, ErrDamaged)) {
				t.Fatalf("%s index: got %v and error %v, want the transaction, or ErrDamaged if the index is wrong", index, got, err)
			}
		}
	}
}

// No read has recorded the damage, which is in an earlier segment than the wrong index.
func TestLookupEndsIfUnrecordedDamagePreventsARebuild(t *testing.T) {
	l, disk := txnLog(t, "1d . | 1d 1a | .")
	size := int(l.segments[0].size)
	must(t, l.Close())
	flipBit(t, disk, 0, 8*(size-2))
	must(t, disk.Remove(l.path(segmentName(2, txnIndexSuffix))))
	l = openLog(t, disk, l.configuration())
	slice, err := l.Read(2, ReadLimits{MaxBytes: 1 << 20, EndOffset: 4})
	must(t, err)
	slice.Release()
	if got, err := l.AbortedTransactions(2, 4); !errors.Is(err, ErrDamaged) && !slices.Equal(got, []AbortedTxn{{1, 0, 3, 4}}) {
		t.Errorf("got %v and error %v, want the transaction or ErrDamaged", got, err)
	}
}

func TestScrubVerifiesActiveSegment(t *testing.T) {
	l, disk, batches := plainLog(t, 6, "")
	flipBit(t, disk, 0, 8*2*len(batches[0])+40)
	if scrubAll(t, l); ranges(l.Damage()) != "2-2 " {
		t.Errorf("found damage %v, want offset 2", l.Damage())
	}
}

func TestScrubAcceptsIndexesDuringReplacement(t *testing.T) {
	l, _ := txnLog(t, indexedScript)
	r, err := l.Replace(0, 12, 0)
	must(t, err)
	must(t, errors.Join(r.Each(r.Append), r.complete()))
	r.install() // the index files are still those of the replaced segments
	if rebuilt := scrubAll(t, l); rebuilt > 0 {
		t.Errorf("%d index files were rebuilt, want none", rebuilt)
	}
}
