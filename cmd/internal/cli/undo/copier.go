package undo

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// chunkBytes is how much is read and written at a time, within chunkTimeout.
	chunkBytes   = 1 << 20
	chunkTimeout = time.Minute
)

// copier appends the committed records of a topic to another one, each once. It proceeds in chunks,
// which depend only on the offsets at which they start. If a chunk's write is interrupted, the next
// attempt finds out from the target which of its records remain.
type copier struct {
	*undoer
	source *merger
	to     string
	keys   *keyPlacer
	target *targetRules
	// acknowledged holds, for each partition of the source, the offset at which the chunk starts. ends
	// holds the target's end offsets before the chunk.
	acknowledged, ends []int64
	// chunk holds the records that are written next, and size their bytes.
	chunk []*kgo.Record
	size  int64
	// attempted is set if the target may have a part of the chunk. unwritten holds the rest.
	attempted bool
	unwritten []*kgo.Record
}

// fill completes c.chunk, which stays empty at the end of the source.
func (c *copier) fill(ctx context.Context) error {
	for c.size < chunkBytes {
		r, err := c.source.next(ctx)
		if r == nil {
			return err
		}
		c.chunk, c.size = append(c.chunk, r), c.size+batchBytes(r)
	}
	return nil
}

// prepare sets c.ends and c.unwritten for the next write.
func (c *copier) prepare(ctx context.Context) error {
	if err := c.fill(ctx); err != nil {
		return err
	}
	if c.attempted {
		_, err := c.readTail(ctx)
		return err
	}
	_, ends, err := c.bounds(ctx, c.to)
	if err != nil {
		return err
	}
	c.ends, c.unwritten = make([]int64, len(ends)), slices.Clone(c.chunk)
	for index := range c.ends {
		c.ends[index] = ends[int32(index)].Offset
	}
	return nil
}

// write appends c.unwritten, and then moves on to the next chunk.
func (c *copier) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	copies := make([]*kgo.Record, len(c.unwritten))
	for i, r := range c.unwritten {
		copies[i] = &kgo.Record{Topic: c.to, Partition: c.keys.place(r), Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
		if c.target.Compacted && r.Key == nil {
			copies[i].Key = []byte{}
		}
	}
	c.attempted = true
	if err := c.client.ProduceSync(ctx, copies...).FirstErr(); err != nil {
		return err
	}
	for _, r := range c.chunk {
		c.acknowledged[r.Partition] = r.Offset + 1
	}
	c.chunk, c.size, c.attempted = nil, 0, false
	return nil
}
