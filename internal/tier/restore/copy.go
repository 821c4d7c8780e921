package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/internal/tier/backup"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// The source may have continued after the last state that the store shows. Clients that survive the
// restore ignore leaders with lower epochs than they have seen, and keep their producer IDs, so the
// target skips far more of both than the source can have used.
const (
	epochMargin      = 10_000
	producerIDMargin = 10_000_000
)

// producerIDLeadMax is how many producer IDs the source can have allocated since a backup. A higher
// ID in its records was chosen by a client or a mirror, and must not use up the target's IDs.
const producerIDLeadMax = 1 << 30

// restoredEpoch returns the leader epoch of the objects that the restore writes. The partition's
// first leader has the next one.
func (p *Partition) restoredEpoch() int32 {
	return min(p.leaderEpoch, math.MaxInt32-2*epochMargin) + epochMargin
}

// copier copies the objects of a topic.
type copier struct {
	from, to store.Store
	// sameStore is set if objects can be copied without downloading them.
	sameStore bool
	// copied is called, possibly concurrently, with the size of each segment that is in place.
	copied func(bytes int64)
}

// copyTopic writes the objects of t with a new topic ID, and returns the tiers of its partitions.
// existing holds the sizes of the objects that an earlier run has written with that ID.
func (c *copier) copyTopic(ctx context.Context, t *Topic, series backup.Series, id backup.TopicID, existing map[string]int64) ([]metadata.Tier, error) {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(storeRequests)
	for i, p := range t.Partitions {
		for s := 0; p.manifest != nil && s < len(p.manifest.Segments) && groupCtx.Err() == nil; s++ {
			group.Go(func() error {
				segment := p.manifest.Segments[s]
				if err := c.copySegment(groupCtx, &p, id.Partition(series.ClusterID, i), segment, existing); err != nil {
					return err
				}
				c.copied(segment.Size)
				return nil
			})
		}
	}
	if err := cmp.Or(group.Wait(), ctx.Err()); errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("%w; if the source cluster is running, it may have deleted the object since the plan was made", err)
	} else if errors.Is(err, format.ErrCorrupt) {
		return nil, fmt.Errorf("%w; --allow-missing restores what is left", err)
	} else if err != nil {
		return nil, err
	}
	tiers := make([]metadata.Tier, len(t.Partitions))
	group, groupCtx = errgroup.WithContext(ctx)
	group.SetLimit(storeRequests)
	for i, p := range t.Partitions {
		if p.manifest == nil {
			tiers[i] = metadata.Tier{Active: p.Start > 0, Start: p.Start}
			continue
		}
		group.Go(func() (err error) {
			tiers[i], err = retried(groupCtx, func() (metadata.Tier, error) {
				return p.saveManifest(groupCtx, c.to, id.Partition(series.ClusterID, i), t.Name, format.Origin{Series: series.ID, Partitions: int32(len(t.Partitions))})
			})
			return err
		})
	}
	return tiers, group.Wait()
}

// copySegment copies those of a segment's two objects that are not among the existing ones.
func (c *copier) copySegment(ctx context.Context, p *Partition, to format.Partition, s format.Segment, existing map[string]int64) (err error) {
	size, hasLog := existing[to.Prefix()+s.Stem+format.LogSuffix]
	_, hasIndex := existing[to.Prefix()+s.Stem+format.IndexSuffix]
	if hasLog = hasLog && size == s.Size; hasLog && hasIndex {
		return nil
	}
	part, isExcerpt := p.excerpts[s.Stem]
	if !isExcerpt {
		part.stem = s.Stem
		if part.index, err = retried(ctx, func() (*format.Index, error) { return format.LoadIndex(ctx, c.from, p.source, s) }); err != nil {
			return err
		}
	}
	fromKey, toKey := p.source.Prefix()+part.stem+format.LogSuffix, to.Prefix()+s.Stem+format.LogSuffix
	err = retry(ctx, func() error {
		switch {
		case hasLog:
			return nil
		case c.sameStore && !isExcerpt:
			return c.to.Copy(ctx, fromKey, toKey)
		}
		return store.Backoff(ctx, func() error { return c.to.Put(ctx, toKey, part.open(ctx, c.from, p.source), s.Size) })
	})
	if err != nil {
		return fmt.Errorf("copy %s to %s: %w", fromKey, toKey, err)
	}
	return retry(ctx, func() error { return format.SaveIndex(ctx, c.to, to, s, part.index) })
}

