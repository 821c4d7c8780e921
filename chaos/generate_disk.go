package chaos

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"odradek/broker/base/aging"
)

const (
	// smallCacheSeeds is the fraction of the aged plans whose page cache is limited.
	smallCacheSeeds = 0.3
	// fullSegmentBytes stands for a full segment. It is several times the size of the cache, and of what
	// the broker reads ahead.
	fullSegmentBytes = 3 << 20
	// bulkValueBytes is large, because a simulation's cost depends on records more than on bytes.
	bulkValueBytes = 24 << 10
)

// generateSmallCache limits the page cache of some aged clusters, so that other goroutines run during
// reads. A miss costs about as much as a sync, which the time limits of the checks allow for.
func generateSmallCache(p *Plan) {
	r := Stream(p.Seed, "cache")
	if r.Float64() < smallCacheSeeds && p.Cluster.Age != nil && !p.Schedule.has(SlowDisk) {
		p.Cluster.Disk = &Disk{CacheBytes: 1 << between(r, 15, 18), ReadLatency: Duration(300 * time.Microsecond), ReadBytesPerSecond: 125e6}
	}
}

// coldDataPlan returns a plan without clients or faults. Its calm phase is long enough to fill and
// compact a segment.
func coldDataPlan(r *rand.Rand, seed uint64, total time.Duration, topics ...string) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(total)}
	p.Phases.Calm, p.Phases.Faults = 3*p.Phases.Calm, p.Phases.Faults-2*p.Phases.Calm
	p.Cluster = Cluster{
		Nodes: voters, Age: randomAge(r),
		Config: map[string]string{"auto.create.topics.enable": "false", "min.insync.replicas": "2", scrubKey: "false"},
		Disk:   &Disk{CacheBytes: 512 << 10, ReadLatency: millis(1), ReadBytesPerSecond: 8 << 20},
	}
	for _, name := range topics {
		p.Cluster.Topics = append(p.Cluster.Topics, Topic{Name: name, Partitions: 1, ReplicationFactor: voters, Config: map[string]string{"min.insync.replicas": "2"}})
	}
	return p
}

// bulkProducer writes slightly more than a full segment in the calm phase.
func bulkProducer(topic string, keys int) Producer {
	bulk := lightProducer(topic, 50)
	bulk.Records, bulk.ValueBytes, bulk.BatchBytes, bulk.Keys = fullSegmentBytes/bulkValueBytes+4, bulkValueBytes, bulkValueBytes+requestOverhead, keys
	return bulk
}

// laggingConsumer needs half a minute for the records of a bulkProducer.
func laggingConsumer(topic string) Consumer {
	return Consumer{Topics: []string{topic}, MaxBytes: bulkValueBytes + requestOverhead, MaxWait: millis(500), Pause: millis(250)}
}

func lightProducer(topic string, recordsPerSecond float64) Producer {
	return Producer{Topics: []string{topic}, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: recordsPerSecond, ValueBytes: valueBytesMin, MaxInFlight: 5}
}

// generateBoundedReads generates a plan with a full active segment and a full compacted one. All nodes
// restart while consumers read both, and elections then truncate a few records of the first. None of
// this needs an entire segment.
func generateBoundedReads(seed uint64, total time.Duration) Plan {
	const active, compacted = "t0", "t1"
	r := Stream(seed, "bounded-reads")
	p := coldDataPlan(r, seed, total, active, compacted)
	p.DiskBounds.ReadBytes = fullSegmentBytes / 2
	p.Cluster.Config["log.cleaner.backoff.ms"] = "500"
	maps.Copy(p.Cluster.topic(compacted).Config, map[string]string{"cleanup.policy": "compact", "segment.bytes": strconv.Itoa(fullSegmentBytes)})
	p.Producers = []Producer{bulkProducer(active, 0), bulkProducer(compacted, 1000), lightProducer(active, 12)}
	p.Consumers = []Consumer{laggingConsumer(compacted), laggingConsumer(active)}

	restart := Fault{At: p.Phases.Calm + millis(between(r, 0, 2000)), For: millis(between(r, 100, 1000)), Kind: Crash, Target: Everyone}
	if r.IntN(2) == 0 {
		restart.Kind, p.Cluster.Config["log.flush.interval.messages"] = PowerLoss, "1"
	}
	gen := p.generator(r)
	gen.at = restart.End() + millis(12_000)
	p.Schedule = append(gen.handOverWithLag(), restart)
	for i, f := range p.Schedule {
		if f.Kind == HandOver {
			p.Schedule[i].Target = LeaderOf(active, 0)
		}
	}
	p.Schedule.sort()
	return p
}

