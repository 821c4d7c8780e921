package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

// writeTo appends on the leader to a topic that was created by topics.
func (c *cluster) writeTo(id int32, topic int, acks int16, value string, n int) *appendOutcome {
	c.t.Helper()
	a := &appendOutcome{}
	a.pending = produce(c.of(id, topic), batch(value, n), acks, func(r AppendResult) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.result = &r
	})
	return a
}

func (n *node) move(topic int, dir string) error {
	return n.manager.MoveReplica(fmt.Sprintf("t%d", topic), 0, dir)
}

func TestMoveBetweenDirectoriesKeepsReplicaOnline(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.SegmentBytes = 2_000
		c.withDirs(threeDirs...)
		c.topics(2)
		for i := range 40 {
			c.writeTo(1, 0, -1, fmt.Sprint("before ", i), 5).want(t, nil)
		}
		for _, id := range []int32{1, 2} { // the leader, and a follower
			if err := c.nodes[id].move(0, "c"); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 10 {
			c.writeTo(1, 0, -1, fmt.Sprint("meanwhile ", i), 5).want(t, nil)
			time.Sleep(time.Millisecond)
		}
		c.settle()
		for id := range c.nodes {
			c.wantLayout(id, "a: | b: t1 | c: t0")
			if names, _ := c.nodes[id].disk.List("a"); slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, "t0") }) {
				t.Errorf("node %d still has %v in a", id, names)
			}
		}
		c.writeTo(1, 0, -1, "after", 5).want(t, nil)
		reg := c.image.Topic("t0").Partitions[0]
		if reg.Leader != 1 || reg.LeaderEpoch != 0 || len(reg.ISR) != 2 {
			t.Errorf("partition = %+v, want leader 1 in epoch 0 with two in sync", reg)
		}
		leader, follower := c.of(1, 0).Log(), c.of(2, 0).Log()
		if leader.EndOffset() != 255 || follower.EndOffset() != 255 || leader.LastEpoch() != follower.LastEpoch() {
			t.Errorf("end offsets = %d and %d, want 255 in the same epoch", leader.EndOffset(), follower.EndOffset())
		}
		// After a restart, the replica is found in the new directory, with its high watermark.
		time.Sleep(time.Minute)
		c.withDirs(threeDirs...)
		c.settle()
		c.wantLayout(1, "a: | b: t1 | c: t0")
		if got := c.of(1, 0).HighWatermark(); got != 255 {
			t.Errorf("high watermark = %d, want 255", got)
		}
	})
}

// A reader does not hold the partition's mutex, so a move can close the log that it is about to read.
func TestFetchSucceedsIfAMoveReplacesItsLog(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(1)
		c.settle()
		c.nodes[2].stop()
		defer c.nodes[2].start()
		p := c.of(1, 0)
		// The fetch below commits this batch, and so runs the callback just before it reads.
		produce(p, batch("first", 5), -1, func(AppendResult) {
			testutil.Must(t, c.nodes[1].move(0, "b"))
			c.settle()
		})
		c.writeTo(1, 0, 1, "second", 5).want(t, nil)
		result := p.Fetch(FetchRequest{Offset: 5, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20, Isolation: LogEnd, ReplicaID: 2, ReplicaEpoch: -1})
		c.wantLayout(1, "a: | b: t0 | c:")
		if result.Err != nil || result.NextOffset != 10 {
			t.Fatalf("the fetch returned error %v and the records before offset %d, want those before 10", result.Err, result.NextOffset)
		}
		result.Slice.Release()
	})
}

// A process that crashes while moves are being cancelled leaves their future logs behind.
func TestOnlyOneOfSeveralFutureLogsIsResumed(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		disk := c.nodes[1].disk
		for _, dir := range []string{"a", "b", "b", "c"} {
			if err := createLogDir(disk, dir+"/"+commitlog.DirName(commitlog.DirFuture, "t0", 0), metadata.UUID{0xff, 0}); err != nil {
				t.Fatal(err)
			}
		}
		c.withDirs(threeDirs...)
		c.settle()
		c.wantLayout(1, "a: | b: t0 | c:")
		for _, dir := range []string{"a", "b", "c"} {
			names, _ := c.nodes[1].disk.List(dir)
			if slices.ContainsFunc(names, func(n string) bool { return strings.HasSuffix(n, commitlog.FutureSuffix) }) {
				t.Errorf("%s contains %v, want no future log", dir, names)
			}
		}
	})
}

