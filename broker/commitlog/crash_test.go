package commitlog

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	_ "odradek/broker/base/steady"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"

	"pgregory.net/rapid"
)

// crashModel compares a log with a model of its content, across crashes at any disk operation.
type crashModel struct {
	t    *rapid.T
	disk *memenv.Disk
	cfg  Config
	log  *Log

	// These are the batches that were appended and not truncated, and the subset that the producer
	// state is derived from. After a crash or truncation, the state may lack the batches of deleted
	// segments, and a snapshot may restore them later.
	batches []record.Batch
	told    []record.Batch
	start   int64
	end     int64
	epoch   int32
	synced  int64 // everything before it was made durable by Sync or a truncation

	running   bool // an operation that a crash may interrupt is in progress
	countdown int  // operations until the crash; 0 is none
	crash     func() *memenv.Disk
	next      *memenv.Disk // after the crash
	power     bool
}

// crashOutcomes describes the possible effects of an operation that a crash interrupted.
type crashOutcomes struct {
	appended record.Batch // may be there
	cut      int64        // the end may be as low as this; -1 is no truncation
	starts   []int64      // may be the start
	restart  bool         // the records may be in any state
}

// seeminglyFull is a disk that reports being full while full is set, but accepts all writes.
type seeminglyFull struct {
	*memenv.Disk
	full *bool
}

func (d seeminglyFull) Full(string) bool { return *d.full }

func (d seeminglyFull) OpenRecords(name string, flag int) (env.File, error) {
	return d.Open(name, flag)
}

func (u *crashModel) open() {
	u.scheduleCrash()
	u.running = true
	defer func() { u.running = false }()
	full := rapid.Bool().Draw(u.t, "full disk")
	for {
		l, err := Open(seeminglyFull{u.disk, &full}, testDir, u.cfg, inline)
		if err == nil && u.next == nil { // an assertion ignores a crash during its reads
			u.log, full = l, false
			u.scheduleCrash()
			return
		}
		if u.next == nil {
			u.t.Fatalf("open: %v", err)
		}
		u.disk, u.next = u.next, nil // it crashed again during recovery, so retry without a crash
	}
}

// scheduleCrash may schedule a crash after a random number of disk operations.
func (u *crashModel) scheduleCrash() {
	u.countdown = rapid.IntRange(0, 80).Draw(u.t, "operations until the crash")
	power := rapid.Bool().Draw(u.t, "power loss")
	seed := rapid.Uint64Range(0, 50).Draw(u.t, "what survives")
	disk := u.disk
	u.crash = func() *memenv.Disk {
		u.power = u.power || power
		if !power {
			return disk.Kill()
		}
		loss := memenv.Loss{Torn: seed%2 == 0}
		if seed > 0 {
			loss.Rand = rand.New(rand.NewPCG(seed, 1))
		}
		return disk.PowerLoss(loss)
	}
	disk.SetHook(func(memenv.Op) error {
		if !u.running || u.countdown == 0 {
			return nil
		}
		if u.countdown--; u.countdown == 0 {
			u.next = u.crash()
			return memenv.ErrDead
		}
		return nil
	})
}

// do runs an operation, and recovers the log if it crashed. ok reports whether it completed.
func (u *crashModel) do(what string, might crashOutcomes, op func() error) (ok bool) {
	u.running = true
	err := op()
	u.running = false
	if u.next == nil {
		if err != nil {
			u.t.Fatalf("%s: %v", what, err)
		}
		return true
	}
	if might.starts == nil {
		might.starts = []int64{u.start}
	}
	u.disk, u.next = u.next, nil
	u.open()
	u.recovered(what, might)
	return false
}

// recovered checks the log's content after a crash, and continues from that state.
func (u *crashModel) recovered(during string, might crashOutcomes) {
	l := u.log
	start, end := l.StartOffset(), l.EndOffset()
	full, high := u.batches, u.end
	if might.appended != nil {
		full, high = append(full[:len(full):len(full)], might.appended), might.appended.NextOffset()
	}
	low := u.end
	if u.power {
		low = u.synced
	}
	if might.cut >= 0 {
		low = min(low, might.cut)
	}
	emptied := end == start && contains(might.starts, start) && start > low
	switch {
	case might.restart:
	case !contains(might.starts, start):
		u.t.Fatalf("start %d after a crash in %s, want one of %v", start, during, might.starts)
	case !emptied && (end < low || end > high):
		u.t.Fatalf("end %d after a crash in %s (power %v), want %d to %d", end, during, u.power, low, high)
	}
	var want []byte
	var kept []record.Batch
	for _, batch := range full {
		if batch.LastOffset() >= end {
			continue
		}
		kept = append(kept, batch)
		if batch.BaseOffset() >= l.segments[0].base && batch.LastOffset() >= start {
			want = append(want, batch...)
		}
	}
	if got := readAll(u.t, l, start, 900); !bytes.Equal(got, want) {
		u.t.Fatalf("after a crash in %s: %s\n%x\nwant %s\n%x", during, offsets(u.t, got), got, offsets(u.t, want), want)
	}
	u.batches, u.start, u.end, u.synced, u.power = kept, start, end, end, false
	u.told = u.rememberedOf(kept)
	u.check()
}

