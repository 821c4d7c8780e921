package controller

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRejectedHeartbeatIsRepeatedAfterTheInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startCluster(t, 1).nodes[1]
		synctest.Wait()
		rejecting := newActive(t.Context(), n.Controller)
		close(rejecting.stopped)
		n.active.Store(rejecting)
		rejectNext := func() time.Time {
			<-rejecting.queue.wake
			rejecting.queue.take(1)[0].done(nil, 0, errRejectedDecision)
			return time.Now()
		}
		first := rejectNext()
		if got, want := rejectNext().Sub(first), n.cfg.HeartbeatInterval; got != want {
			t.Errorf("the next heartbeat followed after %v of virtual time, want %v", got, want)
		}
	})
}
