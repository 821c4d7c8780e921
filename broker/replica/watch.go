package replica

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
	partition *Partition
	waiter    *Waiter
	isolation Isolation
	offset    int64
	// at is the index in partition.watches, or -1 once the watch has fired or was cancelled.
	at int
}

// Watch wakes w once when a record at or after offset becomes readable at the given isolation, or
// immediately if one already is. It also wakes w when the partition's role or state changes,
// because a new Fetch may then have a different result.
func (p *Partition) Watch(w *Waiter, isolation Isolation, offset int64) *Watch {
	p.mu.Lock()
	defer p.mu.Unlock()
	watch := &Watch{partition: p, waiter: w, isolation: isolation, offset: offset, at: -1}
	if p.log == nil || p.readableEnd(isolation) > offset {
		w.wake()
		return watch
	}
	watch.at = len(p.watches)
	p.watches = append(p.watches, watch)
	return watch
}

// Unwatch cancels the watch, and reports whether it had already fired or been cancelled.
func (w *Watch) Unwatch() (fired bool) {
	w.partition.mu.Lock()
	defer w.partition.mu.Unlock()
	if w.at < 0 {
		return true
	}
	w.partition.dropWatch(w)
	return false
}

// Fired reports whether the watch has fired or was cancelled.
func (w *Watch) Fired() bool {
	w.partition.mu.Lock()
	defer w.partition.mu.Unlock()
	return w.at < 0
}

// dropWatch removes a watch from the list by moving the last one to its index. p.mu is held.
func (p *Partition) dropWatch(w *Watch) {
	last := len(p.watches) - 1
	p.watches[w.at] = p.watches[last]
	p.watches[w.at].at = w.at
	p.watches[last] = nil
	p.watches = p.watches[:last]
	w.at = -1
}

// wakeReaders wakes the readers that now have something to read. p.mu is held.
func (p *Partition) wakeReaders() {
	for i := len(p.watches) - 1; i >= 0; i-- {
		if w := p.watches[i]; p.readableEnd(w.isolation) > w.offset {
			p.dropWatch(w)
			w.waiter.wake()
		}
	}
	p.markAdvanced(p.parked.followers)
	p.markAdvanced(p.parked.consumers)
}

// wakeAll wakes every reader, because the result of a Fetch may have changed. p.mu is held.
func (p *Partition) wakeAll() {
	for _, w := range p.watches {
		w.at = -1
		w.waiter.wake()
	}
	clear(p.watches)
	p.watches = p.watches[:0]
	p.unparkAll()
}
