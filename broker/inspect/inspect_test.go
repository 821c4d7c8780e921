package inspect

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

const testDir = "data/t-0"

// smallSegments makes a log roll and index often.
func smallSegments() commitlog.Config {
	cfg := commitlog.DefaultConfig()
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.ProducerIDExpirationMs = 700, 100, 1<<60
	cfg.MessageTimestampAfterMaxMs = 1 << 60
	return cfg
}

// sampleLog writes a log of three segments, with three leader epochs, an idempotent producer,
// transactions and a codec.
func sampleLog(t testing.TB) *memenv.Disk {
	t.Helper()
	disk := memenv.NewDisk()
	l, err := commitlog.Open(disk, testDir, smallSegments(), commitlog.Options{Go: func(f func()) { f() }})
	testutil.Must(t, err)
	const start = 1_700_000_000_000
	for i := range 12 {
		b := record.NewBuilder()
		switch i {
		case 2, 3:
			b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 1, int32(2*(i-2))
		case 5, 8:
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 9, 0, int32(2*(i-5)/3), true
		case 7:
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 11, 0, 0, true
		case 6:
			b.Codec = record.Gzip
		}
		for j := range 2 {
			b.Append(record.Record{Timestamp: start + int64(10*i+j), Key: fmt.Appendf(nil, "key %d", j), Value: fmt.Appendf(nil, "value %d of batch %d", j, i)})
		}
		batch, err := b.Build()
		testutil.Must(t, err)
		put(t, l, batch, int32(i/5))
		// The transaction of producer 11 is open when that of 9 is aborted.
		switch i {
		case 5:
			mark(t, l, record.ControlCommit, 9, start+55)
		case 8:
			mark(t, l, record.ControlAbort, 9, start+85)
		}
	}
	testutil.Must(t, l.Close())
	testutil.Must(t, env.WriteFileAtomic(disk, path.Join(testDir, commitlog.OwnerFile), []byte("version: 0\ntopic_id: AAECAwQFBgcICQoLDA0O_w\n")))
	return disk
}

func mark(t testing.TB, l *commitlog.Log, kind record.ControlType, producer, timestamp int64) {
	t.Helper()
	marker, err := record.MarkerBatch(record.Marker{Type: kind, CoordinatorEpoch: 3}, producer, 0, timestamp)
	testutil.Must(t, err)
	put(t, l, marker, l.LastEpoch())
}

// put appends a batch as a follower does.
func put(t testing.TB, l *commitlog.Log, batch record.Batch, epoch int32) {
	t.Helper()
	batch.SetBaseOffset(l.EndOffset())
	batch.SetPartitionLeaderEpoch(epoch)
	_, err := l.AppendFollower(batch)
	testutil.Must(t, err)
}

func verify(t testing.TB, disk env.Disk, name string) *Report {
	t.Helper()
	report, err := Verify(disk, name)
	testutil.Must(t, err)
	return report
}

func TestIntactLogHasNoProblems(t *testing.T) {
	report := verify(t, sampleLog(t), "data")
	if len(report.Problems) > 0 || len(report.Notes) > 0 || report.Batches != 14 || report.Records != 26 {
		t.Errorf("got %+v, want 14 batches, 26 records and no findings", report)
	}
}

func flip(t testing.TB, disk env.Disk, name string, bit int64) {
	t.Helper()
	f, err := disk.Open(name, 0)
	testutil.Must(t, err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], bit/8)
	testutil.Must(t, err)
	b[0] ^= 1 << (bit % 8)
	_, err = f.WriteAt(b[:], bit/8)
	testutil.Must(t, err)
}

// batchesOf returns the start position of each batch in a segment file, and the end of the last.
func batchesOf(t testing.TB, disk env.Disk, name string) (starts []int64) {
	t.Helper()
	content, err := env.ReadFile(disk, name, 1<<20)
	testutil.Must(t, err)
	at := int64(0)
	for rest := content; len(rest) > 0; {
		batch, tail, err := record.Split(rest)
		testutil.Must(t, err)
		starts = append(starts, at)
		at, rest = at+int64(len(batch)), tail
	}
	return append(starts, at)
}

