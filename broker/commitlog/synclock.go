package commitlog

import "sync"

// syncLock is a mutex whose waiters can give up when a condition becomes true. This is how one
// fsync serves all callers that wait for it (group commit).
type syncLock struct {
	guard  sync.Mutex
	freed  sync.Cond // uses guard; L is set on first use
	locked bool
}

// lockUnless acquires the lock and returns true, or returns false as soon as done is true. done is
// called with guard held, initially and after each unlock.
func (t *syncLock) lockUnless(done func() bool) bool {
	t.guard.Lock()
	defer t.guard.Unlock()
	t.freed.L = &t.guard
	for !done() {
		if !t.locked {
			t.locked = true
			return true
		}
		t.freed.Wait()
	}
	return false
}

func (t *syncLock) lock() { t.lockUnless(func() bool { return false }) }

func (t *syncLock) unlock() {
	t.guard.Lock()
	defer t.guard.Unlock()
	t.locked = false
	t.freed.Broadcast()
}

func (t *syncLock) tryLock() bool { return t.lockUnless(func() bool { return t.locked }) }

// lockAttemptsMax keeps continuous appends and fsyncs from starving lockForMaintenance.
const lockAttemptsMax = 16

// lockForMaintenance acquires writer and syncLock. It avoids holding writer while it waits for an
// fsync, because appends would wait too.
func (l *Log) lockForMaintenance() {
	for range lockAttemptsMax {
		l.writer.Lock()
		if l.syncer.tryLock() {
			return
		}
		l.writer.Unlock()
		l.syncer.lock()
		if l.writer.TryLock() {
			return
		}
		l.syncer.unlock()
	}
	l.writer.Lock()
	l.syncer.lock()
}
