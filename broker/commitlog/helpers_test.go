package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"

	_ "odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// tester is what testing.TB and rapid.T share.
type tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

const testDir = "topic-0"

// inline runs background work synchronously, so that the order of operations is deterministic. It
// closes every file that may be closed.
var inline = Options{Go: func(f func()) { f() }, Files: NewFiles(0)}

func openLog(t tester, disk env.Disk, cfg Config) *Log {
	t.Helper()
	l, err := Open(disk, testDir, cfg, inline)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func newLog(t tester, change func(*Config)) (*Log, *memenv.Disk) {
	t.Helper()
	cfg := DefaultConfig()
	cfg.VerifyTransactions = false
	if change != nil {
		change(&cfg)
	}
	disk := memenv.NewDisk()
	return openLog(t, disk, cfg), disk
}

var must = testutil.Must

func wantErr(t tester, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}

// batchOf returns a batch of n records with the current time. change, if set, modifies the builder.
func batchOf(t tester, n int, change func(b *record.Builder)) record.Batch {
	t.Helper()
	return batchAt(t, n, time.Now().UnixMilli(), change)
}

func batchAt(t tester, n int, timestamp int64, change func(b *record.Builder)) record.Batch {
	t.Helper()
	b := record.NewBuilder()
	if change != nil {
		change(b)
	}
	for i := range n {
		b.Append(record.Record{Timestamp: timestamp, Value: fmt.Appendf(nil, "value %d of %d", i, n)})
	}
	batch, err := b.Build()
	must(t, err)
	return batch
}

func appendBatch(t tester, l *Log, n int, epoch int32) AppendInfo {
	t.Helper()
	info, err := produce(l, batchOf(t, n, nil), epoch)
	must(t, err)
	return info
}

// readAll returns all batches from offset from, read in pieces of at most max bytes.
func readAll(t tester, l *Log, from int64, max int) []byte {
	t.Helper()
	var all []byte
	for {
		s, err := l.Read(from, ReadLimits{MaxBytes: max, EndOffset: l.EndOffset(), AtLeastOne: true})
		must(t, err)
		if s.Len() == 0 {
			s.Release()
			return all
		}
		buf := make([]byte, s.Len())
		must(t, s.ReadInto(buf))
		from = s.NextOffset()
		s.Release()
		all = append(all, buf...)
	}
}

// offsets lists base and last offset of the batches.
func offsets(t tester, batches []byte) string {
	t.Helper()
	var out bytes.Buffer
	for len(batches) > 0 {
		batch, rest, err := record.Split(batches)
		must(t, err)
		must(t, batch.Verify())
		fmt.Fprintf(&out, "%d-%d ", batch.BaseOffset(), batch.LastOffset())
		batches = rest
	}
	return out.String()
}

func idempotent(id int64, epoch int16, sequence int32) func(b *record.Builder) {
	return func(b *record.Builder) { b.ProducerID, b.ProducerEpoch, b.BaseSequence = id, epoch, sequence }
}

func names(t tester, disk env.Disk) []string {
	t.Helper()
	list, err := disk.List(testDir)
	must(t, err)
	return list
}

func newDisk() *memenv.Disk { return memenv.NewDisk() }

func crcOf(batch record.Batch) uint32 { return crc32.Checksum(batch[21:], castagnoli) }

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

func markerBatch(t tester, producerID int64, abort bool) record.Batch {
	t.Helper()
	kind := record.ControlCommit
	if abort {
		kind = record.ControlAbort
	}
	batch, err := record.MarkerBatch(record.Marker{Type: kind}, producerID, 0, time.Now().UnixMilli())
	must(t, err)
	return batch
}

// produce appends a producer's batches, without a guard.
func produce(l *Log, batches []byte, leaderEpoch int32) (AppendInfo, error) {
	return l.Append(l.Admit(batches, OriginClient), leaderEpoch, 0)
}
