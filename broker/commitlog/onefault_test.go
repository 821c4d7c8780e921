package commitlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// faultSubject is a log with compacted, merged and intact segments in several epochs.
type faultSubject struct {
	cfg              Config
	running, stopped map[string][]byte
	earlier          []map[string][]byte // its files at earlier times
	batches          []record.Batch
	start            int64
	crashed          bool // the log that is being checked was not closed
}

func newFaultSubject(t *testing.T, seed uint64) *faultSubject {
	rng := seeded(seed)
	l, disk := newLog(t, nil)
	s, epoch := &faultSubject{cfg: l.configuration()}, int32(2)
	s.cfg.Compacted = seed%2 == 0
	appendSome := func(n int) {
		for range n {
			_, err := produce(l, batchAt(t, 1+rng.IntN(3), 1000+int64(seed), nil), epoch)
			must(t, err)
		}
		s.earlier = append(s.earlier, copyFiles(t, disk))
	}
	compact := func(first, last int) {
		r, err := l.Replace(l.segments[first].base, l.segments[last].nextOffset, 1<<10)
		must(t, err)
		n := 0
		must(t, r.Each(func(batch record.Batch) error {
			if n++; n%2 == 1 && batch.NextOffset() < r.next {
				return nil
			}
			return r.Append(batch)
		}))
		must(t, r.Commit())
		s.earlier = append(s.earlier, copyFiles(t, disk))
	}
	for i := range 4 {
		appendSome(2)
		if i > 0 && seed%3 == 2 {
			must(t, l.AdvanceStart(int64(2*i))) // within the first segment
		}
		appendSome(3 + rng.IntN(2))
		must(t, l.sealUpTo(l.active().base))
		epoch += int32(rng.IntN(2))
	}
	compact(0, 0)
	compact(0, 1)
	compact(2, 2)
	appendSome(2)
	epoch += int32(seed % 2)
	appendSome(1)
	for batch := range eachBatch(readAll(t, l, l.StartOffset(), 1<<20)) {
		s.batches = append(s.batches, batch)
	}
	s.running, s.start = copyFiles(t, disk), l.StartOffset()
	must(t, l.Close())
	s.stopped = copyFiles(t, disk)
	return s
}

// faults returns the contents that replace a file, by description. Nil removes it.
func (s *faultSubject) faults(seed uint64, name string, content []byte) map[string][]byte {
	rng, all := seeded(seed), map[string][]byte{"removed": nil}
	for i, files := range s.earlier {
		if old, ok := files[name]; ok && !bytes.Equal(old, content) {
			all[fmt.Sprint("version ", i)] = old
		}
	}
	flip := func(at, bit int) {
		changed := slices.Clone(content)
		changed[at] ^= 1 << bit
		all[fmt.Sprintf("bit %d of byte %d", bit, at)] = changed
	}
	for range min(len(content), 4) {
		flip(rng.IntN(len(content)), rng.IntN(8))
	}
	if strings.HasSuffix(name, logSuffix) {
		at := 0
		for batch := range eachBatch(content) {
			for _, field := range []int{7, 15} { // the lowest bytes of the base offset and the epoch
				flip(at+field, 0)
				flip(at+field, 1)
			}
			flip(at+rng.IntN(checksummedFrom), rng.IntN(8))
			at += len(batch)
		}
	}
	return all
}

// consume reads the log as a client does, and returns how many batches it got before an error or the
// end. They must be the original ones, or fail the client's CRC check.
func (s *faultSubject) consume(t *testing.T, l *Log) (n int) {
	for from := l.StartOffset(); ; {
		slice, err := l.Read(from, ReadLimits{MaxBytes: 300, EndOffset: l.EndOffset(), AtLeastOne: true})
		rest := make([]byte, slice.Len())
		err = errors.Join(err, slice.ReadInto(rest))
		if slice.Release(); err != nil || len(rest) == 0 {
			return n
		}
		for ; len(rest) > 0; n++ {
			var batch record.Batch
			if batch, rest, err = record.Split(rest); err != nil || batch.Verify() != nil {
				return n
			}
			if from = batch.NextOffset(); batch.NumRecords() == 0 {
				n-- // a repair marks the start of an epoch
				continue
			}
			// Recovery can't tell on which side of an epoch's start a batch belongs. No comparison of
			// logs depends on that, unless it is the last batch.
			if epoch := batch.PartitionLeaderEpoch(); s.crashed && from < l.EndOffset() &&
				(epoch == s.batches[n+1].PartitionLeaderEpoch() || n > 0 && epoch == s.batches[n-1].PartitionLeaderEpoch()) {
				batch.SetPartitionLeaderEpoch(s.batches[n].PartitionLeaderEpoch())
			}
			if n == len(s.batches) || !bytes.Equal(batch, s.batches[n]) {
				t.Fatalf("batch %d has offset %d and epoch %d, and is not the original one of %s", n, batch.BaseOffset(), batch.PartitionLeaderEpoch(), offsets(t, slices.Concat(s.batches...)))
			}
		}
	}
}

