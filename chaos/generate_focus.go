package chaos

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// A focus is a broker subsystem on which a plan concentrates. Reaching a rare state requires the
// subsystem's clients, its buggify points and a relevant fault. Unfocused plans choose each of
// these independently, and so seldom have all three.
type focus struct {
	name     string
	add      func(*rand.Rand, *Plan) // adds its clients and settings
	points   []string                // its buggify points, each enabled in most plans
	families []family                // its faults
	probes   []string                // the rare states that trigger faults
}

const (
	// focusRate scales the record rate of a focused plan. Its cluster is healthy most of the time,
	// and all runs should cost about the same.
	focusRate = 0.5
	// focusIntervalMin and focusIntervalMax bound the mean time between two events of one fault
	// family in a focused plan.
	focusIntervalMin, focusIntervalMax = 3 * time.Second, 10 * time.Second
	// focusLengthMax bounds the mean length of the faults in a focused plan.
	focusLengthMax = 3 * time.Second
)

// disturbances are the fault families that any focused plan may have in addition to its own. None
// of them stops a process, because a restart would hide bugs that corrupt in-memory state.
var disturbances = []family{
	{kind: Isolate, probability: 0.2}, {kind: OneWay, probability: 0.1}, {kind: Reset, probability: 0.2}, {kind: SlowLink, probability: 0.1}, {kind: Pause, probability: 0.2}, {kind: SlowDisk, probability: 0.1},
}

// generateFocused generates a plan with the focus whose turn it is.
func generateFocused(seed, turn uint64, total time.Duration) Plan {
	return variant(foci(), turn).generate(seed, total)
}

// generate returns the plan for a seed with this focus.
func (f *focus) generate(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "focus/"+f.name)
	for p.Cluster.Nodes != voters || p.Cluster.Topics[0].ReplicationFactor != voters || p.Cluster.MinInsyncReplicas(p.Cluster.Topics[0]) == voters {
		p.Cluster = randomCluster(r) // until the cluster tolerates the loss of a node
	}
	if hasDefaults(seed) {
		p.Cluster.useDefaults()
	}
	generateClients(r, &p)
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= focusRate
	}
	generateStorage(&p)
	generateListeners(r, &p)
	f.add(r, &p)
	if points := slices.DeleteFunc(slices.Clone(f.points), func(string) bool { return r.IntN(5) == 0 }); len(points) > 0 {
		p.Cluster.Buggify = &Buggify{Points: points, Share: weighted(r, []option[float64]{{0.05, 40}, {0.25, 60}})}
	}
	f.generateFaults(r, &p)
	p.fitRecords()
	return p
}

// generateFaults adds faults that cannot lose records acknowledged with acks=all.
func (f *focus) generateFaults(swarm *rand.Rand, p *Plan) {
	nonFatal := family{name: triggered.name, probability: 0.8, generate: func(gen *generator) []Fault { return gen.triggeredFaultOf(nonFatalKinds) }}
	families := f.families
	if swarm.IntN(2) == 0 { // some checks need several seconds without faults
		families = slices.Concat(families, disturbances, []family{nonFatal})
	}
	for _, fam := range families {
		on, interval, length := swarm.Float64() < fam.probability, span(swarm, focusIntervalMin, focusIntervalMax), span(swarm, lengthMin, focusLengthMax)
		if !on {
			continue
		}
		gen := p.generator(Stream(p.Seed, "focus/faults/"+fam.title()))
		gen.probes = f.probes
		candidate := *p
		candidate.Schedule = slices.Concat(p.Schedule, gen.events(fam, p.Phases.Calm, interval, length))
		candidate.Schedule.sort()
		p.adopt(candidate)
	}
}

