package backup

import (
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// A running leader deletes objects after it has replaced their manifest, a listing may be stale, and
// a download may be faulty. So a partition with problems is checked again after recheckPause, until
// the same problems appear twice in a row, or checksMax checks are done.
const (
	recheckPause = 200 * time.Millisecond
	checksMax    = 10
)

// An upload saves its manifest after its segments. Segments that no manifest lists are therefore a
// problem only if that is still so after uploadPolls pauses of uploadPause.
const (
	uploadPause = time.Second
	uploadPolls = 10
)

// VerifyPartition checks the objects of a partition. saved is its state in the newest backup, or
// zero. With records, it downloads all records, and otherwise those that a broker has marked as
// damaged. It returns an error only if the store fails.
func VerifyPartition(ctx context.Context, s store.Store, p format.Partition, saved Partition, records bool) (*Verification, error) {
	c := partitionCheck{store: s, partition: p, saved: saved, records: records, intact: map[string]segmentCounts{}}
	var before []string
	for attempt := 1; ; attempt++ {
		v, err := c.run(ctx)
		if err != nil {
			return nil, err
		}
		if len(v.Problems) == 0 {
			return v, c.checkUnlisted(ctx, v)
		}
		if slices.Equal(v.Problems, before) || attempt == checksMax {
			return v, nil
		}
		if before = v.Problems; !pause.For(ctx, recheckPause) {
			return nil, ctx.Err()
		}
	}
}

type partitionCheck struct {
	store     store.Store
	partition format.Partition
	saved     Partition
	records   bool
	// intact holds the segments that have passed, by stem, so that they are downloaded only once.
	intact map[string]segmentCounts
	// manifest is the name of the one that the last run has checked, or empty, and end its end offset.
	manifest string
	end      int64
	// unlisted is the number of segments from end on.
	unlisted int
}

type segmentCounts struct{ batches, records int64 }

func (c *partitionCheck) run(ctx context.Context) (*Verification, error) {
	v, prefix := &Verification{}, c.partition.Prefix()
	history, err := ListHistory(ctx, c.store, c.partition, math.MaxInt64)
	if err != nil {
		return nil, err
	} else if history.Warning != "" {
		v.problemf("%s", history.Warning)
	}
	sizes, m := history.Sizes, &format.Manifest{}
	if names := c.saved.Manifests(sizes, c.partition); len(names) > 0 {
		v.Partitions++
		if m, err = format.Load(ctx, c.store, c.partition, names[0]); format.IsDamage(err) {
			v.problemf("%v", err)
			return v, nil
		} else if err != nil {
			return nil, err
		}
	}
	if displacement, err := c.saved.Displacement(ctx, c.store, c.partition, sizes, m); err != nil {
		return nil, err
	} else if displacement != "" {
		v.problemf("%s", displacement)
	}
	end := max(m.Start, m.End, c.saved.Start)
	if end < c.saved.End {
		v.problemf("%s: the backup has offsets %d to %d, but no manifest has them; this is expected only if the topic was deleted, or tiering disabled, since the backup",
			prefix, end, c.saved.End-1)
	}
	c.manifest, c.end, c.unlisted = m.Name, end, c.saved.UnlistedSegments(sizes, c.partition, m.Name != "", end)
	if err := c.checkManifest(ctx, v, m, sizes); err != nil {
		return nil, err
	}
	for _, name := range m.Objects() {
		delete(sizes, prefix+name)
	}
	for key, size := range sizes {
		if _, isMark := format.ParseAbandoned(path.Base(key)); !isMark && !strings.HasSuffix(key, format.MarkSuffix) {
			v.Unreferenced, v.UnreferencedBytes = v.Unreferenced+1, v.UnreferencedBytes+size
		}
	}
	return v, nil
}

// checkUnlisted reports the segments that a plain restore would leave out, unless a leader is still
// saving manifests.
func (c *partitionCheck) checkUnlisted(ctx context.Context, v *Verification) error {
	for poll := 0; c.unlisted > 0; poll++ {
		if poll == uploadPolls {
			v.problemf("%s: no manifest lists its segments from offset %d on (%d), so a restore can leave them out unless it has --allow-missing; a manifest is lost, or an upload has not finished",
				c.partition.Prefix(), c.end, c.unlisted)
			break
		}
		if !pause.For(ctx, uploadPause) {
			return ctx.Err()
		}
		sizes, err := store.Sizes(ctx, c.store, c.partition.Prefix())
		if err != nil {
			return err
		}
		if names := c.saved.Manifests(sizes, c.partition); len(names) > 0 && names[0] != c.manifest {
			break
		}
		c.unlisted = c.saved.UnlistedSegments(sizes, c.partition, c.manifest != "", c.end)
	}
	return nil
}

// checkManifest checks what m refers to. format.Load has already excluded gaps and overlaps.
func (c *partitionCheck) checkManifest(ctx context.Context, v *Verification, m *format.Manifest, sizes map[string]int64) error {
	if len(m.Segments) == 0 {
		return nil
	}
	prefix := c.partition.Prefix()
	if offset, _, err := commitlog.DecodeSnapshot(m.Producers); err != nil {
		v.problemf("%s%s: %v", prefix, m.Name, err)
	} else if offset != m.End {
		v.problemf("%s%s: the producer snapshot is for offset %d, want %d", prefix, m.Name, offset, m.End)
	}
	marks := format.MarksAmong(sizes, c.partition)
	for _, s := range m.Segments {
		counts, passed := c.intact[s.Stem]
		key := prefix + s.Stem + format.LogSuffix
		var err error
		switch size, listed := sizes[key]; {
		case passed:
		case !listed:
			err = fmt.Errorf("%s: %w", key, store.ErrNotFound)
		case size != s.Size:
			err = fmt.Errorf("%s: %w: it has %d bytes, want %d", key, format.ErrCorrupt, size, s.Size)
		default:
			counts, err = c.checkSegment(ctx, m, s, c.records || marks[s.Stem+format.LogSuffix] != nil)
		}
		if format.IsDamage(err) {
			v.problemf("offsets %d to %d: %v", max(s.Base, m.Start), s.Next-1, err)
			continue
		} else if err != nil {
			return err
		}
		c.intact[s.Stem] = counts
		v.Segments, v.Bytes, v.Batches, v.Records = v.Segments+1, v.Bytes+s.Size, v.Batches+counts.batches, v.Records+counts.records
	}
	return nil
}

func (c *partitionCheck) checkSegment(ctx context.Context, m *format.Manifest, s format.Segment, records bool) (counts segmentCounts, err error) {
	index, err := format.LoadIndex(ctx, c.store, c.partition, s)
	if err != nil || !records {
		return counts, err
	}
	b := format.NewBuilder(s.Base, s.Next, 0, s.Size)
	for _, chunk := range index.Chunks {
		batches, err := format.LoadChunk(ctx, c.store, c.partition, s, chunk)
		if err != nil {
			return counts, err
		}
		for len(batches) > 0 && err == nil {
			var batch record.Batch
			if batch, batches, err = record.Split(batches); err == nil {
				err = addBatch(b, batch, m)
				counts.batches, counts.records = counts.batches+1, counts.records+int64(batch.NumRecords())
			}
		}
		if err == nil && b.Next != chunk.Next {
			err = fmt.Errorf("a chunk ends at offset %d, but the index has %d", b.Next, chunk.Next)
		}
		if err != nil {
			return counts, fmt.Errorf("%s%s%s: %w: at position %d: %v", c.partition.Prefix(), s.Stem, format.LogSuffix, format.ErrCorrupt, b.Segment.Size, err)
		}
	}
	return counts, nil
}

// addBatch verifies a batch, its place in the segment, and its leader epoch.
func addBatch(b *format.Builder, batch record.Batch, m *format.Manifest) error {
	if want := m.Epochs.At(batch.LastOffset()); batch.LastOffset() >= m.Start && batch.PartitionLeaderEpoch() != want {
		return fmt.Errorf("the batch at offset %d has leader epoch %d, but the manifest has %d", batch.BaseOffset(), batch.PartitionLeaderEpoch(), want)
	}
	return b.Add(batch)
}
