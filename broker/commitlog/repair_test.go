package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// repairable is a log whose first segment is sealed and has five batches of two records, at offsets
// 0 to 9, in leader epochs 0, 0, 0, 3 and 3.
type repairable struct {
	t        *testing.T
	log      *Log
	disk     *memenv.Disk
	original []record.Batch // of the first segment
	content  []byte         // of the whole log
}

func newRepairable(t *testing.T) *repairable {
	r := &repairable{t: t}
	r.log, r.disk = newLog(t, func(c *Config) { c.SegmentBytes, c.IndexIntervalBytes = int64(5*len(batchOf(t, 2, nil))), 150 })
	for _, epoch := range []int32{0, 0, 0, 3, 3, 3} {
		appendBatch(t, r.log, 2, epoch)
	}
	r.content = readAll(t, r.log, 0, 1<<20)
	r.original = slices.Collect(eachBatch(r.content))[:5]
	return r
}

func flipBit(t tester, disk env.Disk, base int64, bit int) {
	t.Helper()
	f, err := disk.Open(testDir+"/"+segmentName(base, logSuffix), 0)
	must(t, err)
	one := make([]byte, 1)
	_, err = f.ReadAt(one, int64(bit/8))
	must(t, err)
	one[0] ^= 1 << (bit % 8)
	_, err = f.WriteAt(one, int64(bit/8))
	must(t, errors.Join(err, f.Sync(), f.Close()))
}

// flip flips a bit at a position in a batch of the first segment.
func (r *repairable) flip(batch, position int) {
	flipBit(r.t, r.disk, 0, 8*(batch*len(r.original[0])+position))
}

func (r *repairable) scrub() []Damage {
	r.t.Helper()
	_, _, err := r.log.Scrub(0, func(int64, int) error { return nil })
	must(r.t, err)
	return r.log.Damage()
}

func (r *repairable) supply(d Damage, add func(record.Batch) error) (err error) {
	for _, batch := range r.original {
		if err == nil && batch.BaseOffset() >= d.StartOffset && batch.BaseOffset() < d.EndOffset {
			err = add(batch)
		}
	}
	return err
}

func (r *repairable) wantRepaired() {
	r.t.Helper()
	must(r.t, r.log.Repair(r.t.Context(), 0, r.supply))
	if got := readAll(r.t, r.log, 0, 1<<20); !bytes.Equal(got, r.content) || len(r.log.Damage()) > 0 {
		r.t.Fatalf("after the repair, the log differs from the original or has damage %v", r.log.Damage())
	}
}

func ranges(damage []Damage) (text string) {
	for _, d := range damage {
		text += fmt.Sprintf("%d-%d ", d.StartOffset, d.EndOffset-1)
	}
	return text
}

func TestEveryFlippedBitIsLocatedAndRepaired(t *testing.T) {
	r := newRepairable(t)
	size := len(r.original[0])
	for bit := range 5 * size * 8 {
		if testing.Short() && bit%7 != 0 {
			continue
		}
		flipBit(t, r.disk, 0, bit)
		if batch := bit / 8 / size; batch == 0 {
			must(t, r.log.Close())
			r.log = openLog(t, r.disk, *r.log.config.Load()) // which reads the first header
		}
		batch := int64(bit / 8 / size)
		want := Damage{Position: batch * int64(size), Length: int64(size), StartOffset: 2 * batch, EndOffset: 2*batch + 2}
		if got := r.scrub(); len(got) != 1 || got[0] != want {
			t.Fatalf("bit %d of byte %d of batch %d: found %+v, want %+v", bit%8, bit/8%size, batch, got, want)
		}
		r.wantRepaired()
	}
}

func TestReadsContinueAroundKnownDamage(t *testing.T) {
	r := newRepairable(t)
	r.flip(1, 9) // the length
	r.flip(3, 70)
	if got := ranges(r.scrub()); got != "2-3 6-7 " {
		t.Fatalf("damage at %q, want 2-3 and 6-7", got)
	}
	for from, want := range map[int64]string{0: "0-1 ", 2: "damaged", 3: "damaged", 4: "4-5 ", 5: "4-5 ", 7: "damaged", 8: "8-9 "} {
		slice, err := r.log.Read(from, ReadLimits{MaxBytes: 1 << 20, EndOffset: 12})
		got := "damaged"
		if !errors.Is(err, ErrDamaged) {
			buf := make([]byte, slice.Len())
			must(t, errors.Join(err, slice.ReadInto(buf)))
			got = offsets(t, buf)
		}
		if slice.Release(); got != want {
			t.Errorf("a read from %d returned %q, want %q", from, got, want)
		}
	}
	r.wantRepaired()
}