// The test flips each bit of each file of a cleanly closed log, one at a time. Verify must name the
// file, and for a segment the exact batch.
func TestEveryFlippedBitIsFound(t *testing.T) {
	disk := sampleLog(t)
	names, err := disk.List(testDir)
	testutil.Must(t, err)
	flipped, step := int64(0), int64(1)
	if testing.Short() {
		step = 13
	}
	for _, base := range names {
		if base == commitlog.OwnerFile {
			continue // a flipped bit may yield another valid topic ID
		}
		name := path.Join(testDir, base)
		info, err := disk.Stat(name)
		testutil.Must(t, err)
		kind, _ := commitlog.KindOf(base)
		if kind == commitlog.FileEpochChecksum || kind == commitlog.FileFirstBatchNote {
			continue // it is empty
		}
		isText, before := strings.HasSuffix(base, "-checkpoint"), dumpOf(t, disk, name)
		var starts []int64
		if kind == commitlog.FileSegment {
			starts = batchesOf(t, disk, name)
		}
		for bit := int64(0); bit < info.Size*8; bit += step {
			flip(t, disk, name, bit)
			problems := verify(t, disk, testDir).Problems
			same := isText && dumpOf(t, disk, name) == before
			flip(t, disk, name, bit)
			flipped++
			if !same && !named(problems, kind, name, starts, bit/8) {
				t.Fatalf("%s: flipping bit %d of byte %d was not detected; got %v", name, bit%8, bit/8, problems)
			}
		}
	}
	if flipped*step < 15_000 {
		t.Errorf("only %d bits were flipped", flipped)
	}
	if report := verify(t, disk, testDir); len(report.Problems) > 0 {
		t.Errorf("got problems %v at the end, want none", report.Problems)
	}
}

// dumpOf returns a file's dump. Text files with different bytes can have the same meaning.
func dumpOf(t testing.TB, disk env.Disk, name string) string {
	t.Helper()
	var b strings.Builder
	testutil.Must(t, Dump(disk, name, DumpOptions{}, func(item Item) error {
		_, err := fmt.Fprintln(&b, item)
		return err
	}))
	return b.String()
}

func named(problems []Problem, kind commitlog.FileKind, name string, starts []int64, at int64) bool {
	for _, p := range problems {
		switch {
		case kind == commitlog.FileSegment:
			if p.File == name && p.Batch > 0 && p.Position <= at && starts[p.Batch-1] == p.Position && starts[p.Batch] > at {
				return true
			}
		case p.File == name, kind == commitlog.FileEpochs && strings.Contains(p.What, name):
			return true
		}
	}
	return false
}

// Batches that the checkpoint does not cover are compared with their neighbours.
func TestVerifyChecksOffsetsAndEpochsOfOpenLog(t *testing.T) {
	disk := sampleLog(t)
	testutil.Must(t, disk.Remove(path.Join(testDir, "recovery-point-checkpoint")))
	name := path.Join(testDir, commitlog.FileName(commitlog.FileSegment, 0))
	starts := batchesOf(t, disk, name)
	for _, at := range []int64{7, 15} { // the last bytes of a middle batch's base offset and leader epoch
		flip(t, disk, name, (starts[2]+at)*8+1)
		problems := verify(t, disk, testDir).Problems
		flip(t, disk, name, (starts[2]+at)*8+1)
		if len(problems) != 1 || problems[0].Batch != 3 || problems[0].Position != starts[2] || problems[0].Offset != 4 {
			t.Errorf("byte %d: got %v, want one problem in batch 3 at offset 4", at, problems)
		}
	}
}