func contains(list []int64, x int64) bool {
	for _, y := range list {
		if x == y {
			return true
		}
	}
	return false
}

// check compares what the log derives from its records.
func (u *crashModel) check() {
	l := u.log
	if l.StartOffset() != u.start || l.EndOffset() != u.end {
		u.t.Fatalf("log holds %d to %d, want %d to %d", l.StartOffset(), l.EndOffset(), u.start, u.end)
	}
	if l.SyncedOffset() < u.synced || l.SyncedOffset() > u.end {
		u.t.Fatalf("synced to %d, want %d to %d", l.SyncedOffset(), u.synced, u.end)
	}
	var epochs epochCache
	state := producersOf(u.told)
	for _, batch := range u.batches {
		epochs.assign(max(batch.PartitionLeaderEpoch(), 0), batch.BaseOffset())
	}
	epochs.truncateFromStart(u.start)
	epochs.truncateFromEnd(u.end)
	if got, want := epochString(&l.epochs, u.end), epochString(&epochs, u.end); got != want {
		u.t.Fatalf("epochs %s, want %s", got, want)
	}
	if got, want := l.producers.snapshot(u.end), state.snapshot(u.end); !bytes.Equal(got, want) {
		u.t.Fatalf("producers\n%x, want\n%x", got, want)
	}
	checkSummary(u.t, l)
	stable := l.LastStableOffset(u.end)
	u.checkAborted(u.start, stable)
	if mid := (u.start + stable) / 2; mid <= stable {
		u.checkAborted(u.start, mid)
		u.checkAborted(max(mid, u.start), stable)
	}
	for _, batch := range u.batches {
		if batch.LastOffset() >= u.start && l.EpochAt(max(batch.BaseOffset(), u.start)) != batch.PartitionLeaderEpoch() {
			u.t.Fatalf("epoch of %d is %d, want %d", batch.BaseOffset(), l.EpochAt(batch.BaseOffset()), batch.PartitionLeaderEpoch())
		}
	}
}

// checkAborted compares the aborted transactions of an offset range with the model. The log need
// not know the first offset of a transaction that started before its first segment.
func (u *crashModel) checkAborted(from, end int64) {
	got, err := u.log.AbortedTransactions(from, end)
	must(u.t, err)
	byMarker := map[int64]AbortedTxn{}
	for i, a := range got {
		if i > 0 && a.FirstOffset < got[i-1].FirstOffset {
			u.t.Fatalf("aborted transactions out of order: %v", got)
		}
		byMarker[a.LastOffset] = a
	}
	base, state := u.log.segments[0].base, newProducerState()
	for _, batch := range u.inSegments(u.batches) {
		want, ok := state.applyBatch(batch)
		if !ok || want.LastOffset < from || want.FirstOffset >= end {
			continue
		}
		known := byMarker[want.LastOffset]
		if known.ProducerID != want.ProducerID || known.LastOffset != want.LastOffset || max(known.FirstOffset, base) > want.FirstOffset {
			u.t.Fatalf("aborted from %d to %d: %+v, want %+v", from, end, got, want)
		}
		if known.FirstOffset >= base && known.FirstOffset != want.FirstOffset {
			u.t.Fatalf("aborted from %d to %d: %+v, want %+v", from, end, got, want)
		}
		delete(byMarker, want.LastOffset)
	}
	for _, a := range byMarker {
		if a.FirstOffset >= base {
			u.t.Fatalf("aborted from %d to %d: %+v, which is not in the log", from, end, a)
		}
	}
}

func (u *crashModel) inSegments(batches []record.Batch) []record.Batch {
	return slices.DeleteFunc(slices.Clone(batches), func(b record.Batch) bool { return b.BaseOffset() < u.log.segments[0].base })
}

// rememberedOf returns the batches that the log's producer state is derived from: all those in its
// segments, and as many earlier ones as its snapshots cover.
func (u *crashModel) rememberedOf(batches []record.Batch) []record.Batch {
	end, known := u.log.EndOffset(), u.inSegments(batches)
	for from := range len(batches) - len(known) {
		if state := producersOf(batches[from:]); bytes.Equal(u.log.producers.snapshot(end), state.snapshot(end)) {
			return slices.Clip(batches[from:])
		}
	}
	return known
}

func producersOf(batches []record.Batch) producerState {
	state := newProducerState()
	for _, batch := range batches {
		state.applyBatch(batch)
	}
	return state
}

