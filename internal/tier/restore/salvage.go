package restore

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/broker/record"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// salvage rebuilds a partition from whatever is left of its objects.
//
// It reads the partition once, in the order of offsets, and takes each chunk from the best object
// that has an intact copy. Objects can overlap, because failed uploads and compaction leave some for
// a while. Offsets that no object has become part of the previous segment, like those that compaction
// has removed, so readers skip them and all other records keep their offsets.
type salvage struct {
	store  store.Store
	source format.Partition
	// next is the first offset that is neither restored nor known to be lost.
	next   int64
	pieces []*piece
	gaps   []gap
	// afterGap is set if offsets are lost since the last batch.
	afterGap bool
	txns     *transactions
}

// piece is a run of consecutive batches of one object. It becomes a segment.
type piece struct {
	*format.Builder
	object   *survivor
	position int64
}

// gap is a range of lost offsets, [from, end).
type gap struct{ from, end int64 }

func (g gap) String() string { return fmt.Sprintf("%d to %d", g.from, g.end-1) }

// salvage replaces the content of p by everything that the objects of a listing have from p.Start on.
// m is the partition's manifest, which may be empty. It returns the lost offsets.
func (p *Partition) salvage(ctx context.Context, from store.Store, sizes map[string]int64, m *format.Manifest) ([]gap, error) {
	survivors, end, err := findSurvivors(ctx, from, p.source, sizes, m)
	if err != nil {
		return nil, err
	}
	s := &salvage{store: from, source: p.source, next: p.Start, txns: newTransactions(m.Aborted)}
	for _, each := range survivors {
		p.leaderEpoch, end = max(p.leaderEpoch, each.leaderEpoch), max(end, each.Next)
		s.txns.noteListed(each.index.Aborted)
	}
	if err := s.read(ctx, survivors); err != nil {
		return nil, err
	}
	// New records must not get the offsets of lost ones.
	if p.End = max(p.End, end, s.next); s.next < p.End {
		s.skipTo(p.End)
	}
	p.manifest, p.excerpts, p.open, p.Bytes, p.Aborted = nil, map[string]excerpt{}, nil, 0, 0
	if len(s.pieces) == 0 {
		p.Start = p.End
		return s.gaps, nil
	}
	p.Start = s.pieces[0].Segment.Base
	p.manifest = s.manifest(m, p.excerpts)
	p.open, p.producerIDs = s.txns.stillOpen(), append(p.producerIDs, slices.Collect(maps.Keys(s.txns.producers))...)
	p.Bytes, p.Aborted = p.manifest.Bytes(), len(p.open)
	return s.gaps, nil
}

// read takes all chunks that it can from pending, which is ordered by first offset.
func (s *salvage) read(ctx context.Context, pending []*survivor) error {
	var active []*survivor
	for {
		for ; len(pending) > 0 && pending[0].Base <= s.next; pending = pending[1:] {
			active = append(active, pending[0])
		}
		active = slices.DeleteFunc(active, func(o *survivor) bool { return o.Next <= max(s.next, o.from) })
		var best *survivor
		resume := int64(math.MaxInt64)
		for _, o := range active {
			if resume = min(resume, o.from); o.from <= s.next && (best == nil || o.outranks(best)) {
				best = o
			}
		}
		if best != nil {
			if err := s.readChunk(ctx, best); err != nil {
				return err
			}
			continue
		}
		pending = slices.DeleteFunc(pending, func(o *survivor) bool { return o.Next <= o.Base })
		if len(pending) > 0 {
			resume = min(resume, pending[0].Base)
		}
		if resume == math.MaxInt64 {
			return nil
		}
		s.skipTo(resume)
	}
}

// skipTo records that the offsets before resume are lost.
func (s *salvage) skipTo(resume int64) {
	if n := len(s.gaps); n > 0 && s.gaps[n-1].end == s.next {
		s.gaps[n-1].end = resume
	} else {
		s.gaps = append(s.gaps, gap{s.next, resume})
	}
	s.next, s.afterGap = resume, true
}

// readChunk takes the chunk of o that has the offset s.next, or moves o past it if it is damaged.
func (s *salvage) readChunk(ctx context.Context, o *survivor) (err error) {
	i := o.index.ChunkAt(s.next)
	if i == len(o.index.Chunks) {
		s.next = o.Next // compaction has removed the rest
		return nil
	}
	chunk := o.index.Chunks[i]
	var rest []byte
	if chunk.Position+chunk.Size <= o.Size {
		if rest, err = unlessDamaged(ctx, func() ([]byte, error) { return format.LoadChunk(ctx, s.store, s.source, o.Segment, chunk) }); err != nil {
			return err
		}
	}
	for position := chunk.Position; len(rest) > 0; {
		var batch record.Batch
		if batch, rest, err = record.Split(rest); err != nil || batch.NextOffset() > s.next && !s.take(o, position, batch) {
			break
		}
		position += int64(len(batch))
	}
	o.from = chunk.Next
	return nil
}

// take appends the batch at a position of o, and reports whether it was valid there.
func (s *salvage) take(o *survivor, position int64, batch record.Batch) bool {
	var last *piece
	if n := len(s.pieces); n > 0 {
		if last = s.pieces[n-1]; batch.BaseOffset() < last.Next {
			return false
		}
	}
	p := last
	if last == nil || last.object != o || last.position+last.Segment.Size != position {
		p = &piece{format.NewBuilder(s.next, math.MaxInt64, o.leaderEpoch, chunkBytes), o, position}
	}
	if p.Add(batch) != nil {
		return false
	}
	if p != last {
		s.pieces = append(s.pieces, p)
	}
	if s.afterGap {
		s.txns.interrupt(s.next)
	}
	s.txns.add(batch, o.indexLost)
	s.next, s.afterGap = batch.NextOffset(), false
	return true
}

// manifest returns the manifest of the pieces, and adds those that are not a whole object with its
// index to excerpts. old is the partition's manifest, which may be empty.
func (s *salvage) manifest(old *format.Manifest, excerpts map[string]excerpt) *format.Manifest {
	last := s.pieces[len(s.pieces)-1]
	m := &format.Manifest{Start: s.pieces[0].Segment.Base, End: last.Next, Epochs: old.Epochs, Aborted: s.txns.unlisted}
	for i, p := range s.pieces {
		segment, o := p.Segment, p.object
		if segment.Next = m.End; i+1 < len(s.pieces) {
			segment.Next = s.pieces[i+1].Segment.Base
		}
		if o.inManifest {
			segment.CreatedMs = o.CreatedMs
		}
		if !o.indexLost && segment.Base == o.Base && segment.Size == o.Size && p.Next == indexEnd(o.index) {
			segment.Stem = o.Stem
		} else {
			p.Index.Aborted = o.index.Aborted
			excerpts[segment.Stem] = excerpt{o.Stem, p.position, &p.Index}
		}
		m.Segments, m.Epochs = append(m.Segments, segment), m.Epochs.With(p.Epochs...)
	}
	m.LastEpoch = last.Epochs[len(last.Epochs)-1].Epoch
	m.AdvanceStart(m.Start)
	return m
}
