package restore

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// siftBytes limits the part of an object without an index that is searched at once.
const siftBytes = 64 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// splitChunk replaces the damaged chunk i of the index by its intact and lost parts.
func (s *survivor) splitChunk(ctx context.Context, from store.Store, source format.Partition, i int) error {
	chunk, previous := s.index.Chunks[i], format.Chunk{Next: s.Base}
	if i > 0 {
		previous = s.index.Chunks[i-1]
	}
	previous.Position, previous.Size = chunk.Position, 0
	parts, err := s.sift(ctx, from, source, previous, chunk)
	if err != nil {
		return err
	}
	var intact int64
	for _, part := range parts {
		intact += part.Size
	}
	if intact == chunk.Size { // the checksum is wrong although no batch is, so they are not the segment's
		parts = nil
	}
	if len(parts) == 0 || parts[len(parts)-1].Next < chunk.Next {
		parts = append(parts, format.Chunk{Next: chunk.Next})
	}
	s.index.Chunks, s.damaged = slices.Replace(s.index.Chunks, i, i+1, parts...), true
	return nil
}

// indexRest extends a derived index, which ends at the first damaged batch, by the later intact ones.
func (s *survivor) indexRest(ctx context.Context, from store.Store, source format.Partition) error {
	for position := int64(0); ; {
		previous := format.Chunk{Next: s.Base}
		if n := len(s.index.Chunks); n > 0 {
			previous = s.index.Chunks[n-1]
		}
		if position = max(position, previous.Position+previous.Size); position >= s.Size {
			return nil
		}
		parts, err := s.sift(ctx, from, source, previous, format.Chunk{Next: s.Next, Position: position, Size: siftBytes})
		if s.index.Chunks = append(s.index.Chunks, parts...); err != nil || position+siftBytes >= s.Size {
			return err
		}
		if len(parts) == 0 {
			position += siftBytes
		}
	}
}

// sift downloads a part of the object that has no valid checksum, and follows the chunk previous. It
// returns chunks with its intact batches, and one of size 0 for the offsets that are lost before each.
//
// A batch's CRC omits its offset and leader epoch, so its neighbors must confirm those. If no batch
// fails its CRC, the damage is in one of these fields, and being in order is not enough.
func (s *survivor) sift(ctx context.Context, from store.Store, source format.Partition, previous, part format.Chunk) (chunks []format.Chunk, err error) {
	size := min(part.Size, s.Size-part.Position)
	if size <= 0 {
		return nil, nil
	}
	content, err := unlessDamaged(ctx, func() ([]byte, error) {
		content := make([]byte, size)
		return content, store.GetRange(ctx, from, source.Prefix()+s.Stem+format.LogSuffix, part.Position, content)
	})
	if err != nil {
		return nil, err
	}
	found, skipped := findBatches(content, part.Next)
	lenient := skipped || size < part.Size || s.indexLost
	for i, b := range found {
		position, end := part.Position+int64(b.position), b.position+len(b.Batch)
		adjacent := position == previous.Position+previous.Size
		// A lost batch had at least one offset. An object's first batch may start before its segment.
		follows := b.BaseOffset() > previous.Next || adjacent && b.BaseOffset() == previous.Next || position == 0 && b.NextOffset() > previous.Next
		confirmed := adjacent && b.BaseOffset() == previous.Next || offsetAt(content, end) == b.NextOffset() || end == len(content) && b.NextOffset() == part.Next
		inOrder := i+1 == len(found) || b.NextOffset() <= found[i+1].BaseOffset()
		if !follows || b.NextOffset() > part.Next || !confirmed && !(lenient && inOrder) || !s.hasPlausibleEpoch(found, i, lenient) {
			continue
		}
		if !adjacent && b.BaseOffset() > previous.Next {
			chunks = append(chunks, format.Chunk{Next: b.BaseOffset()})
		}
		if !adjacent || len(chunks) == 0 || previous.Size >= chunkBytes {
			chunks = append(chunks, format.Chunk{Position: position})
		}
		c := &chunks[len(chunks)-1]
		c.Next, c.Size, c.Checksum = b.NextOffset(), c.Size+int64(len(b.Batch)), crc32.Update(c.Checksum, castagnoli, b.Batch)
		previous = *c
	}
	return chunks, nil
}

// hasPlausibleEpoch checks the leader epoch of found[i] against the manifest, or else against its
// neighbors and the epoch in which the object was written.
func (s *survivor) hasPlausibleEpoch(found []foundBatch, i int, lenient bool) bool {
	epoch := found[i].PartitionLeaderEpoch()
	if want := s.epochs.At(found[i].LastOffset()); want >= 0 {
		return epoch == want
	}
	return epoch == s.leaderEpoch || lenient && 0 <= epoch && epoch < s.leaderEpoch ||
		i > 0 && epoch == found[i-1].PartitionLeaderEpoch() || i+1 < len(found) && epoch == found[i+1].PartitionLeaderEpoch()
}

// foundBatch is a batch with a valid CRC.
type foundBatch struct {
	record.Batch
	position int
}

// findBatches returns the batches with a valid CRC in damaged content, whose offsets are below limit.
// skipped reports whether it has other bytes too.
//
// A record's value can itself contain batches. So a run of batches after the damage counts only if
// the length of the damaged batch leads to it, or it leads to the end or to a later batch's header.
func findBatches(content []byte, limit int64) (found []foundBatch, skipped bool) {
	for position, expected := 0, 0; position < len(content); {
		var run []foundBatch
		end := position
		for len(content)-end >= record.HeaderSize && record.Batch(content[end:]).Magic() == record.Magic {
			if offset := offsetAt(content, end); end == position && position != expected && (offset < 0 || offset >= limit) {
				break // this spares most bytes the CRC
			}
			batch, _, err := record.Split(content[end:])
			if err != nil || batch.Verify() != nil {
				break
			}
			run, end = append(run, foundBatch{batch, end}), end+len(batch)
		}
		next := offsetAt(content, end)
		if position == expected || len(run) > 0 && (end == len(content) || run[len(run)-1].NextOffset() <= next && next < min(limit, offsetMax)) {
			found = append(found, run...)
			if size, err := record.PeekSize(content[end:]); err == nil {
				expected = end + size
			}
		} else {
			skipped = true
		}
		position, skipped = end+1, skipped || end < len(content)
	}
	return found, skipped
}

// offsetMax exceeds every real offset, and is below almost any eight bytes of a record.
const offsetMax = 1 << 47

// offsetAt returns the base offset of a batch that starts at a position, or -1.
func offsetAt(content []byte, position int) int64 {
	if len(content)-position < 8 {
		return -1
	}
	return int64(binary.BigEndian.Uint64(content[position:]))
}
