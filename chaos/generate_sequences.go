package chaos

import "time"

// sequences are the families whose events are several faults in a specific order. They target bugs
// that need multiple faults in quick succession, which independent faults produce only once in
// hundreds of seeds. Each fault of a sequence is of an ordinary kind and valid on its own.
var sequences = []family{
	{name: "depose", probability: sequenceOn, serial: true, generate: (*generator).depose},
	{name: "succession", probability: sequenceOn, serial: true, generate: (*generator).succession},
	{name: "catch-up", probability: sequenceOn, serial: true, generate: (*generator).catchUp},
	{name: "lone-power", probability: sequenceOn, serial: true, generate: (*generator).singlePowerLoss},
	{name: "blackout", probability: sequenceOn, serial: true, generate: (*generator).blackout},
	{name: "arbiter", probability: sequenceOn, serial: true, generate: (*generator).arbiter},
	{name: "estranged", probability: sequenceOn, serial: true, generate: (*generator).staleLeader},
	{name: "long-pause", probability: sequenceOn, serial: true, generate: (*generator).longPause},
}

// sequenceOn is the probability that a seed enables a sequence. It is high because sequences find
// the most bugs, and some fit only certain clusters.
const sequenceOn = 0.4

// randomLeader selects the leader of a random partition.
func (gen *generator) randomLeader() Selector {
	t := gen.cluster.Topics[gen.r.IntN(len(gen.cluster.Topics))]
	return LeaderOf(t.Name, gen.r.IntN(t.Partitions))
}

// isolateLeader isolates a leader from the other nodes for longer than it takes to elect a
// successor. Its clients can still reach it and regard it as the leader, so it must not acknowledge
// or serve anything that the other replicas lack.
func (gen *generator) isolateLeader(at Duration, leader Selector) Fault {
	return Fault{At: at, For: gen.cluster.session() + millis(between(gen.r, 1000, 4000)), Kind: Isolate, Target: leader}
}

// depose isolates a leader until it is replaced. Sometimes the disks are slow when it returns, so
// that its divergent records are still being written when it has to truncate them.
func (gen *generator) depose() []Fault {
	return gen.slowReturn([]Fault{gen.isolateLeader(gen.at, gen.randomLeader())})
}

// longPause suspends a node for longer than a session. It wakes with expired timers, and with requests
// that were sent to its former roles.
func (gen *generator) longPause() []Fault {
	return []Fault{{At: gen.at, For: gen.cluster.session() + millis(between(gen.r, 500, 4000)), Kind: Pause, Target: gen.victim()}}
}

// slowReturn adds, half of the time, a slowdown of all disks around the end of the first fault.
func (gen *generator) slowReturn(faults []Fault) []Fault {
	if gen.coin() {
		return faults
	}
	slow := Fault{At: faults[0].End() - millis(500), For: millis(between(gen.r, 1000, 3000)), Kind: SlowDisk, Target: Everyone, Params: Params{Factor: float64(between(gen.r, 10, 100))}}
	return append(faults, slow)
}

// handOverWithLag transfers leadership several times while slow links make the followers lag. Each
// former leader must then truncate records that it has just written and is still processing.
func (gen *generator) handOverWithLag() []Fault {
	var out []Fault
	at := gen.at
	for range between(gen.r, 3, 6) {
		at += millis(between(gen.r, 500, 1200))
		out = append(out, Fault{At: at, Kind: HandOver, Target: gen.randomLeader()})
	}
	lag := Delay{Distribution: "constant", Mean: millis(between(gen.r, 20, 80))}
	return append(out, Fault{At: gen.at, For: at + millis(500) - gen.at, Kind: SlowLink, Target: Everyone, Params: Params{Delay: &lag}})
}

// succession removes a leader and then its successor, before or soon after the replicas have
// converged on the successor's log.
func (gen *generator) succession() []Fault {
	leader := gen.randomLeader()
	first := Fault{At: gen.at, For: gen.length, Kind: Crash, Target: leader}
	if gen.coin() {
		first = gen.isolateLeader(gen.at, leader)
	}
	at := gen.at + millis(between(gen.r, 20, 1500))
	switch {
	case first.Kind == Isolate && gen.coin():
		at += first.For // the returning leader may be elected again
	case first.Kind == Isolate:
		at += gen.cluster.session()
	}
	second := Fault{At: at, For: millis(between(gen.r, 100, 3000)), Kind: Crash, Target: leader}
	if gen.coin() {
		second = gen.isolateLeader(at, leader)
	}
	return []Fault{first, second}
}

// catchUp stops a node for a while, and brings it back over a link so slow that catching up takes
// time. Meanwhile a leader is isolated. The node's first fetch response contains everything that it
// was missing, so the critical period starts once that response has arrived.
func (gen *generator) catchUp() []Fault {
	late := Node(between(gen.r, 1, gen.cluster.Nodes))
	away := Fault{At: gen.at, For: millis(between(gen.r, 4000, 9000)), Kind: Stop, Target: late}
	thin := Fault{
		At: away.End() - millis(100), For: gen.cluster.session() + Duration(13*time.Second), Kind: SlowLink, Target: late,
		Params: Params{BytesPerSecond: 1 << between(gen.r, 12, 13)},
	}
	return []Fault{away, thin, gen.isolateLeader(away.End()+millis(between(gen.r, 1000, 9000)), gen.randomLeader())}
}

