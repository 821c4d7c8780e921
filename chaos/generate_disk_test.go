package chaos

import (
	"strings"
	"testing"
)

func TestSeedsHaveEveryDiskPlan(t *testing.T) {
	seen := map[string]bool{}
	for seed := uint64(1); len(seen) < 3; seed++ {
		if seed > 1000 {
			t.Fatalf("got %v, want plans with a small cache and with each bound", seen)
		}
		p := Draw(seed)
		switch {
		case p.DiskBounds.ReadBytes > 0:
			seen["reads"] = true
		case p.DiskBounds.WriteLatency > 0 && p.Schedule.has(SlowTopic):
			seen["writes"] = true
		case p.Cluster.Disk != nil:
			seen["cache"] = true
		}
		if p.BoundsDisk() && (new(DrawTiered(seed, RunDefault)).BoundsDisk() || new(Mutate(seed, p, p)).BoundsDisk()) {
			t.Errorf("seed %d keeps its bounds with other faults", seed)
		}
	}
}

func TestDiskPlansAreValidAndLosePowerAtEveryStep(t *testing.T) {
	steps := map[Params]bool{}
	for seed := range uint64(40) {
		for _, p := range []Plan{generateCheckpoints(seed, RunDefault), generateBoundedReads(seed, RunDefault), generateSlowTopic(seed, RunDefault), generateBusyDisk(seed, RunDefault)} {
			if err := p.Validate(); err != nil || len(lossyTopics(p)) > 0 {
				t.Fatalf("seed %d: got error %v and lossy topics %v, want neither", seed, err, lossyTopics(p))
			}
			for _, f := range p.Schedule {
				if f.Kind == PowerAtPoint {
					steps[f.Params] = true
				}
			}
		}
	}
	for _, calls := range checkpointCalls {
		for n := range int64(calls.weight) {
			if !steps[Params{Point: calls.value, Nth: n + 1}] {
				t.Errorf("no plan loses power at %s %d", calls.value, n+1)
			}
		}
	}
}

func TestInvalidDiskFieldsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*Plan){
		"cache_bytes":             func(p *Plan) { p.Cluster.Disk.CacheBytes = 0 },
		"read_latency":            func(p *Plan) { p.Cluster.Disk.ReadLatency = -1 },
		"read_bytes_per_second":   func(p *Plan) { p.Cluster.Disk.ReadBytesPerSecond = 0 },
		"depth and sync_latency":  func(p *Plan) { p.Cluster.Disk.Queue.Depth = -1 },
		"queue: bytes_per_second": func(p *Plan) { p.Cluster.Disk.Queue.Depth = 1 },
		"at least 0":              func(p *Plan) { p.DiskBounds.WriteLatency = -1 },
		"requires cluster.disk":   func(p *Plan) { p.Cluster.Disk = nil },
		"requires cluster.age":    func(p *Plan) { p.Cluster.Age, p.DiskBounds.ReadBytes = nil, 1 },
		"the cluster's topics":    func(p *Plan) { p.Schedule[0].Params.Topic = "absent" },
	} {
		p := generateSlowTopic(1, RunDefault)
		change(&p)
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one with %q", err, want)
		}
	}
}
