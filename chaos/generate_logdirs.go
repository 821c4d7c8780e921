package chaos

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// dirSeeds is the fraction of seeds whose nodes have several log directories. slowMoves is the
// fraction of these seeds in which moving a replica between directories takes seconds, so that its
// log can be truncated during the copy. moveIntervalMax is the maximum time between two moves.
const (
	dirSeeds        = 0.3
	slowMoves       = 0.6
	moveIntervalMax = 6 * time.Second
)

// moveRate is the broker setting that throttles moves between directories.
const moveRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// generateLogDirs gives the nodes of some plans several log directories, and moves replicas between
// them.
func generateLogDirs(r *rand.Rand, p *Plan) {
	if r.Float64() < dirSeeds {
		addDirs(r, p)
	}
}

func addDirs(r *rand.Rand, p *Plan) {
	p.Cluster.Dirs = between(r, 2, 3)
	if r.Float64() < slowMoves {
		p.Cluster.Config["replica.fetch.max.bytes"] = strconv.Itoa(1 << between(r, 12, 14))
		p.Cluster.Config[moveRate] = strconv.Itoa(1 << between(r, 15, 17))
	}
	addReplicaMoves(r, p)
}

func addReplicaMoves(r *rand.Rand, p *Plan) {
	for at := p.Phases.Calm; ; {
		at += millis(between(r, 200, int(moveIntervalMax/time.Millisecond)))
		if at > p.Phases.FaultsEnd() || len(p.ReplicaMoves) >= replicaMovesMax {
			return
		}
		t := p.Cluster.Topics[r.IntN(len(p.Cluster.Topics))]
		p.ReplicaMoves = append(p.ReplicaMoves, ReplicaMove{
			At: at, Topic: t.Name, Partition: r.IntN(t.Partitions),
			Node: between(r, 1, p.Cluster.Nodes), Dir: between(r, 1, p.Cluster.Dirs),
		})
	}
}

// generateMovesOfIsolatedLeaders tests truncation during a move between log directories. It moves a
// partition's replicas while the leader is isolated. When that leader reconnects, it truncates
// records that the move may already have copied. A copy normally takes milliseconds, so syncs in
// the destination directory are blocked to prolong it. The move is requested on every node, because
// the leader is not known in advance.
func generateMovesOfIsolatedLeaders(r *rand.Rand, p *Plan) {
	if p.Cluster.Dirs < 2 {
		return
	}
	var clogged []Fault
	for _, f := range p.Schedule {
		target, err := f.Target.parse()
		if err != nil || target.topic == "" || f.Kind != Isolate || f.For < p.Cluster.session() {
			continue
		}
		// The destination is never the first directory, which holds the metadata log.
		at, dir := f.End()-millis(between(r, 100, 1500)), between(r, 2, p.Cluster.Dirs)
		for node := range p.Cluster.Nodes {
			there := ReplicaMove{At: at, Topic: target.topic, Partition: target.partition, Node: node + 1, Dir: dir}
			elsewhere := there
			elsewhere.At, elsewhere.Dir = f.At, 1
			p.ReplicaMoves = append(p.ReplicaMoves, elsewhere, there)
		}
		at -= millis(10)
		// Block the destination until the new leader has reused the truncated offsets.
		until := min(f.End()+millis(between(r, 1500, 6000)), p.Phases.FaultsEnd())
		clogged = append(clogged, Fault{At: at, For: until - at, Kind: CloggedDir, Target: Everyone, Params: Params{Dir: dir}})
	}
	p.Schedule = append(p.Schedule, clogged...)
	p.Schedule.sort()
	slices.SortStableFunc(p.ReplicaMoves, func(a, b ReplicaMove) int { return cmp.Compare(a.At, b.At) })
	p.ReplicaMoves = p.ReplicaMoves[:min(len(p.ReplicaMoves), replicaMovesMax)]
}

