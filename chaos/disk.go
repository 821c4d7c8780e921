package chaos

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Disk limits the page cache of each simulated broker, and sets the cost of the reads that miss it.
// A power loss empties the cache, and the crash of a process does not.
type Disk struct {
	CacheBytes         int64     `json:"cache_bytes"`
	ReadLatency        Duration  `json:"read_latency"`
	ReadBytesPerSecond int64     `json:"read_bytes_per_second"`
	Queue              DiskQueue `json:"queue,omitzero"`
}

// DiskQueue makes a disk serve its syncs and writebacks one after the other. While it has more than
// Depth of such work left, all writes to it wait. The zero value serves them all at once.
type DiskQueue struct {
	Depth          Duration `json:"depth"`
	SyncLatency    Duration `json:"sync_latency"`
	BytesPerSecond int64    `json:"bytes_per_second"`
}

// DiskBounds limit the cost of stored data during the fault phase. They hold only for suitable faults
// and clients, like those in generate_disk.go. A zero field is not checked. The brokers of such a plan
// run without the expensive assertions, which read entire logs.
type DiskBounds struct {
	// ReadBytes limits what a node reads from outside its cache, beyond what its responses explain.
	ReadBytes int64 `json:"read_bytes,omitempty"`
	// WriteLatency limits the duration of each write to a topic that has no SlowTopic fault.
	WriteLatency Duration `json:"write_latency,omitzero"`
}

// SlowTopic delays the access to one topic's files.
const SlowTopic Kind = "slow-topic"

// TopicDelays delays the syncs and the uncached reads of a topic's files.
type TopicDelays interface{ SetTopicDelays(Act) error }

// SlowsTopic reports whether the schedule has a SlowTopic fault for a topic.
func (s Schedule) SlowsTopic(name string) bool {
	return slices.ContainsFunc(s, func(f Fault) bool { return f.Kind == SlowTopic && f.Params.Topic == name })
}

// BoundsDisk reports whether the plan has DiskBounds.
func (p *Plan) BoundsDisk() bool { return p.DiskBounds != DiskBounds{} }

const (
	scrubKey                     = "log.scrub.enable"
	cacheBytesMin, cacheBytesMax = 4 << 10, 1 << 30
)

func (p *Plan) checkDisk() error {
	switch d, b := p.Cluster.Disk, p.DiskBounds; {
	case b.ReadBytes < 0 || b.WriteLatency < 0:
		return fmt.Errorf("disk_bounds: read_bytes and write_latency must be at least 0, got %d and %s", b.ReadBytes, b.WriteLatency)
	case p.BoundsDisk() && d == nil:
		return errors.New("disk_bounds requires cluster.disk")
	case b.ReadBytes > 0 && (p.Cluster.Age == nil || p.Cluster.Config[scrubKey] != "false"):
		return fmt.Errorf("disk_bounds: read_bytes requires cluster.age and %s=false", scrubKey)
	case d == nil:
	case d.CacheBytes < cacheBytesMin || d.CacheBytes > cacheBytesMax:
		return fmt.Errorf("cluster.disk: cache_bytes must be between %d and %d, got %d", cacheBytesMin, cacheBytesMax, d.CacheBytes)
	case d.ReadLatency < 0 || d.ReadLatency.D() > time.Minute:
		return fmt.Errorf("cluster.disk: read_latency must be between 0 and 1m, got %s", d.ReadLatency)
	case d.ReadBytesPerSecond < 1:
		return fmt.Errorf("cluster.disk: read_bytes_per_second must be at least 1, got %d", d.ReadBytesPerSecond)
	case d.Queue == DiskQueue{}:
	case min(d.Queue.Depth, d.Queue.SyncLatency) < 0 || max(d.Queue.Depth, d.Queue.SyncLatency).D() > time.Minute:
		return fmt.Errorf("cluster.disk.queue: depth and sync_latency must be between 0 and 1m, got %s and %s", d.Queue.Depth, d.Queue.SyncLatency)
	case d.Queue.BytesPerSecond < 1:
		return fmt.Errorf("cluster.disk.queue: bytes_per_second must be at least 1, got %d", d.Queue.BytesPerSecond)
	}
	return nil
}
