package testutil

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a TB that keeps the failure message.
type recorder struct{ failure string }

func (*recorder) Helper() {}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestHelpersFailOnlyWhenTheyShould(t *testing.T) {
	errDown := errors.New("node is down")
	never := func() bool { return false }
	for name, c := range map[string]struct {
		run  func(TB)
		want string
	}{
		"Must without an error": {func(t TB) { Must(t, nil) }, ""},
		"Must with an error":    {func(t TB) { Must(t, errDown) }, "unexpected error: node is down"},
		"condition becomes true": {func(t TB) {
			calls := 0
			Eventually(t, "a leader", func() bool { calls++; return calls == 3 })
		}, ""},
		"condition stays false": {
			func(t TB) { EventuallyWithin(t, time.Second, "a leader", never) },
			"timed out after 1s waiting for a leader",
		},
		"attempt succeeds": {func(t TB) { Retry(t, "a leader", func() error { return nil }) }, ""},
		"attempt keeps failing": {
			func(t TB) { Retry(t, "a leader", func() error { return errDown }) },
			"timed out after 1m0s waiting for a leader: node is down",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var r recorder
			if c.run(&r); r.failure != c.want {
				t.Errorf("%s: failure = %q, want %q", name, r.failure, c.want)
			}
		})
	}
}
