package controller

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// logBuffer is a log that can be read while it is being written.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// with returns the lines that contain text.
func (l *logBuffer) with(text string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}

func TestNodeLogsWhyItIsNotReady(t *testing.T) {
	for _, test := range []struct {
		name  string
		start func(c *cluster, logging func(*Config))
		words []string
	}{
		{"one of three voters", func(c *cluster, logging func(*Config)) {
			c.start(1, nil, logging)
		}, []string{"1 of 3 voters can be reached", "controller.quorum.voters", "node 2 at node2:9093", "node 3 at node3:9093", "connection refused"}},
		{"a peer that never responds", func(c *cluster, logging func(*Config)) {
			c.net.Hang(address(3), true)
			c.start(2, nil)
			c.start(1, nil, logging)
		}, []string{"the cluster has not formed yet", "controller.quorum.voters", "node 3 at node3:9093"}},
		{"a bootstrap server that isn't up", func(c *cluster, logging func(*Config)) {
			c.start(1, nil, logging, withBootstrapServers(1, 2))
		}, []string{"the cluster has not formed yet", "controller.quorum.bootstrap.servers", "node2:9093", "connection refused"}},
		{"another node at an address", func(c *cluster, logging func(*Config)) {
			c.start(2, nil)
			c.start(1, nil, logging, func(cfg *Config) { cfg.Controllers = map[int32]string{1: address(1), 3: address(2)} })
		}, []string{"node 3 at node2:9093: node 2 responded instead"}},
		{"another cluster", func(c *cluster, logging func(*Config)) {
			c.start(2, nil, withVoters(2))
			c.waitAlive(time.Minute)
			c.start(1, nil, logging, func(cfg *Config) {
				cfg.ClusterID = "mine"
				cfg.Controllers = map[int32]string{1: address(1), 2: address(2), 3: address(3)}
				cfg.OnFailure = func(error) {}
			})
		}, []string{"it belongs to cluster", "this node belongs to mine", "meta.properties"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, 2, 3)
				defer c.close()
				logged := &logBuffer{}
				test.start(c, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(logged, nil)) })
				time.Sleep(10 * time.Minute)
				found := logged.with("node not ready yet")
				if len(found) < 4 || len(found) > 10 {
					t.Fatalf("logged %d warnings in ten minutes, want 4 to 10", len(found))
				}
				for _, words := range test.words {
					if !strings.Contains(found[0], words) {
						t.Errorf("warning %q does not contain %q", found[0], words)
					}
				}
			})
		})
	}
}

func TestRecoveryIsAdvisedOnlyIfMostVotersHaveOtherDisks(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, logged := newCluster(t, 1, 2, 3), &logBuffer{}
			defer c.close()
			c.start(1, nil, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(logged, nil)) })
			c.start(2, nil)
			c.start(3, nil)
			c.waitAlive(time.Minute)
			c.kill(2)
			c.kill(3)
			if replaced {
				c.start(2, nil)
				c.start(3, nil)
			}
			time.Sleep(5 * time.Minute)
			if len(logged.with("has no majority")) == 0 {
				t.Error("the node does not log that it lacks a majority")
			}
			if advice := logged.with("quorum recover"); len(advice) > 0 != replaced {
				t.Errorf("with replaced disks: %t; got the advice %q", replaced, advice)
			}
		})
	}
}

func TestHealthyNodeLogsNoReadinessWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2, 3)
		defer c.close()
		logged := &logBuffer{}
		for id := range c.controllers {
			c.start(id, nil, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(logged, nil)) })
		}
		c.waitAlive(time.Minute)
		time.Sleep(10 * time.Minute)
		if found := logged.with("node not ready yet"); len(found) > 0 {
			t.Errorf("unexpected warning: %s", found[0])
		}
	})
}

// A controller-only node stays fenced, which is no reason for a warning.
func TestControllerOnlyNodeLogsNoReadinessWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := newCluster(t), &logBuffer{}
		n := c.start(1, nil, func(cfg *Config) {
			cfg.Host, cfg.Ready, cfg.Logger = "", make(chan struct{}), slog.New(slog.NewTextHandler(log, nil))
		})
		time.Sleep(time.Hour)
		if !n.isRegisteredIn(n.Image()) || !n.Image().Brokers[1].Fenced {
			t.Errorf("registration = %+v, want this process, fenced", n.Image().Brokers[1])
		}
		if logged := log.with("not ready yet"); logged != nil {
			t.Errorf("unexpected warnings: %q", logged)
		}
	})
}
