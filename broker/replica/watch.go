package replica

import (
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/replica/internal/lifecycle"
)

// Isolation determines how far a reader may read.
type Isolation int8

// The isolation levels, from the most to the least restrictive.
const (
	// Committed reads up to the last stable offset (read_committed).
	Committed Isolation = iota
	// HighWatermark reads up to the high watermark (read_uncommitted).
	HighWatermark
	// LogEnd reads the whole log. Followers use it.
	LogEnd
	// Debugging reads the whole log of any replica, not only the leader's. Only ListOffset accepts it.
	Debugging
)

// Waiter is a reader that waits for any of the partitions that it watches.
type Waiter struct {
	// C is signalled when there may be something to read. Multiple wake-ups are coalesced into one.
	C chan struct{}
}

// NewWaiter returns a Waiter without partitions.
func NewWaiter() *Waiter { return &Waiter{C: make(chan struct{}, 1)} }

func (w *Waiter) wake() {
	select {
	case w.C <- struct{}{}:
	default:
	}
}

// Watch registers a Waiter with a partition. It fires only once.
type Watch struct {
	readers   *readers
	waiter    *Waiter
	isolation Isolation
	offset    int64
	// at is the index in readers.watches, or -1 once the watch has fired or was cancelled.
	at int
}

// readers holds the fetches that wait for a partition to change.
type readers struct {
	*replicaState
	watches []*Watch
	parked  parkedSubscriptions
}

// Watch wakes w once when a record at or after offset becomes readable at the given isolation, or
// immediately if one already is. It also wakes w when the partition's role or state changes,
// because a new Fetch may then have a different result.
func (p *Partition) Watch(w *Waiter, isolation Isolation, offset int64) *Watch {
	watch := &Watch{readers: &p.readers, waiter: w, isolation: isolation, offset: offset, at: -1}
	p.update(func() { p.readers.addWatch(watch) })
	return watch
}

func (r *readers) addWatch(w *Watch) {
	if r.log == nil || r.readableEnd(w.isolation) > w.offset {
		w.waiter.wake()
		return
	}
	w.at, r.watches = len(r.watches), append(r.watches, w)
}

// Unwatch cancels the watch, and reports whether it had already fired or been cancelled.
func (w *Watch) Unwatch() (fired bool) {
	w.readers.update(func() {
		if fired = w.at < 0; !fired {
			w.readers.dropWatch(w)
		}
	})
	return fired
}

// Fired reports whether the watch has fired or was cancelled.
func (w *Watch) Fired() bool {
	w.readers.mu.Lock()
	defer w.readers.mu.Unlock()
	return w.at < 0
}

// dropWatch removes a watch from the list by moving the last one to its index. r.mu is held.
func (r *readers) dropWatch(w *Watch) {
	last := len(r.watches) - 1
	r.watches[w.at] = r.watches[last]
	r.watches[w.at].at = w.at
	r.watches[last] = nil
	r.watches = r.watches[:last]
	w.at = -1
}

// wake wakes the readers that now have something to read. r.mu is held.
func (r *readers) wake() {
	for i := len(r.watches) - 1; i >= 0; i-- {
		if w := r.watches[i]; r.readableEnd(w.isolation) > w.offset {
			r.dropWatch(w)
			w.waiter.wake()
		}
	}
	r.markAdvanced(r.parked.followers)
	r.markAdvanced(r.parked.consumers)
}

// wakeAll wakes every reader, because the result of a Fetch may have changed. r.mu is held.
func (r *readers) wakeAll() {
	for _, w := range r.watches {
		w.at = -1
		w.waiter.wake()
	}
	clear(r.watches)
	r.watches = r.watches[:0]
	r.unparkAll()
}

// verify checks that the waiting readers were woken after any change that may alter their
// fetch result.
func (r *readers) verify(before, now *snapshot) error {
	if before.state != lifecycle.Online {
		return nil
	}
	parked := r.parked.len()
	all := !now.sameRole(before) || r.lead != nil && now.start > before.start
	sessions := all || now.registration != before.registration || now.log != before.log || now.start > before.start ||
		now.end < before.end || now.partitionEpoch != before.partitionEpoch
	if all && len(r.watches) > 0 || sessions && parked > 0 {
		return invariant.Violated("replica/change-wakes-readers", "%s: %d watches and %d subscriptions remain; leader epoch %d after %d, log from %d to %d after %d to %d",
			r, len(r.watches), parked, now.leaderEpoch, before.leaderEpoch, now.start, now.end, before.start, before.end)
	}
	return nil
}

// scan checks that the last stable offset has not decreased, and that no waiting reader has
// records available.
func (r *readers) scan(now *snapshot) error {
	a := &r.audit
	readable := [...]int64{Committed: r.log.LastStableOffset(now.highWatermark), HighWatermark: now.highWatermark, LogEnd: now.end}
	// A transaction may start before the log does.
	stable := max(readable[Committed], now.start)
	if a.damaged.Load() {
		readable[Committed] = -1 // a repair changes it first, and then wakes the readers
	} else if stable < a.lastStable || stable > now.highWatermark {
		return invariant.Violated("replica/last-stable-offset-monotonic", "%s: last stable offset %d after %d, high watermark %d", r, stable, a.lastStable, now.highWatermark)
	}
	a.lastStable = stable
	for i, w := range r.watches {
		if w.at != i || w.readers != r {
			return invariant.Violated("replica/readers-are-indexed", "%s: watch %d has index %d", r, i, w.at)
		}
		// A reopened log is exempt until the replica assumes a role, which wakes the readers.
		if readable[w.isolation] > w.offset && r.leaderEpoch >= 0 {
			return invariant.Violated("replica/reader-waits-for-records", "%s: a watch at isolation %d waits for offset %d, but can read up to %d", r, w.isolation, w.offset, readable[w.isolation])
		}
	}
	for _, list := range [...]*[]*Subscription{&r.parked.followers, &r.parked.consumers} {
		for i, s := range *list {
			if !s.parked || int(s.index) != i || s.readers != r || (s.follower != nil) != (list == &r.parked.followers) {
				return invariant.Violated("replica/readers-are-indexed", "%s: subscription %d has index %d; parked %t, of a follower %t", r, i, s.index, s.parked, s.follower != nil)
			}
			if readable[s.isolation] > s.offset || s.notifyHighWatermark && s.highWatermark != now.highWatermark {
				return invariant.Violated("replica/reader-waits-for-records", "%s: a subscription at isolation %d is parked at offset %d and high watermark %d, but can read up to %d of %d",
					r, s.isolation, s.offset, s.highWatermark, readable[s.isolation], now.highWatermark)
			}
			if f := s.follower; f != nil && (r.lead == nil || r.lead.follower(f.id) != f || !slices.Contains(r.lead.isr.committed, f.id) ||
				f.logEndOffset != now.end || f.logStartOffset < now.start) {
				return invariant.Violated("replica/parked-follower-is-in-sync", "%s: follower %d is parked with a log from %d to %d; the leader's is from %d to %d",
					r, f.id, f.logStartOffset, f.logEndOffset, now.start, now.end)
			}
		}
	}
	return nil
}