// A power loss during the removal of a future log can leave it without its first segments. It must
// be recreated.
func TestPartiallyDeletedFutureLogIsRecreated(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.SegmentBytes = 1_000
		c.withDirs(threeDirs...)
		c.topics(1)
		for i := range 30 {
			c.writeTo(1, 0, -1, fmt.Sprint("value ", i), 5).want(t, nil)
		}
		want := c.describeLog()
		disk := c.nodes[1].disk
		half := "b/" + commitlog.DirName(commitlog.DirFuture, "t0", 0)
		if err := createLogDir(disk, half, c.image.Topic("t0").ID); err != nil {
			t.Fatal(err)
		}
		names, err := disk.List("a/t0-0")
		if err != nil {
			t.Fatal(err)
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
		slices.Sort(names)
		if len(names) < 3 {
			t.Fatalf("test setup: the future log has only the files %v", names)
		}
		for _, name := range names[1:] {
			copyFile(t, disk, "a/t0-0/"+name, half+"/"+name)
		}
		c.withDirs(threeDirs...)
		c.settle()
		c.wantLayout(1, "a: | b: t0 | c:")
		if got := c.describeLog(); got != want {
			t.Errorf("the log contains\n%s\nwant\n%s", got, want)
		}
	})
}

func copyFile(t *testing.T, disk env.Disk, from, to string) {
	t.Helper()
	content, err := env.ReadFile(disk, from, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	f, err := disk.Open(to, os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(content, 0); err != nil {
		t.Fatal(err)
	}
}

// An interrupted removal of a future log never leaves a partial log under its name.
func TestFutureLogRemovalIsAtomic(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n := c.nodes[1]
		for nth, done := 1, false; !done; nth++ {
			dir := "b/" + commitlog.DirName(commitlog.DirFuture, "t0", 0)
			if err := createLogDir(n.disk, dir, c.image.Topic("t0").ID); err != nil {
				t.Fatal(err)
			}
			before, _ := n.disk.List(dir)
			operations := 0
			n.disk.SetHook(func(memenv.Op) error {
				if operations++; operations >= nth {
					return memenv.ErrDead
				}
				return nil
			})
			n.manager.removeFuture(dir)
			n.disk.SetHook(nil)
			done = operations < nth
			if after, err := n.disk.List(dir); err == nil && !slices.Equal(after, before) {
				t.Errorf("after %d operations the directory has %v, want nothing or all of %v", nth-1, after, before)
			}
		}
	})
}

func TestMoveIsRejectedOrCancelled(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(1)
		for want, err := range map[error]error{
			kerr.LogDirNotFound:          c.nodes[1].move(0, "d"),
			kerr.UnknownTopicOrPartition: c.nodes[1].move(1, "c"), // it will be created there
		} {
			if !errors.Is(err, want) {
				t.Errorf("MoveReplica = %v, want %v", err, want)
			}
		}
		c.topics(1)
		c.wantLayout(1, "a: t0 | b: | c: t1")
		// A stalled move is cancelled by the next one.
		c.writeTo(1, 0, -1, "x", 3).want(t, nil)
		block := make(chan struct{})
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if strings.HasPrefix(op.Name, "b/t0") && strings.HasSuffix(op.Name, ".log") && op.Kind == memenv.OpWrite {
				<-block
			}
			return nil
		})
		for _, to := range []string{"b", "b", "a"} {
			if err := c.nodes[1].move(0, to); err != nil {
				t.Fatal(err)
			}
		}
		close(block)
		c.settle()
		c.wantLayout(1, "a: t0 | b: | c: t1")
		if names, _ := c.nodes[1].disk.List("b"); slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, "t0") }) {
			t.Errorf("b contains %v, want no log of t0", names)
		}
	})
}

// A disk failure under the future log cancels the move, and the replica stays online.
func TestTargetDirectoryFailureCancelsMove(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		c.nodes[1].breakDir("b")
		if err := c.nodes[1].move(0, "b"); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("move to a broken directory: got %v, want KAFKA_STORAGE_ERROR", err)
		}
		c.settle()
		c.wantLayout(1, "a: t0 | b failed | c:")
		if got := c.problemKinds(); !slices.Equal(got, []problem.Kind{problem.MoveFailed}) {
			t.Errorf("the problems are %v, want %s", got, problem.MoveFailed)
		}
		c.writeTo(1, 0, -1, "y", 3).want(t, nil)
		if err := c.nodes[1].move(0, "b"); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("move to the failed directory: got %v, want KAFKA_STORAGE_ERROR", err)
		}
		c.nodes[1].disk.SetHook(nil)
	})
}

