package chaos

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

const (
	// mixedDisasterSeeds is the fraction of unfocused plans that try to add a disaster.
	mixedDisasterSeeds = 0.15
	// disasterTime is the maximum duration of a disaster.
	disasterTime = Duration(9 * time.Second)
)

// A disaster is a sequence of operator faults, with a cluster shape in which it loses no record.
type disaster struct {
	nodes, minInsync int // all nodes have a replica of every partition
	singleVoter      bool
	generate         func(d *generator) []Fault // starts at the generator's time; backups precede it
}

// disasters lists the scenarios that the seeds with the recovery focus use in turn.
var disasters = []disaster{
	{nodes: 3, minInsync: 2, generate: (*generator).restoreOne},
	{nodes: 3, minInsync: 2, singleVoter: true, generate: (*generator).restoreVoters},
	{nodes: 3, minInsync: 2, generate: (*generator).deleteSegments},
	{nodes: 4, minInsync: 3, generate: (*generator).loseQuorum},
	{nodes: 4, minInsync: 2, generate: (*generator).replaceHung},
	{nodes: 3, minInsync: 2, generate: (*generator).readdress},
	{nodes: 5, minInsync: 4, generate: (*generator).restoreVoters},
	{nodes: 4, minInsync: 2, generate: (*generator).cloneNode},
	{nodes: 3, minInsync: 2, generate: (*generator).changeLogDirs},
	{nodes: 3, minInsync: 2, singleVoter: true, generate: (*generator).loseQuorum},
	{nodes: 5, minInsync: 3, generate: (*generator).restoreMinority},
	{nodes: 3, minInsync: 2, singleVoter: true, generate: (*generator).restoreBeforePeerReturns},
}

// generateRecovery generates a plan with the disaster whose turn it is.
func generateRecovery(seed, turn uint64, total time.Duration) Plan {
	return variant(disasters, turn).plan(seed, total)
}

// plan generates the plan for a seed with the recovery focus.
func (s *disaster) plan(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "focus/recovery")
	p.Cluster = randomCluster(r)
	p.Cluster.Nodes, p.Cluster.Dirs = s.nodes, between(r, 1, 2)
	p.Cluster.Quorum = Quorum{Single: s.singleVoter, Bootstrap: r.IntN(2) == 0}
	for i := range p.Cluster.Topics {
		t := &p.Cluster.Topics[i]
		t.ReplicationFactor, t.Config["min.insync.replicas"] = s.nodes, strconv.Itoa(s.minInsync)
		t.Config["internal.segment.bytes"] = strconv.Itoa(1 << between(r, 12, 14))
	}
	generateClients(r, &p)
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= focusRate
	}
	generateListeners(r, &p)
	generateSnapshots(r, &p)
	switch r.IntN(3) {
	case 0:
		addGroup(r, &p)
	case 1:
		addCopiers(r, &p)
	}
	p.Schedule = p.disasterGenerator(r).disasterFaults(s.generate, p.Phases.Calm)
	p.disturb(r)
	p.fitRecords()
	return p
}

// disasterGenerator returns a generator set to a random start time for a disaster. The fault phase
// has enough time for a backup before that start, and for the disaster after it.
func (p *Plan) disasterGenerator(r *rand.Rand) *generator {
	gen := p.generator(r)
	gen.at = gen.randomTime(p.Phases.Calm+millis(2000), gen.end-disasterTime)
	return gen
}

// disasterFaults generates a disaster and, for each of its restores, a backup taken after since.
func (gen *generator) disasterFaults(generate func(*generator) []Fault, since Duration) Schedule {
	s := Schedule(generate(gen))
	for i, f := range s {
		if f.Kind == Restore {
			onNewMachine := gen.r.IntN(3) == 0
			s[i].Params.NewFiles, s[i].Params.NewContainer = onNewMachine, onNewMachine
			s = append(s, Fault{At: gen.randomTime(since, gen.at-millis(500)), Kind: Backup, Target: f.Target})
		}
	}
	s.sort()
	return s
}

