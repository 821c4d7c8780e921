package cleaner

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/commitlog"
	"odradek/broker/env/memenv"
	"odradek/broker/record"

	"pgregory.net/rapid"
)

func transactional(id int64) func(*record.Builder) {
	return func(b *record.Builder) {
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = id, 0, 0, true
	}
}

func marker(t tester, id int64, kind record.ControlType) record.Batch {
	t.Helper()
	batch, err := record.MarkerBatch(record.Marker{Type: kind}, id, 0, 1_000)
	must(t, err)
	return batch
}

// history applies random operations to a compacted log, whose assertions compare each round and
// each retention pass with the reference model. It also tracks what a consumer must see.
type history struct {
	disk       *memenv.Disk
	log        *commitlog.Log
	nowMs      int64
	epoch      int32
	firstDirty int64
	open       map[int64][]entry // by producer
	committed  []entry
}

func (h *history) produce(t *rapid.T) {
	h.epoch += int32(rapid.IntRange(0, 9).Draw(t, "new epoch") / 9)
	id := rapid.Int64Range(-1, 3).Draw(t, "producer") // 0 is idempotent, and higher ones are transactional
	b := record.NewBuilder()
	if id >= 0 {
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = id, 0, int32(h.log.EndOffset()), id > 0
	}
	for i := range rapid.Int64Range(1, 3).Draw(t, "records") {
		e := entry{offset: h.log.EndOffset() + i, key: fmt.Sprint(rapid.IntRange(0, 5).Draw(t, "key")), tombstone: rapid.IntRange(0, 3).Draw(t, "kind") == 3}
		r := record.Record{Timestamp: h.nowMs, Key: []byte(e.key)}
		if !e.tombstone {
			e.value = fmt.Sprintf("%80d", e.offset)
			r.Value = []byte(e.value)
		}
		if b.Append(r); id > 0 {
			h.open[id] = append(h.open[id], e)
		} else {
			h.committed = append(h.committed, e)
		}
	}
	batch, err := b.Build()
	must(t, err)
	appendAll(t, h.log, h.epoch, batch)
}

func (h *history) endTransaction(t *rapid.T) {
	id, kind := rapid.Int64Range(1, 3).Draw(t, "producer"), record.ControlAbort
	if rapid.Bool().Draw(t, "commit") {
		kind, h.committed = record.ControlCommit, append(h.committed, h.open[id]...)
	}
	delete(h.open, id)
	appendAll(t, h.log, h.epoch, marker(t, id, kind))
}

func (h *history) stable() int64 { return h.log.LastStableOffset(h.log.EndOffset()) }

func (h *history) compact(t *rapid.T) {
	h.nowMs += rapid.SampledFrom([]int64{0, 500, 1_000}).Draw(t, "pause")
	p := policy
	p.LagMsMin = rapid.SampledFrom([]int64{0, 0, 500}).Draw(t, "min.compaction.lag.ms")
	if plan := Consider(h.log.Segments(), h.firstDirty, h.log.StartOffset(), h.stable(), p, h.nowMs); plan.DirtyBytes > 0 {
		result, err := Clean(bg, h.log, plan, p, options(rapid.SampledFrom([]int64{1 << 20, 3 * KeyBytes}).Draw(t, "map"), h.nowMs))
		must(t, err)
		h.firstDirty = result.NextDirty
	}
}

func (h *history) trim(t *rapid.T) {
	r := Retention{Ms: rapid.SampledFrom([]int64{-1, 3_000}).Draw(t, "retention.ms"), Bytes: rapid.SampledFrom([]int64{-1, 2_500}).Draw(t, "retention.bytes")}
	must(t, h.log.AdvanceStart(r.NewStart(h.log.Segments(), h.log.StartOffset(), h.stable(), h.nowMs)))
	_, err := h.log.DropHead()
	must(t, err)
}

func (h *history) crash(t *rapid.T) {
	h.disk = h.disk.Kill()
	h.log = openLog(t, h.disk)
	if rapid.Bool().Draw(t, "the checkpoint is lost") {
		h.firstDirty = 0
	}
}

