package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

const (
	// checkKeyBytesMax limits the memory for the keys of one resurrectionCheck. Each key counts
	// with an extra checkKeyOverhead bytes.
	checkKeyBytesMax, checkKeyOverhead = 64 << 20, 48
	// checkDecompressedMax limits the decompressed size of one batch, in bytes, as in the cleaner.
	checkDecompressedMax = 256 << 20
)

var (
	// errResurrects means that a copy must not be used, because the two logs are compacted too
	// differently.
	errResurrects = errors.New("its copy could bring deleted records back, because the replicas are compacted to different extents")
	// errUnreadable means that a part of a source's log, which a check needs, is damaged or missing.
	errUnreadable = errors.New("its log is needed for comparison, and is damaged or incomplete")
	errCheckDone  = errors.New("the check needs no more batches")
)

// resurrectionCheck determines whether the copy of a damaged range would bring deleted records
// back.
//
// Replicas compact independently, and each removes a tombstone once its own log has no older value
// of the key. A mixture of two logs may therefore have a value without its tombstone:
//
//   - The source is more compacted: it has removed a tombstone in the damaged range, and this log
//     still has the older value.
//   - This log is more compacted: it has removed a later tombstone, and the copy still has the
//     value. The same applies to a transaction's marker and its records.
//
// The check reads the log as it would be after the repair, alongside the source's log. A value that
// matches one of these cases is suspect until a later record with the same key is found. If
// ordinary compaction removed the value from the other log, such a record always exists, because it
// is the reason for the removal.
type resurrectionCheck struct {
	damage commitlog.Damage
	source *sourceCursor
	// sparse is set if the source skipped offsets in the range. They may have been tombstones that
	// this log has not applied yet.
	sparse bool
	// larger is set if the copy has more bytes than the range had, and so has records that this log
	// had removed.
	larger  bool
	aborted map[int64][]commitlog.AbortedTxn // by producer

	suspects map[string]error // by key, with the error to return if no later record follows
	copied   map[string]bool  // the keys whose latest record so far is a value in the copy
	bytes    int              // of the keys in those maps
	// unmarked holds the producers whose transaction has batches in the copy, is not known to be
	// aborted, and has had no marker yet.
	unmarked map[int64]bool
}

// observe processes the next batch of the repaired log.
func (c *resurrectionCheck) observe(ctx context.Context, batch record.Batch) error {
	sourceBatch, err := c.skipTo(ctx, batch.BaseOffset())
	if err != nil {
		return err
	}
	inRange := c.damage.StartOffset <= batch.BaseOffset() && batch.BaseOffset() < c.damage.EndOffset
	switch id := batch.ProducerID(); {
	case batch.IsControl() && batch.NumRecords() == 0 && !inRange:
		err = c.observeSourceOnly(sourceBatch, nil)
	case batch.IsControl():
		if c.unmarked[id] && isAbortMarker(batch) {
			return errResurrects // the transaction index does not cover the copied records
		}
		delete(c.unmarked, id)
	case !c.isAborted(batch):
		if inRange && batch.IsTransactional() {
			c.unmarked[id] = true
		}
		err = c.observeRecords(batch, sourceBatch, inRange)
	}
	switch {
	case err != nil:
		return err
	case c.bytes > checkKeyBytesMax:
		return fmt.Errorf("%w: too many keys differ to rule that out", errResurrects)
	case batch.NextOffset() >= c.damage.EndOffset && len(c.suspects)+len(c.copied)+len(c.unmarked) == 0:
		return errCheckDone
	}
	return nil
}

// skipTo advances the source to offset. The source's batches before offset are missing from the
// repaired log, and are passed to observeSourceOnly. It returns the source's batch at offset, or
// nil.
func (c *resurrectionCheck) skipTo(ctx context.Context, offset int64) (record.Batch, error) {
	for {
		batch, err := c.source.next(ctx, offset)
		if batch == nil || batch.BaseOffset() == offset {
			return batch, err
		}
		if err := c.observeSourceOnly(batch, nil); err != nil {
			return nil, err
		}
	}
}

// observeRecords compares the records of a batch with those of sourceBatch, the source's version of
// it.
func (c *resurrectionCheck) observeRecords(batch, sourceBatch record.Batch, inRange bool) error {
	atSource, err := recordOffsets(sourceBatch)
	if err != nil {
		return err
	}
	result := errResurrects
	if c.source.isUnreadable(batch.BaseOffset(), batch.NextOffset()) {
		result = errUnreadable
	}
	var here []int64
	for r, err := range batch.Skim(checkDecompressedMax) {
		if err != nil {
			return err
		}
		here = append(here, r.Offset)
		c.forget(r.Key)
		if r.Key == nil || r.Value == nil || r.Offset >= c.damage.EndOffset {
			continue
		}
		if _, shared := slices.BinarySearch(atSource, r.Offset); !shared && c.sparse {
			c.suspects[string(r.Key)] = result
			c.bytes += len(r.Key) + checkKeyOverhead
		} else if inRange {
			c.copied[string(r.Key)] = true
			c.bytes += len(r.Key) + checkKeyOverhead
		}
	}
	return c.observeSourceOnly(sourceBatch, here)
}

// forget drops a key whose value has been superseded.
func (c *resurrectionCheck) forget(key []byte) {
	if _, suspect := c.suspects[string(key)]; suspect || c.copied[string(key)] {
		delete(c.suspects, string(key))
		delete(c.copied, string(key))
		c.bytes -= len(key) + checkKeyOverhead
	}
}