// foci lists the subsystems on which plans can focus.
func foci() []focus {
	depose := family{name: "depose", probability: 0.8, serial: true, generate: (*generator).depose}
	laggingHandOver := family{name: "outrun", probability: 0.9, serial: true, generate: (*generator).handOverWithLag}
	unreachable := family{name: "no-connects", probability: 0.6, generate: (*generator).noConnects}
	handOver := family{kind: HandOver, probability: 0.7}
	return []focus{
		{
			name: "transactions", add: focusTransactions, points: []string{"late-markers", "forsake-append"}, families: []family{unreachable, depose},
			probes: []string{"transaction-decided", "markers-half-written", "transaction-timed-out", "coordinator-appended"},
		},
		{
			name: "groups", add: focusGroups, points: []string{"forsake-append"}, families: []family{{kind: HandOver, probability: 0.3}},
			probes: []string{"group-rebalancing", "group-awaits-assignment", "partitions-revoked", "member-timed-out"},
		},
		{
			name: "syncs", add: focusSyncs, points: []string{"late-sync", "roll-early"}, families: []family{laggingHandOver, {kind: SlowDisk, probability: 0.5}},
			probes: []string{"segment-rolled", "leader-began", "truncation-begun"},
		},
		{
			name: "shares", add: focusShares, points: []string{"late-sync", "late-markers"}, families: []family{handOver},
			probes: []string{"share-lock-ended", "coordinator-appended", "leader-began"},
		},
		{
			name: "compaction", add: focusCompaction, points: []string{"slow-compaction", "roll-early"}, families: []family{depose},
			probes: []string{"segments-half-replaced", "replica-half-moved", "segment-rolled"},
		},
		{
			name: "disks", add: focusDisks, points: []string{"roll-early"},
			families: []family{{kind: FailedLog, probability: 0.8, serial: true}, {kind: DiskError, probability: 0.4}, {kind: FullDisk, probability: 0.2}},
			probes:   []string{"replica-lost", "segment-rolled", "isr-change-sent"},
		},
		{
			name: "metadata", add: focusMetadata, points: []string{"late-metadata", "skip-heartbeat"}, families: []family{depose, handOver},
			probes: []string{"snapshot-half-written", "snapshot-restored", "node-fenced", "reassignment-decided"},
		},
		{
			name: "growth", add: focusGrowth, points: []string{"sip-fetched"}, families: []family{unreachable},
			probes: []string{"reassignment-under-way", "reassignment-decided", "replica-half-deleted"},
		},
		{name: "limits", add: focusLimits, probes: []string{"client-throttled", "request-awaited-memory", "appended-together"}},
	}
}

// focusTransactions adds exactly-once copiers, transactional producers that stall or exit, and a
// monitor that polls offsets frequently.
func focusTransactions(r *rand.Rand, p *Plan) {
	addCopiers(r, p)
	addTransactors(r, p)
	p.Side.Monitors = []Monitor{{Every: millis(between(r, 100, 300))}}
	if r.IntN(3) > 0 {
		reassign(r, p, p.Cluster.Internal())
	}
}

// focusGroups makes the members of a group join, leave and hang frequently.
func focusGroups(r *rand.Rand, p *Plan) {
	addGroup(r, p)
	g := &p.Groups[0]
	g.Members, g.Stay, g.Vanish = 3, millis(between(r, 4000, 12_000)), min(g.Vanish, 0.5)
	if protocol := weighted(r, []option[string]{{"", 25}, {ConsumerProtocol, 30}, {StreamsProtocol, 45}}); protocol != "" {
		p.useProtocol(r, g, protocol)
	}
	addHang(r, p)
	addStranger(r, p)
	addMonitor(r, p)
}

// focusSyncs makes the brokers sync every record before they acknowledge it. Producers retry
// slowly, so that a truncated log is not refilled immediately. At the end of the run, each replica
// becomes the leader in turn.
func focusSyncs(r *rand.Rand, p *Plan) {
	for _, t := range p.Cluster.Topics {
		t.Config["flush.messages"] = "1"
	}
	for i := range p.Producers {
		p.Producers[i].Backoff = slowRetry(r)
	}
	addSuccession(r, p)
}

// focusShares adds a share group that releases records or holds them past their lock. In half of
// the plans it reads transactional records.
func focusShares(r *rand.Rand, p *Plan) {
	transactions := r.IntN(2) == 0
	if transactions {
		addTransactors(r, p)
	}
	addShares(r, p)
	g := &p.Shares[0]
	g.Members, g.Release, g.Forget, g.Committed = max(g.Members, 2), 0.1, 0.05, transactions
}

// focusCompaction uses a compacted topic whose replicas move between log directories.
func focusCompaction(r *rand.Rand, p *Plan) {
	t := p.keepFirstTopic()
	t.Config["cleanup.policy"] = "compact"
	useSmallSegments(r, t, p)
	addCompaction(r, t, p)
	addDirs(r, p)
	addExpiringTombstones(p)
}

