package tier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

const (
	// confirmTime is the time after which a confirmation starts no further segment, so that its first
	// result is still recent. It is also the shortest time for which the result is valid.
	confirmTime = time.Second
	// confirmAgeMax is how long a verified segment waits for later ones, which a rate limit or a slow
	// store may delay.
	confirmAgeMax = 3 * confirmTime
	// confirmRequestBytes is the size from which chunks are verified in a further request.
	confirmRequestBytes = 16 << 20
)

// errTierChanged means that the records to confirm were deleted meanwhile.
var errTierChanged = errors.New("the manifest no longer has the records")

// Confirmer reads tiered records back from the store, so that a replica may delete its copy of
// them. A listing would not do: it may be stale, and does not show a damaged object. Its methods
// never block, and may be called with the replica's lock held.
type Confirmer struct {
	node      *Node
	partition format.Partition
	leader    *Leader // nil on a follower
	ctx       context.Context
	cancel    context.CancelFunc
	notify    func()
	local     *LocalCopy // from which a follower puts objects back, or nil
	// marked is the object that an attempt has marked last, at markedAt. Only attempts use them.
	marked   string
	markedAt time.Time

	mu      sync.Mutex
	running bool
	last    confirmation
	// busySince is when the first of the attempts started that have followed each other since.
	busySince time.Time
}

// confirmation is the outcome of one attempt.
type confirmation struct {
	// The offsets in [from, to) were intact. If err is set, the attempt then failed.
	from, to int64
	err      error
	// damage is set if err is about a segment.
	damage *damage
	// version is that of the Tier, and at is when the attempt ended.
	version int64
	at      time.Time
	// manifest is kept for the next attempt if this one has left records to confirm.
	manifest *format.Manifest
}

// Confirmer returns the Confirmer of a follower. It calls notify when Confirm may return more than
// before. The caller stops it when the role ends.
func (n *Node) Confirmer(p format.Partition, notify func()) *Confirmer {
	c := &Confirmer{node: n, partition: p, notify: notify}
	c.ctx, c.cancel = context.WithCancel(n.ctx)
	return c
}

// Confirmer is like Node.Confirmer, but the leader repairs the damage that the result finds.
func (l *Leader) Confirmer(notify func()) *Confirmer {
	c := l.node.Confirmer(l.partition, notify)
	c.leader = l
	return c
}

// PutBackFrom makes a follower's confirmer put lost objects back. Call it before Confirm.
func (c *Confirmer) PutBackFrom(local *LocalCopy) { c.local = local }

// ReportTo passes the damage that the confirmer has found last to a new leader.
func (c *Confirmer) ReportTo(l *Leader) {
	c.mu.Lock()
	d := c.last.damage
	c.mu.Unlock()
	if d != nil {
		l.noteDamage(*d)
	}
}

// Stop cancels the confirmer's work. It does not wait for it.
func (c *Confirmer) Stop() { c.cancel() }

// Confirm returns the offset in [from, to] up to which the records starting at from were recently
// intact in the store. If there are none, it starts to confirm them. from is at least t.Start.
func (c *Confirmer) Confirm(t metadata.Tier, from, to int64) int64 {
	if to = min(to, t.End); from >= to {
		return from
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last, interval := c.last, c.node.cfg.TaskInterval
	age := time.Since(last.at)
	confirmed := from
	if last.from <= from && from < last.to && age < max(interval, confirmTime) {
		confirmed = min(to, last.to)
	}
	// A leader also waits after its repair, or a store that damages every object would keep it busy.
	backsOff := last.err != nil && age < interval && (last.version == t.Version || c.leader != nil && last.damage != nil)
	if confirmed < to && !c.running && !backsOff {
		if last.manifest == nil || age >= max(interval, confirmTime) {
			c.busySince = time.Now()
		}
		c.running = c.node.spawn(func() { c.run(t, confirmed, to, last) })
	}
	return confirmed
}

// HasConfirmed reports whether the last attempt has found any records intact.
func (c *Confirmer) HasConfirmed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.from < c.last.to
}

// Failure returns why the records at an offset could not be confirmed, or nil. It is a *Loss if the
// store lacks them. Objects of an earlier Tier than t may have been replaced, and don't count.
func (c *Confirmer) Failure(t metadata.Tier, offset int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch last := c.last; {
	case last.err == nil || last.version != t.Version:
		if delay := time.Since(c.busySince); c.running && aging.ConfirmDelayMax.ReachedBy(delay) && c.node.confirmRate.isExhausted() {
			return fmt.Errorf("remote.log.manager.copy.max.bytes.per.second has delayed reading them back for %v", delay.Round(time.Second))
		}
		return nil
	case !c.running && time.Since(last.at) > 2*c.node.cfg.TaskInterval+confirmTime:
		return nil // the replica has not tried again, so it no longer wants to delete them
	case last.damage != nil && offset < last.damage.segment.Next:
		return &Loss{Start: max(last.damage.segment.Base, t.Start), End: last.damage.segment.Next, Cause: last.err}
	case last.damage != nil:
		return nil
	case format.IsDamage(last.err):
		return &Loss{offset, t.End, last.err, true}
	default:
		return last.err
	}
}

