package controller

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"
)

// blockingLog, once armed, holds up the goroutine that logs a certain text, until resume is closed.
type blockingLog struct {
	text   string
	armed  atomic.Bool
	resume chan struct{}
}

func (l *blockingLog) Write(line []byte) (int, error) {
	if l.armed.Load() && bytes.Contains(line, []byte(l.text)) {
		<-l.resume
	}
	return len(line), nil
}

// After a pause of the process, a heartbeat can be processed before Raft notices that its lease has
// expired. Here Raft's main loop is held up just before it steps down.
func TestControllerWithoutMajorityExtendsNoSession(t *testing.T) {
	log := &blockingLog{text: "failed to contact quorum", resume: make(chan struct{})}
	c := newCluster(t, 1, 2, 3)
	defer close(log.resume)
	for _, id := range []int32{1, 2, 3} {
		c.start(id, nil, func(cfg *Config) {
			cfg.SessionTimeout, cfg.HeartbeatInterval = time.Hour, 20*time.Millisecond
			cfg.QuorumFetchTimeout, cfg.QuorumElectionTimeout = 2*time.Second, time.Second
			cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		})
	}
	c.waitAlive(time.Minute)
	leader := c.nodes[c.leader()]
	log.armed.Store(true)
	for _, n := range c.nodes {
		if n != leader {
			n.raft.Shutdown()
		}
	}
	c.wait(30*time.Second, func() string {
		if time.Since(leader.UpToDate()) < time.Second {
			return "the leader still accepts its own heartbeats"
		}
		return ""
	})
}
