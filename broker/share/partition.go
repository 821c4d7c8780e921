package share

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/sometimes"
	"odradek/broker/internal/deadletter"
	"odradek/broker/share/state"
)

// Partition is a share-partition on the leader of its partition, for one leader epoch.
//
// Its lock is held only briefly, and never across I/O. Only one fetch at a time reads the log
// (BeginRead, EndRead), because concurrent fetches would read the same records and only one could
// acquire them.
type Partition struct {
	manager     *Manager
	key         state.Key
	leaderEpoch int32
	// origin returns the start offset to use if none is stored.
	origin func() (int64, error)
	// inherited holds the delayed records of the retired share-partition that this one replaces.
	inherited []span

	mu       sync.Mutex
	status   status
	closeErr *kerr.Error // set once status is closed
	window   *Window
	// stateEpoch is the epoch of the stored state. The coordinator rejects writes with an older
	// one.
	stateEpoch int32
	reading    bool
	readOffset int64 // the offset being read, while reading is set
	// watchers holds the channels of the fetches that are waiting for records. blocked holds those
	// whose BeginRead failed because another fetch was reading.
	watchers map[chan struct{}]struct{}
	blocked  map[chan struct{}]struct{}
	timer    *time.Timer // fires when the first acquisition lock or delay expires
	wakeAt   time.Time   // when timer fires, or zero if it is not set

	// changes holds the state changes for the next write to the share coordinator, which starts
	// when the write in flight finishes. callbacks are called once these changes are stored.
	changes   []state.Batch
	callbacks []func(*kerr.Error)
	writing   bool
	// retiring means that the share-partition closes once all changes are written and no fetch is
	// active. A new fetch clears it.
	retiring bool
	// persisted is the start offset that was last written.
	persisted int64
	// lastWritten holds the changes of the last successful write.
	lastWritten []state.Batch

	// stopLetters is set while a goroutine writes dead letters, and stops it. letterFailure is the
	// result of its last attempt.
	stopLetters   context.CancelFunc
	letterFailure *deadletter.Failure
}

type status int8

const (
	loading status = iota
	ready
	closed
)

// load reads the stored state. It runs once, on its own goroutine.
func (p *Partition) load() {
	p.manager.waitWhileOffline(p.key)
	ctx, cancel := context.WithTimeout(p.manager.ctx, p.manager.cfg.Timeout)
	defer cancel()
	stored, err := p.manager.cfg.Persister.Read(ctx, p.key, p.leaderEpoch)
	persisted := stored.StartOffset
	if err == nil && persisted < 0 {
		stored.StartOffset, err = p.origin()
	}
	if err != nil {
		p.close(errorOf(err))
		return
	}
	p.mu.Lock()
	if p.status == loading {
		p.status, p.stateEpoch, p.persisted = ready, stored.StateEpoch, persisted
		p.window = NewWindow(stored.StartOffset, stored.Batches, p.manager.cfg.Limits(p.key.Group))
		p.window.restoreDelays(p.inherited)
		p.resume(time.Now())
		p.startLetters(stored.Batches)
		if persisted < 0 {
			// Kafka stores a new start offset only with the first acknowledgement. Until then, each load
			// chooses it again, and skips the records that have arrived since the last one.
			p.queueWrite(nil, nil)
		}
	}
	p.wake()
	p.mu.Unlock()
}

// reloadLimits applies the group's current settings. Existing locks keep their expiry.
func (p *Partition) reloadLimits() {
	defer p.closeIfRetired() // its last delay may have ended
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status == ready {
		p.window.limits = p.manager.cfg.Limits(p.key.Group)
		p.resume(time.Now())
		p.wake() // more records may be allowed in flight
	}
}

// errorOf maps a share coordinator error to the error that members get. If this node was fenced, by
// a later leader or because the share-partition was reinitialized, the result is
// NOT_LEADER_OR_FOLLOWER. The member then looks up the leader, which may be this node again. The same
// applies to INVALID_REQUEST, which means that the coordinator has no state, as after a topic's deletion.
func errorOf(err error) *kerr.Error {
	code, ok := err.(*kerr.Error)
	switch {
	case !ok:
		return kerr.CoordinatorNotAvailable
	case code == kerr.FencedLeaderEpoch, code == kerr.FencedStateEpoch, code == kerr.InvalidRequest:
		return kerr.NotLeaderForPartition
	}
	return code
}

// close discards the share-partition. The next fetch loads it again.
func (p *Partition) close(err *kerr.Error) {
	p.manager.remove(p)
	p.mu.Lock()
	callbacks := p.callbacks
	if p.status != closed {
		p.status, p.closeErr = closed, err
	}
	p.callbacks, p.changes = nil, nil
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.stopLetters != nil {
		p.stopLetters()
	}
	p.wake()
	p.mu.Unlock()
	for _, done := range callbacks {
		done(err)
	}
}

