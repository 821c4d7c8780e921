package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// appendRounds appends n transactions with a record of the given size, and aborts every other one.
// The records' timestamps mostly increase.
func appendRounds(t *testing.T, l *Log, n, size int) {
	t.Helper()
	for i := range n {
		end := l.EndOffset()
		data := batchAt(t, 0, 0, func(b *record.Builder) {
			idempotent(end%3, 0, int32(end))(b)
			b.Transactional = true
			b.Append(record.Record{Timestamp: 1000 + end - end%5*3, Value: make([]byte, size)})
		})
		marker, err := record.MarkerBatch(record.Marker{Type: []record.ControlType{record.ControlAbort, record.ControlCommit}[i%2]}, end%3, 0, 5)
		must(t, err)
		for _, batch := range []record.Batch{data, marker} {
			_, err = l.Append(l.Admit(batch, OriginCoordinator), int32(end/10), 0)
			must(t, err)
		}
	}
}

func fullCheckpoint(l *Log) error {
	_, err := l.checkpointActive(0)
	return err
}

// checkpointedLog returns a log with a checkpoint after n rounds, and four more rounds.
func checkpointedLog(t *testing.T, n, size int) (*Log, *memenv.Disk) {
	l, disk := newLog(t, func(c *Config) { c.IndexIntervalBytes, c.ProducerIDExpirationMs = 1000, 1<<60 })
	appendRounds(t, l, n, size)
	must(t, fullCheckpoint(l))
	appendRounds(t, l, 4, size)
	return l, disk
}

// derivedState describes what lookups find in a log.
func derivedState(t *testing.T, l *Log) string {
	t.Helper()
	end := l.EndOffset()
	aborted, err := l.AbortedTransactions(0, end)
	must(t, err)
	_, greatest, _, err := l.MaxTimestamp(end)
	must(t, err)
	state := fmt.Sprintln(aborted, l.Producers(), l.KnownBatches(), greatest)
	for offset := range end {
		s, err := l.Read(offset, ReadLimits{MaxBytes: 1, EndOffset: end, AtLeastOne: true})
		s.Release()
		byTime, _, _, timeErr := l.OffsetForTimestamp(1000+offset, end)
		must(t, errors.Join(err, timeErr))
		state += fmt.Sprintln(s.Position(), s.Len(), byTime, l.EpochAt(offset))
	}
	return state
}

// checkDerivedState compares a log with a new one that has the same batches.
func checkDerivedState(t *testing.T, when string, l *Log) {
	t.Helper()
	reference := openLog(t, newDisk(), l.configuration())
	_, err := reference.AppendFollower(readAll(t, l, 0, 1<<20))
	must(t, err)
	if got, want := derivedState(t, l), derivedState(t, reference); got != want {
		t.Fatalf("%s: lookups return\n%s\nwant\n%s", when, got, want)
	}
}

func TestPowerLossAtEachStepOfACheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		run     func(l *Log) error
		durable int64 // even if run is interrupted
	}{
		"checkpoint":        {fullCheckpoint, 20},
		"then seal":         {func(l *Log) error { return errors.Join(fullCheckpoint(l), l.sealUpTo(0)) }, 20},
		"then close":        {func(l *Log) error { return errors.Join(fullCheckpoint(l), l.Close()) }, 20},
		"truncation after":  {func(l *Log) error { return errors.Join(l.TruncateTo(23), fullCheckpoint(l)) }, 20},
		"light":             {lightCheckpointOf, 20},
		"light, then full":  {func(l *Log) error { return errors.Join(lightCheckpointOf(l), fullCheckpoint(l)) }, 20},
		"light, then seal":  {func(l *Log) error { return errors.Join(lightCheckpointOf(l), l.sealUpTo(0)) }, 20},
		"light, truncated":  {func(l *Log) error { return errors.Join(lightCheckpointOf(l), l.TruncateTo(23), lightCheckpointOf(l)) }, 20},
		"prepared copy":     {func(l *Log) error { return truncateWhileRead(l, 17) }, 17},
		"truncation before": {func(l *Log) error { return errors.Join(l.TruncateTo(17), fullCheckpoint(l)) }, 17},
	} {
		for step, interrupted := 0, true; interrupted; step++ {
			for _, loss := range []memenv.Loss{{}, {Rand: seeded(uint64(step)), Torn: true}} {
				l, disk := checkpointedLog(t, 10, 600)
				written, left := readAll(t, l, 0, 1<<20), step
				var after *memenv.Disk
				disk.SetHook(func(op memenv.Op) error {
					if op.Kind != memenv.OpRead && op.Kind != memenv.OpOpen {
						left--
					}
					if left < 0 && after == nil {
						after = disk.PowerLoss(loss)
						return memenv.ErrDead
					}
					return nil
				})
				durable, err := c.durable, c.run(l)
				interrupted = after != nil
				if !interrupted {
					must(t, err)
					durable, after = l.EndOffset(), disk.PowerLoss(loss)
				}
				when := fmt.Sprintf("%s, step %d, torn %t", name, step, loss.Torn)
				l = openLog(t, after, l.configuration())
				if l.EndOffset() < durable || !bytes.HasPrefix(written, readAll(t, l, 0, 1<<20)) {
					t.Fatalf("%s: the log ends at %d, want the written records up to at least %d", when, l.EndOffset(), durable)
				}
				checkDerivedState(t, when, l)
				if rebuilt := scrubAll(t, l); rebuilt > 0 {
					t.Fatalf("%s: the scrub rebuilt %d index files, want none", when, rebuilt)
				}
			}
		}
	}
}