// observeSourceOnly processes the records of a source batch that the repaired log lacks. shared
// lists the offsets that both logs have, which are ignored. batch may be nil.
func (c *resurrectionCheck) observeSourceOnly(batch record.Batch, shared []int64) error {
	if batch == nil || batch.NumRecords() == 0 {
		return nil
	}
	if batch.IsControl() {
		if c.unmarked[batch.ProducerID()] {
			return errResurrects
		}
		return nil
	}
	if c.isAborted(batch) {
		return nil
	}
	for r, err := range batch.Skim(checkDecompressedMax) {
		if err != nil {
			return err
		}
		if _, has := slices.BinarySearch(shared, r.Offset); !has && r.Value == nil && c.copied[string(r.Key)] {
			delete(c.copied, string(r.Key))
			c.suspects[string(r.Key)] = errResurrects
		}
	}
	return nil
}

func (c *resurrectionCheck) isAborted(batch record.Batch) bool {
	all := c.aborted[batch.ProducerID()]
	i := sort.Search(len(all), func(i int) bool { return all[i].LastOffset >= batch.BaseOffset() })
	return batch.IsTransactional() && i < len(all) && all[i].FirstOffset <= batch.BaseOffset()
}

// result returns the verdict after the last batch.
func (c *resurrectionCheck) result() (err error) {
	for _, err = range c.suspects {
		if err == errResurrects {
			return err
		}
	}
	if err == nil && c.larger && len(c.copied)+len(c.unmarked) > 0 && c.source.isUnreadable(c.damage.EndOffset, c.source.end) {
		return errUnreadable
	}
	return err
}

// isAbortMarker reports whether a control batch aborts a transaction.
func isAbortMarker(batch record.Batch) bool {
	for r, err := range batch.Skim(checkDecompressedMax) {
		if err == nil {
			marker, ok, _ := record.ParseMarker(r) // ok is false after an error
			return ok && marker.Type == record.ControlAbort
		}
	}
	return false
}

// recordOffsets returns the offsets of the records in a batch, which may be nil.
func recordOffsets(batch record.Batch) (offsets []int64, err error) {
	if batch == nil {
		return nil, nil
	}
	for r, err := range batch.Skim(checkDecompressedMax) {
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, r.Offset)
	}
	return offsets, nil
}

// checkResurrection returns nil only if the copy of a damaged range certainly brings no deleted
// record back. It returns errResurrects if the copy might, and errUnreadable if a source's log is
// too damaged to tell.
func (r *repair) checkResurrection(ctx context.Context, d commitlog.Damage, copied copySummary) error {
	if d.EndOffset > r.stableOffset {
		return errUncommitted // the outcome of a transaction decides which records count
	}
	for _, source := range copied.suppliers {
		c := &resurrectionCheck{
			damage: d, larger: copied.size.Bytes > d.Length || d.Outdated,
			aborted: map[int64][]commitlog.AbortedTxn{}, suspects: map[string]error{}, copied: map[string]bool{}, unmarked: map[int64]bool{},
		}
		from := max(d.StartOffset, r.log.StartOffset())
		// A tombstone before firstDirty has already removed the older values from this log. But a file
		// that lacks its end may be an earlier version from a backup, which still has them.
		if c.sparse = slices.Contains(copied.sparse, source) && (d.EndOffset > r.firstDirty || d.Length == 0); c.sparse {
			from = r.log.StartOffset()
		}
		c.source = &sourceCursor{source: source, log: r.log, offset: from, end: r.stableOffset}
		aborted, err := r.log.AbortedTransactions(from, r.stableOffset)
		if err != nil && !errors.Is(err, commitlog.ErrDamaged) { // only this repair can correct the index
			return err
		}
		for _, a := range aborted {
			c.aborted[a.ProducerID] = append(c.aborted[a.ProducerID], a)
		}
		err = r.eachRepaired(ctx, from, d.EndOffset, func(batch record.Batch) error { return c.observe(ctx, batch) })
		if err == nil || errors.Is(err, errCheckDone) {
			err = c.result()
		}
		if err != nil {
			return fmt.Errorf("%v: %w", source, err)
		}
	}
	return nil
}

// eachRepaired visits the batches from offset from up to the last stable offset as they would be
// after a repair, with copies in place of the damaged ranges. A range that can't be copied is an
// error if it starts before the offset needed, and is skipped otherwise.
func (r *repair) eachRepaired(ctx context.Context, from, needed int64, visit func(record.Batch) error) error {
	var stopped error
	each := func(batch record.Batch) error {
		if stopped = errCheckDone; batch.BaseOffset() < r.stableOffset {
			stopped = cmp.Or(ctx.Err(), visit(batch))
		}
		return stopped
	}
	for {
		from = max(from, r.log.StartOffset())
		err := r.log.EachBatch(from, func(batch record.Batch) bool { return each(batch) == nil })
		damage := r.log.Damage()
		i := slices.IndexFunc(damage, func(d commitlog.Damage) bool { return d.EndOffset > max(from, d.StartOffset) })
		if !errors.Is(err, commitlog.ErrDamaged) || i < 0 {
			return cmp.Or(stopped, err)
		}
		if _, _, err := r.copier.copy(ctx, damage[i], each); stopped != nil || err != nil && damage[i].StartOffset < needed {
			return cmp.Or(stopped, err)
		}
		from = damage[i].EndOffset
	}
}
