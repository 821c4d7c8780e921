// Package invariant reports violations of the broker's internal invariants.
//
// An assertion is an ordinary condition, so it costs nothing more while it holds:
//
//	if highWatermark > end {
//		return invariant.Violated("replica/high-watermark-in-log", "high watermark %d, log end %d", highWatermark, end)
//	}
//
// A violation is a bug in the broker. Assertions never validate requests, responses or file
// contents, which can be wrong in a correct broker. The caller must stop using the affected state:
// the partition or the coordinator goes offline, and the rest of the node keeps running.
//
// Assertions that take constant time are always on. Those that scan a collection, read a log or
// recompute derived state run only if [Expensive] returns true, which it does in simulations and in
// the broker's tests (package strict). That is a run-time switch, so simulations run the same code
// as production.
//
// That switch, the violation handler and the violation counts are global to the process.
//
// An assertion that cannot read the data that it needs, or finds that data damaged, is skipped.
package invariant

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// Violation is the error for an invariant that does not hold.
type Violation struct {
	// Name identifies the invariant, as COMPONENT/PROPERTY.
	Name string
	// Detail has the values that violate it.
	Detail string
}

func (v *Violation) Error() string { return "invariant " + v.Name + " is violated: " + v.Detail }

// IsViolation reports whether err is or wraps a [Violation].
func IsViolation(err error) bool {
	_, ok := errors.AsType[*Violation](err)
	return ok
}

var (
	expensive atomic.Bool

	mu      sync.Mutex
	handler func(*Violation)
	counts  = map[string]int64{}
)

// Violated counts a violation, passes it to the handler, and returns it as an error.
func Violated(name, format string, args ...any) error {
	v := &Violation{Name: name, Detail: fmt.Sprintf(format, args...)}
	component, _, _ := strings.Cut(name, "/")
	mu.Lock()
	counts[component]++
	handle := handler
	mu.Unlock()
	if handle != nil {
		handle(v)
	}
	return v
}

// Counts returns the number of violations since the process started, by component.
func Counts() map[string]int64 {
	mu.Lock()
	defer mu.Unlock()
	return maps.Clone(counts)
}

// SetHandler sets the function that is called for each violation. It runs in the goroutine that
// found the violation, which may hold any lock.
func SetHandler(handle func(*Violation)) {
	mu.Lock()
	defer mu.Unlock()
	handler = handle
}

// Expensive reports whether the assertions that take more than constant time are enabled.
func Expensive() bool { return expensive.Load() }

// SetExpensive enables or disables the assertions that take more than constant time.
func SetExpensive(enabled bool) { expensive.Store(enabled) }
