package replica

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
)

// lines keeps what is logged.
type lines struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(p)
}

func (l *lines) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.all.String(), part)
}

// A full disk is told of once a minute, on the leader and on the follower, and so is its end.
func TestFullDirectoryIsLogged(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.reserve = 64 << 10
		for _, id := range []int32{1, 2} {
			log := &lines{}
			c.logTo = io.MultiWriter(t.Output(), log)
			c.nodes[id].stop()
			c.nodes[id].start()
			c.logTo = t.Output()
			if id == 1 {
				c.create(topicID, 1, 2)
			}
			value := strings.Repeat("x", 5_000)
			c.produce(1, 1, value, 1).want(t, nil)
			c.settle()
			disk := c.nodes[id].disk
			disk.SetCapacity(disk.Used())
			want := error(nil)
			if id == 1 {
				want = kerr.KafkaStorageError
			}
			for range 90 {
				c.produce(1, 1, value, 1).want(t, want)
				time.Sleep(time.Second)
			}
			if got := log.count("level=WARN msg=\"data directory full"); got != 2 {
				t.Errorf("node %d: %d warnings in 90 s", id, got)
			}
			disk.SetCapacity(0)
			time.Sleep(time.Second) // until that is noticed
			for range 30 {
				c.produce(1, 1, value, 1).want(t, nil)
				time.Sleep(time.Second)
			}
			if got := log.count("level=INFO msg=\"data directory has free space again"); got != 1 {
				t.Errorf("node %d: told %d times that there is room", id, got)
			}
		}
	})
}

// While a directory is full nothing is appended to its logs, and they are read. What retention deletes makes room soon, on the follower
// too, whose log goes on where the leader's does.
func TestFullDirectoryMakesRoom(t *testing.T) {
	for _, full := range [][]int32{{1}, {2}, {1, 2}} {
		testCluster(t, 2, func(c *cluster) {
			c.reserve = 64 << 10
			c.settings.Log.SegmentBytes = 100 << 10
			c.settings.Log.FileDeleteDelayMs = time.Hour.Milliseconds()
			for _, n := range c.nodes {
				n.stop()
				n.start()
			}
			c.create(topicID, 1, 2)
			value := strings.Repeat("x", 50_000)
			for range 20 {
				c.produce(1, 1, value, 1).want(t, nil)
			}
			c.settle()
			for _, id := range full {
				c.nodes[id].disk.SetCapacity(c.nodes[id].disk.Used())
			}
			for range 5 {
				c.produce(1, 1, value, 1)
				time.Sleep(time.Second)
			}
			for _, id := range full {
				p := c.partition(id)
				if got := p.Log().EndOffset(); got != 20 {
					t.Errorf("node %d of %v: %d records", id, full, got)
				}
				slice, err := p.Log().Read(0, commitlog.ReadLimits{MaxBytes: 1 << 20, EndOffset: 20})
				if err != nil || slice.Len() == 0 {
					t.Errorf("node %d of %v: read: %v", id, full, err)
				}
				slice.Release()
			}
			c.mu.Lock() // nodes without room change the metadata meanwhile, which reads the settings
			c.settings.Retention = TopicRetention{Delete: true, Limits: cleaner.Retention{Bytes: 200_000, Ms: -1}}
			c.mu.Unlock()
			c.configure("retention.bytes", "200000")
			time.Sleep(time.Minute)
			c.produce(1, -1, value, 1).want(t, nil)
		})
	}
}
