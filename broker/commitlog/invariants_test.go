package commitlog

import (
	"bytes"
	"errors"
	"testing"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/env"
)

// auditedScript has a sealed segment up to offset 4 and an active one up to 12. Producer 2 has an
// open transaction from offset 10.
const auditedScript = "1d 1a 2d 2c | 1d 3d 1a . 3c . 2d ."

func TestAssertionsFindWrongState(t *testing.T) {
	read := func(l *Log) error {
		_, err := l.Read(6, ReadLimits{MaxBytes: 1 << 20, EndOffset: 12})
		return err
	}
	appendOne := func(l *Log) error {
		_, err := produce(l, batchAt(t, 1, 1012, nil), 0)
		return err
	}
	roll := func(l *Log) error { return l.sealUpTo(4) }
	for _, c := range []struct {
		name    string
		corrupt func(l *Log)
		operate func(l *Log) error // CheckInvariants if nil
	}{
		{"segments-contiguous", func(l *Log) { l.segments[0].nextOffset-- }, nil},
		{"offsets-in-log", func(l *Log) { l.syncer.synced.Store(13) }, nil},
		{"summaries", func(l *Log) { l.sealed.size++ }, nil},
		{"snapshots-in-log", func(l *Log) { l.producers.snapshots = append(l.producers.snapshots, 13) }, nil},
		{"segment-extent", func(l *Log) { l.active().size-- }, nil},
		{"segment-timestamps", func(l *Log) { l.active().maxTimestamp++ }, nil},
		{"offset-index", func(l *Log) { l.active().index.offsets[0].position++ }, nil},
		{"time-index", func(l *Log) { l.active().index.times[0].offset++ }, nil},
		{"tail", func(l *Log) { l.tail.count-- }, nil},
		{"epoch-history", func(l *Log) { l.epochs.entries[0].start = 1 }, nil},
		{"producer-state", func(l *Log) { delete(l.producers.producers, 3) }, nil},
		{"producer-state", func(l *Log) { l.producers.producers[1].count-- }, nil},
		{"open-transactions", func(l *Log) { l.producers.producers[2].txnFirstOffset = -1 }, nil},
		{"open-transactions", func(l *Log) { l.producers.ongoing = ongoingTxns{} }, nil},
		{"last-stable-offset", func(l *Log) { l.producers.completed = nil }, nil},
		{"aborted-transactions", func(l *Log) { l.active().setAborted(nil) }, nil},
		{"aborted-transactions", func(l *Log) { l.active().setAborted([]AbortedTxn{{1, 0, 6, 5}}) }, nil},
		{"read-result", func(l *Log) { l.hints.remember(l.hints.generation, 4, 6, 1) }, read},
		{"aborted-lookup", func(l *Log) { l.sealed.abortedFirst = minTree{} }, func(l *Log) error {
			_, err := l.AbortedTransactions(0, 10)
			return err
		}},
		{"time-lookup", func(l *Log) { l.sealed.latest = minTree{} }, func(l *Log) error {
			_, _, _, err := l.OffsetForTimestamp(1001, 12)
			return err
		}},
		{"time-lookup", func(l *Log) { l.active().maxTimestamp = 5 }, func(l *Log) error {
			_, _, _, err := l.MaxTimestamp(12)
			return err
		}},
		{"duplicate", func(l *Log) { l.producers.producers[3].batches[0].lastOffset = 7 }, func(l *Log) error {
			_, err := produce(l, batchOf(t, 1, idempotent(3, 3, 0)), 0)
			return err
		}},
		{"admission", func(*Log) {}, func(l *Log) error {
			return l.audit.checkAdmission(l.Admit(batchOf(t, 1, idempotent(3, 3, 2)), OriginClient), 0)
		}},
		{"segment-rolls", func(l *Log) { l.active().sealed = true }, appendOne},
		{"synced-is-durable", func(l *Log) { l.active().syncedSize = l.active().size }, func(l *Log) error { return l.Sync(12) }},
		{"recovery-point", func(l *Log) { l.syncer.recovery.offset = 20 }, roll},
		{"index-files", func(l *Log) { l.active().maxTimestamp = 5 }, roll},
		{"epoch-file", func(l *Log) { l.epochs.entries[0].epoch = 1 }, roll},
		{"index-files", func(l *Log) { must(t, l.writeSynced(segmentName(4, indexSuffix), nil)) }, (*Log).Close},
		{"recovery-point", func(l *Log) { l.audit.promised = &recoveryPoint{offset: 4} }, func(l *Log) error { return l.audit.checkOpened() }},
		{"closed", func(*Log) {}, func(l *Log) error { return l.audit.checkClosed(true) }},
		{"truncation-bounds", func(*Log) {}, func(l *Log) error { return l.audit.checkTruncated(11, nil) }},
		{"directory", func(l *Log) { must(t, l.writeSynced(segmentName(2, indexSuffix), nil)) }, func(l *Log) error { return l.audit.checkDirectory(nil) }},
		{"directory", func(l *Log) { must(t, l.writeSynced(segmentName(11, snapshotSuffix), nil)) }, func(l *Log) error { return l.TruncateTo(10) }},
		{"encoding", func(*Log) {}, func(l *Log) error { return l.producers.writeSnapshot(12, l.producers.snapshot(11), l.writeSynced) }},
		{"encoding", func(*Log) {}, func(l *Log) error { return l.audit.checkCheckpoints(nothingTrusted, l.syncer.recovery.encode()) }},
		{"start-file", func(l *Log) { must(t, l.syncer.writeStart(2)) }, func(l *Log) error { return l.audit.checkStartStored() }},
		{"deletes-before-start", func(*Log) {}, func(l *Log) error { return l.audit.checkDeletable(1) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, _ := txnLog(t, auditedScript)
			must(t, l.CheckInvariants())
			strict.Expect(t, "commitlog/"+c.name)
			if c.corrupt(l); c.operate == nil {
				c.operate = (*Log).CheckInvariants
			}
			if err := c.operate(l); !invariant.IsViolation(err) {
				t.Errorf("error is %v, want a violation", err)
			}
		})
	}
}

