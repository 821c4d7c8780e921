package controller

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"
)

// leadership holds Raft's latest leadership notification until Controller.lead can act on it.
//
// Raft blocks, and completes no requests, until its notification is received. lead can't receive
// the notifications itself, because it sometimes waits for an active controller to stop, and that
// controller may be waiting for Raft. The three would deadlock.
type leadership struct {
	mu     sync.Mutex
	leader bool
	// ctx is canceled when the next leadership notification arrives.
	ctx    context.Context
	cancel context.CancelFunc
	// changed has an element if there is a notification that Controller.lead has not processed yet.
	changed chan struct{}
}

func newLeadership() *leadership {
	l := &leadership{changed: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// update stores a notification and cancels the context of the previous one. It never blocks.
func (l *leadership) update(leader bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cancel()
	l.leader = leader
	l.ctx, l.cancel = context.WithCancel(context.Background())
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// latest returns the latest notification, and marks it as processed. Otherwise lead would take it
// for a newer one, and wait forever for an active controller whose context is not canceled.
func (l *leadership) latest() (ctx context.Context, leader bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.changed:
	default:
	}
	return l.ctx, l.leader
}

// watchLeadership receives Raft's leadership notifications until Raft has shut down.
func (c *Controller) watchLeadership() {
	for {
		select {
		case leader := <-c.notify:
			c.leadership.update(leader)
		case <-c.raftDown:
			return
		}
	}
}

// lead starts and stops the active controller as this node gains and loses Raft's leadership. A new
// active controller starts only after the previous one has stopped.
func (c *Controller) lead() {
	defer close(c.leadDone)
	stopped := make(chan struct{})
	close(stopped)
	for {
		select {
		case <-c.leadership.changed:
			c.active.Store(nil)
			<-stopped // the notification has canceled its context
			c.raft.ResetReplication()
			ctx, leader := c.leadership.latest()
			if !leader {
				continue
			}
			a, done := newActive(ctx, c), make(chan struct{})
			stopped = done
			c.active.Store(a)
			// Wake local requests that saw the leader change before the active controller existed.
			c.leaderChanged.Send()
			go func() {
				defer close(done)
				a.run()
			}()
		case <-c.closing:
			c.active.Store(nil)
			c.leadership.update(false)
			<-stopped
			return
		}
	}
}

// transferLeadership hands the quorum's leadership over to one of some voters, and logs a failure.
func (c *Controller) transferLeadership(voters ...raft.Server) {
	if err := c.raft.HandOver(voters...); err != nil {
		c.cfg.Logger.Info("handing over leadership of the metadata quorum failed", "error", err)
	}
}
