package restore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// chunkBytes is the size of the chunks of the segments that a restore writes.
const chunkBytes = 1 << 20

// survivor is a .log object that the store still has.
type survivor struct {
	// Segment has the size of the object, which may be truncated.
	format.Segment
	leaderEpoch int32
	// inManifest is set if the partition's manifest lists the segment.
	inManifest bool
	// spansEnd is set if the object has offsets both before and after the manifest's end.
	spansEnd bool
	// epochs is the manifest's history if inManifest is set.
	epochs format.Epochs
	// index has a chunk of size 0 for each range of offsets that the object is known to have lost.
	index *format.Index
	// damaged is set if a chunk did not match its checksum, or the object has another segment's name.
	damaged bool
	// indexLost is set if index was derived from the batches, and so lacks the aborted transactions.
	indexLost bool
	// from is the first offset that the object can still provide. It moves past damaged chunks.
	from int64
}

// outranks reports whether s is a better source than other for an offset that both have. Two
// uploads of a range differ only if compaction has changed it, and the larger one then has more.
//
// An object that spans the manifest's end is from a later compaction. Its last part is needed anyway,
// and may lack the tombstones for values that the manifest's segments still have.
func (s *survivor) outranks(other *survivor) bool {
	if s.spansEnd != other.spansEnd {
		return s.spansEnd
	}
	if s.inManifest != other.inManifest {
		return s.inManifest
	}
	return cmp.Or(cmp.Compare(s.leaderEpoch, other.leaderEpoch), cmp.Compare(s.Size, other.Size)) > 0
}

// hasUnusableEnd reports whether the object ends with records whose offsets are unknown.
func (s *survivor) hasUnusableEnd() bool {
	return s.indexLost && !s.inManifest && (s.Size == 0 || s.index.Size() < s.Size)
}

// segmentNames returns the stems of the objects with a suffix in a partition's listing, by first
// offset.
func segmentNames(sizes map[string]int64, source format.Partition, suffix string) (stems []string, names []format.Name) {
	for _, key := range slices.Sorted(maps.Keys(sizes)) {
		name := strings.TrimPrefix(key, source.Prefix())
		if parsed, ok := format.ParseName(name); ok && parsed.Suffix == suffix {
			stems, names = append(stems, strings.TrimSuffix(name, suffix)), append(names, parsed)
		}
	}
	return stems, names
}

// findSurvivors returns the .log objects of a listing by first offset, and the highest offset that
// any index shows the partition to have reached. m is the partition's manifest, which may be empty,
// and misnamed is a result of findMisnamed.
func (p *Partition) findSurvivors(ctx context.Context, sizes map[string]int64, m *format.Manifest, misnamed map[string]string) (found []*survivor, end int64, err error) {
	s, source := p.from, p.source
	listed := map[string]format.Segment{}
	for _, segment := range m.Segments {
		listed[segment.Stem] = segment
	}
	indexes := map[string]*format.Index{}
	stems, _ := segmentNames(sizes, source, format.IndexSuffix)
	for _, stem := range stems {
		index, err := unlessDamaged(ctx, func() (*format.Index, error) {
			if segment, ok := listed[stem]; ok {
				return format.LoadIndex(ctx, s, source, segment)
			}
			return format.LoadAnyIndex(ctx, s, source, stem)
		})
		if err != nil {
			return nil, 0, err
		}
		if index != nil {
			indexes[stem], end = index, max(end, index.End())
		}
	}
	stems, names := segmentNames(sizes, source, format.LogSuffix)
	for i, object := range stems {
		stem := cmp.Or(misnamed[object], object)
		name, _ := format.ParseName(stem + format.LogSuffix)
		each := &survivor{leaderEpoch: name.LeaderEpoch, index: indexes[stem], damaged: stem != object}
		if each.Segment, each.inManifest = listed[stem]; each.inManifest {
			each.epochs = m.Epochs
		} else {
			each.Segment = format.Segment{Base: name.Number, Next: math.MaxInt64}
			// A batch's CRC omits its offset. Without an index, only the next object limits it.
			if later := slices.IndexFunc(names[i:], func(n format.Name) bool { return n.Number > each.Base }); later >= 0 {
				each.Next = names[i+later].Number
			}
		}
		each.Stem, each.from, each.Size = object, each.Base, sizes[source.Prefix()+object+format.LogSuffix]
		if each.indexLost = each.index == nil; each.indexLost {
			if err := each.rebuildIndex(ctx, s, source, p.saved.End); err != nil {
				return nil, 0, err
			}
		}
		// Compaction can leave offsets without records at the end of a segment. Only the manifest
		// and an intact index together show that those were not lost.
		if !each.inManifest || each.indexLost {
			each.Next = each.index.End()
		}
		each.spansEnd = !each.indexLost && each.Base < m.End && m.End < each.Next
		found = append(found, each)
	}
	slices.SortStableFunc(found, func(a, b *survivor) int { return cmp.Compare(a.Base, b.Base) })
	return found, end, nil
}

