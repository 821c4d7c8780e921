package restore

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// salvage rebuilds a partition from whatever is left of its objects.
//
// It reads the partition once, in the order of offsets, and takes each chunk from the best object
// that has an intact copy. Objects can overlap, because failed uploads and compaction leave some for
// a while. Offsets that no object has become part of the previous segment, like those that compaction
// has removed, so readers skip them and all other records keep their offsets. Only the markers
// of transactions are put there.
type salvage struct {
	store  store.Store
	source format.Partition
	// next is the first offset that is neither restored nor known to be lost.
	next int64
	// batchEnd is the offset after the last batch, or 0.
	batchEnd int64
	pieces   []*piece
	gaps     []gap
	// doubtful spans the gaps that no index confirms, and the batch after the last. It may be zero.
	doubtful gap
	// unlisted spans the offsets from objects that the manifest does not list. It may be zero.
	unlisted gap
	// unindexed spans the offsets from objects without an index. It may be zero.
	unindexed gap
	// afterGap is set if offsets are lost since the last batch.
	afterGap bool
	txns     *transactions
}

// piece is a run of consecutive batches of one object. It becomes a segment.
type piece struct {
	*format.Builder
	object   *survivor
	position int64
	// markers is the content of a piece of added markers, which has no object.
	markers []byte
}

// gap is a range of lost offsets, [from, end).
type gap struct{ from, end int64 }

func (g gap) String() string { return fmt.Sprintf("%d to %d", g.from, g.end-1) }

// extend makes g span a later range too.
func (g *gap) extend(from, end int64) {
	if g.end == 0 {
		g.from = from
	}
	g.end = end
}

// salvage replaces the content of p by everything that the objects of a listing have from p.Start on.
// m is the partition's manifest, which may be empty. It returns the lost offsets.
func (p *Partition) salvage(ctx context.Context, sizes map[string]int64, m *format.Manifest) ([]gap, error) {
	return p.salvageAs(ctx, sizes, m, nil)
}

// salvageAs is salvage with a result of findMisnamed, or nil if none is known yet.
func (p *Partition) salvageAs(ctx context.Context, sizes map[string]int64, m *format.Manifest, misnamed map[string]string) ([]gap, error) {
	all, end, err := p.findSurvivors(ctx, sizes, m, misnamed)
	if err != nil {
		return nil, err
	}
	survivors, err := p.oneHistory(ctx, slices.Clone(all))
	if err != nil {
		return nil, err
	}
	if p.conflict != "" {
		end = 0 // the indexes may be those of the other history
	}
	listed := slices.Clone(m.Aborted)
	for _, each := range survivors {
		p.leaderEpoch, end = max(p.leaderEpoch, each.leaderEpoch), max(end, each.Next)
		listed = append(listed, each.index.Aborted...)
	}
	s := &salvage{store: p.from, source: p.source, next: p.Start, txns: newTransactions(listed)}
	if err := s.read(ctx, survivors); err != nil {
		return nil, err
	}
	if misnamed == nil {
		if misnamed, err = findMisnamed(ctx, p.from, p.source, sizes, all); err != nil {
			return nil, err
		} else if len(misnamed) > 0 {
			return p.salvageAs(ctx, sizes, m, misnamed)
		}
	}
	p.doubtful, p.unlisted, p.unindexed = s.doubtful, s.unlisted, s.unindexed
	// New records must not get the offsets of lost ones.
	if p.End = max(p.End, end, s.next); s.next < p.End {
		s.skipTo(p.End)
	}
	p.unusable = p.firstUnusable(sizes, all, m.Name == "" && len(s.pieces) == 0)
	if s.afterGap {
		s.txns.interrupt(gap{s.batchEnd, p.End})
	}
	p.manifest, p.excerpts, p.open, p.Bytes, p.Aborted = nil, map[string]excerpt{}, s.txns.finish(p.End, p.open), 0, 0
	if p.uncertain = s.txns.uncertain; len(s.pieces) == 0 {
		p.Start = p.End
		return s.gaps, nil
	}
	p.Start, p.producerIDs = s.pieces[0].Segment.Base, append(p.producerIDs, slices.Collect(maps.Keys(s.txns.producers))...)
	epochs := m.Epochs
	for _, each := range s.pieces {
		epochs = epochs.Merge(each.Epochs...)
	}
	if err := s.insertMarkers(epochs, p.restoredEpoch()); err != nil {
		return nil, err
	}
	p.manifest = s.manifest(epochs, p.excerpts)
	p.Bytes, p.Aborted = p.manifest.Bytes(), len(p.open)
	return s.gaps, nil
}

