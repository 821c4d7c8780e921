package controller

import (
	"testing"
	"testing/synctest"
)

// Raft may send leadership notifications while the active controller is still stopping and lead
// doesn't process them. Blocking Raft there would deadlock.
func TestLeadershipNotificationsNeverBlockRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Controller{notify: make(chan bool), leadership: newLeadership(), raftDown: make(chan struct{})}
		go c.watchLeadership()
		first, _ := c.leadership.latest()
		for _, leader := range []bool{true, false, true, false, true} {
			select {
			case c.notify <- leader:
			case <-t.Context().Done():
				t.Fatal("sending a leadership notification blocked")
			}
			synctest.Wait()
		}
		if first.Err() == nil {
			t.Error("the context of an outdated notification was not canceled")
		}
		if ctx, leader := c.leadership.latest(); !leader || ctx.Err() != nil {
			t.Errorf("latest notification: leader = %v, context error = %v; want true, nil", leader, ctx.Err())
		}
		close(c.raftDown)
	})
}

// A notification may arrive after lead has woken up, and before it reads the latest one.
func TestLeadershipNotificationIsProcessedOnce(t *testing.T) {
	l := newLeadership()
	l.update(false)
	<-l.changed
	l.update(true)
	if ctx, leader := l.latest(); !leader || ctx.Err() != nil || len(l.changed) > 0 {
		t.Errorf("leader = %v, context error = %v, pending notifications = %d; want true, nil, 0", leader, ctx.Err(), len(l.changed))
	}
}