// failingDirs is the family of faults for nodes with several log directories. A failure of the
// first directory stops the process, so the others fail more often.
var failingDirs = family{kind: FailedDir, probability: 0.6}

// directory chooses a node and one of its log directories.
func (gen *generator) directory() (Selector, Params) {
	dir := between(gen.r, 2, max(gen.cluster.Dirs, 2))
	if gen.r.IntN(4) == 0 {
		dir = 1
	}
	return gen.victim(), Params{Dir: dir}
}

// generateFailingDirs adds log directory failures to a schedule.
func generateFailingDirs(p *Plan, s Schedule) Schedule {
	swarm := Stream(p.Seed, "failing-dirs")
	if p.Cluster.Dirs < 2 || swarm.Float64() >= failingDirs.probability {
		return s
	}
	gen := &generator{r: Stream(p.Seed, "faults/"+failingDirs.title()), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
	return append(s, gen.events(failingDirs, p.Phases.Calm, span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax))...)
}

// contentSeeds is the fraction of seeds in which the contents of a node's log directories change
// while the node is down.
const contentSeeds = 0.3

// contentKinds lists the faults that change the contents of a node's log directories while the node
// is down.
var contentKinds = []Kind{Remount, ForeignFiles, LostLog, MissingDir}

// generateContentFaults adds faults of contentKinds where they weaken no guarantee. All faults that
// destroy records target one node, so that the others still have them. If a node already loses its
// disk or power, that node is chosen.
func generateContentFaults(p *Plan) {
	r := Stream(p.Seed, "contents")
	if r.Float64() >= contentSeeds || len(p.Schedule) == 0 {
		return
	}
	victim := between(r, 1, p.Cluster.Nodes)
	for _, f := range p.Schedule {
		if c, err := f.Target.parse(); err == nil && f.Kind.has(losesSyncedData|losesUnsyncedData) && f.Target.isFixedNode() {
			victim = c.nodes[0]
		}
	}
	gen := &generator{r: r, cluster: &p.Cluster}
	for at := p.Phases.Calm; ; {
		at += max(millis(between(r, 1000, 12_000)), p.Phases.Faults/addedMax/2)
		f := Fault{At: at, For: millis(between(r, 200, 5000)), Kind: contentKinds[r.IntN(len(contentKinds))], Target: Node(victim)}
		if f.End() > p.Phases.FaultsEnd() {
			return
		}
		added := []Fault{f}
		switch {
		case f.Kind == ForeignFiles:
			added[0].Target = gen.victimOrAll()
		case f.Kind == MissingDir:
			added[0].Params.Dir = between(r, 2, max(2, p.Cluster.Dirs))
		case p.Cluster.Nodes > 2 && gen.coin():
			gen.at = at
			added = gen.loseOneOfTwo(victim, f.Kind)
		}
		candidate := *p
		candidate.Schedule = append(slices.Clone(p.Schedule), added...)
		candidate.Schedule.sort()
		if !candidate.Schedule.mixesDisks() && candidate.Validate() == nil && reflect.DeepEqual(candidate.Promises(), p.Promises()) {
			*p = candidate
		}
	}
}

// remountShare is the fraction of power losses that are replaced by a file system failure and a
// remount, during which the machine stays up. Both lose the same data.
const remountShare = 0.3

func generateRemounts(p *Plan) {
	r := Stream(p.Seed, "remounts")
	for i := range p.Schedule {
		if f := &p.Schedule[i]; f.Kind == PowerLoss && r.Float64() < remountShare {
			f.Kind = Remount
		}
	}
}

// mixesDisks reports whether a log directory goes missing in a run that also replaces disks. The
// directory would disappear from one disk and reappear on another.
func (s Schedule) mixesDisks() bool {
	has := func(kinds ...Kind) bool {
		return slices.ContainsFunc(s, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
	}
	return has(MissingDir) && has(WipeDisk, OldDisk, SwapDisks)
}
