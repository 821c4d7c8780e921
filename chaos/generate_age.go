package chaos

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"odradek/internal/base/aging"
)

// agedSeeds is the fraction of the plans with short timeouts whose cluster is aged.
const agedSeeds = 0.35

func generateExpiry(seed uint64, total time.Duration) Plan {
	probes := []string{string(aging.OffsetsExpiry), string(aging.TransactionalIDExpiry.Probe), string(aging.ProducerEpoch.Probe), string(aging.Sequence.Probe)}
	return generateAged(focus{name: "expiry", add: focusExpiry, points: []string{"late-markers"}, probes: probes}, seed, total)
}

func generateChurn(seed uint64, total time.Duration) Plan {
	probes := []string{"group-rebalancing", "static-member-replaced", "replica-half-deleted", "snapshot-restored"}
	return generateAged(focus{name: "churn", add: focusChurn, points: []string{"late-metadata"}, probes: probes}, seed, total)
}

// longLivedFamilies returns the node faults of the plans that are about expiry, churn, a restore or large
// logs.
func longLivedFamilies() []family {
	return []family{{kind: HandOver, probability: 0.4}, {kind: Crash, probability: 0.5, serial: true}}
}

// generateAged generates a focused plan for an aged cluster. Unlike other foci, it restarts nodes,
// which must neither reset a timer nor bring back what has expired.
func generateAged(f focus, seed uint64, total time.Duration) Plan {
	f.families = longLivedFamilies()
	p := f.generate(seed, total)
	raiseFirstOffsets(Stream(seed, "first-offsets"), &p)
	return p
}

func randomAge(r *rand.Rand) *Age { return &Age{Headroom: between(r, 1, 1<<between(r, 1, 5))} }

// focusExpiry shortens every long setting, and adds clients that leave their state unused.
func focusExpiry(r *rand.Rand, p *Plan) {
	p.Cluster.Age = randomAge(r)
	p.Cluster.Age.OffsetsRetention = millis(between(r, 3000, 5000))
	addQuiet(r, p)
	addTransactors(r, p)
	p.configureOffsetsTopic(r)
	p.useProtocol(r, &Group{Session: Duration(IdlerSession)}, ConsumerProtocol)
	for _, s := range aging.Settings() {
		p.Cluster.Config[string(s.Probe)] = strconv.Itoa(s.Aged)
	}
	p.Side.Idlers = []Idler{{Topics: []string{quietTopic, txnTopic}, Members: between(r, 1, 2)}}
}

// focusChurn restarts static members while others cause rebalances, and deletes and re-creates a
// topic while a node is down.
func focusChurn(r *rand.Rand, p *Plan) {
	p.Cluster.Age = randomAge(r)
	for _, t := range p.Cluster.Topics {
		t.Config["min.insync.replicas"] = "2"
	}
	addGroup(r, p)
	g := &p.Groups[0]
	g.Members, g.Static, g.Stay, g.Away, g.Vanish = 3, true, millis(between(r, 2000, 5000)), millis(between(r, 50, 1500)), 0.7
	if r.IntN(3) == 0 {
		p.useProtocol(r, g, ConsumerProtocol)
	}
	addStranger(r, p)
	addHang(r, p)
	addRenewer(r, p)
	generateSnapshots(r, p)
	renewer := &p.Side.Renewers[0]
	renewer.Lasts = millis(between(r, 1500, 4000))
	down := min(3*renewer.Lasts, p.Phases.Faults/2)
	p.Schedule = Schedule{{At: p.Phases.Calm + millis(between(r, 0, 5000)), For: down, Kind: Crash, Target: Node(between(r, 1, voters))}}
}

// generateAge ages the cluster of some plans. Those with the default timeouts keep all defaults.
// A quorum that is rolled back needs all branches of its history.
func generateAge(p *Plan) {
	r := Stream(p.Seed, "age")
	_, rollback := p.MetadataRollback()
	if r.Float64() >= agedSeeds || p.Seed < agedFrom || p.Cluster.Age != nil || !p.setsTimeouts() || p.Migration != nil || rollback {
		return
	}
	candidate := p.clone()
	candidate.Cluster.Age = randomAge(r)
	if p.adopt(candidate) {
		raiseFirstOffsets(r, p)
	}
}

// raiseFirstOffsets starts most topics shortly before offset 2^31 or 2^32, and the sequence numbers
// of their producers shortly before they wrap. The first offset is not replicated synchronously, so
// the cluster must form without faults.
func raiseFirstOffsets(r *rand.Rand, p *Plan) {
	if p.Cluster.Config[InitialVersion] != "" || slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.At < p.Phases.Calm }) {
		return
	}
	distance := func() int { return between(r, 1, 1<<between(r, 4, 9)) }
	for i := range p.Cluster.Topics {
		if boundary := weighted(r, []option[int64]{{0, 20}, {aging.Offset31.Boundary, 40}, {aging.Offset32.Boundary, 40}}); boundary > 0 {
			p.Cluster.Topics[i].FirstOffset = boundary - int64(distance())
		}
	}
	for i, producer := range p.Producers {
		producer.FirstSequence = math.MaxInt32 - int32(distance())
		if producer.check(&p.Cluster) == nil {
			p.Producers[i] = producer
		}
	}
}
