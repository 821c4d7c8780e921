package chaos

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// resumeTime covers the detection of a fault, and the timeouts of the requests that it has caught.
const resumeTime = Duration(25 * time.Second)

// lastingFaults lists the faults that such plans have in turn. Their number is prime, so that the
// seeds that other generators take do not always have the same fault.
func lastingFaults() []Fault {
	return []Fault{
		{Kind: HungDisk},
		{Kind: BlockPort},
		{Kind: LoseConns},
		{Kind: NameServer, Params: Params{Delay: &Delay{Distribution: "constant", Mean: millis(5000)}}},
		{Kind: Isolate},
		{Kind: OneWay, Params: Params{Direction: "in"}},
		{Kind: NoConnects, Params: Params{Refuse: true}},
		{Kind: NameServer, Params: Params{Refuse: true}},
		{Kind: OneWay, Params: Params{Direction: "out"}},
		{Kind: SlowLink, Params: Params{Delay: &Delay{Distribution: "constant", Mean: millis(250)}}},
		{Kind: FullDisk},
		{Kind: SlowDisk, Params: Params{Factor: 100}},
		{Kind: Crash},
		{Kind: Pause},
		{Kind: Bridge},
		{Kind: DiskError, Params: Params{Op: "write", Share: 1}},
		{Kind: DiskError, Params: Params{Op: "sync", Share: 1}},
		{Kind: DiskError, Params: Params{Op: "read", Share: 1}},
		{Kind: FailedDir, Params: Params{Dir: 1}},
		{Kind: FailedLog},
		{Kind: CloggedDir, Params: Params{Dir: 1}},
		{Kind: BitRot, Params: Params{Share: 1}},
		{Kind: StallDisk},
		{Kind: PowerLoss},
		{Kind: CrashLoop, Params: Params{Every: millis(3000)}},
		{Kind: MemoryLimit},
		{Kind: NoConnects},
		{Kind: Isolate, Params: Params{Clients: true}},
		{Kind: SlowLink, Params: Params{BytesPerSecond: 8 << 10}}, // With less, only a demotion after resumeTime helps.
		{Kind: ClockDrift, Params: Params{PPM: 500_000}},
		{Kind: Reject},
	}
}

// generateLasting generates a plan with one fault that lasts for the whole fault phase. Its clients
// keep writing, reading, committing offsets and committing transactions.
func generateLasting(seed, turn uint64, total time.Duration) Plan {
	r, f, topics := Stream(seed, "lasting"), *variant(lastingFaults(), turn), []string{"t0"}
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(total), ResumeWithin: resumeTime, Cluster: lastingCluster(r, f)}
	p.Producers = []Producer{{Topics: topics, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: 5, ValueBytes: 100, MaxInFlight: 5}}
	p.Consumers = []Consumer{{Topics: topics, MaxBytes: 1 << 20, MaxWait: millis(500), KeepsMetadata: true}}
	p.Groups = []Group{{Name: "g0", Topics: topics, Members: 1, Balancer: "range", Session: millis(6000), Pause: millis(200)}}
	p.Side.Canaries = []Canary{{Topics: topics, Every: millis(1000)}}
	p.Side.Transactors = []Transactor{{Topics: []string{txnTopic}, Records: 3, Pause: millis(300)}}

	f.At, f.Target = p.Phases.Calm+millis(between(r, 1000, 2000)), Node(between(r, 1, p.Cluster.Nodes))
	f.For = p.Phases.FaultsEnd() - f.At
	p.Schedule = Schedule{f}
	if f.Kind == NameServer || f.Kind == NoConnects { // These affect only new connections.
		p.Schedule = append(p.Schedule, Fault{At: f.At + millis(100), Kind: Reset, Target: f.Target, Params: Params{Clients: true}})
	}
	if (f.Kind == BlockPort || f.Kind == Bridge) && r.IntN(2) == 0 { // The leader evicts its followers before it is demoted.
		p.Cluster.Config["replica.lag.time.max.ms"] = "2000"
	}
	p.Side.Canaries[0].OnlyAcksAll = r.IntN(2) == 0 // Writes with acks=1 hold back early fencing and demotion.
	return p
}

// lastingCluster generates a cluster in which every node leads a partition and can be spared.
func lastingCluster(r *rand.Rand, f Fault) Cluster {
	c := Cluster{Nodes: weighted(r, []option[int]{{3, 70}, {4, 15}, {5, 15}}), ClientListener: r.IntN(2) == 0}
	c.Config = map[string]string{
		"auto.create.topics.enable":            "false",
		"min.insync.replicas":                  "2",
		"offsets.topic.num.partitions":         "2",
		"transaction.state.log.num.partitions": "2",
		"group.initial.rebalance.delay.ms":     "0",
	}
	if session := between(r, 6000, 9000); session < 7500 { // The other half has the default timeouts.
		c.Config["broker.session.timeout.ms"] = strconv.Itoa(session)
		c.Config["broker.heartbeat.interval.ms"] = strconv.Itoa(session * 2 / 9)
	}
	if f.Kind == Bridge { // Among three nodes, it cuts one link.
		c.Nodes = 3
	}
	for _, name := range []string{"t0", txnTopic} {
		c.Topics = append(c.Topics, Topic{Name: name, Partitions: c.Nodes, ReplicationFactor: 3, Config: map[string]string{"min.insync.replicas": "2"}})
	}
	return c
}