func TestMoveFailsIfItsCopyIsDamaged(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		c.writeTo(1, 0, -1, "x", 3).want(t, nil)
		n := c.nodes[1]
		synced, damaged := make(chan string, 1), make(chan struct{})
		n.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpSync && strings.Contains(op.Name, commitlog.FutureSuffix) && strings.HasSuffix(op.Name, ".log") {
				synced <- op.Name
				<-damaged
			}
			return nil
		})
		testutil.Must(t, n.move(0, "b"))
		name := <-synced
		n.disk.SetHook(nil)
		file, err := n.disk.Open(name, 0)
		testutil.Must(t, err)
		_, err = file.WriteAt([]byte("damage"), 62)
		testutil.Must(t, errors.Join(err, file.Close()))
		close(damaged)
		c.settle()
		c.wantLayout(1, "a: t0 | b: | c:")
		if got := c.problemKinds(); !slices.Equal(got, []problem.Kind{problem.MoveFailed}) {
			t.Errorf("the problems are %v, want %s", got, problem.MoveFailed)
		}
	})
}

// A truncation of the current log also truncates the future log.
func TestTruncationDuringMoveTruncatesFutureLog(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(1)
		c.writeTo(1, 0, -1, "common", 3).want(t, nil)
		c.nodes[1].server.setCut(true)
		c.writeTo(1, 0, 1, "lost", 4)
		copied := make(chan struct{})
		held := make(chan struct{})
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpSync && strings.Contains(op.Name, commitlog.FutureSuffix) && strings.HasSuffix(op.Name, ".log") {
				select {
				case <-copied:
				default:
					close(copied)
					<-held
				}
			}
			return nil
		})
		if err := c.nodes[1].move(0, "b"); err != nil {
			t.Fatal(err)
		}
		<-copied // all seven records are in the copy
		c.change(func(img *metadata.Image) {
			updatePartition(img, metadata.UUID{0xff, 0}, func(p *metadata.Partition) { p.Leader, p.ISR, p.LeaderEpoch = 2, []int32{2}, 1 })
		})
		c.nodes[1].server.setCut(false)
		time.Sleep(time.Second)
		c.writeTo(2, 0, -1, "kept", 2).want(t, nil)
		time.Sleep(time.Second)
		close(held)
		time.Sleep(time.Second)
		c.settle()
		c.wantLayout(1, "a: | b: t0 | c:")
		mine, other := c.of(1, 0).Log(), c.of(2, 0).Log()
		if mine.EndOffset() != 5 || other.EndOffset() != 5 || mine.LastEpoch() != other.LastEpoch() {
			t.Errorf("end offsets = %d and %d, epochs = %d and %d; want 5 in the same epoch", mine.EndOffset(), other.EndOffset(), mine.LastEpoch(), other.LastEpoch())
		}
	})
}

// After a crash or power loss at any point of a move, the replica is in exactly one of the two
// directories. It has all acknowledged records and no deleted ones, and the move finishes.
func TestMoveSurvivesCrashAtEveryStep(t *testing.T) {
	for _, crash := range []struct {
		name  string
		power bool
		loss  memenv.Loss
	}{
		{name: "killed"},
		{"power, nothing unsynced survives", true, memenv.Loss{}},
		{"power, some survives", true, memenv.Loss{Rand: rand.New(rand.NewPCG(1, 1))}},
		{"power, some survives torn", true, memenv.Loss{Rand: rand.New(rand.NewPCG(2, 1)), Torn: true}},
	} {
		t.Run(crash.name, func(t *testing.T) {
			crashes := 0
			for nth, finished := 1, false; !finished && !t.Failed(); nth += 1 + nth/20 {
				testCluster(t, 1, func(c *cluster) { finished = c.crashInAMove(nth, crash.power, crash.loss) })
				crashes++
			}
			if crashes < 25 {
				t.Errorf("only %d crash points were tested, want at least 25", crashes)
			}
		})
	}
}

