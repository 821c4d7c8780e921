package restore

import (
	"context"
	"fmt"
	"slices"

	"odradek/broker/record"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// A rollback of the cluster's disks leaves segments of two histories. A leader's mark normally tells
// them apart (backup.ListHistory). If it is lost or was never written, their records still do.

// findConflict describes two survivors that have different records at the same offset, or returns "".
// survivors is ordered by first offset.
func findConflict(ctx context.Context, s store.Store, p format.Partition, survivors []*survivor) (string, error) {
	for i, a := range survivors {
		for _, b := range survivors[i+1:] {
			if b.Base >= a.Next {
				break
			}
			if a.inManifest && b.inManifest {
				continue
			}
			first, err := a.batchesAt(ctx, s, p, min(a.Next, b.Next)-1)
			if err != nil {
				return "", err
			}
			second, err := b.batchesAt(ctx, s, p, min(a.Next, b.Next)-1)
			if err != nil {
				return "", err
			}
			if offset, found := firstDifference(first, second); found {
				return fmt.Sprintf("%s%s%s and %s%s have different records at offset %d, as after a rollback of the cluster's disks",
					p.Prefix(), a.Stem, format.LogSuffix, b.Stem, format.LogSuffix, offset), nil
			}
		}
	}
	return "", nil
}

// batchesAt returns the intact batches of the last chunk that starts at or before offset. It omits
// markers, because a restore may have written them.
func (s *survivor) batchesAt(ctx context.Context, from store.Store, p format.Partition, offset int64) (batches []record.Batch, err error) {
	for i := min(s.index.ChunkAt(offset), len(s.index.Chunks)-1); i >= 0 && len(batches) == 0; i-- {
		chunk := s.index.Chunks[i]
		if chunk.Size == 0 || chunk.Position+chunk.Size > s.Size {
			continue
		}
		rest, err := unlessDamaged(ctx, func() ([]byte, error) { return format.LoadChunk(ctx, from, p, s.Segment, chunk) })
		if err != nil {
			return nil, err
		}
		for batch, rest, err := record.Split(rest); err == nil; batch, rest, err = record.Split(rest) {
			if !batch.IsControl() {
				batches = append(batches, batch)
			}
		}
	}
	return batches, nil
}

// firstDifference returns an offset at which two runs of batches have different records.
func firstDifference(a, b []record.Batch) (offset int64, found bool) {
	for len(a) > 0 && len(b) > 0 {
		if offset = max(a[0].BaseOffset(), b[0].BaseOffset()); a[0].NextOffset() <= offset {
			a = a[1:]
		} else if b[0].NextOffset() <= offset {
			b = b[1:]
		} else if format.Compare(a[0], b[0], offset) == format.Differs {
			return offset, true
		} else {
			a, b = a[1:], b[1:]
		}
	}
	return 0, false
}

// oneHistory returns the survivors that a salvage may use, and notes a conflict among them. After a
// conflict, those are only the manifest's.
func (p *Partition) oneHistory(ctx context.Context, survivors []*survivor) (_ []*survivor, err error) {
	if p.conflict, err = findConflict(ctx, p.from, p.source, survivors); p.conflict == "" {
		return survivors, err
	}
	return slices.DeleteFunc(survivors, func(s *survivor) bool { return !s.inManifest }), nil
}
