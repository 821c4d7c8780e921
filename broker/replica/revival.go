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
	// revivalBytesMax bounds the memory for the keys of one revivalCheck. Each counts with
	// revivalKeyOverhead.
	revivalBytesMax, revivalKeyOverhead = 64 << 20, 48
	// revivalDecompressedMax bounds what one batch is decompressed to, in bytes, as in the cleaner.
	revivalDecompressedMax = 256 << 20
)

var (
	// errRevives means that a copy must not be used, because compaction has taken the two logs too far apart.
	errRevives = errors.New("its copy could bring deleted records back, because the replicas are compacted to different extents")
	// errUnreadable means that a part of a source's log, which a check needs, is damaged or missing.
	errUnreadable = errors.New("its log is needed for comparison, and is damaged or incomplete")
	errChecked    = errors.New("the check needs no more batches")
)

// revivalCheck finds out whether the copy of a damaged range would bring deleted records back.
//
// Replicas compact independently, and each removes a tombstone once its own log has no older value
// of the key. So a mixture of two logs may have a value without its tombstone:
//
//   - The source is further: it has removed a tombstone in the range, and this log has the value.
//   - This log is further: it has removed a later tombstone, and the copy has the value. The same
//     goes for the marker and the records of a transaction.
//
// The check reads the log as it would be after the repair alongside the source's. A value that
// meets one of these descriptions is a suspect until a later record of its key follows. In ordinary
// compaction that always happens, since that record is why the value was removed.
type revivalCheck struct {
	damage commitlog.Damage
	source *sourceCursor
	// thinned is set if the source has left out offsets of the range, which may have been tombstones
	// that this log has not applied yet.
	thinned bool
	// larger is set if the copy has more bytes than the range had, and so has records that this log
	// had removed.
	larger  bool
	aborted map[int64][]commitlog.AbortedTxn // by producer

	suspects map[string]error // by key, with the result if the value stays the latest
	copied   map[string]bool  // the keys whose latest record so far is a value in the copy
	bytes    int              // of the keys in those maps
	// unmarked holds the producers that have batches in the copy, not known to be aborted, and no
	// marker since.
	unmarked map[int64]bool
}

// observe processes the next batch of the repaired log.
func (c *revivalCheck) observe(ctx context.Context, batch record.Batch) error {
	twin, err := c.skipTo(ctx, batch.BaseOffset())
	if err != nil {
		return err
	}
	inRange := c.damage.StartOffset <= batch.BaseOffset() && batch.BaseOffset() < c.damage.EndOffset
	switch id := batch.ProducerID(); {
	case batch.IsControl() && batch.NumRecords() == 0 && !inRange:
		err = c.observeSourceOnly(twin, nil)
	case batch.IsControl():
		if c.unmarked[id] && isAbortMarker(batch) {
			return errRevives // the transaction index does not cover the copied records
		}
		delete(c.unmarked, id)
	case !c.isAborted(batch):
		if inRange && batch.IsTransactional() {
			c.unmarked[id] = true
		}
		err = c.observeRecords(batch, twin, inRange)
	}
	switch {
	case err != nil:
		return err
	case c.bytes > revivalBytesMax:
		return fmt.Errorf("%w: too many keys differ to rule that out", errRevives)
	case batch.NextOffset() >= c.damage.EndOffset && len(c.suspects)+len(c.copied)+len(c.unmarked) == 0:
		return errChecked
	}
	return nil
}

