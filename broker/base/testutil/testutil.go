// Package testutil holds the helpers that the tests of many packages share. Only tests import it.
package testutil

import "time"

// TB is the part of testing.TB that the helpers use. The T of a rapid property implements it too.
type TB interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Must fails the test immediately if err is not nil.
func Must(t TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("unexpected error: %v", err)
	}
}

// Timeout is how long Eventually and Retry wait. It is generous, because it only has to stop a test
// that has already failed, and it must not fail a correct one on a busy machine.
const Timeout = time.Minute

const pollInterval = 10 * time.Millisecond

// Eventually polls condition until it returns true, and fails the test after Timeout. The argument
// what completes the failure message "timed out waiting for ...".
func Eventually(t TB, what string, condition func() bool) {
	t.Helper()
	EventuallyWithin(t, Timeout, what, condition)
}

// EventuallyWithin is like Eventually, with the given timeout.
func EventuallyWithin(t TB, timeout time.Duration, what string, condition func() bool) {
	t.Helper()
	if !poll(timeout, condition) {
		t.Fatalf("timed out after %v waiting for %s", timeout, what)
	}
}

// Retry calls attempt until it returns nil, and fails the test with the last error after Timeout.
// Prefer it to Eventually where the failure should show the last state that was observed.
func Retry(t TB, what string, attempt func() error) {
	t.Helper()
	RetryWithin(t, Timeout, what, attempt)
}

// RetryWithin is like Retry, with the given timeout.
func RetryWithin(t TB, timeout time.Duration, what string, attempt func() error) {
	t.Helper()
	var err error
	if !poll(timeout, func() bool { err = attempt(); return err == nil }) {
		t.Fatalf("timed out after %v waiting for %s: %v", timeout, what, err)
	}
}

// poll reports whether condition became true before the timeout. It checks the condition once more
// after the deadline, so that a stall of the whole process does not count as a failure.
func poll(timeout time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(timeout); ; time.Sleep(pollInterval) {
		expired := time.Now().After(deadline)
		if condition() {
			return true
		}
		if expired {
			return false
		}
	}
}