// epochString lists the epochs that hold records.
func epochString(c *epochCache, end int64) string {
	var out bytes.Buffer
	for _, e := range c.entries {
		if e.start < end {
			fmt.Fprintf(&out, "%d@%d ", e.epoch, e.start)
		}
	}
	return out.String()
}

func (u *crashModel) append(t *rapid.T) {
	u.epoch += int32(rapid.IntRange(0, 5).Draw(t, "new epoch") / 5)
	size := rapid.SampledFrom([]int{1, 80, 3_000}).Draw(t, "bytes")
	id := rapid.Int64Range(-1, 2).Draw(t, "producer")
	n := rapid.IntRange(1, 4).Draw(t, "records")
	batch := batchAt(t, n, 1_000, func(b *record.Builder) {
		if id >= 0 {
			idempotent(id, int16(u.epoch), int32(u.end))(b)
			b.Transactional = rapid.Bool().Draw(t, "transactional") || u.inTxn(id)
		}
		b.Append(record.Record{Timestamp: u.end, Value: make([]byte, size)})
	})
	u.appendBatch(batch)
}

func (u *crashModel) marker(t *rapid.T) {
	id := rapid.Int64Range(0, 2).Draw(t, "producer")
	kind := rapid.SampledFrom([]record.ControlType{record.ControlCommit, record.ControlAbort}).Draw(t, "kind")
	batch, err := record.MarkerBatch(record.Marker{Type: kind}, id, int16(u.epoch), 5)
	must(t, err)
	u.appendBatch(batch)
}

func (u *crashModel) inTxn(id int64) bool { return u.log.producers.lookup(id).txnFirstOffset >= 0 }

func (u *crashModel) appendBatch(batch record.Batch) {
	batch.SetBaseOffset(u.end)
	batch.SetPartitionLeaderEpoch(u.epoch)
	kept := bytes.Clone(batch)
	if u.do("append", crashOutcomes{appended: kept, cut: -1}, func() error {
		_, err := u.log.Append(u.log.Admit(batch, OriginCoordinator), u.epoch, 0)
		return err
	}) {
		u.batches, u.told, u.end = append(u.batches, kept), append(u.told, kept), record.Batch(kept).NextOffset()
	}
}

func (u *crashModel) truncate(t *rapid.T) {
	offset := rapid.Int64Range(u.start, u.end+1).Draw(t, "offset")
	cut := u.end
	kept := u.batches
	for len(kept) > 0 && kept[len(kept)-1].LastOffset() >= offset {
		kept = kept[:len(kept)-1]
		cut = u.batches[len(kept)].BaseOffset()
	}
	var pin Slice
	if rapid.Bool().Draw(t, "with a slice out") {
		pin, _ = u.log.Read(u.start, ReadLimits{MaxBytes: 1 << 20, EndOffset: u.end})
	}
	start := min(u.start, cut)
	if u.do("truncate", crashOutcomes{cut: cut, starts: []int64{u.start, start}}, func() error { return u.log.TruncateTo(offset) }) {
		if cut < u.end {
			u.synced = min(u.synced, cut)
		}
		u.batches, u.end, u.start = kept, cut, start
		u.told = u.rememberedOf(kept)
		pin.Release()
	}
}

func (u *crashModel) restart(t *rapid.T) {
	offset := rapid.Int64Range(0, u.end+20).Draw(t, "offset")
	might := crashOutcomes{cut: 0, restart: true}
	if u.do("restart", might, func() error { return u.log.TruncateAndStartAt(offset) }) {
		u.batches, u.told, u.start, u.end, u.synced = nil, nil, offset, offset, offset
	}
}

func (u *crashModel) advance(t *rapid.T) {
	offset := rapid.Int64Range(u.start, u.end).Draw(t, "offset")
	if u.do("advance", crashOutcomes{cut: -1, starts: []int64{u.start, offset}}, func() error { return u.log.AdvanceStart(offset) }) {
		u.start = offset
	}
}

func (u *crashModel) dropHead(*rapid.T) {
	u.do("drop head", crashOutcomes{cut: -1}, func() error {
		_, err := u.log.DropHead()
		return err
	})
}

func (u *crashModel) sync(*rapid.T) {
	if u.do("sync", crashOutcomes{cut: -1}, func() error { return u.log.Sync(u.end) }) {
		u.synced = u.end
	}
}