func TestVerifyReportsMissingFilesAndData(t *testing.T) {
	second := func(t *testing.T, disk env.Disk, kind commitlog.FileKind) string {
		t.Helper()
		names, err := disk.List(testDir)
		testutil.Must(t, err)
		for _, name := range names {
			if got, base := commitlog.KindOf(name); got == kind && base > 0 {
				return path.Join(testDir, name)
			}
		}
		t.Fatal("there is none")
		return ""
	}
	for what, c := range map[string]struct {
		change func(t *testing.T, disk env.Disk)
		want   string
	}{
		"a segment": {func(t *testing.T, disk env.Disk) {
			testutil.Must(t, disk.Remove(second(t, disk, commitlog.FileSegment)))
		}, "the log continues at"},
		"an index": {func(t *testing.T, disk env.Disk) {
			testutil.Must(t, disk.Remove(second(t, disk, commitlog.FileTimeIndex)))
		}, "missing"},
		"a txn index": {func(t *testing.T, disk env.Disk) {
			testutil.Must(t, disk.Remove(second(t, disk, commitlog.FileTxnIndex)))
		}, "aborted transaction of producer 9 is missing"},
		"the owner file": {func(t *testing.T, disk env.Disk) {
			testutil.Must(t, disk.Remove(path.Join(testDir, commitlog.OwnerFile)))
		}, commitlog.OwnerFile + ": missing"},
		"a bit of the owner file": {func(t *testing.T, disk env.Disk) { flip(t, disk, path.Join(testDir, commitlog.OwnerFile), 3) }, commitlog.OwnerFile + ": malformed"},
		"a tail": {func(t *testing.T, disk env.Disk) {
			f, err := disk.Open(path.Join(testDir, commitlog.FileName(commitlog.FileSegment, 0)), 0)
			testutil.Must(t, err)
			size, err := f.Size()
			testutil.Must(t, err)
			testutil.Must(t, f.Truncate(size-1))
		}, "are present"},
		"an entry of the time index": {func(t *testing.T, disk env.Disk) {
			f, err := disk.Open(path.Join(testDir, commitlog.FileName(commitlog.FileTimeIndex, 0)), 0)
			testutil.Must(t, err)
			size, err := f.Size()
			testutil.Must(t, err)
			testutil.Must(t, f.Truncate(size-12))
		}, "latest time"},
	} {
		t.Run(what, func(t *testing.T) {
			disk := sampleLog(t)
			c.change(t, disk)
			problems := verify(t, disk, "data").Problems
			if len(problems) == 0 || !strings.Contains(fmt.Sprint(problems), c.want) {
				t.Errorf("got problems %v, want one that contains %q", problems, c.want)
			}
		})
	}
}

func TestTrailingZerosAreOnlyANote(t *testing.T) {
	disk := sampleLog(t)
	names, err := disk.List(testDir)
	testutil.Must(t, err)
	last := ""
	for _, name := range names {
		if kind, _ := commitlog.KindOf(name); kind == commitlog.FileSegment {
			last = path.Join(testDir, name)
		}
	}
	f, err := disk.Open(last, 0)
	testutil.Must(t, err)
	size, err := f.Size()
	testutil.Must(t, err)
	testutil.Must(t, f.Truncate(size+5_000))
	if report := verify(t, disk, last); len(report.Problems) > 0 || len(report.Notes) != 1 {
		t.Errorf("got %+v, want one note and no problems", report)
	}
}

// countingFile counts the bytes that are read from a file.
type countingFile struct {
	env.File
	read int64
}

func (f *countingFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.read += int64(n)
	return n, err
}

// A search for the next batch would read the zeros a second time, and decode a header at each byte.
func TestPreallocatedSpaceIsReadOnce(t *testing.T) {
	const size = 4 * scanWindow
	f, err := memenv.NewDisk().Open("preallocated.log", os.O_CREATE)
	testutil.Must(t, err)
	testutil.Must(t, f.Truncate(size))
	file := &countingFile{File: f}
	scanner, err := newSegmentScanner(file)
	testutil.Must(t, err)
	if got, err := scanner.next(); err != nil || !got.zeros || got.size != size {
		t.Fatalf("next = %+v, %v, want one chunk of %d zeros", got, err, size)
	}
	if file.read > size {
		t.Errorf("the scanner read %d bytes, want at most the file's %d", file.read, size)
	}
}

// The golden file records the dump format. Its lines for batches and records match
// kafka-dump-log's.
func TestDumpMatchesGoldenFile(t *testing.T) {
	disk := sampleLog(t)
	var b bytes.Buffer
	emit := func(item Item) error {
		_, err := fmt.Fprintln(&b, item)
		return err
	}
	testutil.Must(t, Dump(disk, "data", DumpOptions{Data: true}, emit))
	testutil.Must(t, Stat(disk, "data", emit))
	const golden = "testdata/dump.txt"
	if *rewrite {
		testutil.Must(t, os.WriteFile(golden, b.Bytes(), 0o644))
	}
	want, err := os.ReadFile(golden)
	testutil.Must(t, err)
	if !bytes.Equal(b.Bytes(), want) {
		t.Errorf("%s\nwant\n%s", &b, want)
	}
}

