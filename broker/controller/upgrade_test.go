package controller

import (
	"bytes"
	"fmt"
	"log/slog"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

const (
	previousRelease = metadata.CurrentRelease - 1
	obsoleteRelease = metadata.CurrentRelease - 2
	// upgradeAdvice is part of every message that names the ways to upgrade.
	upgradeAdvice = "upgrade in steps"
)

func asRelease(release metadata.Release) func(*Config) {
	return func(cfg *Config) { cfg.release = release }
}

func failingInto(failures chan<- error) func(*Config) {
	return func(cfg *Config) { cfg.OnFailure = func(err error) { failures <- err } }
}

func loggingInto(log *logBuffer) func(*Config) {
	return func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(log, nil)) }
}

// startRelease starts the voters 1 to 3 and any further nodes with a release.
func startRelease(t *testing.T, release metadata.Release, nodes int32) *cluster {
	c := newCluster(t, 1, 2, 3)
	for id := range nodes {
		c.start(id+1, nil, asRelease(release))
	}
	c.waitAlive(time.Minute)
	return c
}

func awaitFailure(t *testing.T, failures <-chan error) error {
	t.Helper()
	select {
	case err := <-failures:
		return err
	case <-time.After(time.Minute):
		t.Fatal("the node is still running, want it to exit")
		return nil
	}
}

func TestNodeDoesNotStartWhileObsoleteNodesRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startRelease(t, obsoleteRelease, 3)
		disk := c.kill(1)
		state := func() []byte {
			content, err := env.ReadFile(disk, path.Join("data", datadir.StateName), datadir.FileBytesMax)
			testutil.Must(t, err)
			return content
		}
		before := state()
		n, err := Open(c.config(1, disk, &killableNet{Net: c.net}))
		if err == nil {
			n.Close(false)
		}
		if err == nil || !strings.Contains(err.Error(), "nodes [2 3]") || !strings.Contains(err.Error(), upgradeAdvice) {
			t.Fatalf("Open returned %v, want an error that names the old nodes and the ways to upgrade", err)
		}
		if after := state(); !bytes.Equal(after, before) {
			t.Errorf("the rejected start changed %s from %s to %s", datadir.StateName, before, after)
		}
		c.start(1, disk, asRelease(obsoleteRelease))
		c.waitAlive(time.Minute)
	})
}

func TestNodeWithoutTheirRegistrationsExitsWhileObsoleteNodesRun(t *testing.T) {
	for name, prepare := range map[string]func(*cluster) *memenv.Disk{
		"empty disk": func(*cluster) *memenv.Disk { return nil },
		"the others have restarted": func(c *cluster) *memenv.Disk {
			c.start(4, nil, asRelease(obsoleteRelease))
			c.waitAlive(time.Minute)
			disk := c.kill(4)
			for id := range c.controllers {
				c.start(id, c.kill(id), asRelease(obsoleteRelease))
				c.waitAlive(time.Minute)
			}
			return disk
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, failures := startRelease(t, obsoleteRelease, 3), make(chan error, 1)
				n := c.start(4, prepare(c), failingInto(failures))
				if err := awaitFailure(t, failures); !strings.Contains(err.Error(), upgradeAdvice) {
					t.Errorf("the node failed with %v, want the ways to upgrade", err)
				}
				time.Sleep(time.Second)
				if b := c.nodes[1].Image().Brokers[4]; b.Epoch != n.BrokerEpoch() || !b.Fenced {
					t.Errorf("the node's registration is %+v, want it fenced", b)
				}
				c.start(4, c.kill(4), asRelease(obsoleteRelease))
				c.waitAlive(time.Minute)
			})
		})
	}
}

func TestUpgradeWithAllNodesStoppedIgnoresStaleRegistrations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startRelease(t, obsoleteRelease, 4)
		createTopic(t, c.nodes[1], "t", 4, 3)
		disks := map[int32]*memenv.Disk{}
		for id := int32(1); id <= 4; id++ {
			disks[id] = c.kill(id)
		}
		for _, id := range []int32{1, 2} { // the voter 3 and the node 4 never return
			c.start(id, disks[id])
		}
		c.waitAlive(5 * time.Second)
		c.start(1, c.kill(1))
		c.waitAlive(5 * time.Second)
	})
}

func TestCopyOfRunningObsoleteClusterStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := startRelease(t, obsoleteRelease, 3)
		copied := newCluster(t)
		copied.net = original.net
		for id := range original.controllers {
			copied.controllers[id] = fmt.Sprintf("copy%d:9093", id)
		}
		for id, n := range original.nodes {
			copied.start(id, n.disk.AfterKill(), func(cfg *Config) { cfg.Listen = copied.controllers[id] })
		}
		copied.waitAlive(time.Minute)
	})
}

func TestRollingUpgradeFromPreviousReleaseAndBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startRelease(t, previousRelease, 3)
		for _, release := range []metadata.Release{metadata.CurrentRelease, previousRelease} {
			for id := range c.controllers {
				c.start(id, c.kill(id), asRelease(release))
				c.waitAlive(time.Minute)
			}
		}
	})
}

func TestActiveControllerRejectsObsoleteVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log, failures := newCluster(t, 1, 2, 3), &logBuffer{}, make(chan error, 1)
		for id := range c.controllers {
			c.start(id, nil, loggingInto(log))
		}
		c.waitAlive(time.Minute)
		follower := c.leader()%3 + 1
		n := c.start(follower, c.kill(follower), asRelease(obsoleteRelease), failingInto(failures))
		awaitFailure(t, failures)
		if lines := log.with(upgradeAdvice); n.BrokerEpoch() >= 0 || len(lines) != 1 || !strings.Contains(lines[0], fmt.Sprint("node=", follower)) {
			t.Errorf("the node has epoch %d and the others logged %q, want no registration, and one line with the node and the ways to upgrade", n.BrokerEpoch(), lines)
		}
		c.start(follower, c.kill(follower))
		c.waitAlive(time.Minute)
	})
}

// The voters can't probe a node that accepts no connections, so they learn of it from its heartbeat.
func TestActiveControllerRejectsRegisteredObsoleteProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, failures := startRelease(t, obsoleteRelease, 3), make(chan error, 1)
		c.start(4, nil, asRelease(obsoleteRelease), failingInto(failures), func(cfg *Config) { cfg.DialsOut, cfg.Advertise = true, "behind-nat:9093" })
		c.waitAlive(time.Minute)
		disks := map[int32]*memenv.Disk{1: c.kill(1), 2: c.kill(2), 3: c.kill(3)}
		for id, disk := range disks {
			c.start(id, disk)
		}
		awaitFailure(t, failures)
		c.start(4, c.kill(4))
		c.waitAlive(time.Minute)
	})
}

func TestUpgradeGuardWaitsForTheRegistrationOfTheLeader(t *testing.T) {
	registration := func(id int32, release metadata.Release) *metadata.Broker {
		return &metadata.Broker{ID: id, Epoch: int64(id), Features: []metadata.FeatureRange{release.Range()}}
	}
	image := &metadata.Image{Brokers: map[int32]*metadata.Broker{
		1: registration(1, obsoleteRelease), 2: registration(2, metadata.CurrentRelease), 3: registration(3, previousRelease), 4: registration(4, obsoleteRelease),
	}}
	for _, test := range []struct {
		leader             int32
		admitted, obsolete bool
	}{{-1, false, false}, {1, false, false}, {2, true, false}, {3, true, false}, {4, false, true}} {
		g := upgradeGuard{self: 2, release: metadata.CurrentRelease}
		if err := g.admit(image, test.leader, nil); err != nil || g.admitted != test.admitted {
			t.Errorf("with leader %d: admitted = %t and error %v, want %t and none", test.leader, g.admitted, err, test.admitted)
		}
		if got := g.hasObsoleteLeader(image, test.leader); got != test.obsolete {
			t.Errorf("with leader %d: hasObsoleteLeader = %t, want %t", test.leader, got, test.obsolete)
		}
	}
}
