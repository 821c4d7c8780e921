package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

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
func (c *copier) copyTopic(ctx context.Context, t *Topic, clusterID string, id backup.TopicID, resumed bool) ([]metadata.Tier, error) {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(storeRequests)
	for i, p := range t.Partitions {
		for s := 0; p.manifest != nil && s < len(p.manifest.Segments) && groupCtx.Err() == nil; s++ {
			group.Go(func() error {
				segment := p.manifest.Segments[s]
				if err := retry(groupCtx, func() error { return c.copySegment(groupCtx, p.source, id.Partition(clusterID, i), segment, resumed) }); err != nil {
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
				return p.saveManifest(groupCtx, c.to, id.Partition(clusterID, i), t.Name)
			})
			return err
		})
	}
	return tiers, group.Wait()
}

// copySegment copies the two objects of a segment. The index is last, so that its presence shows
// that an earlier run has copied both.
func (c *copier) copySegment(ctx context.Context, from, to format.Partition, s format.Segment, resumed bool) error {
	if resumed {
		if _, err := format.LoadIndex(ctx, c.to, to, s); !format.IsDamage(err) {
			return err
		}
	}
	index, err := format.LoadIndex(ctx, c.from, from, s)
	if err != nil {
		return err
	}
	fromKey, toKey := from.Prefix()+s.Stem+format.LogSuffix, to.Prefix()+s.Stem+format.LogSuffix
	if c.sameStore {
		err = c.to.Copy(ctx, fromKey, toKey)
	} else {
		err = c.to.Put(ctx, toKey, format.NewSegmentReader(ctx, c.from, from, s, index), s.Size)
	}
	if err != nil {
		return fmt.Errorf("copy %s to %s: %w", fromKey, toKey, err)
	}
	return format.SaveIndex(ctx, c.to, to, s, index)
}

// saveManifest writes the first manifest of a restored partition whose segments have been copied.
//
// Its snapshot has no producers. The target may have given their IDs to other clients, whose
// records would then be rejected, or be dropped as duplicates.
func (p *Partition) saveManifest(ctx context.Context, s store.Store, to format.Partition, topic string) (metadata.Tier, error) {
	old := p.manifest.Successor(1, p.restoredEpoch())
	m := &format.Manifest{
		Topic: topic, Version: old.Version, LeaderEpoch: old.LeaderEpoch, Start: old.Start, End: old.End,
		LastEpoch: old.LastEpoch, Epochs: old.Epochs, Aborted: old.Aborted, Segments: old.Segments,
	}
	if len(p.open) > 0 {
		if err := abort(ctx, s, to, m, p.open); err != nil {
			return metadata.Tier{}, err
		}
	}
	m.Producers = commitlog.EmptySnapshot(m.End)
	if err := m.Save(ctx, s, to); err != nil {
		return metadata.Tier{}, err
	}
	return m.Tier(), nil
}

// abort appends a segment to m that has an abort marker for each producer's open transaction.
func abort(ctx context.Context, s store.Store, to format.Partition, m *format.Manifest, open []commitlog.SnapshotProducer) error {
	const chunkBytes = 1 << 20
	b := format.NewBuilder(m.End, m.End+int64(len(open)), m.LeaderEpoch, chunkBytes)
	var content []byte
	for i, producer := range open {
		// The timestamp is that of an existing record, so that lookups by time are unchanged.
		marker := record.Marker{Type: record.ControlAbort, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0)}
		batch, err := record.MarkerBatch(marker, producer.ID, producer.Epoch, producer.LastTimestamp)
		if err != nil {
			return err
		}
		batch.SetBaseOffset(m.End + int64(i))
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
	m.Epochs, m.LastEpoch = m.Epochs.With(b.Epochs...), m.LeaderEpoch
	return nil
}