// firstUnusable returns the key of an object in a listing that is evidence of records from p.End on, or
// "". A salvage lists the offsets that it lacks before p.End, and so this accounts for every other object
// that it could not use. nothingUsed means that neither a manifest nor a record was usable.
func (p *Partition) firstUnusable(sizes map[string]int64, objects []*survivor, nothingUsed bool) string {
	prefix := p.source.Prefix()
	if i := slices.IndexFunc(objects, func(o *survivor) bool { return o.hasUnusableEnd() && max(o.Base, o.Next) >= p.End }); i >= 0 {
		return prefix + objects[i].Stem + format.LogSuffix
	}
	for _, suffix := range []string{format.LogSuffix, format.IndexSuffix} {
		stems, names := segmentNames(sizes, p.source, suffix)
		if i := slices.IndexFunc(names, func(n format.Name) bool { return n.Number >= p.End }); i >= 0 && p.conflict == "" {
			return prefix + stems[i] + suffix
		}
	}
	if names := p.saved.Manifests(sizes, p.source); nothingUsed && len(names) > 0 {
		return prefix + names[0]
	}
	return ""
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

// readChunk takes the chunk of o that has the offset s.next, or moves o past it if it is lost. It
// replaces a damaged chunk by its intact and lost parts.
func (s *salvage) readChunk(ctx context.Context, o *survivor) (err error) {
	i := o.index.ChunkAt(s.next)
	if i == len(o.index.Chunks) {
		s.next = o.Next // compaction has removed the rest
		return nil
	}
	chunk := o.index.Chunks[i]
	var rest []byte
	if chunk.Size > 0 && chunk.Position+chunk.Size <= o.Size {
		if rest, err = unlessDamaged(ctx, func() ([]byte, error) { return format.LoadChunk(ctx, s.store, s.source, o.Segment, chunk) }); err != nil {
			return err
		}
	}
	if chunk.Size > 0 && rest == nil {
		return o.splitChunk(ctx, s.store, s.source, i)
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
	if batch.BaseOffset() < s.batchEnd || batch.Verify() != nil {
		return false
	}
	if o.indexLost && batch.BaseOffset() > s.next {
		s.doubtful.extend(s.next, batch.NextOffset())
	}
	if o.indexLost {
		s.unindexed.extend(s.next, batch.NextOffset())
	}
	if !o.inManifest {
		s.unlisted.extend(s.next, batch.NextOffset())
	}
	if s.afterGap {
		s.txns.interrupt(gap{s.batchEnd, min(s.next, batch.BaseOffset())})
	}
	if s.txns.add(batch, o.indexLost) {
		if err := s.pieceFor(o, position).Add(batch); err != nil {
			panic(err) // the batch is intact, and follows the previous one
		}
	}
	s.next, s.batchEnd, s.afterGap = batch.NextOffset(), batch.NextOffset(), false
	return true
}

// pieceFor returns the last piece if the batch at a position of o continues it, or else adds one.
func (s *salvage) pieceFor(o *survivor, position int64) *piece {
	if n := len(s.pieces); n > 0 && !s.afterGap {
		if last := s.pieces[n-1]; last.object == o && last.position+last.Segment.Size == position && last.Next == s.batchEnd {
			return last
		}
	}
	p := &piece{Builder: format.NewBuilder(s.next, math.MaxInt64, o.leaderEpoch, chunkBytes), object: o, position: position}
	s.pieces = append(s.pieces, p)
	return p
}

// insertMarkers puts the added markers between the pieces. leaderEpoch names their objects.
func (s *salvage) insertMarkers(epochs format.Epochs, leaderEpoch int32) (err error) {
	var pieces []*piece
	rest := s.pieces
	for _, marker := range s.txns.added {
		for ; len(rest) > 0 && rest[0].Segment.Base < marker.offset; rest = rest[1:] {
			pieces = append(pieces, rest[0])
		}
		if pieces[len(pieces)-1].object != nil { // a marker follows records
			pieces = append(pieces, &piece{Builder: format.NewBuilder(marker.offset, math.MaxInt64, leaderEpoch, chunkBytes)})
		}
		p := pieces[len(pieces)-1]
		if p.markers, err = marker.appendTo(p.Builder, p.markers, epochs.At(marker.offset)); err != nil {
			return err
		}
	}
	s.pieces = append(pieces, rest...)
	return nil
}

// manifest returns the manifest of the pieces, and adds those that are not a whole object with its
// index to excerpts.
func (s *salvage) manifest(epochs format.Epochs, excerpts map[string]excerpt) *format.Manifest {
	last := s.pieces[len(s.pieces)-1]
	m := &format.Manifest{Start: s.pieces[0].Segment.Base, End: last.Next, Epochs: epochs, LastEpoch: last.Epochs[len(last.Epochs)-1].Epoch}
	aborted, overlapping := s.txns.aborted, []format.AbortedTxn(nil)
	for i, p := range s.pieces {
		segment, o := p.Segment, p.object
		if segment.Next = m.End; i+1 < len(s.pieces) {
			segment.Next = s.pieces[i+1].Segment.Base
		}
		overlapping = slices.DeleteFunc(overlapping, func(a format.AbortedTxn) bool { return a.LastOffset < segment.Base })
		for ; len(aborted) > 0 && aborted[0].FirstOffset < segment.Next; aborted = aborted[1:] {
			overlapping = append(overlapping, aborted[0])
		}
		p.Index.Aborted = slices.Clone(overlapping)
		if o != nil && o.inManifest {
			segment.CreatedMs = o.CreatedMs
		}
		switch {
		case o == nil:
			excerpts[segment.Stem] = excerpt{index: &p.Index, markers: p.markers}
		case !o.indexLost && !o.damaged && segment.Base == o.Base && segment.Size == o.Size && p.Next == o.index.End() && slices.Equal(overlapping, o.index.Aborted):
			segment.Stem = o.Stem
		default:
			excerpts[segment.Stem] = excerpt{stem: o.Stem, position: p.position, index: &p.Index}
		}
		m.Segments = append(m.Segments, segment)
	}
	m.AdvanceStart(m.Start)
	return m
}
