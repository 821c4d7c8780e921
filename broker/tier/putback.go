package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// Any replica can put a lost or corrupt .log object back, because that needs no commit: it stores the
// same bytes under the same key. The leader notices that as it does if an operator has done it.
//
// An object may also be missing because a newer manifest has dropped it. Manifests are deleted before
// their segments, so a replica puts an object back only if its manifest still exists. If both are
// deleted during the upload, the object is garbage, which the leader's next sweep deletes.

// errCopyDiffers means that a replica's batches are not those of an object, as after compaction.
var errCopyDiffers = errors.New("the local batches are not those of the object")

// LocalCopy is a replica's copy of a partition's records. It is not safe for concurrent use. A nil
// *LocalCopy has no records.
type LocalCopy struct {
	// Bounds returns the offsets of the records, and EachBatch is as commitlog.Log.EachBatch.
	Bounds    func() (start, end int64)
	EachBatch func(from int64, visit func(record.Batch) bool) error

	// unfit has the stems of the segments that the copy is known to differ from.
	unfit []string
}

func (c *LocalCopy) mayHave(s format.Segment) bool {
	if c == nil {
		return false
	}
	start, end := c.Bounds()
	return start <= s.Base && s.Next <= end && !slices.Contains(c.unfit, s.Stem)
}

// eachOf visits the batches of a segment's offsets, until visit fails.
func (c *LocalCopy) eachOf(s format.Segment, visit func(record.Batch) error) (err error) {
	readErr := c.EachBatch(s.Base, func(batch record.Batch) bool {
		if batch.BaseOffset() < s.Next {
			err = visit(batch)
		}
		return err == nil && batch.NextOffset() < s.Next
	})
	return cmp.Or(err, readErr)
}

// writeChunks writes a segment's batches to out, each chunk only if it matches its checksum.
func (c *LocalCopy) writeChunks(s format.Segment, chunks []format.Chunk, out io.Writer) error {
	var content []byte
	err := c.eachOf(s, func(batch record.Batch) error {
		switch content = append(content, batch...); {
		case len(chunks) > 0 && int64(len(content)) < chunks[0].Size:
			return nil
		case len(chunks) == 0 || !chunks[0].Matches(content):
			return errCopyDiffers
		}
		_, err := out.Write(content)
		content, chunks = content[:0], chunks[1:]
		return err
	})
	if err == nil && len(chunks) > 0 {
		return errCopyDiffers
	}
	return err
}

// deriveChunks returns the chunks of a segment of m whose index is lost. Without checksums, only a
// record at every offset, with the manifest's epochs and size, shows that the batches are the same.
func (c *LocalCopy) deriveChunks(m *format.Manifest, s format.Segment, chunkBytes int64) ([]format.Chunk, error) {
	b := format.NewBuilder(s.Base, s.Next, 0, chunkBytes)
	err := c.eachOf(s, func(batch record.Batch) error {
		complete := batch.BaseOffset() <= b.Next && int64(batch.NumRecords()) == batch.NextOffset()-batch.BaseOffset()
		inEpoch := batch.LastOffset() < m.Start || batch.PartitionLeaderEpoch() == m.Epochs.At(batch.LastOffset())
		if !complete || !inEpoch || b.Add(batch) != nil {
			return errCopyDiffers
		}
		return nil
	})
	if err == nil && (b.Next != s.Next || b.Segment.Size != s.Size || b.Segment.MaxTimestamp != s.MaxTimestamp) {
		err = errCopyDiffers
	}
	return b.Index.Chunks, err
}

// PutBack stores those .log objects of t again that a listing shows to be lost or marked, as far as
// local has their batches. It downloads no other records.
func (n *Node) PutBack(ctx context.Context, p format.Partition, t metadata.Tier, local *LocalCopy) error {
	m, err := n.loadManifest(ctx, p, t)
	if err != nil {
		return err
	}
	return n.putBackListed(ctx, p, m, t.Start, local)
}

// SweepInterval returns how often a partition's objects are compared with its manifest.
func (n *Node) SweepInterval() time.Duration { return n.cfg.SweepInterval }

// putBackListed is PutBack for the segments of m from an offset on.
func (n *Node) putBackListed(ctx context.Context, p format.Partition, m *format.Manifest, from int64, local *LocalCopy) error {
	segments := m.Segments[m.SegmentAt(from):]
	if !slices.ContainsFunc(segments, local.mayHave) {
		return nil
	}
	stored, err := n.list(ctx, p)
	if err != nil {
		return err
	}
	for _, s := range segments {
		size, listed := stored.sizes[stored.prefix+s.Stem+format.LogSuffix]
		if !listed || size != s.Size || stored.isMarked(s) {
			n.putBack(ctx, p, m, s, local)
		}
	}
	return nil
}

// putBack stores the .log object of m's segment s again if it is damaged and local has its batches.
// It reports whether it did. After a failure, the damage stays reported.
func (n *Node) putBack(ctx context.Context, p format.Partition, m *format.Manifest, s format.Segment, local *LocalCopy) (stored bool) {
	if !local.mayHave(s) || n.uploaders.acquire(ctx) != nil {
		return false
	}
	defer n.uploaders.release()
	key := p.Prefix() + s.Stem + format.LogSuffix
	stored, err := n.storeAgain(ctx, p, m, s, local)
	if errors.Is(err, errCopyDiffers) {
		local.unfit = append(local.unfit, s.Stem)
	}
	if stored {
		n.cfg.Logger.Warn("put an object back that the object store had lost", "key", key, "from", s.Base, "to", s.Next)
	} else if err != nil && ctx.Err() == nil {
		n.cfg.Logger.Warn("putting a lost object back failed", "key", key, "error", err)
	}
	return stored
}

func (n *Node) storeAgain(ctx context.Context, p format.Partition, m *format.Manifest, s format.Segment, local *LocalCopy) (stored bool, err error) {
	var chunks []format.Chunk
	index, err := format.LoadIndex(ctx, n.store, p, s)
	if err == nil {
		chunks, err = index.Chunks, local.writeChunks(s, index.Chunks, io.Discard)
	} else if format.IsDamage(err) { // the leader rebuilds the index from the object
		chunks, err = local.deriveChunks(m, s, int64(n.cfg.ChunkBytes))
	}
	if err != nil || len(chunks) == 0 {
		return false, err
	}
	if d := n.verifyChunks(ctx, p, s, chunks); !format.IsDamage(d.err) {
		return false, d.err
	}
	if err := n.copyRate.wait(ctx, s.Size); err != nil {
		return false, err
	}
	if err := m.VerifyDocuments(ctx, n.store, p, s.Base, s.Next); err != nil {
		return false, fmt.Errorf("the object may have been deleted with its manifest: %w", err)
	}
	body, out := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		out.CloseWithError(local.writeChunks(s, chunks, out))
	}()
	err = n.store.Put(ctx, p.Prefix()+s.Stem+format.LogSuffix, &pacedBody{ctx: ctx, body: body, limiter: n.copyRate}, s.Size)
	_ = body.Close() // this ends the writer, and never fails
	<-written
	return err == nil, err
}