// singlePowerLoss generates a sequence for clusters that survive one node's power loss only as long
// as the other nodes keep their data.
func (gen *generator) singlePowerLoss() []Fault {
	if gen.power == 0 || gen.cluster.Nodes < 3 {
		return nil
	}
	return gen.loseOneOfTwo(gen.power, PowerLoss)
}

// loseOneOfTwo shrinks an ISR to the victim and one other node, by stopping a third replica. It
// then isolates that other node, and makes the victim lose records through a fault of the given
// kind. The only reachable replicas are now the victim and the restarted third replica. Both lack
// records, so neither may become leader.
func (gen *generator) loseOneOfTwo(victim int, kind Kind) []Fault {
	var pair []int
	for _, i := range gen.r.Perm(gen.cluster.Nodes) {
		if i+1 != victim && len(pair) < 2 {
			pair = append(pair, i+1)
		}
	}
	cut := gen.at + millis(between(gen.r, 500, 1200))
	return []Fault{
		{At: gen.at, For: millis(between(gen.r, 1200, 2500)), Kind: Stop, Target: Node(pair[0])},
		{At: cut, For: gen.cluster.session() + millis(between(gen.r, 3000, 6000)), Kind: Isolate, Target: Node(pair[1])},
		{At: cut + millis(between(gen.r, 20, 500)), For: millis(between(gen.r, 100, 1000)), Kind: kind, Target: Node(victim)},
	}
}

// blackout cuts the power of all nodes, in clusters that survive it. Sometimes the disks are so
// slow that writes are always in flight, and sometimes a second outage hits the nodes just after
// they have recovered. A leader may return later than the others; it is then the last known leader,
// and its log is authoritative.
func (gen *generator) blackout() []Fault {
	if gen.power != 0 {
		return nil
	}
	var out []Fault
	at, leader := gen.at, gen.randomLeader()
	if gen.coin() {
		slow := Fault{At: at, For: millis(between(gen.r, 1500, 4000)), Kind: SlowDisk, Target: Everyone, Params: Params{Factor: float64(between(gen.r, 10, 100))}}
		if gen.coin() {
			slow.Target = leader
		}
		out, at = append(out, slow), slow.End()-millis(between(gen.r, 50, 500))
	}
	outage := Fault{At: at, For: gen.length, Kind: PowerLoss, Target: Everyone}
	out = append(out, outage)
	if gen.r.IntN(3) > 0 {
		out = append(out, Fault{At: at, For: gen.length + millis(between(gen.r, 1000, 6000)), Kind: PowerLoss, Target: leader})
	}
	if gen.coin() {
		out = append(out, Fault{At: outage.End() + millis(between(gen.r, 200, 5000)), For: millis(between(gen.r, 100, 2000)), Kind: PowerLoss, Target: Everyone})
	}
	return out
}

// arbiter tests that votes are durable. Two voters cannot reach each other, so both compete for the
// vote of the third. The third loses power whenever it syncs. After it restarts, it must not vote
// for one candidate if it has already voted for the other.
func (gen *generator) arbiter() []Fault {
	third := gen.power
	if third == 0 {
		third = between(gen.r, 1, voters)
	}
	if gen.cluster.Nodes != voters || third > voters {
		return nil
	}
	separation := Fault{At: gen.at, For: millis(between(gen.r, 4000, 9000)), Kind: Bridge, Target: Node(third)}
	outage := Fault{At: gen.at + millis(between(gen.r, 100, 500)), For: millis(between(gen.r, 10, 500)), Kind: PowerLoss, Target: Node(third)}
	out := []Fault{separation, outage} // forces an election, whichever node led
	for at := outage.End() + millis(between(gen.r, 10, 300)); at < separation.End(); {
		armed := Fault{At: at, For: millis(between(gen.r, 300, 1500)), Kind: PowerAtPoint, Target: Node(third), Params: Params{Point: "sync", Nth: 1}}
		out, at = append(out, armed), armed.End()+millis(between(gen.r, 10, 300))
	}
	return out
}

// staleLeader creates a leader that does not know that it has been replaced. Either the leader is
// cut off from the controller for longer than its session, while a third node can reach both it and
// its successor, or it is paused for that long. The successor is then crashed too, so that any
// damage done by the stale leader becomes visible.
func (gen *generator) staleLeader() []Fault {
	leader, length := gen.randomLeader(), gen.cluster.session()
	separation := Fault{At: gen.at, For: length + millis(between(gen.r, 1000, 6000)), Kind: Bridge, Target: Node(between(gen.r, 1, gen.cluster.Nodes))}
	if gen.coin() { // it resumes with a backlog of client requests
		separation = Fault{At: gen.at, For: length + millis(between(gen.r, 50, 1000)), Kind: Pause, Target: leader}
	}
	return gen.slowReturn([]Fault{separation, {At: separation.End() + millis(between(gen.r, 100, 2000)), For: millis(between(gen.r, 100, 3000)), Kind: Crash, Target: leader}})
}
