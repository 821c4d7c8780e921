package replica

import (
	"slices"
	"sync"
	"time"
)

// Idle partitions of a fetch session
//
// A fetch session (KIP-227) may hold many thousands of partitions, few of which have anything new.
// Its requests must not visit the idle ones. So the session has a Subscription for each partition
// and passes it to Fetch. Two terms describe what happens next:
//
//   - Fetch "parks" the subscription, which registers it with the partition, if repeating the fetch
//     would return the same empty result and would only update the leader's timestamps. The session
//     then skips the partition, unless the reader changes its request.
//   - The partition "marks" a parked subscription when the result may have changed. This queues it
//     in the session's Subscriber, and the session fetches the partition again.
//
// Invariants:
//
//  1. Fetch computes its result and parks the subscription in one critical section of p.mu. Every
//     change that could alter the result marks the parked subscriptions in the critical section
//     that makes the change (readers.wake, wakeAll, unparkAll). So no change can be missed between a
//     read and a wait.
//  2. A marked subscription stays queued in the Subscriber until the session takes it, whether or
//     not a request is waiting. Marking normally also unparks the subscription and wakes the
//     waiting request. It does neither if only the high watermark has moved and the reader can wait
//     for its next response to learn that.
//  3. A follower is parked only while it is in the committed ISR, is at the log's end, and its
//     recorded progress matches its fetch exactly. Each request of its session then counts as a
//     fetch at which it was caught up. The time of the last request is copied to its progress when
//     the subscription is unparked. That is early enough, because the lag of a follower at the
//     log's end is never examined. A follower outside the ISR is visited by every request, so that
//     it joins as soon as it may.
//
// Errors, throttled followers, redirected consumers and partitions with unread records are never
// parked. The lock order is p.mu, then Subscriber.mu.

// Subscriber tracks which partitions of one fetch session have changed, by queueing their marked
// subscriptions. Only one request at a time may call its methods and those of its subscriptions.
type Subscriber struct {
	// Waiter is woken when a partition unparks one of the subscriptions. The request may also pass
	// it to Partition.Watch.
	Waiter *Waiter

	mu sync.Mutex
	// marked holds the subscriptions whose partitions must be fetched again, each at most once.
	marked []*Subscription
	// fetchedAt is the time of the session's last request.
	fetchedAt time.Time
}

// NewSubscriber returns a Subscriber without subscriptions.
func NewSubscriber() *Subscriber { return &Subscriber{Waiter: NewWaiter()} }

// Fetched records the time of a request of the session. The request counts as a fetch of every
// parked subscription, so the caller must first cancel the subscriptions that the request changes
// or removes.
func (s *Subscriber) Fetched(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fetchedAt = now
}

// TakeMarked calls visit with the owner of each subscription whose partition has changed since the
// last call. visit must not call methods of a Partition.
func (s *Subscriber) TakeMarked(visit func(owner any)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sub := range s.marked {
		sub.marked = false
		visit(sub.owner)
	}
	clear(s.marked)
	s.marked = s.marked[:0]
}

// Subscribe returns a subscription for one partition of the session, which TakeMarked identifies
// by owner.
func (s *Subscriber) Subscribe(owner any) *Subscription {
	return &Subscription{subscriber: s, owner: owner}
}

// Subscription is one partition of a fetch session: see FetchRequest.Subscription.
type Subscription struct {
	subscriber *Subscriber
	owner      any
	// readers belongs to the partition at which the subscription was last parked, or nil. Only the
	// session uses this field.
	readers *readers

	// The following fields are guarded by readers.mu. All but parked are valid only while parked.

	// follower is nil for a consumer.
	follower *progress
	// offset is the fetch offset of the parked request, and highWatermark is the high watermark in
	// its result.
	offset, highWatermark int64
	// index is the subscription's index in the partition's list of parked subscriptions.
	index               int32
	isolation           Isolation
	notifyHighWatermark bool
	parked              bool

	// marked reports whether it is in subscriber.marked. It is guarded by subscriber.mu.
	marked bool
}

// Cancel unparks the subscription, if it is parked. It can be passed to Fetch again. A nil
// Subscription is ignored.
func (s *Subscription) Cancel() {
	if s != nil && s.readers != nil {
		s.readers.update(func() { s.readers.cancel(s) })
	}
}