func (c *Confirmer) run(t metadata.Tier, from, to int64, previous confirmation) {
	result := confirmation{from: from, to: from, version: t.Version}
	if result.err = c.node.confirmers.acquire(c.ctx); result.err == nil {
		result.err = c.verify(t, to, previous, &result)
		c.node.confirmers.release()
	}
	if c.ctx.Err() != nil {
		return
	}
	result.at = time.Now()
	c.mu.Lock()
	c.running, c.last = false, result
	c.mu.Unlock()
	if c.leader != nil && result.damage != nil {
		c.leader.markDamage(c.ctx, *result.damage)
	}
	c.notify()
	if result.err != nil && pause.For(c.ctx, c.node.cfg.TaskInterval) {
		c.notify()
	}
}

// verify advances result.to towards to.
func (c *Confirmer) verify(t metadata.Tier, to int64, previous confirmation, result *confirmation) error {
	m, err := c.verifiedManifest(t, result.from, to, previous.manifest)
	if err != nil {
		c.mark(t.Manifest, err)
		return err
	}
	ctx, started := c.ctx, time.Now()
	for i, s := range m.Segments[m.SegmentAt(result.from):] {
		if s.Base >= to {
			break
		}
		if i > 0 && time.Since(started) >= confirmTime {
			result.manifest = m
			break
		}
		if i == 1 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, confirmAgeMax)
			defer cancel()
		}
		d := c.verifySegment(ctx, m, s, result.to, previous.damage)
		if d.err != nil && i > 0 && ctx.Err() != nil { // the next attempt starts with this segment
			result.manifest = m
			break
		}
		if format.IsDamage(d.err) {
			result.damage = &d
			c.mark(s.Stem+format.LogSuffix, d.err)
			// Later objects need not wait for this one. The next attempt repeats a failed listing.
			_ = c.node.putBackListed(ctx, c.partition, m, s.Next, c.local)
		}
		if d.err != nil {
			return d.err
		}
		result.to = s.Next
	}
	if result.to == result.from {
		return errTierChanged
	}
	return nil
}

// verifySegment verifies a segment of m from an offset on, and puts it back if it can. known is the
// damage that the previous attempt has found, or nil.
func (c *Confirmer) verifySegment(ctx context.Context, m *format.Manifest, s format.Segment, from int64, known *damage) (d damage) {
	if known != nil && known.segment.Stem == s.Stem {
		d = *known
		d.err = d.recheck(ctx, c.node, c.partition) // this spares the download of the other chunks
	}
	if d.err == nil {
		d = c.node.verifySegment(ctx, c.partition, s, from)
	}
	if format.IsDamage(d.err) && c.node.putBack(ctx, c.partition, m, s, c.local) {
		d = c.node.verifySegment(ctx, c.partition, s, from)
	}
	return d
}

// verifiedManifest returns the manifest that t names or a later one, and verifies that the store has
// its part for the offsets in [from, to). cached is an earlier result, or nil.
func (c *Confirmer) verifiedManifest(t metadata.Tier, from, to int64, cached *format.Manifest) (m *format.Manifest, err error) {
	switch {
	case c.leader != nil:
		if m, err = c.leader.awaitManifest(c.ctx, t); err != nil {
			return nil, err
		}
		err = m.VerifyDocuments(c.ctx, c.node.store, c.partition, from, to)
		if c.leader.noteManifestDamage(m, err); format.IsDamage(err) {
			c.leader.Wake()
		}
		return m, err
	case cached != nil && cached.Name == t.Manifest:
		return cached, cached.VerifyDocuments(c.ctx, c.node.store, c.partition, from, from+1)
	}
	return c.node.loadManifest(c.ctx, c.partition, t)
}

// verifySegment downloads a segment's index, and its chunks from an offset on. The result's err is
// nil if they are intact.
func (n *Node) verifySegment(ctx context.Context, p format.Partition, s format.Segment, from int64) damage {
	x, err := format.LoadIndex(ctx, n.store, p, s)
	if err != nil {
		return damage{segment: s, err: err}
	}
	return n.verifyChunks(ctx, p, s, x.Chunks[x.ChunkAt(from):])
}

// verifyChunks downloads consecutive chunks of a segment. The result's err is nil if they are intact.
func (n *Node) verifyChunks(ctx context.Context, p format.Partition, s format.Segment, chunks []format.Chunk) damage {
	for len(chunks) > 0 {
		count, bytes := 0, int64(0)
		for ; count < len(chunks) && bytes < confirmRequestBytes; count++ {
			bytes += chunks[count].Size
		}
		if err := n.confirmRate.wait(ctx, bytes); err != nil {
			return damage{segment: s, err: err}
		}
		if intact, err := format.VerifyChunks(ctx, n.store, p, s, chunks[:count]); err != nil {
			return damage{segment: s, chunk: &chunks[intact], err: err}
		}
		chunks = chunks[count:]
	}
	return damage{}
}