// crashInAMove crashes the node before the nth disk operation of a move. finished is true if the
// move needs fewer operations.
func (c *cluster) crashInAMove(nth int, power bool, loss memenv.Loss) (finished bool) {
	t := c.t
	c.settings.Log.FlushMessages, c.settings.Log.SegmentBytes = 1, 1_000
	c.deletable()
	c.withDirs(threeDirs...)
	c.topics(1)
	for i := range 10 {
		c.writeTo(1, 0, -1, fmt.Sprint("value ", i), 5).want(t, nil)
	}
	deleted := make(chan DeleteResult, 1)
	c.of(1, 0).DeleteRecords(12, func(r DeleteResult) { deleted <- r })
	if r := <-deleted; r.Err != nil {
		t.Fatal(r.Err)
	}
	want := c.describeLog()
	n := c.nodes[1]
	var operations atomic.Int64
	n.disk.SetHook(func(memenv.Op) error {
		if operations.Add(1) >= int64(nth) {
			return memenv.ErrDead
		}
		return nil
	})
	if err := n.move(0, "b"); err != nil && operations.Load() < int64(nth) {
		t.Fatal(err)
	}
	c.settle()
	n.disk.SetHook(nil)
	finished = operations.Load() < int64(nth)
	n.crashLosing(power, loss)
	n.start()
	c.settle()
	time.Sleep(10 * time.Second)
	c.settle()
	if got := c.describeLog(); got != want {
		t.Errorf("crash at operation %d: the log contains\n%s\nwant\n%s", nth, got, want)
	}
	layout := c.layout(1)
	if layout != "a: | b: t0 | c:" && layout != "a: t0 | b: | c:" {
		t.Errorf("crash at operation %d: layout is %s, want t0 in either a or b", nth, layout)
	}
	var found []string
	for _, dir := range []string{"a", "b", "c"} {
		names, _ := n.disk.List(dir)
		for _, name := range names {
			if strings.HasPrefix(name, "t0-0") {
				found = append(found, dir+"/"+name)
			}
		}
	}
	if len(found) != 1 || !strings.HasSuffix(found[0], "/t0-0") || !strings.Contains(layout, found[0][:1]+": t0") {
		t.Errorf("crash at operation %d: found directories %v, want exactly the one in layout %s", nth, found, layout)
	}
	return finished
}

// describeLog describes node 1's log of the first topic: its start and end offsets, and its bytes.
func (c *cluster) describeLog() string {
	c.t.Helper()
	log := c.of(1, 0).Log()
	if log == nil {
		return "no log"
	}
	slice, err := log.Read(log.StartOffset(), commitlog.ReadLimits{MaxBytes: 1 << 20, EndOffset: log.EndOffset()})
	if err != nil {
		c.t.Fatal(err)
	}
	defer slice.Release()
	content := make([]byte, slice.Len())
	if err := slice.ReadInto(content); err != nil {
		c.t.Fatal(err)
	}
	return fmt.Sprintf("%d to %d: %x", log.StartOffset(), log.EndOffset(), content)
}

// Followers need the leader's epoch to find where their logs diverge, even if it has no records.
func TestMoveKeepsLeaderEpochWithoutRecords(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.create(topicID, 1)
		c.produce(1, -1, "a", 3).want(t, nil)
		c.elect(1, 1)
		if err := c.nodes[1].manager.MoveReplica("t", 0, "c"); err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.wantLayout(1, "a: | b: | c: t")
		if got, err := c.partition(1).OffsetForLeaderEpoch(1, 1); err != nil || got.Epoch != 1 || got.EndOffset != 3 {
			t.Errorf("the current epoch ends at %+v with error %v, want epoch 1 and offset 3", got, err)
		}
	})
}

func TestNegativeMoveThreadsMeanOnePerDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.keys.MoveThreads = -1
		c.withDirs(threeDirs...)
		c.topics(1)
		if err := c.nodes[1].move(0, "c"); err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.wantLayout(1, "a: | b: | c: t0")
	})
}

func TestQueuedMoveSurvivesARestartUnlessCancelled(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(1)
		c.topics(1)
		n := c.nodes[1]
		n.manager.moves.limit = 0 // as if earlier moves used all threads
		testutil.Must(t, errors.Join(n.move(0, "c"), n.move(1, "c"), n.move(1, "b")))
		c.settle()
		n.crashLosing(false, memenv.Loss{})
		n.start()
		c.settle()
		c.wantLayout(1, "a: | b: t1 | c: t0")
	})
}