// mark queues the subscription for the session's next call of TakeMarked.
func (s *Subscription) mark() {
	s.subscriber.mu.Lock()
	defer s.subscriber.mu.Unlock()
	if !s.marked {
		s.marked = true
		s.subscriber.marked = append(s.subscriber.marked, s)
	}
}

// creditFollower updates a parked follower's progress as if the session's last request had fetched
// this partition.
func (s *Subscription) creditFollower() {
	s.subscriber.mu.Lock()
	defer s.subscriber.mu.Unlock()
	s.follower.fetchedIdle(s.subscriber.fetchedAt)
	s.readers.audit.isr.fetchedIdle(s.follower.id, s.subscriber.fetchedAt)
}

// parkedSubscriptions holds the subscriptions that are parked at one partition. Followers and
// consumers have separate lists, so that a follower's fetch does not scan the consumers.
type parkedSubscriptions struct{ followers, consumers []*Subscription }

func (l *parkedSubscriptions) len() int { return len(l.followers) + len(l.consumers) }

func (l *parkedSubscriptions) listOf(s *Subscription) *[]*Subscription {
	if s.follower != nil {
		return &l.followers
	}
	return &l.consumers
}

// park parks the subscription of a successful fetch that has nothing to read, and reports whether
// it could. r.mu is held.
func (r *readers) park(req *FetchRequest) bool {
	var f *progress
	if req.fromFollower() {
		f = r.lead.follower(req.ReplicaID)
		if !slices.Contains(r.lead.isr.committed, f.id) || !f.reflects(req) ||
			req.Offset != r.log.EndOffset() || req.LogStartOffset < r.log.StartOffset() {
			return false
		}
	}
	s := req.Subscription
	s.readers, s.follower, s.parked = r, f, true
	s.offset, s.highWatermark = req.Offset, r.highWatermark
	s.isolation, s.notifyHighWatermark = req.Isolation, req.NotifyHighWatermark
	list := r.parked.listOf(s)
	s.index = int32(len(*list))
	*list = append(*list, s)
	return true
}

// cancel detaches a subscription on behalf of its session. r.mu is held.
func (r *readers) cancel(s *Subscription) {
	if s.parked {
		r.remove(s)
	}
	s.readers = nil
}

// remove takes a parked subscription out of its list by moving the last one to its place. r.mu is
// held.
func (r *readers) remove(s *Subscription) {
	list := r.parked.listOf(s)
	last := len(*list) - 1
	(*list)[s.index] = (*list)[last]
	(*list)[s.index].index = s.index
	(*list)[last] = nil
	*list = (*list)[:last]
	if s.follower != nil {
		s.creditFollower()
	}
	s.parked, s.follower = false, nil
}

// unpark makes the session visit the partition again, and wakes its request. r.mu is held.
func (r *readers) unpark(s *Subscription) {
	r.remove(s)
	s.mark()
	s.subscriber.Waiter.wake()
}

// unparkEach unparks the subscriptions of one of r's lists. r.mu is held.
func (r *readers) unparkEach(list []*Subscription) {
	for _, s := range slices.Backward(list) {
		r.unpark(s)
	}
}

// unparkAll makes every session visit the partition again. r.mu is held.
func (r *readers) unparkAll() {
	r.unparkEach(r.parked.followers)
	r.unparkEach(r.parked.consumers)
}

// unparkFollower unparks a follower's subscriptions before another fetch overwrites the follower's
// progress. That fetch comes from outside their sessions, for example late on an abandoned
// connection. r.mu is held.
func (r *readers) unparkFollower(f *progress) {
	for _, s := range slices.Backward(r.parked.followers) {
		if s.follower == f {
			r.unpark(s)
		}
	}
}

// markAdvanced notifies the subscriptions in list after the log's end or the high watermark has
// advanced. A subscription is unparked if it has records to read, or has asked for high watermark
// updates. If only the high watermark has moved, the others are marked but stay parked. r.mu is
// held.
func (r *readers) markAdvanced(list []*Subscription) {
	for _, s := range slices.Backward(list) {
		moved := s.highWatermark != r.highWatermark
		switch {
		case r.readableEnd(s.isolation) > s.offset, moved && s.notifyHighWatermark:
			r.unpark(s)
		case moved:
			s.mark()
		}
	}
}
