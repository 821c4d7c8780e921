package undo

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the tail of an append's target: the records after the last point at which its contents
// were known. They come from an interrupted append, or from producers that were not held.

// keySetMax limits the memory of a keySet. A full one counts as having every key.
const keySetMax = 4 << 20

var hashSeed = maphash.MakeSeed()

// keySet holds the hashes of keys that are not empty.
type keySet map[uint64]bool

func (s keySet) add(key []byte) {
	if len(key) > 0 && len(s) < keySetMax {
		s[maphash.Bytes(hashSeed, key)] = true
	}
}

func (s keySet) contains(key []byte) bool {
	return len(key) > 0 && (len(s) == keySetMax || s[maphash.Bytes(hashSeed, key)])
}

// findLaterKeys returns the keys that producers have written to the target since its restore, or since
// the last append. It also lets c continue an interrupted chunk.
func (a *appender) findLaterKeys(ctx context.Context, c *copier, all []*keptTopic) (_ keySet, err error) {
	if c.ends, c.attempted = a.claim.Ends, a.claim.Ends != nil; c.attempted {
		err = c.fill(ctx)
	} else {
		c.ends, err = a.endsBeforeSource(ctx, all)
	}
	if err != nil {
		return nil, err
	}
	return c.readTail(ctx)
}

// endsBeforeSource returns the target's end offsets at its restore, or after the append of an older source.
func (a *appender) endsBeforeSource(ctx context.Context, all []*keptTopic) ([]int64, error) {
	name, ends := a.source.DisplacedFrom, make([]int64, a.target.Partitions)
	var req kadm.OffsetForLeaderEpochRequest
	for index, epoch := range a.target.LastEpochs {
		req.Add(name, int32(index), epoch)
	}
	if len(req) > 0 {
		found, err := kadm.NewClient(a.client).OffsetForLeaderEpoch(ctx, req)
		for index, partition := range found[name] {
			ends[index], err = partition.EndOffset, cmp.Or(err, partition.Err)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, t := range all {
		if t.Appended && t.Claim != nil && t.Claim.TargetID == a.claim.TargetID && t.displacedMs() <= a.source.displacedMs() {
			for index := range min(len(ends), len(t.Claim.Ends)) {
				ends[index] = max(ends[index], t.Claim.Ends[index])
			}
		}
	}
	return ends, nil
}

// readTail reads the target from c.ends on. It sets c.unwritten to the records of the chunk that are not
// there, and returns the keys of the records that are not from the chunk.
func (c *copier) readTail(ctx context.Context) (others keySet, err error) {
	starts, ends, err := c.bounds(ctx, c.to)
	if err != nil {
		return nil, err
	}
	unwritten := map[uint64][]*kgo.Record{}
	for _, r := range c.chunk {
		hash := c.target.fingerprint(r)
		unwritten[hash] = append(unwritten[hash], r)
	}
	others, written := keySet{}, map[*kgo.Record]bool{}
	for index := range int32(len(ends)) {
		r := reader{client: c.client, topic: c.to, index: index, next: starts[index].Offset, end: ends[index].Offset, fetchBytes: chunkBytes, uncommitted: true}
		if int(index) < len(c.ends) {
			r.next = max(r.next, c.ends[index])
		}
		for r.next < r.end {
			if err := r.advance(ctx); err != nil {
				return nil, err
			}
			for _, record := range r.records {
				if hash := c.target.fingerprint(record); len(unwritten[hash]) > 0 {
					written[unwritten[hash][0]], unwritten[hash] = true, unwritten[hash][1:]
				} else {
					others.add(record.Key)
				}
			}
		}
	}
	c.unwritten = slices.DeleteFunc(slices.Clone(c.chunk), func(r *kgo.Record) bool { return written[r] })
	return others, nil
}

// fingerprint hashes what a record shares with its copy.
func (t *targetRules) fingerprint(r *kgo.Record) uint64 { return fingerprint(r, !t.LogAppendTime) }

func fingerprint(r *kgo.Record, withTimestamp bool) uint64 {
	var hash maphash.Hash
	hash.SetSeed(hashSeed)
	fmt.Fprintf(&hash, "%d %d %s%s", len(r.Key), len(r.Value), r.Key, r.Value)
	for _, h := range r.Headers {
		fmt.Fprintf(&hash, "%d %d %s%s", len(h.Key), len(h.Value), h.Key, h.Value)
	}
	if withTimestamp {
		fmt.Fprint(&hash, r.Timestamp.UnixMilli())
	}
	return hash.Sum64()
}
