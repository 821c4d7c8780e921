package chaos

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// generateReplicationFocus generates a plan with the replication focus whose turn it is.
func generateReplicationFocus(seed, turn uint64, total time.Duration) Plan {
	return variant(replicationFoci(), turn).generate(seed, total)
}

// replicationFoci returns the foci that create long-running conditions that short, independent faults
// do not: dozens of elections, a lasting one-way partition, or slow replicas.
func replicationFoci() []focus {
	handOver := family{kind: HandOver, probability: 0.9}
	return []focus{
		{
			name: "elections", add: focusElections, points: []string{"late-metadata", "sip-fetched"},
			probes: []string{"leader-began", "truncation-begun", "truncated"},
		},
		{
			name: "one-way", add: focusOneWay, points: []string{"roll-early"}, families: []family{handOver},
			probes: []string{"isr-change-sent", "node-fenced", "leader-began"},
		},
		{
			name: "slow-replicas", add: focusSlowReplicas, points: []string{"fetch-little", "sip-fetched", "late-metadata"}, families: []family{handOver},
			probes: []string{"isr-change-sent", "append-outlived-isr", "isr-of-one"},
		},
	}
}

// addLogUsers adds features that derive state from a log. Half of the plans get retention or
// compaction, and half get transactions or a consumer group. At the end of the run, each replica
// becomes the leader in turn.
func addLogUsers(r *rand.Rand, p *Plan) {
	if r.IntN(2) == 0 {
		addCleanup(r, p)
	}
	switch r.IntN(4) {
	case 0:
		addTransactors(r, p)
	case 1:
		addGroup(r, p)
	}
	addMonitor(r, p)
	addSuccession(r, p)
}

// electionsRate scales the record rate, so that many leader epochs have one batch or none.
const electionsRate = 0.4

// focusElections changes leaders dozens of times, in bursts. Replicas miss entire epochs, and one
// topic allows unclean elections, so that its logs can diverge in several of them.
func focusElections(r *rand.Rand, p *Plan) {
	addLogUsers(r, p)
	addUncleanTopic(r, p)
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= electionsRate
		p.Producers[i].Backoff = 0 // a slow retry would miss the entire burst
	}
	bursts := family{serial: true, generate: (*generator).electionBurst}
	p.Schedule = p.generator(r).events(bursts, p.Phases.Calm, 1500*time.Millisecond, time.Second)
	p.Schedule.sort()
}

// electionBurst replaces a partition's leader several times, less than a second apart. Meanwhile all
// followers may lag, or one may receive nothing.
func (gen *generator) electionBurst() []Fault {
	var out []Fault
	leader, at := gen.randomLeader(), gen.at
	for range between(gen.r, 6, 12) {
		at += millis(between(gen.r, 80, 600))
		f := Fault{At: at, Kind: weighted(gen.r, []option[Kind]{{HandOver, 75}, {Stop, 10}, {Crash, 15}}), Target: leader}
		if f.Kind != HandOver {
			f.For = millis(between(gen.r, 50, 800))
		}
		out = append(out, f)
	}
	during := Fault{At: gen.at, For: at + millis(300) - gen.at, Kind: SlowLink, Target: Everyone}
	switch gen.r.IntN(4) {
	case 0:
		return out
	case 1:
		during.Kind, during.Target, during.Params.Direction = OneWay, Node(between(gen.r, 1, gen.cluster.Nodes)), "in"
	default:
		during.Params.Delay = &Delay{Distribution: "exponential", Mean: millis(between(gen.r, 10, 60))}
	}
	return append(out, during)
}

// focusOneWay blocks one direction of a node's links for most of the fault phase, or does so to two
// nodes in turn. The fault lasts long enough for the node's session to expire, for it to leave the
// ISRs, and for its connections to time out.
func focusOneWay(r *rand.Rand, p *Plan) {
	addLogUsers(r, p)
	p.addLastingFaults(r, between(r, 1, 2), func(gen *generator) []Fault { return gen.one(OneWay) })
}

// addLastingFaults divides the fault phase into parts, and fills at least two thirds of each with one
// event.
func (p *Plan) addLastingFaults(r *rand.Rand, parts int, event func(*generator) []Fault) {
	gen := p.generator(r)
	part := millis(int(p.Phases.Faults.D().Milliseconds()) / parts)
	for i := range Duration(parts) {
		slack := millis(int(part.D().Milliseconds()) / 6)
		from := p.Phases.Calm + i*part
		gen.at = gen.randomTime(from, from+slack)
		gen.length = gen.randomTime(from+part-slack, from+part) - gen.at
		p.Schedule = append(p.Schedule, event(gen)...)
	}
}

// focusSlowReplicas keeps the lag of replicas close to replica.lag.time.max.ms. The session timeout
// is several times as long, so they leave and rejoin ISRs without being fenced.
func focusSlowReplicas(r *rand.Rand, p *Plan) {
	addLogUsers(r, p)
	lag := between(r, 600, 1500)
	p.Cluster.Config["replica.lag.time.max.ms"] = strconv.Itoa(lag)
	p.Cluster.Config["broker.session.timeout.ms"], p.Cluster.Config["broker.heartbeat.interval.ms"] = "6000", "1000"
	p.fitRecords()
	load := p.load()
	p.addLastingFaults(r, 3, func(gen *generator) (out []Fault) {
		for _, i := range gen.r.Perm(gen.cluster.Nodes)[:between(gen.r, 1, 2)] {
			out = append(out, gen.slowReplica(Node(i+1), lag, int64(load))...)
		}
		return out
	})
}

// slowReplica slows a node down by about lagMs: with a delay, with little more bandwidth than the
// producers' load in bytes per second, with a slow disk, or with repeated pauses.
func (gen *generator) slowReplica(node Selector, lagMs int, load int64) []Fault {
	switch gen.r.IntN(4) {
	case 0:
		return gen.fault(SlowLink, node, Params{Delay: &Delay{Distribution: "exponential", Mean: millis(between(gen.r, lagMs/8, lagMs/3))}})
	case 1:
		return gen.fault(SlowLink, node, Params{BytesPerSecond: 1<<10 + load*int64(between(gen.r, 5, 15))/10})
	case 2:
		return gen.fault(SlowDisk, node, Params{Factor: float64(between(gen.r, 100, 500))})
	}
	var pauses Schedule
	for at := gen.at; at < gen.at+gen.length; {
		pause := Fault{At: at, For: millis(between(gen.r, lagMs/2, 2*lagMs)), Kind: Pause, Target: node}
		pauses, at = append(pauses, pause), pause.End()+millis(between(gen.r, 20, 600))
	}
	return pauses.until(gen.at + gen.length)
}
