package undo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// chunkBytes is how much is read and written at a time, within chunkTimeout.
	chunkBytes   = 1 << 20
	chunkTimeout = time.Minute
)

// copier appends the committed records of a topic to another one.
type copier struct {
	client *kgo.Client
	source *merger
	to     string
	keys   *keyPlacer
	rules  *targetRules
	// acknowledged holds, for each partition of the source, the offset before which the target has its records.
	acknowledged []int64
	// chunk holds the records that are written next, and size their bytes.
	chunk []*kgo.Record
	size  int64
}

// inspect shows all records to c.keys, and counts those that remain to be copied. It fails if the target
// would reject one.
func (c *copier) inspect(ctx context.Context, all *merger) (count int64, err error) {
	for {
		r, err := all.next(ctx)
		if r == nil {
			return count, err
		}
		if c.keys.observe(r); r.Offset < c.acknowledged[r.Partition] {
			continue
		}
		if problem, setting := c.rules.check(r, time.Now()); problem != "" {
			return 0, fmt.Errorf("the record at offset %d of partition %d is %s; first run: odradek config alter --topic %s --add-config %s",
				r.Offset, r.Partition, problem, c.to, setting)
		}
		count++
	}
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

// write appends c.chunk. After an error, the chunk keeps the records from the first one that has failed.
func (c *copier) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	copies := make([]*kgo.Record, len(c.chunk))
	for i, r := range c.chunk {
		copies[i] = &kgo.Record{Topic: c.to, Partition: c.keys.place(r), Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
		if c.rules.needsKeys && r.Key == nil {
			copies[i].Key = []byte{}
		}
	}
	results := c.client.ProduceSync(ctx, copies...)
	failed := map[*kgo.Record]bool{}
	for _, result := range results {
		if result.Err != nil {
			failed[result.Record] = true
		}
	}
	for _, each := range copies {
		if failed[each] {
			break
		}
		r := c.chunk[0]
		c.acknowledged[r.Partition], c.chunk, c.size = r.Offset+1, c.chunk[1:], c.size-batchBytes(r)
	}
	return results.FirstErr()
}
