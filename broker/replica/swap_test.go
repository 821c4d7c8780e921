package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// obstacles create an entry at a path that is not one of the cluster's logs. kept is set if the
// node must not delete it.
var obstacles = []struct {
	name string
	put  func(n *node, at string)
	kept bool
}{
	{"empty directory", func(n *node, at string) { n.must(n.disk.MkdirAll(at)) }, false},
	{"folder", func(n *node, at string) { n.put(at + "/notes.txt") }, true},
	{"file", func(n *node, at string) { n.put(at) }, true},
}

func (n *node) must(err error) {
	n.cluster.t.Helper()
	testutil.Must(n.cluster.t, err)
}

// restart stops the node, changes its disk, and starts it again.
func (n *node) restart(change func()) {
	n.stop()
	change()
	n.start()
	time.Sleep(10 * time.Second)
	n.cluster.settle()
}

func (c *cluster) wantLog(want string) {
	c.t.Helper()
	if got := c.describeLog(); got != want {
		c.t.Errorf("the log contains\n%s\nwant\n%s", got, want)
	}
}

// The target directory of a move already has an entry with the replica's name. The replica never
// goes offline.
func TestMoveSucceedsWhenTargetNameIsTaken(t *testing.T) {
	move := func(name string, put func(n *node, at string), kept bool) {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.intact = true
				c.withTopics(1)
				n, want := c.nodes[1], c.describeLog()
				put(n, "b/t0-0")
				n.must(n.move(0, "b"))
				c.settle()
				c.wantLog(want)
				n.restart(func() {})
				c.wantLog(want)
				entries := "b/t0-0"
				if kept {
					entries += " b/t0-0.ID-stray"
				}
				n.wantEntries(entries, "a", "b", "c")
				if c.losses != 0 {
					t.Errorf("%d replicas were reported as lost, want 0", c.losses)
				}
			})
		})
	}
	for _, o := range obstacles {
		move(o.name, o.put, o.kept)
	}
	move("copy by hand", func(n *node, at string) { n.copyTree("a/t0-0", at) }, true)
}

// A deleted topic's log awaits removal under the name that a move needs. It is deleted, and the
// moved log stays.
func TestMoveWaitsForDeletionOfLogWithSameName(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n, want := c.nodes[1], c.describeLog()
		old := &location{identity: identity{manager: n.manager, topic: "t0"}, dir: "b/t0-0", deleted: make(chan struct{})}
		n.must(createLogDir(n.disk, old.dir, randomID))
		if !n.manager.reserveDir(old) {
			t.Fatal("the name is in use")
		}
		n.must(n.move(0, "b"))
		c.settle()
		old.releaseDir(commitlog.RemoveDir(n.manager.cfg.Disk, old.dir))
		c.settle()
		c.wantLog(want)
		n.wantEntries("b/t0-0", "a", "b", "c")
	})
}

// A stray or future log is found even if another entry has the partition's name in one of the
// directories.
func TestStrayOrFutureLogIsFoundWhenNameIsTaken(t *testing.T) {
	for _, o := range obstacles {
		for _, kind := range []commitlog.DirKind{commitlog.DirFuture, commitlog.DirStray} {
			aside := "b/" + commitlog.DirName(kind, "t0", 0)
			for _, dir := range []string{"b", "c"} {
				t.Run(fmt.Sprintf("%s in %s, %s", o.name, dir, aside[strings.LastIndexByte(aside, '-')+1:]), func(t *testing.T) {
					testCluster(t, 1, func(c *cluster) {
						c.withTopics(1)
						n, want := c.nodes[1], c.describeLog()
						n.restart(func() {
							n.must(n.disk.Rename("a/t0-0", aside))
							o.put(n, dir+"/t0-0")
						})
						c.wantLog(want)
						c.wantLayout(1, "a: | b: t0 | c:")
					})
				})
			}
		}
	}
}

// A replica whose directory has failed stays offline. It is not recreated where another entry has
// its name.
func TestReplicaOfFailedDirectoryIsNotRecreatedAtTakenName(t *testing.T) {
	for _, o := range obstacles {
		t.Run(o.name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.withTopics(2)
				n, failed := c.nodes[1], threeDirs[1]
				failed.Err = errIO
				n.restart(func() {
					o.put(n, "c/t1-0")
					c.logDirs = []LogDir{threeDirs[0], failed, threeDirs[2]}
				})
				c.wantLayout(1, "a: t0 | b failed | c:")
				n.restart(func() { c.logDirs = threeDirs })
				c.wantEnd(1, 3)
			})
		})
	}
}

// A future log without a current log counts as in sync only if the node itself had started the
// swap.
func TestLoneFutureLogIsTrustedOnlyAfterSwap(t *testing.T) {
	for _, swapped := range []bool{true, false} {
		t.Run(fmt.Sprint("swapped ", swapped), func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.intact = true
				c.withTopics(1)
				n, future := c.nodes[1], "b/"+commitlog.DirName(commitlog.DirFuture, "t0", 0)
				want, losses := c.describeLog(), 0
				n.restart(func() {
					if swapped {
						n.copyTree("a/t0-0", future)
						n.must(n.disk.Rename("a/t0-0", "a/"+commitlog.DirName(commitlog.DirDeleted, "t0", 0)))
						return
					}
					losses = 1
					n.must(createLogDir(n.disk, future, metadata.UUID{0xff, 0})) // nothing was copied yet
					n.must(env.RemoveAll(n.disk, "a/t0-0"))
				})
				c.wantLog(want)
				n.wantEntries("b/t0-0", "a", "b", "c")
				if c.losses != losses {
					t.Errorf("%d replicas were reported as lost, want %d", c.losses, losses)
				}
			})
		})
	}
}

// If the current log can't be renamed for deletion, the replica keeps it. With two logs, the node
// could not restart.
func TestFailedSwapKeepsCurrentLog(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n, want := c.nodes[1], c.describeLog()
		n.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRename && op.Name == "a/t0-0" {
				return errIO
			}
			return nil
		})
		n.must(n.move(0, "b"))
		time.Sleep(10 * time.Second)
		c.settle()
		n.disk.SetHook(nil)
		c.wantLog(want)
		n.wantEntries("a/t0-0", "a", "b", "c")
	})
}