// skipTo processes the source's batches before an offset, which the repaired log lacks. It returns
// the source's batch at the offset, or nil.
func (c *revivalCheck) skipTo(ctx context.Context, offset int64) (record.Batch, error) {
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

// observeRecords compares the records of a batch with those that the source has of it, in twin.
func (c *revivalCheck) observeRecords(batch, twin record.Batch, inRange bool) error {
	atSource, err := recordOffsets(twin)
	if err != nil {
		return err
	}
	result := errRevives
	if c.source.isUnreadable(batch.BaseOffset(), batch.NextOffset()) {
		result = errUnreadable
	}
	var here []int64
	for r, err := range batch.Records(revivalDecompressedMax) {
		if err != nil {
			return err
		}
		here = append(here, r.Offset)
		c.forget(r.Key)
		if r.Key == nil || r.Value == nil || r.Offset >= c.damage.EndOffset {
			continue
		}
		if _, shared := slices.BinarySearch(atSource, r.Offset); !shared && c.thinned {
			c.suspects[string(r.Key)] = result
			c.bytes += len(r.Key) + revivalKeyOverhead
		} else if inRange {
			c.copied[string(r.Key)] = true
			c.bytes += len(r.Key) + revivalKeyOverhead
		}
	}
	return c.observeSourceOnly(twin, here)
}

// forget drops a key whose value has been superseded.
func (c *revivalCheck) forget(key []byte) {
	if _, suspect := c.suspects[string(key)]; suspect || c.copied[string(key)] {
		delete(c.suspects, string(key))
		delete(c.copied, string(key))
		c.bytes -= len(key) + revivalKeyOverhead
	}
}

// observeSourceOnly processes the records of a source's batch, or of nil, other than those at the
// offsets that the repaired log has too.
func (c *revivalCheck) observeSourceOnly(batch record.Batch, shared []int64) error {
	if batch == nil || batch.NumRecords() == 0 {
		return nil
	}
	if batch.IsControl() {
		if c.unmarked[batch.ProducerID()] {
			return errRevives
		}
		return nil
	}
	if c.isAborted(batch) {
		return nil
	}
	for r, err := range batch.Records(revivalDecompressedMax) {
		if err != nil {
			return err
		}
		if _, has := slices.BinarySearch(shared, r.Offset); !has && r.Value == nil && c.copied[string(r.Key)] {
			delete(c.copied, string(r.Key))
			c.suspects[string(r.Key)] = errRevives
		}
	}
	return nil
}

func (c *revivalCheck) isAborted(batch record.Batch) bool {
	all := c.aborted[batch.ProducerID()]
	i := sort.Search(len(all), func(i int) bool { return all[i].LastOffset >= batch.BaseOffset() })
	return batch.IsTransactional() && i < len(all) && all[i].FirstOffset <= batch.BaseOffset()
}

// result returns the verdict after the last batch.
func (c *revivalCheck) result() (err error) {
	for _, err = range c.suspects {
		if err == errRevives {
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
	for r, err := range batch.Records(revivalDecompressedMax) {
		if err == nil {
			marker, ok, _ := record.ParseMarker(r) // ok is false after an error
			return ok && marker.Type == record.ControlAbort
		}
	}
	return false
}

// recordOffsets returns the offsets of the records of a batch, or of nil.
func recordOffsets(batch record.Batch) (offsets []int64, err error) {
	if batch == nil {
		return nil, nil
	}
	for r, err := range batch.Records(revivalDecompressedMax) {
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, r.Offset)
	}
	return offsets, nil
}

// checkRevival returns errRevives or errUnreadable unless the copy of a damaged range is known to
// bring no deleted record back.
func (r *repair) checkRevival(ctx context.Context, d commitlog.Damage, copied copySummary) error {
	if d.EndOffset > r.stableOffset {
		return errUncommitted // the outcome of a transaction decides which records count
	}
	for _, source := range copied.suppliers {
		c := &revivalCheck{
			damage: d, larger: copied.bytes > d.Length,
			aborted: map[int64][]commitlog.AbortedTxn{}, suspects: map[string]error{}, copied: map[string]bool{}, unmarked: map[int64]bool{},
		}
		from := max(d.StartOffset, r.log.StartOffset())
		// A tombstone before firstDirty has already removed the older values from this log.
		if c.thinned = slices.Contains(copied.thinned, source) && d.EndOffset > r.firstDirty; c.thinned {
			from = r.log.StartOffset()
		}
		c.source = &sourceCursor{source: source, log: r.log, offset: from, end: r.stableOffset}
		aborted, err := r.log.AbortedTransactions(from, r.stableOffset)
		if err != nil {
			return err
		}
		for _, a := range aborted {
			c.aborted[a.ProducerID] = append(c.aborted[a.ProducerID], a)
		}
		err = r.eachRepaired(ctx, from, d.EndOffset, func(batch record.Batch) error { return c.observe(ctx, batch) })
		if err == nil || errors.Is(err, errChecked) {
			err = c.result()
		}
		if err != nil {
			return fmt.Errorf("%v: %w", source, err)
		}
	}
	return nil
}

// eachRepaired visits the log's stable batches from an offset on, with copies in place of its
// damage. A range that can't be copied is an error if it is before offset needed, and is skipped
// otherwise.
func (r *repair) eachRepaired(ctx context.Context, from, needed int64, visit func(record.Batch) error) error {
	var stopped error
	each := func(batch record.Batch) error {
		if stopped = errChecked; batch.BaseOffset() < r.stableOffset {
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
