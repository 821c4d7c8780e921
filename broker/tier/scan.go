package tier

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// Indexes and manifests only describe the .log objects. A leader that lacks the records locally
// derives a lost one again by scanning those objects (reindex.go, recover.go).

// scan is what the batches of a segment show.
type scan struct {
	*format.Builder
	// events has the markers, and the first batch of each transaction.
	events []txnEvent
}

// txnEvent is a batch of a transaction, or its marker.
type txnEvent struct {
	producer, offset int64
	marker, abort    bool
}

// eventOf returns the event of a batch. ok is false if it has no part in a transaction.
func eventOf(batch record.Batch) (e txnEvent, ok bool) {
	e = txnEvent{producer: batch.ProducerID(), offset: batch.BaseOffset(), marker: batch.IsControl()}
	e.abort = e.marker && format.IsAbort(batch)
	// Compaction may keep an empty batch for its sequence number, without the marker.
	return e, batch.IsTransactional() && (e.marker || batch.NumRecords() > 0)
}

// openTxns holds the first offset of each producer's open transaction.
type openTxns map[int64]int64

// apply processes the next event, and appends the transaction that it aborts, if any, to aborted.
func (o openTxns) apply(e txnEvent, aborted []format.AbortedTxn) []format.AbortedTxn {
	first, open := o[e.producer]
	switch {
	case e.marker:
		if delete(o, e.producer); open && e.abort {
			return append(aborted, format.AbortedTxn{ProducerID: e.producer, FirstOffset: first, LastOffset: e.offset})
		}
	case !open:
		o[e.producer] = e.offset
	}
	return aborted
}

// scanSegment downloads and verifies the batches of a segment.
func (l *Leader) scanSegment(s format.Segment) (scan, error) {
	n, key := l.node, l.partition.Prefix()+s.Stem+format.LogSuffix
	found, open := scan{Builder: format.NewBuilder(s.Base, s.Next, l.epoch, int64(n.cfg.ChunkBytes))}, map[int64]bool{}
	if s.Size == 0 {
		return found, nil
	}
	if err := n.confirmRate.wait(l.ctx, s.Size); err != nil {
		return scan{}, err
	}
	var content io.Reader
	index, err := format.LoadIndex(l.ctx, n.store, l.partition, s)
	switch {
	case err == nil:
		content = format.NewSegmentReader(l.ctx, n.store, l.partition, s, index)
	case !format.IsDamage(err):
		return scan{}, err
	default:
		if foreign, err := format.IsForeign(l.ctx, n.store, l.partition, s); err != nil || foreign {
			return scan{}, cmp.Or(err, fmt.Errorf("%s: %w: it belongs to another partition", key, format.ErrCorrupt))
		}
		body, err := n.store.Get(l.ctx, key, 0, -1)
		if err != nil {
			return scan{}, fmt.Errorf("get %s: %w", key, err)
		}
		defer body.Close()
		content = body
	}
	err = found.AddAll(content, s.Size, func(batch record.Batch) {
		if e, ok := eventOf(batch); ok && (e.marker || !open[e.producer]) {
			found.events, open[e.producer] = append(found.events, e), !e.marker
		}
	})
	if err != nil {
		return scan{}, fmt.Errorf("read %s: %w", key, err)
	}
	if index == nil { // a batch's CRC omits its offset and epoch, so compare a second download
		_, err = format.VerifyChunks(l.ctx, n.store, l.partition, s, found.Index.Chunks)
	}
	return found, err
}

// scanFailures remembers why segments could not be scanned, so that not every round downloads them.
type scanFailures struct {
	byStem map[string]error
	// They are forgotten at the time until, or when checksRequested exceeds check.
	until time.Time
	check int64
}

// unlessFailed calls attempt, or returns the error of a recent attempt for the same segment.
func (l *Leader) unlessFailed(s format.Segment, attempt func() error) error {
	l.mu.Lock()
	check := l.checksRequested
	l.mu.Unlock()
	f, cfg := &l.schedule.scanFailures, &l.node.cfg
	if check != f.check || !time.Now().Before(f.until) {
		*f = scanFailures{map[string]error{}, time.Now().Add(cfg.SweepInterval), check}
	}
	if err := f.byStem[s.Stem]; err != nil {
		return err
	}
	err := attempt()
	if err == nil {
		return nil
	}
	if f.byStem[s.Stem] = err; !format.IsDamage(err) && !errors.Is(err, errIndexIntact) && time.Until(f.until) > cfg.TaskInterval {
		f.until = time.Now().Add(cfg.TaskInterval)
	}
	return err
}
