package commitlog

import (
	"bytes"
	"slices"
	"testing"

	"odradek/broker/env"
	"odradek/broker/record"
)

// copyFiles returns the content of a log's files by path.
func copyFiles(t *testing.T, disk env.Disk) map[string][]byte {
	files := map[string][]byte{}
	for _, name := range names(t, disk) {
		content, err := env.ReadFile(disk, testDir+"/"+name, 1<<20)
		must(t, err)
		files[testDir+"/"+name] = content
	}
	return files
}

// addMissing writes the files that don't exist.
func addMissing(t *testing.T, disk env.Disk, files map[string][]byte) {
	for name, content := range files {
		if found, _ := exists(disk, name); !found {
			must(t, env.WriteFileAtomic(disk, name, content))
		}
	}
}

// compactTo replaces the segments before next with the batches at the kept offsets and an empty one.
func compactTo(t *testing.T, l *Log, next int64, kept ...int64) {
	r, err := l.Replace(0, next, 0)
	must(t, err)
	must(t, r.Each(func(batch record.Batch) error {
		if !slices.Contains(kept, batch.BaseOffset()) {
			if batch.NextOffset() < next {
				return nil
			}
			batch, err = batch.Compacted(nil, record.NoDeleteHorizon)
			must(t, err)
		}
		return r.Append(batch)
	}))
	must(t, r.Commit())
}

func TestDirectoryCopiedTwiceHasOnlyCurrentRecords(t *testing.T) {
	diverge := func(l *Log) { must(t, l.TruncateTo(1)); appendBatch(t, l, 8, 1) }
	for name, change := range map[string]func(*Log){
		"merged":                           func(l *Log) { compactTo(t, l, 6, 0, 3, 5) },
		"merged up to the active segment":  func(l *Log) { compactTo(t, l, 8, 7) },
		"newest record at an old boundary": func(l *Log) { compactTo(t, l, 6, 1) },
		"gap like a damaged offset":        func(l *Log) { compactTo(t, l, 6, 0, 5) },
		"compacted in place":               func(l *Log) { compactTo(t, l, 2, 1) },
		"start inside the merged segment":  func(l *Log) { compactTo(t, l, 6, 3, 5); must(t, l.AdvanceStart(3)) },
		"head deleted":                     func(l *Log) { must(t, l.AdvanceStart(4)); _, err := l.DropHead(); must(t, err) },
		"restarted":                        func(l *Log) { must(t, l.TruncateAndStartAt(20)); appendBatch(t, l, 1, 0) },
		"truncated":                        diverge,
		"truncated and rolled":             func(l *Log) { diverge(l); must(t, l.sealUpTo(0)); appendBatch(t, l, 1, 1) },
	} {
		for _, clean := range []bool{true, false} {
			l, disk := txnLog(t, ". . | . . | . . | . . | .")
			first, segment := copyFiles(t, disk), l.path(segmentName(0, logSuffix))
			first[segment+swapSuffix] = first[segment] // the first pass ran during a compaction
			change(l)
			want := readAll(t, l, l.StartOffset(), 1<<20)
			if clean {
				must(t, l.Close())
			}
			addMissing(t, disk, first)
			cfg := *l.config.Load()
			cfg.Compacted = true
			l, err := Open(disk, testDir, cfg, Options{Whole: true})
			if err != nil {
				t.Fatalf("%s, clean %t: %v", name, clean, err)
			}
			if got := readAll(t, l, l.StartOffset(), 1<<20); !bytes.Equal(got, want) {
				t.Errorf("%s, clean %t: the log has offsets %s, want %s", name, clean, offsets(t, got), offsets(t, want))
			}
		}
	}
}

func TestObsoleteSegmentsAtTheEndOfTheLogAreNoDamage(t *testing.T) {
	for _, layout := range []string{". . | . | . | .", ". . | . . | . ."} {
		l, disk := txnLog(t, layout)
		first := copyFiles(t, disk)
		must(t, l.TruncateTo(1))
		appendBatch(t, l, 1, 1)
		must(t, l.Close())
		addMissing(t, disk, first)
		l, err := Open(disk, testDir, *l.config.Load(), Options{WritesKept: true, Committed: 2})
		must(t, err)
		if end := l.EndOffset(); end != 2 {
			t.Errorf("%s: the log ends at offset %d, want 2", layout, end)
		}
	}
}

func TestDamagedSegmentSupersedesNothing(t *testing.T) {
	l, disk := txnLog(t, ". . | . . | . . | .")
	first := copyFiles(t, disk)
	compactTo(t, l, 6, 3, 5)
	must(t, l.Close())
	addMissing(t, disk, first)
	flipBit(t, disk, 0, 8*70)
	_, err := Open(disk, testDir, *l.config.Load(), inline)
	wantErr(t, err, record.ErrCorrupt)
	if !slices.Contains(names(t, disk), segmentName(2, logSuffix)) {
		t.Error("the only intact copy of offset 3 was deleted")
	}
}