// check compares the table that a read_committed consumer builds with the committed records.
func (h *history) check(t *rapid.T) {
	start, stable := h.log.StartOffset(), h.stable()
	table := func(entries []entry) map[string]entry {
		values := map[string]entry{}
		for _, e := range entries {
			if e.offset >= start && e.offset < stable {
				values[e.key] = e
			}
		}
		maps.DeleteFunc(values, func(_ string, e entry) bool { return e.tombstone })
		return values
	}
	slices.SortFunc(h.committed, func(a, b entry) int { return int(a.offset - b.offset) })
	if got, want := table(committed(t, h.log, 1<<20)), table(h.committed); !maps.Equal(got, want) {
		t.Fatalf("a consumer's table is %v, want %v", got, want)
	}
}

func TestCompactionAndRetentionFollowTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := &history{disk: memenv.NewDisk(), nowMs: 1_000, open: map[int64][]entry{}}
		h.log = openLog(t, h.disk)
		burst := func(t *rapid.T) {
			for range 3 {
				h.produce(t)
			}
			h.endTransaction(t)
		}
		t.Repeat(map[string]func(*rapid.T){
			"burst": burst, "produce": h.produce, "end": h.endTransaction, "compact": h.compact, "compact again": h.compact,
			"trim": h.trim, "crash": h.crash, "": h.check,
		})
	})
}

// Another producer's open transaction holds the last stable offset between the aborted record and
// its marker.
func TestRecordAbortedAfterTheStableOffsetReplacesNothing(t *testing.T) {
	l := openLog(t, memenv.NewDisk())
	appendAll(t, l, 0, keyed(t, nil, "a=committed"), keyed(t, transactional(1), "a=aborted"), keyed(t, transactional(2), "b=open"), marker(t, 1, record.ControlAbort))
	seal(t, l)
	cleanAll(t, l, 0, 1<<20, 5_000)
	if got := keys(committed(t, l, 1<<20)); got != "0:a=committed" {
		t.Errorf("a consumer reads %q, want 0:a=committed", got)
	}
}

func TestModelRejectsWrongRounds(t *testing.T) {
	for name, change := range map[string]func(*round){
		"a delete horizon is late": func(r *round) { r.options.NowMs++ },
		"older values stay":        func(r *round) { r.plan.FirstDirty = 2 },
		"aborted records count":    func(r *round) { r.aborted = &abortedTxns{} },
	} {
		t.Run(name, func(t *testing.T) {
			l := openLog(t, memenv.NewDisk())
			appendAll(t, l, 0, keyed(t, nil, "a=1", "a=2"), keyed(t, nil, "b", "c=1"), keyed(t, transactional(1), "c=2"), marker(t, 1, record.ControlAbort))
			seal(t, l)
			plan := Consider(l.Segments(), 0, 0, l.EndOffset(), policy, 5_000)
			model := newRoundModel(l, plan, policy, 5_000)
			r := &round{ctx: bg, log: l, plan: plan, policy: policy, options: options(1<<20, 5_000)}
			r.options.Throttle = func(context.Context, int) error { return nil }
			change(r)
			must(t, r.run())
			strict.Expect(t, "cleaner/compaction")
			if err := model.check(l, r.result); !invariant.IsViolation(err) {
				t.Errorf("error is %v, want a violation", err)
			}
		})
	}
}

func TestModelRejectsWrongPlans(t *testing.T) {
	strict.Expect(t, "cleaner/plan")
	strict.Expect(t, "cleaner/retention")
	segments := []commitlog.SegmentInfo{{Next: 5, Size: 100, NewestMs: 900, Settled: true}, {Base: 5, Next: 6, Size: 10, Active: true}}
	tooEarly := Plan{End: 5, Stable: 6, DirtyBytes: 100}
	if err := checkPlan(tooEarly, segments, 0, Policy{LagMsMin: 101, LagMsMax: math.MaxInt64}, 1_000); !invariant.IsViolation(err) {
		t.Errorf("a plan with young records returned %v, want a violation", err)
	}
	if err := (Retention{Ms: 100, Bytes: 11}).checkStart(5, segments, 0, 6, 1_000); !invariant.IsViolation(err) {
		t.Errorf("deleting a segment within the limits returned %v, want a violation", err)
	}
}
