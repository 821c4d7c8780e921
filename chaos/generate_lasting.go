package chaos

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// One seed in lastingEvery has a lasting fault (see lasting.go), unless it is among the first.
const lastingEvery, lastingRemainder = 27, 17

// resumeTime covers the detection of a fault, and the timeouts of the requests that it has caught.
const resumeTime = Duration(25 * time.Second)

// lastingFaults lists the faults that such plans have in turn. They leave out a node that is silent
// towards clients, for the reason given in downnodes.go.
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
	}
}

func hasLasting(seed uint64, total time.Duration) bool {
	return seed > lastingEvery && seed%lastingEvery == lastingRemainder && total >= RunDefault &&
		disasterOf(seed) == nil && !hasMigration(seed, total) && seed%stoppedEvery != stoppedRemainder
}

// generateLasting generates a plan with one fault that lasts for the whole fault phase. Its clients
// keep writing, reading, committing offsets and committing transactions.
func generateLasting(seed uint64, total time.Duration) Plan {
	r, faults, topics := Stream(seed, "lasting"), lastingFaults(), []string{"t0"}
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(total), ResumeWithin: resumeTime, Cluster: lastingCluster(r)}
	p.Producers = []Producer{{Topics: topics, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: 5, ValueBytes: 100, MaxInFlight: 5}}
	p.Consumers = []Consumer{{Topics: topics, MaxBytes: 1 << 20, MaxWait: millis(500), KeepsMetadata: true}}
	p.Groups = []Group{{Name: "g0", Topics: topics, Members: 1, Balancer: "range", Session: millis(6000), Pause: millis(200)}}
	p.Side.Canaries = []Canary{{Topics: topics, Every: millis(1000)}}
	p.Side.Transactors = []Transactor{{Topics: []string{txnTopic}, Records: 3, Pause: millis(300)}}

	f := faults[seed/lastingEvery%uint64(len(faults))]
	f.At, f.Target = p.Phases.Calm+millis(between(r, 1000, 2000)), Node(between(r, 1, p.Cluster.Nodes))
	f.For = p.Phases.FaultsEnd() - f.At
	p.Schedule = Schedule{f}
	if f.Kind == NameServer || f.Kind == NoConnects { // These affect only new connections.
		p.Schedule = append(p.Schedule, Fault{At: f.At + millis(100), Kind: Reset, Target: f.Target, Params: Params{Clients: true}})
	}
	if f.Kind == BlockPort && r.IntN(2) == 0 { // The leader evicts its followers before it is demoted.
		p.Cluster.Config["replica.lag.time.max.ms"] = "2000"
	}
	return p
}

// lastingCluster generates a cluster in which every node leads a partition and can be spared.
func lastingCluster(r *rand.Rand) Cluster {
	c := Cluster{Nodes: weighted(r, []option[int]{{3, 70}, {4, 15}, {5, 15}}), ClientListener: r.IntN(2) == 0}
	session := between(r, 6000, 9000)
	c.Config = map[string]string{
		"broker.session.timeout.ms":            strconv.Itoa(session),
		"broker.heartbeat.interval.ms":         strconv.Itoa(session * 2 / 9),
		"auto.create.topics.enable":            "false",
		"min.insync.replicas":                  "2",
		"offsets.topic.num.partitions":         "2",
		"transaction.state.log.num.partitions": "2",
		"group.initial.rebalance.delay.ms":     "0",
	}
	for _, name := range []string{"t0", txnTopic} {
		c.Topics = append(c.Topics, Topic{Name: name, Partitions: c.Nodes, ReplicationFactor: 3, Config: map[string]string{"min.insync.replicas": "2"}})
	}
	return c
}