// generateSlowTopic generates a plan in which one topic's old records are read and deleted, while each
// access to its files takes longer than a write to another topic may. It has no other fault, so such a
// write has nothing else to wait for.
func generateSlowTopic(seed uint64, total time.Duration) Plan {
	const slow, other = "t0", "t1"
	r := Stream(seed, "slow-topic")
	p := coldDataPlan(r, seed, total, slow, other)
	p.DiskBounds.WriteLatency = millis(1000)
	maps.Copy(p.Cluster.topic(slow).Config, map[string]string{"cleanup.policy": "delete", "internal.segment.bytes": strconv.Itoa(1 << between(r, 18, 22))})
	p.Cluster.topic(other).Partitions = voters
	p.Producers = []Producer{bulkProducer(slow, 0), lightProducer(slow, 1), lightProducer(other, 10)}
	p.Consumers = []Consumer{laggingConsumer(slow)}
	for range 4 { // The leader moves its log start again while the followers catch up.
		p.Deleters = append(p.Deleters, Deleter{Topics: []string{slow}, Every: p.Phases.Calm + millis(between(r, 1000, 12_000))})
	}
	delay := Delay{Distribution: "constant", Mean: millis(between(r, 1500, 2000))}
	p.Schedule = Schedule{{At: p.Phases.Calm, For: p.Phases.Faults, Kind: SlowTopic, Target: Everyone, Params: Params{Topic: slow, Delay: &delay}}}
	return p
}

// generateBusyDisk generates a plan without faults, in which many partitions roll at the same time and
// another rolls a full segment. Syncing either at once would fill the disk's queue for seconds.
func generateBusyDisk(seed uint64, total time.Duration) Plan {
	const wide, bulky = "t0", "t1"
	r := Stream(seed, "busy-disk")
	p := coldDataPlan(r, seed, total, wide, bulky)
	p.Cluster.Age = nil // its checkpoints alone would overload this disk
	p.Cluster.Disk.Queue = DiskQueue{Depth: millis(250), SyncLatency: millis(between(r, 15, 20)), BytesPerSecond: 3 << 19}
	p.DiskBounds.WriteLatency = millis(1000)
	p.Cluster.topic(wide).Partitions = between(r, 30, 36)
	maps.Copy(p.Cluster.topic(wide).Config, map[string]string{"segment.ms": strconv.Itoa(between(r, 20_000, 25_000))})
	maps.Copy(p.Cluster.topic(bulky).Config, map[string]string{"segment.bytes": strconv.Itoa(fullSegmentBytes)})
	bulk, keyed := bulkProducer(bulky, 0), lightProducer(wide, 60)
	bulk.RecordsPerSecond, keyed.Keys = 8, 1000
	p.Producers = []Producer{bulk, keyed}
	return p
}

// generateCheckpoints generates a plan that loses power within checkpoints of active segments, and
// within the truncations that elections cause between them.
func generateCheckpoints(seed uint64, total time.Duration) Plan {
	f := focus{name: "checkpoints", add: focusCheckpoints, points: []string{"skip-snapshot"}, probes: checkpointProbes()}
	f.families = []family{{name: "outrun", probability: 1, serial: true, generate: (*generator).handOverWithLag}}
	p := f.generate(seed, total)
	gen := p.generator(Stream(seed, "checkpoint-steps"))
	gen.length = max(millis(5000), p.Phases.Faults/addedMax)
	for gen.at = p.Phases.Calm; gen.at+gen.length <= gen.end; gen.at += gen.length {
		for _, probe := range f.probes {
			p.adoptFaults([]Fault{gen.powerLossAtStep(probe)})
		}
	}
	return p
}

func checkpointProbes() []string {
	return []string{string(aging.UncheckpointedBytesMax.Probe), "truncation-begun"}
}

// focusCheckpoints adds transactions, and enough records for a checkpoint about every second.
func focusCheckpoints(r *rand.Rand, p *Plan) {
	p.Cluster.Age = randomAge(r)
	t := p.keepFirstTopic()
	t.Config["min.insync.replicas"], t.Config["internal.segment.bytes"] = "2", strconv.Itoa(1<<between(r, 15, 18))
	producer := lightProducer(t.Name, 8)
	producer.ValueBytes = 700
	p.Producers = append(p.Producers, producer)
	addTransactors(r, p)
}

// checkpointCalls has the highest number of calls of each kind in a checkpoint.
var checkpointCalls = []option[string]{{"sync", 8}, {"write", 7}, {"sync-dir", 5}, {"rename", 5}, {"remove", 2}, {"truncate", 2}}

// powerLossAtStep generates a power loss at one of the disk calls that follow a probe.
func (gen *generator) powerLossAtStep(probe string) Fault {
	point := weighted(gen.r, checkpointCalls)
	calls := checkpointCalls[slices.IndexFunc(checkpointCalls, func(o option[string]) bool { return o.value == point })].weight
	f := Fault{At: gen.at, For: millis(between(gen.r, 100, 500)), Kind: PowerAtPoint, Target: Everyone, Params: Params{Point: point, Nth: int64(between(gen.r, 1, calls))}}
	f.After = Trigger{Probe: probe, Within: gen.length - f.For}
	if gen.power != 0 {
		f.Target = Node(gen.power)
	}
	return f
}
