package replica

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
)

// startReads tracks a node's reads of segment files during startup.
type startReads struct {
	mu    sync.Mutex
	bytes map[string]int64    // bytes of records read, by log
	busy  map[string]struct{} // logs with a read in progress; every read takes some time
	most  map[string]int      // peak number of busy logs, by data directory
}

func watchStart(disk *memenv.Disk) *startReads {
	o := &startReads{bytes: map[string]int64{}, busy: map[string]struct{}{}, most: map[string]int{}}
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind != memenv.OpRead || !strings.HasSuffix(op.Name, ".log") {
			return nil
		}
		log := op.Name[:strings.LastIndexByte(op.Name, '/')]
		home := op.Name[:strings.IndexByte(op.Name, '/')]
		o.mu.Lock()
		o.bytes[log] += int64(op.Length)
		o.busy[log] = struct{}{}
		n := 0
		for other := range o.busy {
			if strings.HasPrefix(other, home+"/") {
				n++
			}
		}
		o.most[home] = max(o.most[home], n)
		o.mu.Unlock()
		time.Sleep(time.Millisecond)
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.busy, log)
		return nil
	})
	return o
}

// After an unclean shutdown, a node reads each log only from its recovery point. It recovers
// num.recovery.threads.per.data.dir logs at a time in each directory.
func TestRecoveryReadsOnlyFromRecoveryPoint(t *testing.T) {
	strict.Disable(t) // the assertions read the logs
	const topics, threads = 24, 3
	testCluster(t, 1, func(c *cluster) {
		c.keys.RecoveryThreads, c.scrub = threads, &config.Scrub{} // the scrub would read everything
		c.settings.Log.SegmentBytes = 100_000
		c.withDirs(threeDirs...)
		c.topics(topics)
		value := strings.Repeat("x", 900)
		for topic := range topics {
			for range 30 { // four and a half segments
				c.writeTo(1, topic, -1, value, 16).want(t, nil)
			}
		}
		synctest.Wait()
		n := c.nodes[1]
		unsettled := map[string]int64{}
		for topic := range topics {
			p := c.of(1, topic)
			for _, s := range p.Log().Segments() {
				if !s.Settled {
					unsettled[p.dir] += s.Size
				}
			}
			if size := p.Log().Size(); size < 400_000 || unsettled[p.dir] > size/3 {
				t.Fatalf("test setup: %s has %d bytes, %d of them after the recovery point; want a large log with a short tail", p, size, unsettled[p.dir])
			}
		}
		n.crash(false)
		n.disk.SetHook(nil)
		reads := watchStart(n.disk)
		n.start()
		c.settle()
		time.Sleep(10 * time.Second)
		for topic := range topics {
			p := c.of(1, topic)
			if log := p.Log(); log == nil || log.EndOffset() != 30*16 {
				t.Fatalf("the log of %s is %v, want it open with all records", p, log)
			}
			const perSegment = 4 << 10 // the first header, for its timestamp
			if read, most := reads.bytes[p.dir], unsettled[p.dir]+5*perSegment; read > most || read < unsettled[p.dir] {
				t.Errorf("%s: %d bytes were read, want about %d", p, read, unsettled[p.dir])
			}
		}
		for _, d := range threeDirs {
			if got := reads.most[d.Path]; got != threads {
				t.Errorf("%s: %d logs at a time, want %d", d.Path, got, threads)
			}
		}
		// After a clean shutdown, only the first header of each segment is read.
		n.stop()
		reads = watchStart(n.disk)
		n.start()
		c.settle()
		time.Sleep(10 * time.Second)
		total := int64(0)
		for _, bytes := range reads.bytes {
			total += bytes
		}
		if most := int64(topics * 6 * 4 << 10); total > most {
			t.Errorf("%d bytes were read after a clean shutdown, want at most %s", total, fmt.Sprint(most))
		}
		n.disk.SetHook(nil)
	})
}