// keepFirstTopic removes all topics but the first, and returns it.
func (p *Plan) keepFirstTopic() *Topic {
	p.Cluster.Topics = p.Cluster.Topics[:1]
	t := &p.Cluster.Topics[0]
	for i := range p.Producers {
		p.Producers[i].Topics = []string{t.Name}
	}
	for i := range p.Consumers {
		p.Consumers[i].Topics = []string{t.Name}
	}
	return t
}

// addExpiringTombstones adds a topic whose tombstones are removed within a short absence of a
// replica. It has so many keys that most deleted ones are not written again.
func addExpiringTombstones(p *Plan) {
	t := p.Cluster.similarTopic("expiring", 1)
	maps.Copy(t.Config, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "0", "segment.ms": "300"})
	p.Cluster.Config["log.cleaner.backoff.ms"] = "200"
	p.Cluster.Topics = append(p.Cluster.Topics, t)
	p.Producers = append(p.Producers, Producer{
		Topics: []string{t.Name}, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: 10, ValueBytes: 50, Keys: 200, Tombstones: 0.5, MaxInFlight: 5,
	})
}

// focusDisks adds clients that write, re-read and delete records. Nodes keep a single log
// directory, because a node with several must be restarted to recover a failed one. In half of the
// plans all nodes are killed at the end of the fault phase, which exposes state that was only in
// memory.
func focusDisks(r *rand.Rand, p *Plan) {
	addRewind(r, p)
	if r.IntN(2) == 0 {
		addCleanup(r, p)
		return
	}
	for i := range p.Cluster.Topics {
		t := &p.Cluster.Topics[i]
		t.Config["cleanup.policy"] = "delete"
		p.Deleters = append(p.Deleters, Deleter{Topics: []string{t.Name}, Every: p.Phases.Faults * Duration(between(r, 6, 9)) / 10})
	}
	addKeeper(r, p)
	down := millis(between(r, 100, 1000))
	p.Schedule = Schedule{{At: p.Phases.FaultsEnd() - down, For: down, Kind: Crash, Target: Everyone}}
}

// focusMetadata changes the metadata constantly and takes frequent snapshots, so that a node that
// was isolated receives a snapshot.
func focusMetadata(r *rand.Rand, p *Plan) {
	p.Cluster.Config[snapshotEntriesKey] = strconv.Itoa(between(r, 4, 8))
	addACLChanges(r, p)
	addRenewer(r, p)
	addReassignments(r, p)
}

// focusGrowth makes a node join in the second half of the fault phase. No operator assigns it
// replicas; the balancer must.
func focusGrowth(r *rand.Rand, p *Plan) {
	p.Cluster.Topics[0].Partitions = between(r, 2, 4)
	joined := p.grow(r)
	late := p.Phases.FaultsEnd() - millis(r.IntN(1+int(p.Phases.Faults.D().Milliseconds()/2)))
	p.Schedule = Schedule{{For: late, Kind: LateStart, Target: Node(joined)}}
}

// focusLimits adds a producer that exceeds its quota with several requests in flight. In most plans
// the brokers also have little memory.
func focusLimits(r *rand.Rand, p *Plan) {
	t := p.Cluster.similarTopic(throttledTopic, 1)
	producer := Producer{
		Topics: []string{t.Name}, Acks: weighted(r, []option[string]{{"1", 85}, {"all", 15}}), BatchBytes: 1 << 9,
		RecordsPerSecond: float64(between(r, 3, 6)), ValueBytes: between(r, 400, 5000), MaxInFlight: 5,
	}
	producer.Idempotent = producer.Acks == "all"
	// The number of records is chosen so that the quota admits the last one before the heal phase
	// ends. The rate is measured over many windows, so that throttling only starts once the cluster
	// has settled.
	p.Cluster.Config["quota.window.num"] = strconv.Itoa(between(r, 20, 30))
	allowed := producer.RecordsPerSecond * float64(between(r, 5, 7)) / 10
	producer.Records = int(allowed * p.Phases.Faults.D().Seconds())
	p.Cluster.Topics, p.Producers = append(p.Cluster.Topics, t), append(p.Producers, producer)
	p.Cluster.Quotas = []Quota{{
		ClientID: fmt.Sprintf("producer-%d", len(p.Producers)),
		Limits:   map[string]float64{"producer_byte_rate": math.Round(allowed * float64(producer.ValueBytes+batchHeaderBytes))},
	}}
	if r.IntN(3) > 0 {
		p.Cluster.limitMemory()
	}
}

// throttledTopic is written by a producer that exceeds its quota.
const throttledTopic = "l0"