// retire closes the share-partition once all its changes are stored. It is called when no member of
// the group is left on this node. The in-memory state must not be kept, because
// AlterShareGroupOffsets may change the stored offsets before the next fetch.
func (p *Partition) retire() {
	p.mu.Lock()
	p.retiring = true
	p.mu.Unlock()
	p.closeIfRetired()
}

// isRetired reports whether a retiring share-partition has no active write or fetch. p.mu must be held.
func (p *Partition) isRetired() bool {
	return p.status != closed && p.retiring && !p.writing && len(p.watchers) == 0
}

// isWaiting reports whether a share-partition has dead letters to write or delayed records. p.mu must
// be held.
func (p *Partition) isWaiting() bool {
	return p.stopLetters != nil || p.status == ready && len(p.window.delays()) > 0
}

// closeIfRetired closes a retired share-partition, unless it is still waiting.
func (p *Partition) closeIfRetired() {
	p.mu.Lock()
	idle := p.isRetired() && !p.isWaiting()
	if idle {
		p.status, p.closeErr = closed, kerr.UnknownMemberID // set under the lock, so that no fetch can enter
	}
	p.mu.Unlock()
	if idle {
		p.close(kerr.UnknownMemberID)
	}
}

// watch registers ch to be signaled when records may be available. It returns false if the
// share-partition is closed.
func (p *Partition) watch(ch chan struct{}) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isRetired() && p.isWaiting() {
		// It was kept only for its dead letters or delays, and its offsets may have been altered since.
		p.status, p.closeErr = closed, kerr.UnknownMemberID
		if p.stopLetters != nil {
			p.stopLetters()
		}
	}
	if p.status == closed {
		return false
	}
	p.watchers[ch], p.retiring = struct{}{}, false
	return true
}

// Leave finishes a fetch that Manager.Enter started.
func (p *Partition) Leave(ch chan struct{}) {
	p.mu.Lock()
	delete(p.watchers, ch)
	delete(p.blocked, ch)
	p.checkIdle()
	p.mu.Unlock()
	p.closeIfRetired()
}

// wake signals all watchers. p.mu must be held.
func (p *Partition) wake() {
	for ch := range p.watchers {
		signal(ch)
	}
}

func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Next returns the offset at which a fetch would read now, without starting a read. ok is false if
// the fetch would have to wait.
func (p *Partition) Next() (offset int64, ok bool, err *kerr.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch p.status {
	case closed:
		return 0, false, p.closeErr
	case loading:
		return 0, false, nil
	}
	offset, ok = p.window.Next()
	return offset, ok, nil
}

// BeginRead returns the offset at which a fetch should read. ok is false if the fetch has to wait,
// because the state is still loading, another fetch is reading, or too many records are in flight.
// If ok is true, the caller must call EndRead.
func (p *Partition) BeginRead(ch chan struct{}) (offset int64, ok bool, err *kerr.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.status == closed:
		return 0, false, p.closeErr
	case p.reading:
		p.blocked[ch] = struct{}{}
		return 0, false, nil
	case p.status == loading:
		return 0, false, nil
	}
	if offset, ok = p.window.Next(); ok {
		p.reading, p.readOffset = true, offset
	}
	return offset, ok, nil
}

// EndRead finishes the read that BeginRead started, and acquires the available records of batches
// for member (see Window.Acquire). last is the last offset that the read covered. logStart is the
// log start offset, or -1 if the caller does not know it. retry is true if nothing was acquired
// because the records no longer exist, and the caller should read again from a new offset.
func (p *Partition) EndRead(member string, batches []Range, last int64, portion Portion, logStart int64) (acquisitions []Acquired, retry bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reading = false
	if p.status != ready {
		return nil, false
	}
	now := time.Now()
	p.window.TrimTo(logStart)
	portion.Records = min(portion.Records, p.window.capacity())
	read, batches := p.window.isolate(Range{p.readOffset, last}, batches)
	acquisitions = p.window.Acquire(member, read, batches, portion, now)
	p.window.checkIsolated(acquisitions)
	if p.closeIfViolated() {
		return nil, true // the retry gets the error
	}
	if next, ok := p.window.Next(); len(acquisitions) == 0 && ok {
		retry = next != p.readOffset
	}
	p.queueWrite(nil, nil)
	p.resetTimer(now)
	// Wake only the fetches that this read blocked. The other watchers have already found nothing
	// to read, and are notified when records arrive. Waking all watchers would include this fetch,
	// which would then loop without waiting.
	for ch := range p.blocked {
		signal(ch)
	}
	clear(p.blocked)
	return acquisitions, retry
}

