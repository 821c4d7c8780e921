package controller

import (
	"testing"
	"time"

	"odradek/broker/metadata"
)

func TestPausedControllerFencesNoNode(t *testing.T) {
	c := newCluster(t, 1)
	c.start(1, nil, func(cfg *Config) { cfg.SessionTimeout, cfg.HeartbeatInterval = time.Second, 50*time.Millisecond })
	c.waitAlive(time.Minute)
	a, alive := c.nodes[1].active.Load(), make(chan bool)
	a.post(func() {
		a.sessions.renew(a.c.Image(), time.Now())
		time.Sleep(a.sessions.timeout)
		a.processBatch(nil) // After a pause, the timer can fire before any heartbeat is read.
		alive <- a.c.Image().Alive(1)
	})
	if !<-alive {
		t.Error("the controller has fenced a node for the heartbeats that it did not read")
	}
}

func TestControllerThatIsAlwaysLateStillExpiresSessions(t *testing.T) {
	now := time.Unix(1e9, 0)
	s := newSessions(8*time.Second, metadata.NewImage(), now)
	s.touch(1, 1, 1, 1, nil, now)
	for _, want := range []time.Duration{2, 4, 6, 8} {
		now = now.Add(time.Minute)
		s.listen(now)
		if got := s.silence(s.nodes[1], now); got != want*time.Second {
			t.Errorf("got a silence of %v, want %v", got, want*time.Second)
		}
	}
}
