package cleaner

import (
	"context"
	"errors"
	"fmt"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/env/buggify"
	"odradek/broker/record"
)

// decompressedMax limits the decompressed size of a batch, in bytes. Compaction holds one batch in
// memory at a time.
const decompressedMax = 256 << 20

// Options limits the resources of a compaction round, which is one call of Clean.
type Options struct {
	MapBytes    int64   // size of the offset map (this thread's share of log.cleaner.dedupe.buffer.size)
	LoadFactor  float64 // fraction of the map's slots that may be used (log.cleaner.io.buffer.load.factor)
	BufferBytes int     // write buffer size (log.cleaner.io.buffer.size, a thread's share)
	// Throttle, if set, is called with the size of each I/O, and blocks until more is allowed.
	Throttle func(ctx context.Context, bytes int) error
	NowMs    int64
	// BeforePurge, if set, is called before the removal of expired tombstones or markers takes
	// effect, with the offset after the last of them. An error ends the round.
	BeforePurge func(end int64) error
}

// Result describes the outcome of a compaction round.
type Result struct {
	// NextDirty is the new first dirty offset: the plan's End, or less if the offset map filled up.
	NextDirty    int64
	BytesBefore  int64 // size of the rewritten segments
	BytesAfter   int64
	Keys         int
	RecordsRead  int64 // in the dirty part
	RecordsGone  int64
	MapExhausted bool
}

// Clean runs one round of compaction. Only one round per log may run at a time, but all other
// operations may continue. After an error or cancellation, the log is intact, possibly with some
// segments cleaned, and the round must be repeated. It returns the log's errors, and those of
// package record for unreadable batches.
func Clean(ctx context.Context, log *commitlog.Log, plan Plan, policy Policy, o Options) (Result, error) {
	if o.Throttle == nil {
		o.Throttle = func(context.Context, int) error { return nil }
	}
	r := &round{ctx: ctx, log: log, plan: plan, policy: policy, options: o, result: Result{NextDirty: plan.FirstDirty}}
	if err := log.CheckProducers(); err != nil {
		return r.result, err
	}
	model := newRoundModel(log, plan, policy, o.NowMs)
	if err := r.run(); err != nil {
		return r.result, err
	}
	return r.result, errors.Join(model.check(log, r.result), log.CheckInvariants())
}

func (r *round) run() error {
	if err := r.buildOffsetMap(); err != nil {
		return fmt.Errorf("read the dirty part: %w", err)
	}
	if r.keys.latest < r.plan.FirstDirty {
		// The dirty range has no records: an earlier round removed them all, but its progress was
		// not checkpointed.
		if !r.result.MapExhausted {
			r.result.NextDirty = r.plan.End
		}
		return nil
	}
	r.producers = r.log.KnownBatches()
	for _, g := range group(r.log.Segments(), r.keys.latest+1, r.policy.SegmentBytes) {
		buggify.Rest(buggify.SlowCompaction)
		if err := r.rewrite(g); err != nil {
			return fmt.Errorf("clean %d to %d: %w", g.base, g.next, err)
		}
	}
	r.result.NextDirty = r.keys.latest + 1
	return nil
}

// round is one run of Clean.
type round struct {
	ctx     context.Context
	log     *commitlog.Log
	plan    Plan
	policy  Policy
	options Options
	result  Result

	keys      *offsetMap
	aborted   *abortedTxns
	producers map[int64]commitlog.KnownBatches
	open      map[int64]bool // producers with a transactional batch since their last marker
	epoch     int32          // leader epoch of the previous batch during the rewrite
	purged    int64          // offset after the last batch whose tombstones or marker have expired
}

// errMapFull stops the scan of the dirty part when the offset map is full.
var errMapFull = errors.New("offset map is full")

// buildOffsetMap fills the offset map from the dirty part.
func (r *round) buildOffsetMap() error {
	r.open, r.epoch = map[int64]bool{}, -1
	r.keys = newOffsetMap(r.options.MapBytes, r.options.LoadFactor, r.plan.End-r.plan.FirstDirty)
	err := r.each(r.plan.FirstDirty, r.plan.End, r.addKeys)
	r.result.Keys = r.keys.count
	if errors.Is(err, errMapFull) {
		r.result.MapExhausted = true
		return nil
	}
	return err
}

// each visits the batches that end before offset end, starting with the one that contains from.
func (r *round) each(from, end int64, visit func(record.Batch) error) error {
	var failed error
	err := r.log.EachBatch(from, func(batch record.Batch) bool {
		if batch.LastOffset() >= end {
			return false
		}
		if failed = r.options.Throttle(r.ctx, len(batch)); failed == nil {
			failed = r.ctx.Err()
		}
		if failed == nil {
			failed = visit(batch)
		}
		return failed == nil
	})
	return errors.Join(failed, err)
}

// addKeys adds a batch's keys to the offset map.
func (r *round) addKeys(batch record.Batch) error {
	if batch.IsTransactional() && r.aborted == nil {
		if err := r.findAborted(); err != nil {
			return err
		}
	}
	if batch.IsControl() || r.aborted.contains(batch) {
		r.keys.latest = batch.LastOffset()
		return nil
	}
	for each, err := range batch.Skim(decompressedMax) {
		if err != nil {
			return fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
		}
		r.result.RecordsRead++
		if each.Offset >= r.plan.FirstDirty && each.Key != nil && !r.keys.put(each.Key, each.Offset) {
			return errMapFull
		}
		r.keys.latest = each.Offset
	}
	r.keys.latest = batch.LastOffset()
	return nil
}

// rewrite replaces a run of segments with one cleaned segment.
func (r *round) rewrite(g span) error {
	replacement, err := r.log.Replace(g.base, g.next, r.options.BufferBytes)
	if err != nil {
		return err
	}
	before, changed := int64(0), false
	err = replacement.Each(func(batch record.Batch) error {
		before += int64(len(batch))
		left, err := r.filterBatch(batch, batch.NextOffset() == g.next)
		if err == nil && left != nil {
			err = replacement.Append(left)
		}
		changed = changed || len(left) != len(batch) || &left[0] != &batch[0]
		if err == nil {
			err = r.options.Throttle(r.ctx, len(batch)+len(left))
		}
		if err == nil {
			err = r.ctx.Err()
		}
		return err
	})
	aging.TombstoneExpiry.ReachedIf(r.purged > g.base)
	r.result.BytesBefore += before
	r.result.BytesAfter += replacement.Size()
	if err == nil && r.purged > g.base && r.options.BeforePurge != nil {
		err = r.options.BeforePurge(r.purged)
	}
	if err != nil || !changed && g.segments == 1 {
		replacement.Discard()
		return err
	}
	return replacement.Commit()
}