// checkpoint makes a checkpoint, with another operation between its steps.
func (u *crashModel) checkpoint(t *rapid.T) {
	u.log.lightsLeft = rapid.IntRange(0, 1).Draw(t, "light")
	l, c := u.log, u.log.startCheckpoint(math.MaxInt64)
	if c == nil {
		return
	}
	others := []func(*rapid.T){func(*rapid.T) {}, u.append, u.marker, u.truncate, u.dropHead}
	interleave := func() (sameLog bool) {
		others[rapid.IntRange(0, len(others)-1).Draw(t, "meanwhile")](t)
		return u.log == l
	}
	var stored bool
	store := func() (err error) {
		stored, err = l.syncer.storeCheckpoint(c)
		return err
	}
	if !interleave() || !u.do("checkpoint", crashOutcomes{cut: -1}, store) || !stored {
		return
	}
	u.synced = max(u.synced, c.mark.point.offset)
	if interleave() {
		l.finishCheckpoint(c)
	}
}

func (u *crashModel) reopen(t *rapid.T) {
	checkpoint := rapid.Bool().Draw(t, "with a checkpoint")
	if !u.do("close", crashOutcomes{cut: -1}, func() error { return u.log.close(checkpoint) }) {
		return
	}
	u.synced = u.end
	u.do("open", crashOutcomes{cut: -1}, func() error {
		u.open()
		return nil
	})
}

// After a crash at any operation, the log is a prefix of what was appended. A process crash loses
// nothing, and a power loss nothing that Sync has acknowledged. Truncated records never reappear,
// and epochs and producers match the records.
func TestLogSurvivesCrashes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := DefaultConfig()
		cfg.SegmentBytes = rapid.SampledFrom([]int64{4_000, 9_000, 30_000}).Draw(t, "segment.bytes")
		cfg.IndexIntervalBytes = rapid.SampledFrom([]int64{0, 100, 4_096}).Draw(t, "index.interval.bytes")
		cfg.ProducerIDExpirationMs, cfg.VerifyTransactions = 1<<60, false
		cfg.Preallocate = rapid.Bool().Draw(t, "preallocate")
		cfg.FileDeleteDelayMs = rapid.SampledFrom([]int64{0, 1 << 40}).Draw(t, "file.delete.delay.ms")
		u := &crashModel{t: t, disk: memenv.NewDisk(), cfg: cfg}
		u.open()
		u.recovered("the first open", crashOutcomes{cut: -1, starts: []int64{0}})
		t.Repeat(map[string]func(*rapid.T){
			"append": u.append, "append again": u.append, "append more": u.append, "marker": u.marker,
			"truncate": u.truncate, "restart": u.restart, "advance": u.advance, "drop head": u.dropHead, "sync": u.sync, "reopen": u.reopen,
			"checkpoint": u.checkpoint, "checkpoint again": u.checkpoint,
			"": func(*rapid.T) { u.check() },
			"crash": func(*rapid.T) {
				u.countdown = 1
				u.do("nothing", crashOutcomes{cut: -1}, func() error {
					_, err := u.disk.List(testDir)
					return err
				})
			},
		})
	})
}

func TestOpenCompletesTheTruncationOfAllRecords(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 1, 0)
	must(t, l.Sync(1))
	var killed *memenv.Disk
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpSync && killed == nil {
			killed = disk.AfterKill()
		}
		return nil
	})
	must(t, l.TruncateTo(0))
	for _, when := range []string{"a kill", "a later power loss"} {
		if end := openLog(t, killed, l.configuration()).EndOffset(); end != 0 {
			t.Errorf("after %s, the log ends at %d, want 0", when, end)
		}
		killed = killed.PowerLoss(memenv.Loss{})
	}
}

// Only the snapshot at the start of the log has the producers whose records were deleted.
func TestInterruptedOpenKeepsTheSnapshotOfTheRecoveryPoint(t *testing.T) {
	l, disk := txnLog(t, "1 1c |")
	must(t, l.AdvanceStart(2))
	_, err := l.DropHead()
	must(t, err)
	disk = disk.AfterKill()
	var killed []*memenv.Disk
	disk.SetHook(func(memenv.Op) error {
		killed = append(killed, disk.AfterKill())
		return nil
	})
	openLog(t, disk, l.configuration())
	disk.SetHook(nil)
	for step, disk := range killed {
		if n := len(openLog(t, disk, l.configuration()).producers.producers); n != 1 {
			t.Errorf("after a kill at step %d of Open, the log has %d producers, want 1", step, n)
		}
	}
}

// The lost segment has the marker of a transaction, which would otherwise stay open forever.
func TestOpenForgetsTheProducersBeforeALostSegment(t *testing.T) {
	l, disk := txnLog(t, "1d | 1c | .")
	must(t, l.AdvanceStart(2))
	earlier, _ := txnLog(t, "1d |")
	must(t, l.syncer.writeRecoveryPoint(earlier.syncer.recovery))
	must(t, l.removeSegmentFiles(1))
	disk = disk.AfterKill()
	if l = openLog(t, disk, l.configuration()); l.EndOffset() != 3 || l.LastStableOffset(3) != 3 {
		t.Errorf("the log ends at %d, and is stable up to %d; want 3 for both", l.EndOffset(), l.LastStableOffset(3))
	}
}
