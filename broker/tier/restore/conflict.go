package restore

import (
	"context"
	"fmt"
	"slices"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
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
			if offset, found, err := firstDifference(ctx, s, p, a, b); err != nil {
				return "", err
			} else if found {
				return fmt.Sprintf("%s%s%s and %s%s have different records at offset %d, as after a rollback of the cluster's disks",
					p.Prefix(), a.Stem, format.LogSuffix, b.Stem, format.LogSuffix, offset), nil
			}
		}
	}
	return "", nil
}

// firstDifference compares the intact chunks of two survivors, of which b does not start before a.
func firstDifference(ctx context.Context, s store.Store, p format.Partition, a, b *survivor) (offset int64, found bool, err error) {
	var runs [2][]record.Batch
	var ends [2]int64
	for from := b.Base; from < min(a.Next, b.Next) && !found; from = min(ends[0], ends[1]) {
		for i, each := range []*survivor{a, b} {
			if ends[i] <= from {
				if runs[i], ends[i], err = each.chunkAt(ctx, s, p, from); err != nil {
					return 0, false, err
				}
			}
		}
		offset, found = format.FirstDifference(runs[0], runs[1])
	}
	return offset, found, nil
}

// chunkAt returns the batches from offset to the end of its chunk, unless that is damaged, and that end.
func (s *survivor) chunkAt(ctx context.Context, from store.Store, p format.Partition, offset int64) (_ []record.Batch, end int64, err error) {
	i := s.index.ChunkAt(offset)
	if i == len(s.index.Chunks) {
		return nil, s.Next, nil
	}
	var content []byte
	chunk := s.index.Chunks[i]
	if chunk.Size > 0 && chunk.Position+chunk.Size <= s.Size {
		content, err = unlessDamaged(ctx, func() ([]byte, error) { return format.LoadChunk(ctx, from, p, s.Segment, chunk) })
	}
	return format.BatchesFrom(content, offset), chunk.Next, err
}

// oneHistory returns the survivors that a salvage may use, and notes a conflict among them. After a
// conflict, those are only the manifest's.
func (p *Partition) oneHistory(ctx context.Context, survivors []*survivor) (_ []*survivor, err error) {
	if p.conflict, err = findConflict(ctx, p.from, p.source, survivors); p.conflict == "" {
		return survivors, err
	}
	return slices.DeleteFunc(survivors, func(s *survivor) bool { return !s.inManifest }), nil
}