// With only the assertions of production, a violation fails the log and leaves its files valid.
func TestViolationFailsOnlyTheOpenLog(t *testing.T) {
	strict.Disable(t)
	strict.Expect(t, "commitlog/synced-is-durable")
	l, disk := txnLog(t, auditedScript)
	content := readAll(t, l, 0, 1<<20)
	l.active().syncedSize = l.active().size
	_, readErr := l.Read(0, ReadLimits{})
	must(t, readErr)
	syncErr := l.Sync(12)
	_, readErr = l.Read(0, ReadLimits{})
	_, appendErr := produce(l, batchOf(t, 1, nil), 0)
	_, abortedErr := l.AbortedTransactions(0, 10)
	for i, err := range []error{syncErr, readErr, appendErr, abortedErr, l.TruncateTo(1)} {
		if !invariant.IsViolation(err) || !errors.Is(err, ErrStorage) {
			t.Errorf("operation %d returned %v, want a violation that wraps ErrStorage", i, err)
		}
	}
	must(t, l.Close())
	if got := readAll(t, openLog(t, disk, l.configuration()), 0, 1<<20); !bytes.Equal(got, content) {
		t.Errorf("reopened log has batches %s, want %s", offsets(t, got), offsets(t, content))
	}
}

func TestWrongFilesAreNoViolation(t *testing.T) {
	for name, content := range map[string][]byte{
		segmentName(0, txnIndexSuffix):  encodeAborted([]AbortedTxn{{9, 0, 1, 2}}),
		segmentName(0, timeIndexSuffix): (&index{times: []timeEntry{{5000, 1}}}).encodeTimes(),
		epochFile:                       epochsOf(epochEntry{0, 2}).encode(),
	} {
		l, disk := txnLog(t, auditedScript)
		must(t, errors.Join(l.Close(), env.WriteFileAtomic(disk, l.path(name), content)))
		must(t, l.remove(l.syncer.epochChecksums[0].name())) // as in a log of an earlier release
		if l = openLog(t, disk, l.configuration()); !l.audit.distrusted {
			t.Errorf("the assertions trust a wrong %s, want them to notice and skip it", name)
		}
		must(t, l.TruncateTo(8))
	}
}

// A replay must cover all segments after the newest snapshot.
func TestRecomputationCoversSegmentsWithoutSnapshot(t *testing.T) {
	l, disk := sparseLog(t, twoOpenScript)
	l = openLog(t, disk.Kill(), l.configuration())
	_, state, _, err := l.producers.newestSnapshot(8, 8)
	must(t, err)
	l.producers.set(state)
	strict.Expect(t, "commitlog/open-transactions")
	if err := l.CheckInvariants(); !invariant.IsViolation(err) {
		t.Errorf("error is %v, want a violation", err)
	}
}
