package replica

import (
	"context"
	"time"

	"odradek/broker/commitlog"
)

// A follower fetches all partitions of a leader in one request. If it is catching up in one of them,
// reading those old records from the disk would delay the others, whose producers wait for it. So the
// leader first reads them in the background, and returns them once they are in the page cache. The
// fetch then reads them as usual, but does not verify them again.

// prefetchesMax limits a node's concurrent prefetches, which compete with its writes for the disk.
const prefetchesMax = 8

// verifiedTimeMax is how long prefetched records count as verified. After that, they may have to be read
// from the disk again.
const verifiedTimeMax = time.Second

// readRange is the range of a fetch: up to maxBytes from offset.
type readRange struct {
	offset   int64
	maxBytes int
}

// prefetch is a background read for a follower.
type prefetch struct {
	readRange
	done context.Context
	// verified is the log in which it has found the records intact, at verifiedAt.
	verified   *commitlog.Log
	verifiedAt time.Time
}

// awaitsPrefetch reports whether a fetch must return no records yet, and starts the prefetch if
// necessary. Otherwise it limits req to what was prefetched. p.mu is held.
func (p *Partition) awaitsPrefetch(req *FetchRequest, result *FetchResult) bool {
	if !req.AllowPrefetch || req.Offset >= p.highWatermark {
		return false
	}
	if req.MaxBytes <= 0 && !req.AtLeastOne {
		return true // the response is full
	}
	last, exists := p.prefetches[req.ReplicaID]
	switch {
	case exists && last.done.Err() == nil:
		result.Prefetch = last.done
	case exists && last.offset == req.Offset:
		req.MaxBytes = min(req.MaxBytes, last.maxBytes)
		req.verified = last.verified == p.log && time.Since(last.verifiedAt) < verifiedTimeMax
		return false
	default:
		result.Prefetch = p.startPrefetch(req.ReplicaID, readRange{req.Offset, max(req.MaxBytes, 1)})
	}
	return true
}

func (p *Partition) startPrefetch(follower int32, r readRange) context.Context {
	done, finish := context.WithCancel(p.manager.ctx)
	if p.prefetches == nil {
		p.prefetches = map[int32]prefetch{}
	}
	p.prefetches[follower] = prefetch{readRange: r, done: done}
	log := p.log
	p.manager.prefetches.add(func() {
		defer finish()
		if done.Err() != nil || log.Verify(r.offset, r.maxBytes) != nil {
			return // The fetch repeats the verification, and handles its error.
		}
		slice, _ := log.Read(r.offset, commitlog.ReadLimits{MaxBytes: r.maxBytes, EndOffset: log.EndOffset(), AtLeastOne: true, SkipCheck: true})
		slice.Release()
		p.update(func() {
			if p.prefetches[follower].done == done {
				p.prefetches[follower] = prefetch{r, done, log, time.Now()}
			}
		})
	})
	return done
}