func TestShortenedSegmentIsDamage(t *testing.T) {
	for batches := 1; batches < 5; batches++ {
		r := newRepairable(t)
		must(t, r.log.Close())
		f, err := r.disk.Open(testDir+"/"+segmentName(0, logSuffix), 0)
		must(t, err)
		must(t, errors.Join(f.Truncate(int64(batches*len(r.original[0]))), f.Close()))
		r.log = openLog(t, r.disk, *r.log.config.Load())
		if got, want := ranges(r.scrub()), fmt.Sprintf("%d-9 ", 2*batches); got != want {
			t.Fatalf("damage at %q, want %q", got, want)
		}
		r.wantRepaired()
	}
}

func TestFailedRepairLeavesSegmentUnchanged(t *testing.T) {
	r := newRepairable(t)
	r.flip(2, 70)
	before := names(t, r.disk)
	err := r.log.Repair(t.Context(), 0, func(_ Damage, add func(record.Batch) error) error { return add(r.original[3]) })
	wantErr(t, err, ErrNotContiguous)
	if got := names(t, r.disk); !slices.Equal(got, before) || ranges(r.log.Damage()) != "4-5 " {
		t.Errorf("files %v and damage %q, want files %v and damage 4-5", got, ranges(r.log.Damage()), before)
	}
}

func TestDiscardedRangeKeepsEpochsAndSegmentEnd(t *testing.T) {
	r := newRepairable(t)
	r.flip(3, 70)
	r.flip(4, 70)
	must(t, r.log.Repair(t.Context(), 0, func(Damage, func(record.Batch) error) error { return nil }))
	content := readAll(t, r.log, 0, 1<<20)
	if got, want := offsets(t, content), "0-1 2-3 4-5 6-6 9-9 10-11 "; got != want || len(r.scrub()) > 0 {
		t.Fatalf("batches %q and damage %v, want %q and none", got, r.log.Damage(), want)
	}
	follower, _ := newLog(t, nil)
	_, err := follower.AppendFollower(content)
	must(t, err)
	if _, end := follower.EpochEndOffset(0); end != 6 {
		t.Errorf("on a follower, epoch 0 ends at %d, want 6", end)
	}
}

func TestDiscardedAbortMarkerIsRecreated(t *testing.T) {
	l, disk := newLog(t, nil)
	data := batchOf(t, 2, func(b *record.Builder) { idempotent(7, 0, 0)(b); b.Transactional = true })
	marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 7, 0, 1)
	must(t, err)
	data.SetPartitionLeaderEpoch(0)
	marker.SetPartitionLeaderEpoch(0)
	marker.SetBaseOffset(2)
	_, err = l.AppendFollower(slices.Concat(data, marker))
	must(t, err)
	appendBatch(t, l, 1, 0)
	flipBit(t, disk, 0, 8*(len(data)+65))
	// The segment is active, so this also shows that Repair seals it.
	must(t, l.Repair(t.Context(), 0, func(Damage, func(record.Batch) error) error { return nil }))
	aborted, err := l.AbortedTransactions(0, 4)
	must(t, err)
	if got := offsets(t, readAll(t, l, 0, 1<<20)); len(aborted) != 1 || got != "0-1 2-2 3-3 " {
		t.Errorf("batches %q with aborted transactions %v, want a marker at offset 2 and one transaction", got, aborted)
	}
}

func TestCleanerStopsAtWrongBaseOffset(t *testing.T) {
	r := newRepairable(t)
	r.flip(1, 7)
	replacement, err := r.log.Replace(0, 10, 0)
	must(t, err)
	defer replacement.Discard()
	wantErr(t, replacement.Each(replacement.Append), ErrDamaged)
	if got := ranges(r.log.Damage()); got != "2-3 " {
		t.Errorf("damage at %q, want 2-3", got)
	}
}

func TestWrongEpochHistoryIsNotDamage(t *testing.T) {
	r := newRepairable(t)
	r.log.epochs.entries[1].start, r.log.epochs.unchecked = 2, true
	if got := ranges(r.scrub()); got != "4-5 " && got != "" {
		t.Errorf("damage at %q, want at most the last batch that contradicts the history", got)
	}
}

// readerFunc is a file whose reads a test controls.
type readerFunc func(p []byte, off int64) (int, error)

func (f readerFunc) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }

// damageIn returns what a verifier finds in a segment of size bytes and next offsets.
func damageIn(file io.ReaderAt, size int, next int64) (found []Damage, err error) {
	s := &pinnedSegment{next: next, size: int64(size)}
	v := newVerifier(s, file)
	defer v.release()
	_, err = v.walk(s.start(), s.size, func(record.Batch) error { return nil }, func(d Damage) error {
		found = append(found, d)
		return nil
	})
	return found, err
}

// consecutive returns n batches of one record each.
func consecutive(t tester, n int) (content []byte) {
	for i := range n {
		content = append(content, batchAt(t, 1, 1, func(b *record.Builder) { b.BaseOffset = int64(i) })...)
	}
	return content
}

