package commitlog

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env"
	"odradek/broker/record"
)

// slowSyncs is a disk whose syncs take time. It records its load.
type slowSyncs struct {
	env.Disk
	latency time.Duration

	mu                   sync.Mutex
	syncs, running, most int
	writebacks           []part
}

func (d *slowSyncs) wait() {
	d.mu.Lock()
	d.syncs, d.running = d.syncs+1, d.running+1
	d.most = max(d.most, d.running)
	latency := d.latency
	d.mu.Unlock()
	time.Sleep(latency)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
}

// reset sets the latency, and returns the syncs and their greatest concurrency since the last call.
func (d *slowSyncs) reset(latency time.Duration) (syncs, most int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	syncs, most = d.syncs, d.most
	d.syncs, d.most, d.latency = 0, 0, latency
	return syncs, most
}

func (d *slowSyncs) SyncDir(dir string) error { d.wait(); return d.Disk.SyncDir(dir) }

func (d *slowSyncs) Open(name string, flag int) (env.File, error) {
	f, err := d.Disk.Open(name, flag)
	return &slowFile{f, d}, err
}

type slowFile struct {
	env.File
	disk *slowSyncs
}

func (f *slowFile) Sync() error { f.disk.wait(); return f.File.Sync() }

func (f *slowFile) StartWriteback(offset, length int64) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.writebacks = append(f.disk.writebacks, part{offset, offset + length})
}

// sharingLogs opens logs on one disk. They are closed at the end of the test.
func sharingLogs(t *testing.T, n int, cfg Config, limits checkpointLimits) ([]*Log, *slowSyncs) {
	disk, opts := &slowSyncs{Disk: newDisk()}, Options{Background: NewBackground(), Files: NewFiles(4096)}
	opts.Background.checkpoints.limits = limits
	logs := make([]*Log, n)
	for i := range logs {
		var err error
		logs[i], err = Open(disk, fmt.Sprintf("topic-%04d", i), cfg, opts)
		must(t, err)
	}
	t.Cleanup(func() {
		disk.reset(0)
		for _, l := range logs {
			must(t, l.Close())
		}
		time.Sleep(time.Minute)
		if c := opts.Background.checkpoints; len(c.tails)+len(c.queued) > 0 || c.total != 0 || c.long != 0 {
			t.Errorf("%d closed logs with %d bytes remain, want none", len(c.tails)+len(c.queued), c.total)
		}
	})
	return logs, disk
}

func appendBytes(t *testing.T, l *Log, n int) {
	t.Helper()
	_, err := produce(l, batchAt(t, 0, 0, func(b *record.Builder) { b.Append(record.Record{Value: make([]byte, n)}) }), 0)
	must(t, err)
}

func tailOf(l *Log) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.active().tail()
}

var noCheckpoints = checkpointLimits{tailMin: 1 << 30, tailMax: 1 << 30, totalMax: 1 << 30}

func TestCheckpointerBoundsTails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs, _ := sharingLogs(t, 12, DefaultConfig(), checkpointLimits{tailMin: 6_000, tailMax: 30_000, totalMax: 50_000})
		for i, step := range []struct {
			log, bytes int
			want       []int // the logs with a checkpoint
		}{
			{0, 31_000, []int{0}}, {1, 25_000, []int{0}}, {2, 20_000, []int{0}}, {3, 5_500, []int{0, 1}},
			{4, 5_500, []int{0, 1}}, {5, 5_500, []int{0, 1}}, {6, 5_500, []int{0, 1}}, {7, 5_500, []int{0, 1}}, {8, 5_500, []int{0, 1, 2}},
			{9, 5_500, []int{0, 1, 2}}, {10, 5_900, []int{0, 1, 2}}, {11, 5_900, []int{0, 1, 2}}, // short tails get none
		} {
			appendBytes(t, logs[step.log], step.bytes)
			time.Sleep(time.Second)
			var got []int
			for i, l := range logs {
				if l.SyncedOffset() > 0 {
					got = append(got, i)
				}
			}
			if !slices.Equal(got, step.want) {
				t.Fatalf("step %d: logs %v have a checkpoint, want %v", i, got, step.want)
			}
		}
	})
}

