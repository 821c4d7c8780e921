package tier

import (
	"bytes"
	"fmt"
	"io"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// dropDeleted stores a copy of m's damaged segment i without the batches before m.Start. That repairs
// it if only deleted records are damaged, even if they share a chunk and its checksum with live ones.
func (l *Leader) dropDeleted(m *format.Manifest, i int) (copied format.Segment, err error) {
	n, s := l.node, m.Segments[i]
	if err := n.uploaders.acquire(l.ctx); err != nil {
		return copied, err
	}
	defer n.uploaders.release()
	index, err := format.LoadIndex(l.ctx, n.store, l.partition, s)
	if err != nil {
		return copied, err
	}
	b := format.NewBuilder(m.Start, s.Next, l.epoch, s.Size)
	var head []byte
	rest := index.Chunks[index.ChunkAt(m.Start):]
	if len(rest) > 0 {
		first, key := rest[0], l.partition.Prefix()+s.Stem+format.LogSuffix
		if d := n.verifyChunks(l.ctx, l.partition, s, rest[1:]); d.err != nil {
			return copied, d.err
		}
		content := make([]byte, first.Size)
		if err := store.GetRange(l.ctx, n.store, key, first.Position, content); err != nil {
			return copied, err
		}
		if head, rest = liveBatches(content, first, m), rest[1:]; head == nil {
			return copied, fmt.Errorf("%s: %w: the damage is not limited to deleted records", key, format.ErrCorrupt)
		}
		if err := b.AddAll(bytes.NewReader(head), int64(len(head)), func(record.Batch) {}); err != nil {
			return copied, err
		}
	}
	copied, b.Index.Aborted = b.Segment, index.Aborted
	copied.CreatedMs = s.CreatedMs
	for _, c := range rest {
		c.Position = copied.Size
		b.Index.Chunks = append(b.Index.Chunks, c)
		copied.Size, copied.MaxTimestamp = copied.Size+c.Size, max(copied.MaxTimestamp, c.MaxTimestamp)
	}
	if err := n.copyRate.wait(l.ctx, copied.Size); err != nil {
		return copied, err
	}
	body := io.MultiReader(bytes.NewReader(head), format.NewSegmentReader(l.ctx, n.store, l.partition, s, &format.Index{Chunks: rest}))
	err = l.saveReplacement(copied, &b.Index, func(key string) error {
		return n.store.Put(l.ctx, key, &pacedBody{ctx: l.ctx, body: body, limiter: n.copyRate}, copied.Size)
	})
	if err == nil {
		n.cfg.Logger.Warn("dropped damaged records that were already deleted", "partition", l.String(), "from", s.Base, "to", m.Start)
	}
	return copied, err
}

// liveBatches returns the end of a chunk's content from the batch with the offset m.Start on, or nil
// if that is damaged. A damaged length can hide where that batch starts, so every position is tried.
func liveBatches(content []byte, c format.Chunk, m *format.Manifest) []byte {
	if c.Matches(content) {
		for {
			batch, rest, err := record.Split(content)
			if err != nil {
				return nil
			} else if batch.NextOffset() > m.Start {
				return content
			}
			content = rest
		}
	}
	for ; len(content) >= record.HeaderSize; content = content[1:] {
		b := record.Batch(content)
		if b.Magic() == record.Magic && 0 <= b.BaseOffset() && b.BaseOffset() <= m.Start && m.Start < b.NextOffset() && isIntactRun(content, c.Next, m.Epochs) {
			return content
		}
	}
	return nil
}

// isIntactRun reports whether content consists of intact batches that end at the offset next. A batch's
// CRC omits its offset and its epoch, so they must have no gaps, and the given epochs.
func isIntactRun(content []byte, next int64, epochs format.Epochs) bool {
	offset := record.Batch(content).BaseOffset()
	for len(content) > 0 {
		batch, rest, err := record.Split(content)
		if err != nil || batch.BaseOffset() != offset || batch.PartitionLeaderEpoch() != epochs.At(batch.LastOffset()) || batch.Verify() != nil {
			return false
		}
		content, offset = rest, batch.NextOffset()
	}
	return offset == next
}