// heal scrubs and repairs the log, and then expects all batches up to its end.
func (s *faultSubject) heal(t *testing.T, l *Log) {
	for from := int64(0); from < l.EndOffset(); {
		var err error
		from, _, err = l.Scrub(from, func(int64, int) error { return nil })
		must(t, err)
	}
	if damage := l.Damage(); len(damage) > 0 {
		must(t, l.Repair(context.Background(), damage[0].Segment, func(d Damage, add func(record.Batch) error) (err error) {
			for _, batch := range s.batches {
				if batch.BaseOffset() >= d.StartOffset && batch.NextOffset() <= d.EndOffset {
					err = errors.Join(err, add(batch))
				}
			}
			return err
		}))
	}
	if n := s.consume(t, l); n == 0 || s.batches[n-1].NextOffset() != l.EndOffset() {
		t.Fatalf("read %d of %d batches after the repair; damage: %v", n, len(s.batches), l.Damage())
	}
}

// One file is removed, replaced by an earlier version, or has one bit changed. The log must then
// report a loss, or return only the original batches, and all of them after a repair. Only the end
// of a log that was not closed may be lost silently, because elections don't rely on it.
func TestFaultInOneFileIsNeverServed(t *testing.T) {
	for seed := range uint64(3) {
		s := newFaultSubject(t, seed)
		for state, files := range map[string]map[string][]byte{"stopped": s.stopped, "crashed": s.running, "running": s.running} {
			for name, content := range files {
				for fault, changed := range s.faults(seed, name, content) {
					t.Run(fmt.Sprintf("%d %s %s %s", seed, state, strings.TrimPrefix(name, testDir+"/"), fault), func(t *testing.T) {
						s.check(t, state, files, name, changed)
					})
				}
			}
		}
	}
}

// The same holds if the file comes from another log. Then no record may be hidden either.
func TestFileOfAnotherLogIsNeverUsed(t *testing.T) {
	subjects := []*faultSubject{newFaultSubject(t, 0), newFaultSubject(t, 1), newFaultSubject(t, 2)}
	for i, s := range subjects {
		for j, other := range subjects {
			for state, files := range map[string]map[string][]byte{"stopped": s.stopped, "crashed": s.running} {
				for name, content := range other.stopped {
					if i != j && len(content) > 0 {
						t.Run(fmt.Sprintf("%d %s %s of %d", i, state, strings.TrimPrefix(name, testDir+"/"), j), func(t *testing.T) {
							s.check(t, state, files, name, content)
						})
					}
				}
			}
		}
	}
}

func (s *faultSubject) check(t *testing.T, state string, files map[string][]byte, name string, changed []byte) {
	disk, files := newDisk(), maps.Clone(files)
	s.crashed = state == "crashed"
	if state != "running" {
		if files[name] = changed; changed == nil {
			delete(files, name)
		}
	}
	must(t, disk.MkdirAll(testDir))
	addMissing(t, disk, files)
	opts := Options{Go: inline.Go, Whole: true}
	l, err := Open(disk, testDir, s.cfg, opts)
	lossReported := errors.Is(err, ErrTorn)
	if opts.Whole = false; lossReported {
		l, err = Open(disk, testDir, s.cfg, opts)
	}
	if err != nil && state != "running" {
		return // the replica is fetched again
	}
	must(t, err)
	defer l.Close()
	if start, end := l.MissingSegments(); start < end || l.UnknownSegment() != "" {
		return // likewise
	}
	if l.StartOffset() > s.start {
		t.Fatalf("the log starts at %d, want %d", l.StartOffset(), s.start)
	}
	if lossReported && len(changed) < len(s.running[name]) && strings.HasSuffix(name, logSuffix) {
		return // the log has reverted to that version, and its purged offset with it
	}
	if strings.HasSuffix(name, recoveryFile) && l.EndOffset() != s.batches[len(s.batches)-1].NextOffset() {
		t.Fatalf("the log was truncated to %d although its segments are intact", l.EndOffset())
	}
	if state == "running" {
		if n := s.consume(t, l); n != len(s.batches) {
			t.Fatalf("read %d of %d batches before the fault", n, len(s.batches))
		}
		if changed == nil {
			must(t, l.remove(strings.TrimPrefix(name, testDir+"/")))
		} else {
			must(t, l.writeSynced(strings.TrimPrefix(name, testDir+"/"), changed))
		}
	}
	n := s.consume(t, l)
	if state == "running" && strings.HasSuffix(name, logSuffix) && changed == nil {
		return // the next Open reports the loss
	}
	if n > 0 && (!s.crashed || s.batches[n-1].NextOffset() == l.EndOffset()) && l.EpochAt(s.batches[n-1].LastOffset()) != s.batches[n-1].PartitionLeaderEpoch() {
		t.Fatalf("the epoch history %v contradicts batch %d", l.epochs.entries, n-1)
	}
	if s.heal(t, l); state != "crashed" && !lossReported && s.consume(t, l) != len(s.batches) {
		t.Fatalf("the log ends at %d, and reports no loss", l.EndOffset())
	}
}