// disturb adds a few ordinary faults, where they weaken no guarantee. They change leaders, ISRs and
// terms between a backup and its restore, and interrupt the recovery.
func (p *Plan) disturb(r *rand.Rand) {
	kinds := []Kind{Crash, Crash, Isolate, Pause, Reset, CrashAtPoint}
	gen := p.generator(r)
	for range between(r, 0, 5) {
		gen.length = millis(between(r, 100, 4000))
		gen.at = gen.randomTime(p.Phases.Calm, gen.end-gen.length-Duration(armedMin))
		p.adoptFaults(gen.one(kinds[r.IntN(len(kinds))]))
	}
}

// generateMixedDisaster tries a few disasters on some unfocused plans, and adds the first that is
// compatible with their faults.
func generateMixedDisaster(p *Plan) {
	r := Stream(p.Seed, "mixed-disaster")
	if r.Float64() >= mixedDisasterSeeds || p.Gentle() || p.Phases.Faults < disasterTime+millis(2000) {
		return
	}
	generators := []func(*generator) []Fault{(*generator).restoreOne, (*generator).deleteSegments, (*generator).readdress, (*generator).changeLogDirs}
	for range len(generators) {
		faults := p.disasterGenerator(r).disasterFaults(generators[r.IntN(len(generators))], p.Phases.Calm)
		// A node with both a new disk and a new address can register only after its old session
		// has expired, which may take most of the time that the plan has for healing.
		if faults.has(Readdress) && p.Schedule.has(WipeDisk) {
			continue
		}
		if p.adoptFaults(faults) {
			return
		}
	}
}

// randomTime returns a time in [from, to] that is a whole number of milliseconds after from.
func (gen *generator) randomTime(from, to Duration) Duration {
	return from + millis(between(gen.r, 0, int((to-from).D().Milliseconds())))
}

// outage takes all nodes down, together or one after the other, and applies a fault to the victims
// while they are down. The victims restart first. The other nodes follow before the controller
// stops waiting for absent replicas. In a quarter of the cases, only the victims go down.
func (gen *generator) outage(kind Kind, params Params, victims ...int) []Fault {
	damage := Fault{At: gen.at + millis(4000), For: millis(between(gen.r, 10, 1000)), Kind: kind, Target: Nodes(victims...), Params: params}
	if gen.r.IntN(4) == 0 {
		return []Fault{damage}
	}
	faults := []Fault{damage}
	how, spread := Crash, 3000*gen.r.IntN(2)
	if gen.coin() {
		how = Stop
	}
	for number := 1; number <= gen.cluster.Nodes; number++ {
		down := Fault{At: gen.at + millis(between(gen.r, 0, spread)), Kind: how, Target: Node(number)}
		down.For = damage.End() - down.At
		if !slices.Contains(victims, number) {
			down.For += millis(between(gen.r, 0, 3000))
		}
		faults = append(faults, down)
	}
	return faults
}

func (gen *generator) restoreOne() []Fault { return gen.outage(Restore, Params{}, gen.lost) }

// restoreBeforePeerReturns restores one broker from a backup while the other stays down for longer
// than any election timeout. It lowers the replication factor, so that some partitions have no
// replica on the controller, which keeps running.
func (gen *generator) restoreBeforePeerReturns() []Fault {
	for i := range gen.cluster.Topics {
		gen.cluster.Topics[i].ReplicationFactor = 2
	}
	victim, peer := 2, 3
	if gen.coin() {
		victim, peer = peer, victim
	}
	return []Fault{
		{At: gen.at, For: disasterTime, Kind: Crash, Target: Node(peer)},
		{At: gen.at + millis(between(gen.r, 0, 500)), For: millis(between(gen.r, 10, 500)), Kind: Restore, Target: Node(victim)},
	}
}

