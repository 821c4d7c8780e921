package restore

import (
	"bytes"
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
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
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
	to store.Store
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

// copySegment puts a segment of p into the target's store.
func (c *copier) copySegment(ctx context.Context, p *Partition, to format.Partition, s format.Segment, existing map[string]int64) (err error) {
	part, isExcerpt := p.excerpts[s.Stem]
	if !isExcerpt {
		part.stem = s.Stem
		if part.index, err = retried(ctx, func() (*format.Index, error) { return format.LoadIndex(ctx, p.from, p.source, s) }); err != nil {
			return err
		}
	}
	fromKey := p.source.Prefix() + part.stem + format.LogSuffix
	err = saveSegment(ctx, c.to, to, s, part.index, existing, func(key string) error {
		if c.sameStore && !isExcerpt {
			return c.to.Copy(ctx, fromKey, key)
		}
		return store.Backoff(ctx, func() error { return c.to.Put(ctx, key, part.open(ctx, p.from, p.source), s.Size) })
	})
	if err != nil && part.markers == nil {
		return fmt.Errorf("copy %s: %w", fromKey, err)
	}
	return err
}

// saveSegment stores a segment's .log object with writeLog, and its index. It reads both back,
// because the source may be removed next. It keeps those of the existing objects that are intact.
func saveSegment(ctx context.Context, s store.Store, to format.Partition, segment format.Segment, index *format.Index, existing map[string]int64, writeLog func(key string) error) error {
	key := to.Prefix() + segment.Stem
	size, hasLog := existing[key+format.LogSuffix]
	err := writeVerified(ctx, hasLog && size == segment.Size, func() error { return writeLog(key + format.LogSuffix) }, func() (err error) {
		if len(index.Chunks) > 0 {
			_, err = format.VerifyChunks(ctx, s, to, segment, index.Chunks)
		}
		return err
	})
	if err != nil {
		return err
	}
	_, hasIndex := existing[key+format.IndexSuffix]
	return writeVerified(ctx, hasIndex, func() error { return format.SaveIndex(ctx, s, to, segment, index) }, func() error {
		_, err := format.LoadIndex(ctx, s, to, segment)
		return err
	})
}

// writeVerified writes an object, unless it exists and is intact, and verifies it.
func writeVerified(ctx context.Context, exists bool, write, verify func() error) error {
	return retry(ctx, func() error {
		if exists {
			if err := verify(); !format.IsDamage(err) {
				return err
			}
		}
		if err := write(); err != nil {
			return err
		}
		exists = true
		return verify()
	})
}

// open returns a reader that downloads and verifies the excerpt.
func (e excerpt) open(ctx context.Context, s store.Store, source format.Partition) io.Reader {
	if e.markers != nil {
		return bytes.NewReader(e.markers)
	}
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
		LastEpoch: old.LastEpoch, Epochs: old.Epochs, Aborted: old.Aborted, Segments: old.Segments, Restored: p.ranges(),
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
	_, err := format.Load(ctx, s, to, m.Name)
	return m.Tier(), err
}

// appendClosingSegment appends a segment to m that has an abort marker for each open transaction. If
// the last offsets are lost and no transaction is open, the last of them gets a marker that ends
// nothing. A consumer's position could otherwise not reach the end of the partition.
func (p *Partition) appendClosingSegment(ctx context.Context, s store.Store, to format.Partition, m *format.Manifest) (err error) {
	b := format.NewBuilder(m.End, p.End+int64(len(p.open)), m.LeaderEpoch, chunkBytes)
	var content []byte
	if len(p.open) == 0 {
		end := txnEnd{offset: p.End - 1}
		end.LastTimestamp = m.Segments[len(m.Segments)-1].MaxTimestamp
		if content, err = end.appendTo(b, nil, m.Epochs.At(end.offset)); err != nil {
			return err
		}
	}
	for i, producer := range p.open {
		end := txnEnd{SnapshotProducer: producer, offset: p.End + int64(i)}
		if content, err = end.appendTo(b, content, m.LeaderEpoch); err != nil {
			return err
		}
		m.Aborted = append(m.Aborted, format.AbortedTxn{ProducerID: producer.ID, FirstOffset: producer.TxnFirstOffset, LastOffset: end.offset})
	}
	if err := saveSegment(ctx, s, to, b.Segment, &b.Index, nil, func(key string) error { return store.PutBytes(ctx, s, key, content) }); err != nil {
		return err
	}
	m.ReplaceFrom(len(m.Segments), []format.Segment{b.Segment})
	m.Epochs, m.LastEpoch = m.Epochs.With(b.Epochs...), b.Epochs[len(b.Epochs)-1].Epoch
	return nil
}
