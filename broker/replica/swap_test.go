package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// obstacles put something that is no log of the cluster at a path. kept says that the node must not delete it.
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
	if err != nil {
		n.cluster.t.Fatal(err)
	}
}

// restart stops the node, changes its disk, and starts it again.
func (n *node) restart(change func()) {
	n.stop()
	change()
	n.start()
	time.Sleep(10 * time.Second)
	n.cluster.settle()
}

func (c *cluster) wantHeld(want string) {
	c.t.Helper()
	if got := c.held(); got != want {
		c.t.Errorf("holds\n%s\nwant\n%s", got, want)
	}
}

// A move goes into a directory in which something has the replica's name. The replica never goes offline.
func TestMoveOntoATakenName(t *testing.T) {
	move := func(name string, put func(n *node, at string), kept bool) {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.intact = true
				c.withTopics(1)
				n, want := c.nodes[1], c.held()
				put(n, "b/t0-0")
				n.must(n.move(0, "b"))
				c.settle()
				c.wantHeld(want)
				n.restart(func() {})
				c.wantHeld(want)
				entries := "b/t0-0"
				if kept {
					entries += " b/t0-0.ID-stray"
				}
				n.wantEntries(entries, "a", "b", "c")
				if c.losses != 0 {
					t.Errorf("%d replicas were told as lost", c.losses)
				}
			})
		})
	}
	for _, o := range obstacles {
		move(o.name, o.put, o.kept)
	}
	move("copy by hand", func(n *node, at string) { n.copyTree("a/t0-0", at) }, true)
}

// The log of a deleted topic waits for its removal under the name that a move needs. It goes, and the moved one stays.
func TestMoveOntoALogThatIsBeingDeleted(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n, want := c.nodes[1], c.held()
		old := &Partition{manager: n.manager, topic: "t0", dir: "b/t0-0", gone: make(chan struct{}), state: dropped, deleting: true, judged: true}
		n.must(createLogDir(n.disk, old.dir, drawnID))
		if !n.manager.take(old) {
			t.Fatal("the name is in use")
		}
		n.must(n.move(0, "b"))
		c.settle()
		old.finish()
		c.settle()
		c.wantHeld(want)
		n.wantEntries("b/t0-0", "a", "b", "c")
	})
}

// A log that is not in its place is found, though something else has its name in one of the directories.
func TestLogAsideBeatsATakenName(t *testing.T) {
	for _, o := range obstacles {
		for _, kind := range []commitlog.DirKind{commitlog.DirFuture, commitlog.DirStray} {
			aside := "b/" + commitlog.DirName(kind, "t0", 0)
			for _, dir := range []string{"b", "c"} {
				t.Run(fmt.Sprintf("%s in %s, %s", o.name, dir, aside[strings.LastIndexByte(aside, '-')+1:]), func(t *testing.T) {
					testCluster(t, 1, func(c *cluster) {
						c.withTopics(1)
						n, want := c.nodes[1], c.held()
						n.restart(func() {
							n.must(n.disk.Rename("a/t0-0", aside))
							o.put(n, dir+"/t0-0")
						})
						c.wantHeld(want)
						c.wantLayout(1, "a: | b: t0 | c:")
					})
				})
			}
		}
	}
}

// A replica whose directory has failed stays offline. It is not made anew where something else has its name.
func TestFailedDirectoryBeatsATakenName(t *testing.T) {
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

// A future log that is found alone counts as in sync only if the node itself has given up the current one for it.
func TestFutureLogAlone(t *testing.T) {
	for _, swapped := range []bool{true, false} {
		t.Run(fmt.Sprint("swapped ", swapped), func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.intact = true
				c.withTopics(1)
				n, future := c.nodes[1], "b/"+commitlog.DirName(commitlog.DirFuture, "t0", 0)
				want, losses := c.held(), 0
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
				c.wantHeld(want)
				n.wantEntries("b/t0-0", "a", "b", "c")
				if c.losses != losses {
					t.Errorf("%d replicas were told as lost, want %d", c.losses, losses)
				}
			})
		})
	}
}

// A log that can't be renamed for its deletion stays the replica's. With two logs the node would not start again.
func TestSwapFailsAtTheCurrentLog(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n, want := c.nodes[1], c.held()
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
		c.wantHeld(want)
		n.wantEntries("a/t0-0", "a", "b", "c")
	})
}
