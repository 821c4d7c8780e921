package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// errNoCopyYet means that only sources that could not be read may have some offsets.
var errNoCopyYet = errors.New("no intact copy found yet")

// offsetRange is the half-open range of offsets from start to end.
type offsetRange struct{ start, end int64 }

// String returns the first and the last offset, in the format of log.repair.discard.
func (r offsetRange) String() string { return fmt.Sprintf("%d-%d", r.start, r.end-1) }

// copySource is another replica, from which damaged ranges are copied.
type copySource interface {
	fmt.Stringer
	// read returns unverified batches, starting with the one that contains offset. If the replica
	// has no intact batch there, read returns no batches, and the next offset at which it may have
	// one. After an error, it is unknown what the replica has.
	read(ctx context.Context, offset int64) (batches []byte, resume int64, err error)
}

// localHistory is the part of the damaged log that a copier needs.
type localHistory interface {
	StartOffset() int64
	EndOffset() int64
	EpochAt(offset int64) int32
}

// copier assembles a copy of a damaged range from other replicas. Each batch comes from the first
// source that has it intact, so the copy can be complete even if no single replica has all of it.
//
// A batch is accepted if its CRC is valid, it follows the previously copied batch, and its leader
// epoch matches the local epoch history at its offsets. A leader writes each offset only once per
// epoch, so such a batch must be the damaged one or a compacted form of it.
type copier struct {
	log     localHistory
	sources []copySource
	// gaps is set for compacted topics and mirrors, whose logs may have offset gaps. An offset that
	// a source skips then does not count as lost.
	gaps bool
}

// copySummary describes the copy of a range.
type copySummary struct {
	size commitlog.CopySize
	sum  uint32 // of the batches' CRCs, to recognize the same copy again
	// suppliers are the sources that provided part of the range. sparse are the suppliers whose
	// part had offset gaps, as after compaction.
	suppliers, sparse []copySource
}

// rangeCopy is the progress of copying one range.
type rangeCopy struct {
	*copier
	damage commitlog.Damage
	add    func(record.Batch) error
	// next is the first offset that is not covered yet, and floor is the lowest offset at which the
	// next batch may start. They differ only before the first batch, if the log starts within the
	// range.
	next, floor int64
	records     int64
	copied      []offsetRange // the batches so far; only the expensive assertions fill it
	copySummary
}

// copy calls add with the batches of a damaged range, in order. lost lists the offsets that no
// source has. If a source that might have them could not be read, copy returns an error instead.
func (c *copier) copy(ctx context.Context, d commitlog.Damage, add func(record.Batch) error) (lost []offsetRange, copied copySummary, err error) {
	r := rangeCopy{copier: c, damage: d, add: add, next: max(d.StartOffset, c.log.StartOffset()), floor: d.StartOffset}
	first := r.next
	var uncertain error
	for r.next < d.EndOffset {
		from := r.next
		resume, unknown, err := r.step(ctx)
		if err != nil {
			return nil, copied, err
		}
		if r.next > from {
			continue
		}
		if n := len(lost); n > 0 && lost[n-1].end == from {
			lost[n-1].end = resume
		} else {
			lost = append(lost, offsetRange{from, resume})
		}
		if uncertain == nil && unknown != nil {
			uncertain = fmt.Errorf("%w for offsets %v: %w", errNoCopyYet, offsetRange{from, resume}, unknown)
		}
		r.next, r.floor = resume, resume
	}
	if err := r.verifyCoverage(first, lost); err != nil {
		return nil, copied, err
	}
	switch {
	case r.size.Matches(d):
		return nil, r.copySummary, nil // the missing offsets were gaps: the topic was compacted once
	case uncertain != nil:
		return nil, copied, uncertain
	}
	return lost, r.copySummary, nil
}

// step tries each source in turn until one provides data at r.next. If none does, resume is the
// lowest later offset that some source may have, and unknown joins the errors of the sources that
// could not be read.
func (r *rangeCopy) step(ctx context.Context) (resume int64, unknown, err error) {
	from, resume := r.next, r.damage.EndOffset
	for i := 0; i < len(r.sources); i++ { // a read may add sources
		source := r.sources[i]
		batches, next, sourceErr := source.read(ctx, from)
		if sourceErr == nil && len(batches) > 0 {
			records := r.records
			next, sourceErr, err = r.accept(batches)
			r.credit(source, r.next-from, r.records-records)
		}
		switch {
		case err != nil || r.next > from:
			return 0, nil, err
		case sourceErr != nil:
			unknown = errors.Join(unknown, fmt.Errorf("%v: %w", source, sourceErr))
		case next > from:
			resume = min(resume, next)
		}
	}
	return resume, unknown, ctx.Err()
}

// credit records that source has covered the given number of offsets, which held the given number
// of records. A source with fewer records than offsets is sparse.
func (r *rangeCopy) credit(source copySource, offsets, records int64) {
	if offsets > 0 && !slices.Contains(r.suppliers, source) {
		r.suppliers = append(r.suppliers, source)
	}
	if offsets > records && !slices.Contains(r.sparse, source) {
		r.sparse = append(r.sparse, source)
	}
}

// accept adds a source's batches for as long as they continue the copy. resume is the offset at
// which the source may be useful again. sourceErr is set if the source sent invalid data, and err
// is the error from add.
func (r *rangeCopy) accept(batches []byte) (resume int64, sourceErr, err error) {
	end := r.damage.EndOffset
	for len(batches) > 0 && r.next < end {
		var batch record.Batch
		if batch, batches, sourceErr = record.Split(batches); sourceErr == nil {
			sourceErr = batch.Verify()
		}
		switch {
		case sourceErr != nil:
			return end, sourceErr, nil
		case batch.LastOffset() >= r.log.EndOffset() && r.gaps:
			return end, errors.New("its next batch is beyond the end of this log"), nil
		case batch.LastOffset() >= r.log.EndOffset() || batch.PartitionLeaderEpoch() != r.log.EpochAt(batch.LastOffset()):
			return end, nil, nil // the source's log has diverged from this one
		case batch.BaseOffset() > r.next && !r.gaps:
			return batch.BaseOffset(), nil, nil
		case batch.BaseOffset() >= end:
			r.next = end
			return end, nil, nil
		case batch.BaseOffset() < r.floor || batch.LastOffset() < r.next || batch.NextOffset() > end:
			return end, fmt.Errorf("%w: offsets %v at %d", commitlog.ErrNotContiguous, offsetRange{batch.BaseOffset(), batch.NextOffset()}, r.next), nil
		}
		if err := r.add(batch); err != nil {
			return end, nil, err
		}
		r.noteCopied(batch)
		r.next, r.floor = batch.NextOffset(), batch.NextOffset()
		r.size.Add(batch)
		r.records, r.sum = r.records+int64(batch.NumRecords()), r.sum+batch.CRC()
	}
	return end, nil, nil
}