// rebuildIndex downloads the object, and indexes its intact batches, unless they are another partition's.
func (s *survivor) rebuildIndex(ctx context.Context, from store.Store, source format.Partition, savedEnd int64) error {
	key := source.Prefix() + s.Stem + format.LogSuffix
	s.index = &format.Index{}
	if foreign, err := retried(ctx, func() (bool, error) { return format.IsForeign(ctx, from, source, s.Segment) }); foreign || err != nil {
		return err
	}
	limit := s.Next
	_, err := unlessDamaged(ctx, func() (*format.Index, error) {
		body, err := from.Get(ctx, key, 0, -1)
		if err != nil {
			return nil, err
		}
		defer body.Close()
		index, misplaced, err := s.indexBatches(body, savedEnd)
		if limit = s.Next; misplaced {
			limit = min(limit, savedEnd)
		}
		if index.End() > s.index.End() {
			s.index = index
		}
		return index, err
	})
	if err != nil {
		return fmt.Errorf("get %s: %w", key, err)
	}
	s.Next = limit
	return s.indexRest(ctx, from, source)
}

// mayHaveEpoch reports whether a batch of the object can have its leader epoch, which its CRC omits.
func (s *survivor) mayHaveEpoch(batch record.Batch) bool {
	epoch := batch.PartitionLeaderEpoch()
	if want := s.epochs.At(batch.LastOffset()); want >= 0 {
		return epoch == want
	}
	return 0 <= epoch && epoch <= s.leaderEpoch
}

// indexBatches returns the index of the object's content. After an error, it covers the batches before
// the one that failed, or that has an impossible leader epoch.
//
// A batch's CRC omits its offset, so the last of them is omitted if it follows a gap and there is
// evidence against it: the next one has failed, or it is misplaced. That means that its gap is the
// only one, and that the content would end exactly at savedEnd without it.
func (s *survivor) indexBatches(content io.Reader, savedEnd int64) (index *format.Index, misplaced bool, err error) {
	b := format.NewBuilder(s.Base, s.Next, 0, chunkBytes)
	b.AcceptsEpoch = s.mayHaveEpoch
	// before and after are the last chunk without and with the latest batch, which skips some offsets.
	before, after := format.Chunk{}, format.Chunk{Next: s.Base}
	var skipped, gaps int64
	err = b.AddAll(content, s.Size, func(batch record.Batch) {
		before, after = after, b.Index.Chunks[len(b.Index.Chunks)-1]
		if skipped = batch.BaseOffset() - before.Next; skipped > 0 {
			gaps++
		}
	})
	if misplaced = err == nil && skipped > 0 && gaps == 1 && b.Next-skipped == savedEnd; misplaced {
		err = fmt.Errorf("%w: the last batch ends at offset %d, want %d", format.ErrCorrupt, b.Next, savedEnd)
	}
	if index = &b.Index; err != nil && skipped > 0 {
		if index.Chunks = index.Chunks[:len(index.Chunks)-1]; before.Size > 0 && before.Position == after.Position {
			index.Chunks = append(index.Chunks, before)
		}
	}
	return index, misplaced, err
}

// unlessDamaged is format.UnlessDamaged with retries after failures of the store.
func unlessDamaged[T any](ctx context.Context, download func() (T, error)) (T, error) {
	return retried(ctx, func() (T, error) { return format.UnlessDamaged(download) })
}