func TestRecoveryAndTruncationReadOnlyTheTail(t *testing.T) {
	strict.Disable(t) // the assertions read the log
	l, disk := checkpointedLog(t, 250, 8000)
	most := int(l.Size() / 3)
	check := func(what string, f func()) {
		if n := bytesRead(disk, f); n > most {
			t.Errorf("%s read %d bytes, want at most %d", what, n, most)
		}
		if n := len(l.active().index.offsets); n > 10 {
			t.Errorf("after %s, %d index entries are in memory, want only the tail's", what, n)
		}
	}
	reopen := func() { l = openLog(t, disk, l.configuration()) }
	truncate := func() { must(t, l.TruncateTo(l.EndOffset()-1)) }
	check("a truncation", truncate)
	disk = disk.Kill()
	check("a recovery", reopen)
	check("a committed read", func() { _, err := l.AbortedTransactions(0, 2); must(t, err) })
	check("a truncation after a recovery", truncate)
	must(t, l.Close())
	check("a clean start", reopen)
	appendRounds(t, l, 2, 8000)
	disk = disk.PowerLoss(memenv.Loss{})
	check("a start after a power loss", reopen)
	must(t, l.sealUpTo(0))
	check("a truncation of a sealed segment", truncate)
	checkDerivedState(t, "at the end", l)
}

func TestDamagedFilesOfACheckpointChangeNoResult(t *testing.T) {
	for _, name := range []string{segmentName(0, indexSuffix), segmentName(0, timeIndexSuffix), segmentName(0, txnIndexSuffix), segmentName(24, snapshotSuffix), DigestFile} {
		for _, back := range []int{0, 1, 5, 8, 13, 17, 25, 29} { // 0 deletes the file
			for _, next := range []string{"crash", "truncation"} {
				l, disk := checkpointedLog(t, 12, 600)
				content, err := env.ReadFile(disk, l.path(name), 1<<20)
				must(t, errors.Join(err, l.remove(name)))
				if back > 0 {
					content[max(len(content)-back, 0)] ^= 0x10
					must(t, l.writeAtomic(name, content))
				}
				if next == "crash" {
					l = openLog(t, disk.Kill(), l.configuration())
				} else {
					must(t, l.TruncateTo(18))
				}
				when := fmt.Sprintf("%s, byte %d from its end, %s", name, back, next)
				checkDerivedState(t, when, l)
				scrubAll(t, l)
				must(t, l.sealUpTo(0))
				if rebuilt := scrubAll(t, l); rebuilt > 0 {
					t.Fatalf("%s: the first scrub has left %d wrong index files", when, rebuilt)
				}
			}
		}
	}
}

func TestDamageBeforeACheckpointIsNotServed(t *testing.T) {
	l, disk := checkpointedLog(t, 10, 600)
	flipBit(t, disk, 0, 8*200)
	l = openLog(t, disk.Kill(), l.configuration())
	if _, err := l.Read(0, ReadLimits{MaxBytes: 1 << 20, EndOffset: 28}); !errors.Is(err, ErrDamaged) || l.EndOffset() != 28 {
		t.Errorf("got error %v from a log that ends at %d, want ErrDamaged and all 28 offsets", err, l.EndOffset())
	}
}

func FuzzFindMark(f *testing.F) {
	f.Add("3\n0 -3 9 5000 2 3 77\n")
	f.Fuzz(func(t *testing.T, text string) {
		line, counts := findMark([]byte(text), recoveryPoint{offset: 9, position: 5000})
		if !strings.Contains(text, line) || counts.offsets < 0 || counts.times < 0 {
			t.Errorf("%q has the mark %q with %v", text, line, counts)
		}
	})
}

// After a restart, a checkpoint needs no fsync of the records. An append can follow that decision.
func TestAppendDuringTheFirstCheckpointAfterARestart(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.ProducerIDExpirationMs = 1 << 60 })
	appendRounds(t, l, 8, 2000)
	must(t, l.Close())
	l = openLog(t, disk, l.configuration())
	durable := l.active().size
	appendRounds(t, l, 1, 2000)
	must(t, l.audit.checkSynced(l.active(), durable))

	strict.Expect(t, "commitlog/synced-is-durable")
	if l.audit.checkSynced(l.active(), durable+1) == nil {
		t.Error("appended bytes count as durable without an fsync")
	}
}
