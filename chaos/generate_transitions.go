package chaos

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
)

// The seeds of the transition foci, unless they have another purpose. The first seeds keep their
// mixed plans, because short campaigns have few of those.
const (
	transitionsFrom                = 30
	cleanedEvery, cleanedRemainder = 9, 7
	lateEvery, lateRemainder       = 18, 11
)

// transitionFocusOf returns the transition focus of a seed, or nil. Many bugs in Kafka's history
// needed one event shortly after another: a replica returns just after a log was cleaned, or a
// request arrives just after its transaction or leader epoch has ended.
func transitionFocusOf(seed uint64) *focus {
	followUp := family{name: "follow-up", probability: 0.9, generate: (*generator).followUp}
	switch {
	case seed < transitionsFrom:
	case seed%cleanedEvery == cleanedRemainder:
		return &focus{
			name: "cleaned-logs", add: focusCleanedLogs, points: []string{"late-response", "sip-fetched"}, families: []family{followUp},
			probes: []string{"truncated", "started-over", "log-start-moved", "segments-half-replaced", "isr-change-sent"},
		}
	case seed%lateEvery == lateRemainder:
		return &focus{
			name: "late-requests", add: focusLateRequests, points: append([]string{"late-metadata"}, peerBuggifyPoints...),
			families: []family{
				followUp,
				{name: "held-connections", probability: 0.6, serial: true, generate: (*generator).heldConnections},
				{name: "elections", probability: 0.7, serial: true, generate: (*generator).electionBurst},
			},
			probes: []string{"transaction-decided", "markers-half-written", "transaction-timed-out", "producer-fenced", "isr-change-sent", "leader-began"},
		}
	}
	return nil
}

// focusCleanedLogs deletes or compacts records within seconds, so that every replica that joins or
// returns finds a log that has changed at both ends. Consumers read from followers.
func focusCleanedLogs(r *rand.Rand, p *Plan) {
	t := p.keepFirstTopic()
	t.Partitions, t.Config["cleanup.policy"] = between(r, 1, 2), "delete"
	t.Config["retention.bytes"] = strconv.Itoa(useSmallSegments(r, t, p) * between(r, 0, 2))
	p.Deleters = []Deleter{{Topics: []string{t.Name}, Every: millis(between(r, 500, 2500))}}
	p.Producers = p.Producers[:1]
	p.Producers[0].Linger = millis(between(r, 200, 600)) // a deletion can end inside a batch
	addRewind(r, p)

	addBusyTransactors(r, p)
	compactEagerly(r, p)
	// With acks=1, a leader that was cut off keeps appending, and rolls segments that it must truncate.
	p.Producers = append(p.Producers, Producer{
		Topics: []string{p.Cluster.Topics[0].Name, txnTopic}, Acks: "1", BatchBytes: 1 << 10, RecordsPerSecond: 6, ValueBytes: 400, Keys: 10, MaxInFlight: 5,
	})
	addRacks(r, p)
	addSuccession(r, p)
	if r.IntN(2) == 0 {
		addReassignments(r, p)
	}
	absences := family{serial: true, generate: (*generator).absence}
	p.Schedule = p.generator(r).events(absences, p.Phases.Calm, triggerInterval, lengthMin)
	p.Schedule.sort()
}

// compactEagerly compacts txnTopic about once a second, and soon removes its tombstones and markers.
// In some plans, rounds end inside a segment because the offset map is full.
func compactEagerly(r *rand.Rand, p *Plan) {
	t := p.Cluster.topic(txnTopic)
	*t = p.Cluster.similarTopic(txnTopic, 1)
	maps.Copy(t.Config, map[string]string{
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "internal.segment.bytes": "2048",
		"segment.ms": strconv.Itoa(between(r, 700, 2000)), "delete.retention.ms": strconv.Itoa(1000 * r.IntN(4)),
	})
	if r.IntN(3) == 0 {
		p.Cluster.Config["log.cleaner.dedupe.buffer.size"] = strconv.Itoa(between(r, 240, 480))
	}
	keys := between(r, 5, 40)
	for i := range p.Side.Transactors {
		p.Side.Transactors[i].Keys, p.Side.Transactors[i].Tombstones = keys, 0.1
	}
	for i := range p.Producers {
		if slices.Contains(p.Producers[i].Topics, txnTopic) {
			p.Producers[i].Keys, p.Producers[i].Tombstones = keys, 0.1
		}
	}
}

// focusLateRequests makes transactions and leader epochs so short that a delayed request arrives in
// the next one. The quiet topic has leader epochs without records.
func focusLateRequests(r *rand.Rand, p *Plan) {
	p.keepFirstTopic()
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= electionsRate
	}
	if r.IntN(2) == 0 {
		addCopiers(r, p)
	}
	addBusyTransactors(r, p)
	addQuiet(r, p)
	addSuccession(r, p)
}

// addBusyTransactors is like addTransactors, but the producers are seldom idle.
func addBusyTransactors(r *rand.Rand, p *Plan) {
	addTransactors(r, p)
	for i := range p.Side.Transactors {
		t := &p.Side.Transactors[i]
		t.Pause, t.Away = millis(between(r, 100, 500)), millis(200)
		t.Aborts, t.Abandons, t.Stalls, t.LateEnds = 0.4, 0.1, min(t.Stalls, 0.05), 0.2
	}
}

// absence takes a leader away until it has been replaced. The leadership then moves a few times while
// that node truncates and catches up, so that it follows a new leader or is elected itself.
func (gen *generator) absence() []Fault {
	leader := gen.randomLeader()
	away := gen.isolateLeader(gen.at, leader)
	if gen.r.IntN(3) == 0 {
		away.Kind, away.For = weighted(gen.r, []option[Kind]{{Crash, 60}, {Stop, 40}}), millis(between(gen.r, 1500, 4000))
	}
	return append(gen.handOvers(away.End(), leader), away)
}

// heldConnections stalls the open connections of a leader while its leadership moves. Their requests
// arrive after the retries that used new connections.
func (gen *generator) heldConnections() []Fault {
	leader := gen.randomLeader()
	held := Fault{At: gen.at, For: millis(between(gen.r, 1000, 7000)), Kind: LoseConns, Target: leader, Params: Params{Clients: true}}
	return append(gen.handOvers(gen.at, leader), held)
}

// handOvers replaces a leader up to three times, soon after the given time.
func (gen *generator) handOvers(at Duration, leader Selector) (out []Fault) {
	for range between(gen.r, 1, 3) {
		at += millis(between(gen.r, 100, 1200))
		out = append(out, Fault{At: at, Kind: HandOver, Target: leader})
	}
	return out
}

// followUp generates a triggered fault that moves a node's leaderships without a long outage.
func (gen *generator) followUp() []Fault {
	gen.length = min(gen.length, waitMin)
	return gen.triggeredFaultOf([]option[Kind]{{HandOver, 60}, {Crash, 25}, {Pause, 15}})
}
