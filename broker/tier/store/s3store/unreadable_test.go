package s3store

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
)

// headerOnly sends a response's header, but not its body.
type headerOnly struct{ http.ResponseWriter }

func (headerOnly) Write(p []byte) (int, error) { return len(p), nil }

func TestOnlyAnObjectThatStaysUnreadableIsCorrupt(t *testing.T) {
	for name, c := range map[string]struct {
		truncates     bool
		failures      int32
		outage, wants bool
	}{
		"every download ends early": {truncates: true, failures: 100, wants: true},
		"two downloads end early":   {truncates: true, failures: 2},
		"its content has no quorum": {failures: 100, wants: true},
		"the server has no quorum":  {failures: 100, outage: true},
	} {
		t.Run(name, func(t *testing.T) {
			var left atomic.Int32
			working := s3test.Handler(t)
			s := newStore(t, "", withKeys(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method != http.MethodGet && !c.outage || left.Add(-1) < 0:
					working.ServeHTTP(w, r)
				case c.truncates:
					working.ServeHTTP(headerOnly{w}, r)
				default:
					respondError(http.StatusServiceUnavailable, "SlowDownRead").ServeHTTP(w, r)
				}
			})).URL))
			testutil.Must(t, store.PutBytes(t.Context(), s, "key", []byte("content")))
			left.Store(c.failures)
			if _, err := store.GetBytes(t.Context(), s, "key", 100); err == nil || errors.Is(err, store.ErrCorrupt) != c.wants {
				t.Errorf("got the error %v, want a failure, and ErrCorrupt to be %t", err, c.wants)
			}
		})
	}
}