func (gen *generator) restoreMinority() []Fault {
	victims := []int{between(gen.r, 1, voters), between(gen.r, voters+1, gen.cluster.Nodes)}
	return gen.outage(Restore, Params{}, victims...)
}

// restoreVoters restores all voters. In half of the cases the other nodes keep running.
func (gen *generator) restoreVoters() []Fault {
	all := []int{1, 2, 3}[:gen.cluster.InitialVoters()]
	faults := gen.outage(Restore, Params{}, all...)
	if gen.coin() {
		return faults
	}
	// A broker falls behind after the backup, so that the restored ISRs are stale.
	behind := Node(between(gen.r, len(all)+1, gen.cluster.Nodes))
	return []Fault{faults[0], {At: gen.at, For: faults[0].At - gen.at, Kind: Isolate, Target: behind}}
}

func (gen *generator) deleteSegments() []Fault {
	return gen.outage(DeleteSegments, Params{Segments: segmentChoices[gen.r.IntN(len(segmentChoices))]}, gen.lost)
}

// cloneNode spares an only voter. Its copy is a separate cluster, in which nothing tells it to stop.
func (gen *generator) cloneNode() []Fault {
	node := between(gen.r, 1, gen.cluster.Nodes)
	if gen.cluster.Quorum.Single {
		node = max(node, 2)
	}
	return []Fault{{At: gen.at, For: gen.cluster.takeoverTime(Clone), Kind: Clone, Target: Node(node)}}
}

// replaceHung replaces a hung node with a new process, and restarts the new process at about the
// time when the hung one resumes. It shortens the cluster's timeouts so that this sequence fits
// into the shortest run.
func (gen *generator) replaceHung() []Fault {
	maps.Copy(gen.cluster.Config, map[string]string{
		"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "750",
		"controller.quorum.fetch.timeout.ms": "1000", "controller.quorum.election.timeout.ms": "500",
	})
	victim, hang := Node(between(gen.r, 1, gen.cluster.Nodes)), gen.cluster.takeoverTime(ReplaceHung)
	replace := Fault{At: gen.at + disasterTime - millis(2000) - hang, For: hang, Kind: ReplaceHung, Target: victim}
	restart := Fault{At: replace.End() + millis(500*gen.r.IntN(2)), For: millis(between(gen.r, 100, 1500)), Kind: Crash, Target: victim}
	if gen.coin() {
		restart.Kind = Stop
	}
	return []Fault{replace, restart}
}

func (gen *generator) readdress() []Fault {
	return []Fault{{At: gen.at, For: millis(between(gen.r, 100, 3000)), Kind: Readdress, Target: Everyone, Params: Params{Swap: gen.coin()}}}
}

func (gen *generator) changeLogDirs() []Fault {
	f := Fault{At: gen.at, For: millis(between(gen.r, 100, 3000)), Kind: ChangeLogDirs, Target: gen.victimOrAll(), Params: Params{Order: NewDirFirst}}
	if gen.cluster.Dirs > 1 && gen.coin() {
		f.Params.Order = DirsReversed
	}
	return []Fault{f}
}

// loseQuorum generates the permanent loss of all voters but one, from which the quorum is then
// recovered. If the cluster has a single voter, that voter is lost and a broker is the survivor.
func (gen *generator) loseQuorum() []Fault {
	survivor := between(gen.r, 1, voters)
	if gen.cluster.Quorum.Single {
		survivor = between(gen.r, 2, gen.cluster.Nodes)
	}
	lost := slices.DeleteFunc([]int{1, 2, 3}[:gen.cluster.InitialVoters()], func(number int) bool { return number == survivor })
	return []Fault{{
		At: gen.at, For: millis(between(gen.r, 2000, 9000)), Kind: LoseQuorum, Target: Nodes(lost...),
		Params: Params{Survivor: survivor, Disks: diskChoices[gen.r.IntN(len(diskChoices))]},
	}}
}
