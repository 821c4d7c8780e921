// Package strict enables all assertions in the tests that import it, and turns a violation into a
// panic, unless a test expects it.
package strict

import (
	"sync"
	"testing"

	"odradek/broker/base/invariant"
)

var (
	mu sync.Mutex
	// expected has an entry for each invariant that a running test violates deliberately. The value
	// reports whether it has been violated.
	expected = map[string]bool{}
)

func init() {
	invariant.SetExpensive(true)
	invariant.SetHandler(func(v *invariant.Violation) {
		mu.Lock()
		defer mu.Unlock()
		if _, ok := expected[v.Name]; !ok {
			panic(v)
		}
		expected[v.Name] = true
	})
}

// Expect allows violations of the named invariant until the test ends, and fails the test if there
// was none. Tests that expect the same invariant must not run in parallel.
func Expect(t testing.TB, name string) {
	mu.Lock()
	defer mu.Unlock()
	expected[name] = false
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		if !expected[name] {
			t.Errorf("invariant %s was not violated, want a violation", name)
		}
		delete(expected, name)
	})
}

// Disable turns the expensive assertions off until the test or benchmark ends, so that it can
// measure the cost in production. It must not run in parallel with other tests.
func Disable(t testing.TB) {
	invariant.SetExpensive(false)
	t.Cleanup(func() { invariant.SetExpensive(true) })
}