func TestStaleDigestsAreNotDamage(t *testing.T) {
	s := newFaultSubject(t, 0)
	for _, files := range s.earlier {
		if old, ok := files[testDir+"/"+DigestFile]; ok {
			disk := newDisk()
			must(t, disk.MkdirAll(testDir))
			addMissing(t, disk, s.stopped)
			must(t, env.WriteFileAtomic(disk, testDir+"/"+DigestFile, old))
			if n := s.consume(t, openLog(t, disk, s.cfg)); n != len(s.batches) {
				t.Errorf("read %d of %d batches with the digests %q", n, len(s.batches), old)
			}
		}
	}
}

func TestEpochCheckpointThatWasRestoredWithItsChecksumIsRebuilt(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 1, 0)
	must(t, l.Close())
	backup := copyFiles(t, disk)
	l = openLog(t, disk, l.configuration())
	appendBatch(t, l, 1, 1)
	must(t, l.Close())
	for name, content := range backup {
		if strings.Contains(name, epochFile) {
			must(t, env.WriteFileAtomic(disk, name, content))
		}
	}
	if l = openLog(t, disk, l.configuration()); l.EndOffset() != 2 || l.EpochAt(1) != 1 {
		t.Errorf("the log ends at %d, and has the epochs %v", l.EndOffset(), l.epochs.entries)
	}
}

func TestShiftedOffsetDamagesOnlyItsBatch(t *testing.T) {
	s, disk := newFaultSubject(t, 0), newDisk()
	first := record.Batch(s.stopped[testDir+"/"+segmentName(0, logSuffix)])
	first.SetBaseOffset(first.BaseOffset() - 1)
	must(t, disk.MkdirAll(testDir))
	addMissing(t, disk, s.stopped)
	l := openLog(t, disk, s.cfg)
	s.consume(t, l)
	if got, want := l.Damage(), (Damage{Length: int64(first.Size()), EndOffset: s.batches[1].BaseOffset()}); !slices.Equal(got, []Damage{want}) {
		t.Errorf("the damage is %v, want %v", got, want)
	}
}

func TestSyncedBatchOfANewEpochSurvivesPowerLoss(t *testing.T) {
	l, disk := newLog(t, nil)
	for epoch := range int32(2) {
		appendBatch(t, l, 1, epoch)
		must(t, l.Sync(l.EndOffset()))
	}
	if l = openLog(t, disk.PowerLoss(memenv.Loss{}), l.configuration()); l.EndOffset() != 2 || l.LastEpoch() != 1 {
		t.Fatalf("the log ends at %d in epoch %d, want 2 and 1", l.EndOffset(), l.LastEpoch())
	}
}

func TestOnlyReplicaKeepsABatchWithADoubtfulEpoch(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 1, 0)
	batch := batchOf(t, 1, nil)
	_, err := produce(l, batch, 0)
	must(t, err)
	batch.SetPartitionLeaderEpoch(256)
	_, err = l.active().file.WriteAt(batch, l.active().size-int64(len(batch)))
	must(t, err)
	for anyEpoch, want := range map[bool]int64{false: 1, true: 2} {
		got, err := Open(crashCopy(t, disk), testDir, l.configuration(), Options{AnyEpoch: anyEpoch})
		must(t, err)
		if got.EndOffset() != want {
			t.Errorf("with AnyEpoch %t, the log ends at %d, want %d", anyEpoch, got.EndOffset(), want)
		}
	}
}

func FuzzDecodeDigests(f *testing.F) {
	f.Add([]byte("3\n0 9 2 3 77 8 14\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		digests, err := decodeDigests(appendChecksum(slices.Clone(text)))
		if err == nil && len(digests) > bytes.Count(text, []byte("\n")) {
			t.Errorf("%q decodes to %d digests", text, len(digests))
		}
		if n, ok := parseEpochNote(string(text)); ok && n.name() != string(text) {
			t.Errorf("%q decodes to %v", text, n)
		}
		if n, ok := parseFirstBatchNote(string(text)); ok && n.name() != string(text) {
			t.Errorf("%q decodes to %v", text, n)
		}
		if n, ok := parseStartNote(string(text)); ok && n.name() != string(text) {
			t.Errorf("%q decodes to %v", text, n)
		}
		if offset, ok := parsePurgedNote(string(text)); ok && purgedNoteName(offset) != string(text) {
			t.Errorf("%q decodes to %d", text, offset)
		}
	})
}
