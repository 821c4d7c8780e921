package commitlog

import (
	"fmt"
	"io"
	"math"
	"slices"

	"odradek/broker/record"
)

// Limits on the work of Unread.
const (
	// unreadHeadersMax bounds the batch headers that are read.
	unreadHeadersMax = 10_000
	// unreadBytesMax bounds the total size of the batches that are examined, counted from the first
	// unread record.
	unreadBytesMax = 128 << 10
	// unreadOffsetsMax ends the scan early. If an unread record but no transaction has been seen,
	// and more offsets than this remain, each of them counts as one record.
	unreadOffsetsMax = 1000
)

// Unread counts the records in [from, endOffset) that a consumer of committed records has yet to
// read. Deleted records, transaction markers and aborted records don't count; records of open
// transactions do. firstMs is the timestamp of the batch with the first counted record, or
// record.NoTimestamp.
//
// Unread reads only the index and a bounded number of batch headers. Each offset after these
// batches counts as one record, so a large result may be too high, but never too low.
func (l *Log) Unread(from, endOffset int64) (records, firstMs int64, err error) {
	c := unreadCount{log: l, next: max(from, l.StartOffset()), end: min(endOffset, l.EndOffset()), firstMs: record.NoTimestamp}
	for !c.done() {
		v, err := l.viewWithoutLoading(c.next, c.end)
		if err != nil || v.file == nil {
			return 0, record.NoTimestamp, err
		}
		err = c.scan(&v)
		v.file.release()
		if err != nil {
			return 0, record.NoTimestamp, fmt.Errorf("segment %d: %w", v.base, err)
		}
	}
	return c.records + max(c.end-c.next, 0), c.firstMs, nil
}

// unreadCount is the state of Unread.
type unreadCount struct {
	log              *Log
	next, end        int64 // the offsets that were not examined yet
	records, firstMs int64
	headers, bytes   int          // the work so far
	transactional    bool         // a transactional batch was seen
	aborted          []AbortedTxn // around the last transactional batch
}

func (c *unreadCount) done() bool {
	return c.next >= c.end || c.headers >= unreadHeadersMax || c.bytes >= unreadBytesMax ||
		c.records > 0 && !c.transactional && c.end-c.next > unreadOffsetsMax
}

// scan examines the batches of one segment.
func (c *unreadCount) scan(v *view) error {
	scan := lookupScanner(v.file, v.start, v.size)
	defer scan.release()
	for ; !c.done(); c.headers++ {
		batch, err := scan.header()
		switch {
		case err == io.EOF:
			c.next = v.nextOffset
			return nil
		case err != nil:
			return err
		case batch.BaseOffset() >= c.end:
			c.next = c.end
		case batch.LastOffset() >= c.next:
			if err := c.add(batch); err != nil {
				return err
			}
		}
		scan.skip(batch)
	}
	return nil
}

func (c *unreadCount) add(batch record.Batch) error {
	records := min(int64(batch.NumRecords()), batch.NextOffset()-c.next)
	c.next, c.transactional = batch.NextOffset(), c.transactional || batch.IsTransactional()
	aborted, err := c.isAborted(batch)
	if records > 0 && !batch.IsControl() && !aborted {
		if c.records == 0 {
			c.firstMs = batch.FirstTimestamp()
		}
		c.records += records
	}
	if c.records > 0 {
		c.bytes += batch.Size()
	}
	return err
}

func (c *unreadCount) isAborted(batch record.Batch) (aborted bool, err error) {
	if !batch.IsTransactional() || batch.IsControl() {
		return false, nil
	}
	contains := func(a AbortedTxn) bool {
		return a.ProducerID == batch.ProducerID() && a.FirstOffset <= batch.BaseOffset() && batch.BaseOffset() <= a.LastOffset
	}
	if !slices.ContainsFunc(c.aborted, contains) {
		c.aborted, err = c.log.indexedAborted(batch.BaseOffset(), batch.NextOffset())
	}
	return slices.ContainsFunc(c.aborted, contains), err
}

// viewWithoutLoading is like view, but never loads or rebuilds an index.
func (l *segmentList) viewWithoutLoading(from, bound int64) (view, error) {
	l.mu.RLock()
	v, unloaded, err := l.viewLocked(from, bound)
	l.mu.RUnlock()
	if unloaded != nil {
		at, _ := v.indexedBatch(from+1, math.MaxInt64)
		v.start = at.position
	}
	return v, err
}
