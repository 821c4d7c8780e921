// Package broadcast wakes all goroutines that wait for something to change.
package broadcast

import "sync"

// Signal can be sent any number of times. The zero value is ready for use.
type Signal struct {
	mu sync.Mutex
	ch chan struct{} // nil while there are no waiters
}

// Next returns a channel that the next Send closes. Call it before reading the watched state, so
// that no change is missed.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

// Send wakes all waiters.
func (s *Signal) Send() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}
