package commitlog

import (
	"errors"
	"slices"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// fillSegment appends plain records until the active segment is too large to scan for a fetch.
func fillSegment(t *testing.T, l *Log) {
	for batch := batchAt(t, 2000, 1000, nil); l.active().size < 2*fullScanBytesMax; {
		_, err := produce(l, batch, 0)
		must(t, err)
	}
}

// bytesRead returns the number of bytes that f reads from the disk.
func bytesRead(disk *memenv.Disk, f func()) (n int) {
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpRead {
			n += op.Length
		}
		return nil
	})
	defer disk.SetHook(nil)
	f()
	return n
}

// fetchCommitted reads the first batch like a read_committed fetch, checks its aborted
// transactions, and returns the number of bytes that were read.
func fetchCommitted(t *testing.T, l *Log, disk *memenv.Disk, want []AbortedTxn) int {
	t.Helper()
	return bytesRead(disk, func() {
		slice, err := l.Read(0, ReadLimits{MaxBytes: 1, EndOffset: l.EndOffset(), AtLeastOne: true})
		must(t, err)
		defer slice.Release()
		if got, err := l.AbortedTransactions(0, slice.NextOffset()); err != nil || !slices.Equal(got, want) {
			t.Errorf("got the aborted transactions %v and error %v, want %v", got, err, want)
		}
	})
}

func TestCommittedReadAfterRestartDoesNotScanSegments(t *testing.T) {
	seal := func(t *testing.T, l *Log) { must(t, l.sealUpTo(l.active().base)) }
	for name, prepare := range map[string]func(*testing.T, *Log){
		"active":          func(t *testing.T, l *Log) { must(t, l.Close()) },
		"sealed":          func(t *testing.T, l *Log) { seal(t, l); must(t, l.Close()) },
		"sealed, crashed": seal,
		"appended after a restart, crashed": func(t *testing.T, l *Log) {
			must(t, l.Close())
			_, err := produce(openLog(t, l.disk, l.configuration()), batchAt(t, 1, 1000, nil), 0)
			must(t, err)
		},
		"rewritten after a restart": func(t *testing.T, l *Log) {
			seal(t, l)
			must(t, l.Close())
			r, err := openLog(t, l.disk, l.configuration()).Replace(0, l.active().base, 0)
			must(t, err)
			must(t, errors.Join(r.Each(r.Append), r.Commit()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, script := range []string{"1d", "1d | . |"} {
				for _, outcome := range []record.ControlType{record.ControlCommit, record.ControlAbort} {
					l, disk := txnLog(t, script)
					fillSegment(t, l)
					var want []AbortedTxn
					if end := l.EndOffset(); outcome == record.ControlAbort {
						want = []AbortedTxn{{1, 0, end, end + 1}}
					}
					marker, err := record.MarkerBatch(record.Marker{Type: outcome}, 1, 3, 1000)
					must(t, err)
					_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
					must(t, err)
					prepare(t, l)
					for restart := range 2 {
						l = openLog(t, disk, l.configuration())
						if n := fetchCommitted(t, l, disk, want); n > 2*scanWindow {
							t.Errorf("%q, marker %v, restart %d: read %d bytes, want at most %d", script, outcome, restart, n, 2*scanWindow)
						}
						must(t, l.Close())
					}
				}
			}
		})
	}
}

func TestTransactionIndexWithoutMatchingChecksumIsVerifiedOnce(t *testing.T) {
	index, want := segmentName(0, txnIndexSuffix), []AbortedTxn{{1, 0, 1, 2}}
	for name, change := range map[string]func(*Log) error{
		"changed index":     func(l *Log) error { return l.writeAborted(index, []AbortedTxn{{3, 0, 1, 2}}) },
		"missing index":     func(l *Log) error { return l.remove(index) },
		"missing checksums": func(l *Log) error { return l.remove(DigestFile) },
		"both missing":      func(l *Log) error { return errors.Join(l.remove(index), l.remove(DigestFile)) },
	} {
		t.Run(name, func(t *testing.T) {
			l, disk := txnLog(t, "1d 1a")
			fillSegment(t, l)
			must(t, errors.Join(l.Close(), change(l)))

			// A process that does not verify the index must not store its checksum.
			l = openLog(t, disk, l.configuration())
			_, err := produce(l, batchAt(t, 1, 1000, nil), 0)
			must(t, errors.Join(err, l.Close()))

			for _, wantScan := range []bool{true, false} {
				l = openLog(t, disk, l.configuration())
				if n := fetchCommitted(t, l, disk, want); n > fullScanBytesMax != wantScan {
					t.Errorf("read %d bytes, want a scan of the segment: %t", n, wantScan)
				}
				must(t, l.Close())
			}
		})
	}
}

// Release 0.4.0 reports a digest file as unusable unless each of its lines parses as a digest.
func TestAbortedChecksumParsesAsDigestOfNoSegment(t *testing.T) {
	l, disk := txnLog(t, "1d 1a")
	fillSegment(t, l)
	must(t, l.Close())
	content, err := env.ReadFile(disk, l.path(DigestFile), 1<<10)
	must(t, err)
	if digests, err := decodeDigests(content); err != nil || len(digests) != 2 || !digests[span{0, -1}].known || !digests[span{0, -3}].known {
		t.Errorf("%q decodes to %v with error %v, want the checksum and the mark, which end at -1 and -3", content, digests, err)
	}
}