// A flipped bit may extend a batch of a compacted segment over the offsets of the next one.
func TestCorruptBatchAfterAGapDoesNotDiscreditTheNext(t *testing.T) {
	content := consecutive(t, 4)
	size := len(content) / 4
	for i, base := range []uint64{0, 10, 20, 30} {
		binary.BigEndian.PutUint64(content[i*size:], base)
	}
	want := Damage{Position: int64(size), Length: int64(size), StartOffset: 1, EndOffset: 20}
	for bit := 8 * (size + checksummedFrom); bit < 8*2*size; bit++ {
		content[bit/8] ^= 1 << (bit % 8)
		if got, err := damageIn(bytes.NewReader(content), len(content), 31); err != nil || len(got) != 1 || got[0] != want {
			t.Fatalf("bit %d of byte %d: found %+v, %v; want %+v", bit%8, bit/8-size, got, err, want)
		}
		content[bit/8] ^= 1 << (bit % 8)
	}
}

func TestGarbledReadIsNotDamage(t *testing.T) {
	content, reads := consecutive(t, 5), 0
	found, err := damageIn(readerFunc(func(p []byte, off int64) (int, error) {
		n, err := bytes.NewReader(content).ReadAt(p, off)
		if reads++; reads <= 3 {
			p[n-1] ^= byte(reads)
		}
		return n, err
	}), len(content), 5)
	if err != nil || len(found) > 0 {
		t.Errorf("found %v with error %v, want nothing", found, err)
	}
}

func TestUnreadableBlockIsDamage(t *testing.T) {
	content := consecutive(t, 200)
	size := len(content) / 200
	found, err := damageIn(readerFunc(func(p []byte, off int64) (int, error) {
		if off < 2*mediumBlockSize && off+int64(len(p)) > mediumBlockSize {
			return 0, syscall.EIO
		}
		return bytes.NewReader(content).ReadAt(p, off)
	}), len(content), 200)
	if want := fmt.Sprintf("%d-%d ", mediumBlockSize/size, 2*mediumBlockSize/size); err != nil || ranges(found) != want {
		t.Errorf("found %q with error %v, want %q", ranges(found), err, want)
	}
	_, err = damageIn(readerFunc(func([]byte, int64) (int, error) { return 0, syscall.EIO }), len(content), 200)
	wantErr(t, err, syscall.EIO)
}

// FuzzVerifier checks that any bytes divide into intact batches and damage, in order.
func FuzzVerifier(f *testing.F) {
	f.Add(consecutive(f, 3), uint8(3))
	f.Add(consecutive(f, 4)[9:], uint8(9))
	f.Fuzz(func(t *testing.T, content []byte, next uint8) {
		found, err := damageIn(bytes.NewReader(content), len(content), int64(next))
		must(t, err)
		var last Damage
		for _, d := range found {
			if d.Position < last.end() || d.Length < 0 || d.end() > int64(len(content)) ||
				d.StartOffset < last.EndOffset || d.EndOffset < d.StartOffset || d.EndOffset > int64(next) {
				t.Fatalf("damage %+v after %+v is out of order or out of bounds", d, last)
			}
			last = d
		}
	})
}

func TestPowerLossDuringRepairLeavesOldOrNewSegment(t *testing.T) {
	r := newRepairable(t)
	must(t, r.log.Sync(12))
	r.flip(2, 9)
	var survivors []*memenv.Disk
	r.disk.SetHook(func(memenv.Op) error {
		survivors = append(survivors, r.disk.AfterPowerLoss(memenv.Loss{}), r.disk.AfterKill())
		return nil
	})
	r.wantRepaired()
	r.disk.SetHook(nil)
	outcomes := map[string]int{}
	for _, disk := range survivors {
		r.log = openLog(t, disk, *r.log.config.Load())
		outcomes[ranges(r.scrub())]++
		r.wantRepaired()
	}
	if len(outcomes) != 2 || outcomes[""] == 0 || outcomes["4-5 "] == 0 {
		t.Errorf("damage after the crashes: %v, want some with 4-5 and the others with none", outcomes)
	}
}

func TestFailedReadTriggersSegmentVerification(t *testing.T) {
	r := newRepairable(t)
	r.flip(1, 70)
	wantErr(t, r.log.EachBatch(0, func(record.Batch) bool { return true }), record.ErrCorrupt)
	must(t, r.log.VerifySuspects(t.Context()))
	if got := ranges(r.log.Damage()); got != "2-3 " {
		t.Errorf("damage at %q, want 2-3", got)
	}
}

func TestIntactBatchBetweenTwoDamagedHeadersIsRead(t *testing.T) {
	l, disk := txnLog(t, ". . . . | .")
	size := len(readAll(t, l, 0, 1<<20)) / 5
	const lastOffsetDeltaAt, magicAt = 24, 16
	flipBit(t, disk, 0, 8*lastOffsetDeltaAt)
	flipBit(t, disk, 0, 8*(2*size+magicAt))
	must(t, l.Verify(0, 1<<20))
	if got := l.Damage(); len(got) != 2 || got[0].EndOffset != 1 || got[1].StartOffset != 2 {
		t.Errorf("the damage is %+v, want offsets 0 and 2", got)
	}
}
