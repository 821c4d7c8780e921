package broker

import (
	"runtime"
	"testing"
	"weak"
)

// Closed brokers that survive a collection raise the heap size at which the next one starts. The
// heap of a process that starts many brokers can then grow exponentially.
func TestClosedBrokerIsFreedByOneCollection(t *testing.T) {
	var closed weak.Pointer[Broker]
	onSite(t, []int{1}, func(s *site) {
		m := s.add(1, "broker,controller")
		s.up(m)
		s.create("t", 1)
		closed = weak.Make(m.broker)
	})
	runtime.GC()
	if closed.Value() != nil {
		t.Error("the closed broker is still reachable after a garbage collection")
	}
}
