package tier

import (
	"context"
	"errors"
	"math"

	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Salvage downloads tiered batches for the repair of any replica's log, starting with the one that
// contains or follows offset. If the store has lost that batch or never had it, Salvage returns none,
// and the next offset that the store may have. After an error, it is unknown what the store has.
func (n *Node) Salvage(ctx context.Context, p format.Partition, t metadata.Tier, offset int64) (batches []byte, resume int64, err error) {
	if t.Empty() || offset >= t.End {
		return nil, math.MaxInt64, nil
	} else if offset < t.Start {
		return nil, t.Start, nil
	}
	m, err := n.loadManifest(ctx, p, t)
	if err != nil {
		return nil, 0, err
	}
	for _, s := range m.Segments[m.SegmentAt(offset):] {
		batches, lostEnd, err := n.salvageSegment(ctx, p, s, offset)
		if lostEnd > offset { // a newer manifest may have replaced the segment, and is deleted first
			return nil, lostEnd, m.VerifyDocuments(ctx, n.store, p, s.Base, s.Next)
		} else if err != nil || len(batches) > 0 {
			return batches, 0, err
		}
	}
	return nil, math.MaxInt64, nil
}

// salvageSegment returns the rest of a chunk from offset on. If that is lost, it returns the end of
// the loss instead. A segment without an index is not lost, because the leader rebuilds the index.
func (n *Node) salvageSegment(ctx context.Context, p format.Partition, s format.Segment, offset int64) (batches []byte, lostEnd int64, err error) {
	x, err := format.LoadIndex(ctx, n.store, p, s)
	if format.IsDamage(err) && errors.Is(n.checkObject(ctx, p, s.Stem+format.LogSuffix), store.ErrNotFound) {
		return nil, s.Next, nil
	} else if err != nil {
		return nil, 0, err
	}
	i := x.ChunkAt(offset)
	if i == len(x.Chunks) {
		return nil, 0, nil
	}
	c := x.Chunks[i]
	if err := n.fetchRate.wait(ctx, c.Size); err != nil {
		return nil, 0, err
	}
	if batches, err = format.LoadChunk(ctx, n.store, p, s, c); format.IsDamage(err) { // only the download may have been corrupt
		batches, err = format.LoadChunk(ctx, n.store, p, s, c)
	}
	if format.IsDamage(err) {
		n.markCorrupt(ctx, p, s.Stem+format.LogSuffix, err)
		return nil, c.Next, nil
	}
	for len(batches) > 0 {
		batch, rest, err := record.Split(batches)
		if err != nil {
			return nil, 0, err
		} else if batch.NextOffset() > offset {
			break
		}
		batches = rest
	}
	return batches, 0, err
}
