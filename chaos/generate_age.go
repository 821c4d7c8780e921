package chaos

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"odradek/broker/base/aging"
)

// agedSeeds is the fraction of the plans with short timeouts whose cluster is aged.
const agedSeeds = 0.35

// generateExpiry generates a focused plan for an aged cluster. Unlike other foci, it restarts nodes,
// which must neither reset a timer nor bring back what has expired.
func generateExpiry(seed uint64, total time.Duration) Plan {
	probes := []string{string(aging.OffsetsExpiry), string(aging.TransactionalIDExpiry.Probe), string(aging.ProducerEpoch.Probe), string(aging.Sequence.Probe)}
	f := focus{name: "expiry", add: focusExpiry, points: []string{"late-markers"}, probes: probes, families: longLivedFamilies()}
	p := f.generate(seed, total)
	raiseFirstOffsets(Stream(seed, "first-offsets"), &p)
	return p
}

// longLivedFamilies returns the node faults of the plans that are about expiry or a restore.
func longLivedFamilies() []family {
	return []family{{kind: HandOver, probability: 0.4}, {kind: Crash, probability: 0.5, serial: true}}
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

// generateAge ages the cluster of some plans. Those with the default timeouts keep all defaults.
// A quorum that is rolled back needs all branches of its history.
func generateAge(p *Plan) {
	r := Stream(p.Seed, "age")
	_, rollback := p.MetadataRollback()
	if r.Float64() >= agedSeeds || p.Cluster.Age != nil || !p.setsTimeouts() || p.Migration != nil || rollback {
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