// open returns a reader that downloads and verifies the excerpt.
func (e excerpt) open(ctx context.Context, s store.Store, source format.Partition) io.Reader {
	chunks := slices.Clone(e.index.Chunks)
	for i := range chunks {
		chunks[i].Position += e.position
	}
	return format.NewSegmentReader(ctx, s, source, format.Segment{Stem: e.stem}, &format.Index{Chunks: chunks})
}

// saveManifest writes the first manifest of a restored partition whose segments have been copied.
//
// Its snapshot has no producers. The target may have given their IDs to other clients, whose
// records would then be rejected, or be dropped as duplicates.
func (p *Partition) saveManifest(ctx context.Context, s store.Store, to format.Partition, topic string, origin format.Origin) (metadata.Tier, error) {
	old := p.manifest.Successor(1, p.restoredEpoch())
	m := &format.Manifest{
		Topic: topic, Origin: origin, Version: old.Version, LeaderEpoch: old.LeaderEpoch, Start: old.Start, End: old.End,
		LastEpoch: old.LastEpoch, Epochs: old.Epochs, Aborted: old.Aborted, Segments: old.Segments,
	}
	if len(p.open) > 0 || m.End < p.End {
		if err := p.appendClosingSegment(ctx, s, to, m); err != nil {
			return metadata.Tier{}, err
		}
	}
	m.Producers = commitlog.EmptySnapshot(m.End)
	if err := m.Save(ctx, s, to); err != nil {
		return metadata.Tier{}, err
	}
	return m.Tier(), nil
}

// appendClosingSegment appends a segment to m that has an abort marker for each open transaction. If
// the last offsets are lost and no transaction is open, the last of them gets a marker that ends
// nothing. A consumer's position could otherwise not reach the end of the partition.
func (p *Partition) appendClosingSegment(ctx context.Context, s store.Store, to format.Partition, m *format.Manifest) error {
	b := format.NewBuilder(m.End, p.End+int64(len(p.open)), m.LeaderEpoch, chunkBytes)
	var content []byte
	if len(p.open) == 0 {
		batch, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 0, 0, m.Segments[len(m.Segments)-1].MaxTimestamp)
		if err != nil {
			return err
		}
		batch.SetBaseOffset(p.End - 1)
		batch.SetPartitionLeaderEpoch(m.Epochs.At(p.End - 1))
		if err := b.Add(batch); err != nil {
			return err
		}
		content = batch
	}
	for i, producer := range p.open {
		// The timestamp is that of an existing record, so that lookups by time are unchanged.
		marker := record.Marker{Type: record.ControlAbort, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0)}
		batch, err := record.MarkerBatch(marker, producer.ID, producer.Epoch, producer.LastTimestamp)
		if err != nil {
			return err
		}
		batch.SetBaseOffset(p.End + int64(i))
		batch.SetPartitionLeaderEpoch(m.LeaderEpoch)
		if err := b.Add(batch); err != nil {
			return err
		}
		content = append(content, batch...)
		m.Aborted = append(m.Aborted, format.AbortedTxn{ProducerID: producer.ID, FirstOffset: producer.TxnFirstOffset, LastOffset: batch.BaseOffset()})
	}
	if err := store.PutBytes(ctx, s, to.Prefix()+b.Segment.Stem+format.LogSuffix, content); err != nil {
		return err
	}
	if err := format.SaveIndex(ctx, s, to, b.Segment, &b.Index); err != nil {
		return err
	}
	m.ReplaceFrom(len(m.Segments), []format.Segment{b.Segment})
	m.Epochs, m.LastEpoch = m.Epochs.With(b.Epochs...), b.Epochs[len(b.Epochs)-1].Epoch
	return nil
}