func TestDumpRejectsUnknownFile(t *testing.T) {
	disk := memenv.NewDisk()
	f, err := disk.Open("letter.txt", os.O_CREATE)
	testutil.Must(t, err)
	testutil.Must(t, f.Close())
	err = Dump(disk, "letter.txt", DumpOptions{}, func(Item) error { return nil })
	if !errors.Is(err, ErrUnknownFile) {
		t.Errorf("got %v, want ErrUnknownFile", err)
	}
	testutil.Must(t, Dump(disk, "/", DumpOptions{}, func(Item) error { return nil }))
}

// FuzzSegment checks that the chunks cover every byte of any segment file, and that nothing panics.
func FuzzSegment(f *testing.F) {
	disk := sampleLog(f)
	name := path.Join(testDir, commitlog.FileName(commitlog.FileSegment, 0))
	content, err := env.ReadFile(disk, name, 1<<20)
	testutil.Must(f, err)
	f.Add(content)
	f.Add(append([]byte("rubbish"), content...))
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := memenv.NewDisk()
		testutil.Must(t, disk.MkdirAll(testDir))
		file, err := disk.Open(name, os.O_CREATE)
		testutil.Must(t, err)
		_, err = file.WriteAt(content, 0)
		testutil.Must(t, err)
		scan, err := newSegmentScanner(file)
		testutil.Must(t, err)
		at := int64(0)
		for {
			p, err := scan.next()
			if err != nil {
				break
			}
			if p.position != at || p.size <= 0 {
				t.Fatalf("got a piece at position %d with %d bytes, want a non-empty one at %d", p.position, p.size, at)
			}
			at += p.size
		}
		if at != int64(len(content)) {
			t.Errorf("the batches cover %d bytes, want %d", at, len(content))
		}
		verify(t, disk, testDir)
		testutil.Must(t, Dump(disk, name, DumpOptions{Decode: DecodeOffsets}, func(Item) error { return nil }))
		testutil.Must(t, Stat(disk, testDir, func(Item) error { return nil }))
	})
}

// FuzzDecoders treats the records of internal topics as untrusted, because producers can write them
// too.
func FuzzDecoders(f *testing.F) {
	f.Add([]byte{0, 1, 0, 1, 'g', 0, 1, 't', 0, 0, 0, 0}, []byte{0, 3})
	f.Add([]byte{0, 2, 0, 1, 'g'}, []byte{0, 3, 0, 0})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, decode := range []Decoder{DecodeOffsets, DecodeTransactions} {
			if k, v := decode(key, value); k == "" || v == "" {
				t.Errorf("got key %q and value %q, want neither empty", k, v)
			}
		}
	})
}

func TestKeptOffsetIsDecoded(t *testing.T) {
	key := kmsg.OffsetCommitKey{Version: 16001, Group: "billing", Topic: "id"}
	keyText, valueText := DecodeOffsets(key.AppendTo(nil), (&kmsg.OffsetCommitValue{Version: 3, Offset: 7}).AppendTo(nil))
	if !strings.Contains(keyText, `"group":"billing"`) || !strings.Contains(valueText, `"offset":7`) {
		t.Errorf("got %s and %s, want offset 7 of group billing", keyText, valueText)
	}
}

func TestEmptiedMarkerStartsNoTransaction(t *testing.T) {
	disk := memenv.NewDisk()
	l, err := commitlog.Open(disk, testDir, smallSegments(), commitlog.Options{Go: func(f func()) { f() }})
	testutil.Must(t, err)
	marker, err := record.MarkerBatch(record.Marker{Type: record.ControlCommit}, 9, 0, 1)
	testutil.Must(t, err)
	emptied, err := marker.CompactedSeq(func(func(record.Record) bool) {}, 0)
	testutil.Must(t, err)
	put(t, l, emptied, 0)
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 9, 0, 0, true
	b.Append(record.Record{Timestamp: 2, Key: []byte("key")})
	batch, err := b.Build()
	testutil.Must(t, err)
	put(t, l, batch, 0)
	mark(t, l, record.ControlAbort, 9, 3)
	testutil.Must(t, l.Close())
	testutil.Must(t, env.WriteFileAtomic(disk, path.Join(testDir, commitlog.OwnerFile), []byte("version: 0\ntopic_id: AAECAwQFBgcICQoLDA0O_w\n")))
	if report := verify(t, disk, testDir); len(report.Problems) > 0 || report.Batches != 3 {
		t.Errorf("got %+v, want 3 batches and no problem", report)
	}
}