// Acknowledge applies a member's acknowledgements. It calls done once they are stored, or with an
// error.
func (p *Partition) Acknowledge(member string, acks []Ack, done func(*kerr.Error)) {
	p.mu.Lock()
	if p.status != ready {
		err := p.closeErr
		p.mu.Unlock()
		if err == nil {
			err = kerr.InvalidRecordState // nothing has been acquired yet
		}
		done(err)
		return
	}
	before, hadNext := p.window.Next()
	changes, err := p.window.Acknowledge(member, acks, time.Now())
	if p.closeIfViolated() {
		err = p.closeErr
	}
	if err != nil {
		p.mu.Unlock()
		done(err)
		return
	}
	p.resume(time.Now()) // also for a renewed lock, which expires earlier if the lock duration was reduced
	done = p.expectStored(changes, done)
	pending := p.queueWrite(changes, done)
	if next, more := p.window.Next(); more && (!hadNext || next < before) {
		p.wake()
	}
	p.mu.Unlock()
	if !pending {
		done(nil)
	}
}

// Release releases all records that a member has acquired.
func (p *Partition) Release(member string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status == ready {
		p.queueWrite(p.window.Release(member), nil)
		p.resume(time.Now())
		p.wake()
	}
}

// TakeBack releases records that a member acquired but will never receive, because its connection
// has closed.
func (p *Partition) TakeBack(member string, acquisitions []Acquired) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status != ready {
		return
	}
	var changes []state.Batch
	for _, g := range acquisitions {
		changes = append(changes, p.window.TakeBack(member, g.Range)...)
	}
	p.queueWrite(changes, nil)
	p.wake()
}

// expire is the timer callback. It releases the records whose lock or delay has expired.
func (p *Partition) expire() {
	defer p.closeIfRetired()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status != ready {
		return
	}
	now := time.Now()
	p.wakeAt = time.Time{}
	if changes := p.window.Expire(now); len(changes) > 0 {
		sometimes.Reached(sometimes.ShareLockEnded)
		p.queueWrite(changes, nil)
		p.wake()
	}
	p.resume(now)
}

// resetTimer sets the timer to the first expiry of a lock or delay. p.mu must be held.
func (p *Partition) resetTimer(now time.Time) {
	first := p.window.Expires()
	if first.IsZero() {
		return
	}
	p.wakeAt = first
	wait := max(first.Sub(now), 0)
	if p.timer == nil {
		p.timer = time.AfterFunc(wait, p.expire)
		return
	}
	p.timer.Reset(wait)
}

// queueWrite queues changes for the share coordinator and reports whether a write is needed. If so,
// done, which may be nil, is called after the write. p.mu must be held.
func (p *Partition) queueWrite(changes []state.Batch, done func(*kerr.Error)) (pending bool) {
	if p.closeIfViolated() || len(changes) == 0 && p.window.Start() == p.persisted {
		return false
	}
	p.changes = append(p.changes, changes...)
	if done != nil {
		p.callbacks = append(p.callbacks, done)
	}
	if !p.writing {
		p.writing = p.manager.spawn(p.write)
	}
	p.startLetters(changes)
	return true
}

// write sends the queued changes to the share coordinator until none are left.
func (p *Partition) write() {
	for {
		p.mu.Lock()
		start := int64(-1)
		if p.status == ready {
			start = p.window.Start()
		}
		if p.status != ready || len(p.changes) == 0 && len(p.callbacks) == 0 && start == p.persisted {
			p.writing = false
			p.mu.Unlock()
			p.closeIfRetired()
			return
		}
		callbacks, givenUp := p.callbacks, p.window.givenUp
		p.window.givenUp = nil
		next := state.State{StateEpoch: p.stateEpoch, LeaderEpoch: p.leaderEpoch, StartOffset: start, DeliveryComplete: p.window.Complete(), Batches: p.changes}
		p.changes, p.callbacks = nil, nil
		p.mu.Unlock()
		ctx, cancel := context.WithTimeout(p.manager.ctx, p.manager.cfg.Timeout)
		err := p.manager.cfg.Persister.Write(ctx, p.key, next)
		cancel()
		var code *kerr.Error
		if err != nil {
			code = errorOf(err)
			p.close(code)
		} else {
			p.mu.Lock()
			p.persisted = start
			p.lastWritten = next.Batches
			p.mu.Unlock()
			p.manager.countGivenUp(p.key, givenUp)
		}
		for _, done := range callbacks {
			done(code)
		}
	}
}