// The sizes are a thousandth of the real ones: each of 1,000 logs grows by 1 KB in 25 s.
func TestCheckpointsKeepUpWithManyLogs(t *testing.T) {
	strict.Disable(t)
	for _, c := range []struct {
		latency  time.Duration
		together int
	}{{2 * time.Millisecond, 2}, {50 * time.Millisecond, widthMax}} {
		synctest.Test(t, func(t *testing.T) {
			limits := checkpointLimits{tailMin: 1 << 10, tailMax: 64 << 10, totalMax: 512 << 10}
			logs, disk := sharingLogs(t, 1000, DefaultConfig(), limits)
			for _, l := range logs {
				appendBytes(t, l, indexlessBytesMax)
			}
			time.Sleep(time.Minute)
			disk.reset(c.latency)
			const rounds = 2 * (lightsPerFull + 1)
			for range rounds {
				for _, l := range logs {
					appendBytes(t, l, 1<<10)
					time.Sleep(25 * time.Millisecond)
				}
				var total int64
				for _, l := range logs {
					total += tailOf(l)
				}
				if total > 2*limits.totalMax+500<<10 {
					t.Fatalf("with syncs of %v, a recovery would read %d bytes", c.latency, total)
				}
			}
			if syncs, most := disk.reset(0); syncs > 3*rounds*len(logs) || most > c.together {
				t.Errorf("with syncs of %v: %d syncs, up to %d together; want at most 3 per checkpoint, and %d together", c.latency, syncs, most, c.together)
			}
		})
	}
}

func TestRollsAndDeletionsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.SegmentBytes, cfg.FileDeleteDelayMs = 100, 1
		logs, disk := sharingLogs(t, 20, cfg, noCheckpoints)
		disk.reset(time.Millisecond)
		for _, l := range logs {
			appendBatch(t, l, 1, 0)
			appendBatch(t, l, 1, 0)
		}
		time.Sleep(time.Second)
		var deletions sync.WaitGroup
		for _, l := range logs {
			must(t, l.AdvanceStart(1))
		}
		for _, l := range logs {
			deletions.Go(func() {
				if n, err := l.DropHead(); n != 1 || err != nil {
					t.Errorf("deleted %d segments (error %v), want the one that was sealed", n, err)
				}
			})
		}
		deletions.Wait()
		if _, most := disk.reset(0); most != 1 {
			t.Errorf("%d syncs ran together, want 1", most)
		}
	})
}

func TestHangingJobDoesNotStopTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q queue
		release, start := make(chan struct{}), time.Now()
		defer close(release)
		q.add(func() { <-release })
		for range 100 {
			q.do(func() {})
		}
		if waited := time.Since(start); waited != patience {
			t.Errorf("100 calls waited for %v, want %v", waited, patience)
		}
	})
}

func TestCloseDoesNotWaitForAQueuedSeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.SegmentBytes = 100
		logs, disk := sharingLogs(t, 1, cfg, noCheckpoints)
		l, start := logs[0], time.Now()
		l.background.queue.add(func() { time.Sleep(patience / 2) })
		appendBatch(t, l, 1, 0)
		appendBatch(t, l, 1, 0)
		if must(t, l.Close()); time.Since(start) > 0 {
			t.Errorf("Close waited for %v", time.Since(start))
		}
		disk.reset(0)
		time.Sleep(patience)
		if syncs, _ := disk.reset(0); syncs > 0 {
			t.Errorf("a closed log made %d syncs", syncs)
		}
	})
}

func TestCompletedWindowsAreWrittenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window = 256 << 10
		logs, disk := sharingLogs(t, 1, DefaultConfig(), noCheckpoints)
		for _, n := range []int{window / 2, window / 4, window / 2, 2 * window, 10} {
			appendBytes(t, logs[0], n)
			synctest.Wait()
		}
		if want := []part{{0, window}, {window, 3 * window}}; !slices.Equal(disk.writebacks, want) {
			t.Errorf("wrote back %v, want %v", disk.writebacks, want)
		}
	})
}
