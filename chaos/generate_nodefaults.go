package chaos

// nodeFamilies are the faults of a process, its clocks and its sockets, other than plain crashes
// and partitions. Like diskFamilies, they are enabled independently of the main families.
var nodeFamilies = []family{
	{kind: CrashLoop, probability: nodeOn, serial: true},
	{name: "regicide", probability: nodeOn, serial: true, generate: (*generator).killLeaders},
	{kind: MemoryLimit, probability: nodeOn}, {kind: ClockStep, probability: nodeOn}, {kind: ClockDrift, probability: nodeOn}, {kind: LoseConns, probability: nodeOn},
	{name: "no-connects", probability: nodeOn, generate: (*generator).noConnects},
	{kind: ShortIO, probability: nodeOn},
}

const (
	nodeSeeds = 0.4 // fraction of seeds that use these families
	nodeOn    = 0.3 // probability that such a seed enables a family
)

// generateNodeFaults adds faults of nodeFamilies to s.
func generateNodeFaults(p *Plan, s Schedule) Schedule {
	swarm := Stream(p.Seed, "nodes")
	on := swarm.Float64() < nodeSeeds
	for _, fam := range nodeFamilies {
		chance, interval, length := swarm.Float64(), span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax)
		if !on || chance >= fam.probability {
			continue
		}
		gen := &generator{r: Stream(p.Seed, "faults/"+fam.title()), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
		for _, f := range gen.events(fam, p.Phases.Calm, interval, length) {
			if f.check(&p.Cluster) == nil {
				s = append(s, f)
			}
		}
	}
	return s
}

// killLeaders kills the current leader of a partition, or the active controller, several times in a
// row.
func (gen *generator) killLeaders() []Fault {
	leader := gen.randomLeader()
	if gen.r.IntN(3) == 0 {
		leader = ActiveController
	}
	var out []Fault
	at := gen.at
	for range between(gen.r, 2, 5) {
		out = append(out, Fault{At: at, For: millis(between(gen.r, 50, 1500)), Kind: Crash, Target: leader})
		at += millis(between(gen.r, 200, 2500))
	}
	return out
}

// noConnects blocks new connections to a node. Half of the time it also resets the open
// connections, so that clients must reconnect.
func (gen *generator) noConnects() []Fault {
	out := gen.one(NoConnects)
	if gen.coin() {
		out = append(out, Fault{At: gen.at + millis(between(gen.r, 1, 200)), Kind: Reset, Target: out[0].Target, Params: Params{Clients: gen.coin()}})
	}
	return out
}
