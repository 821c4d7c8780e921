// Package fair provides a semaphore of which one user can hold only a share.
package fair

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Everyone is a user name to which no share applies. It is for requests whose users can't be told
// apart.
const Everyone = ""

// Semaphore is a weighted semaphore with a per-user limit (the share). A request first waits for
// capacity within its user's share, and only then for the total, so one user's backlog does not
// delay other users.
type Semaphore struct {
	total          *semaphore.Weighted
	size, userSize int64

	mu    sync.Mutex
	users map[string]*userShare // only users with requests in progress
}

type userShare struct {
	share    *semaphore.Weighted
	requests int // waiting or admitted
}

// NewSemaphore returns a Semaphore of total units, of which one user can hold share.
func NewSemaphore(total, share int64) *Semaphore {
	return &Semaphore{total: semaphore.NewWeighted(total), size: total, userSize: share, users: map[string]*userShare{}}
}

// Acquire waits until amount units are available to a user, and returns a function that releases
// them. It fails if ctx is done first. amount must not exceed the share.
func (s *Semaphore) Acquire(ctx context.Context, user string, amount int64) (release func(), ok bool) {
	return s.acquire(user, amount, func(from *semaphore.Weighted) bool { return from.Acquire(ctx, amount) == nil })
}

// TryAcquire is like Acquire, but fails instead of waiting.
func (s *Semaphore) TryAcquire(user string, amount int64) (release func(), ok bool) {
	return s.acquire(user, amount, func(from *semaphore.Weighted) bool { return from.TryAcquire(amount) })
}

func (s *Semaphore) acquire(name string, amount int64, acquireFrom func(*semaphore.Weighted) bool) (release func(), ok bool) {
	user := s.count(name, 1)
	if !acquireFrom(user.share) {
		s.count(name, -1)
		return nil, false
	}
	releaseShare := func() {
		user.share.Release(amount)
		s.count(name, -1)
	}
	if !acquireFrom(s.total) {
		releaseShare()
		return nil, false
	}
	return func() {
		s.total.Release(amount)
		releaseShare()
	}, true
}

// count adds delta to the number of a user's requests in progress, and returns the user's entry.
// The entry is created on demand, and deleted when the number reaches zero.
func (s *Semaphore) count(name string, delta int) *userShare {
	s.mu.Lock()
	defer s.mu.Unlock()
	user := s.users[name]
	if user == nil {
		size := s.userSize
		if name == Everyone {
			size = s.size
		}
		user = &userShare{share: semaphore.NewWeighted(size)}
		s.users[name] = user
	}
	if user.requests += delta; user.requests == 0 {
		delete(s.users, name)
	}
	return user
}
