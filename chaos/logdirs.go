package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// A ReplicaMove asks a node to move its replica of a partition to another log directory (AlterReplicaLogDirs). The
// operator repeats the request until the node accepts it. A node without the replica creates it there later.
type ReplicaMove struct {
	At        Duration `json:"at"`
	Topic     string   `json:"topic"`
	Partition int      `json:"partition"`
	Node      int      `json:"node"`
	Dir       int      `json:"dir"` // from 1 on, as the cluster numbers them
}

// Limits of directories and of moves between them.
const (
	dirsMax         = 8
	replicaMovesMax = 100
)

// LogDirs returns the log directories of a node, given the first, which also has the metadata log.
func (c *Cluster) LogDirs(first string) []string {
	dirs := []string{first}
	for number := 2; number <= c.Dirs; number++ {
		dirs = append(dirs, fmt.Sprintf("%s-%d", first, number))
	}
	return dirs
}

func (m *ReplicaMove) check(cluster *Cluster, phases Phases) error {
	t := cluster.topic(m.Topic)
	switch {
	case t == nil:
		return fmt.Errorf("topic %q is not in the cluster", m.Topic)
	case m.Partition < 0 || m.Partition >= t.Partitions:
		return fmt.Errorf("partition %d: %s has 0 to %d", m.Partition, m.Topic, t.Partitions-1)
	case m.Node < 1 || m.Node > cluster.Nodes:
		return fmt.Errorf("node %d: allowed are 1 to %d", m.Node, cluster.Nodes)
	case m.Dir < 1 || m.Dir > max(cluster.Dirs, 1):
		return fmt.Errorf("dir %d: allowed are 1 to %d", m.Dir, max(cluster.Dirs, 1))
	case m.At < phases.Calm || m.At > phases.FaultsEnd():
		return fmt.Errorf("at %s: allowed is the fault phase, from %s to %s", m.At, phases.Calm, phases.FaultsEnd())
	}
	return nil
}

// The share of seeds whose nodes have several directories, of these the share in which a move takes seconds, so that others have time to
// truncate what is being copied, and how far moves are apart at most.
const (
	dirSeeds   = 0.3
	slowMoves  = 0.6
	movesApart = 6 * time.Second
)

// moveRate is the key by which moves take seconds.
const moveRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// drawDirs gives the nodes of some seeds several log directories, and has replicas moved between them.
func drawDirs(r *rand.Rand, p *Plan) {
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
		at += millis(between(r, 200, int(movesApart/time.Millisecond)))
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

// drawMovesOfOverthrown has replicas copied to another directory while their leader is cut off: once it is back, it gives up records that
// may have been copied already. Copies are done with in milliseconds, and nearly never just then, so the disk that they go to is clogged
// meanwhile. The leader is not known here, so each node is asked.
func drawMovesOfOverthrown(r *rand.Rand, p *Plan) {
	if p.Cluster.Dirs < 2 {
		return
	}
	var clogged []Fault
	for _, f := range p.Schedule {
		target, err := f.Target.parse()
		if err != nil || target.topic == "" || f.Kind != Isolate || f.For < p.Cluster.session() {
			continue
		}
		at, dir := f.End()-millis(between(r, 100, 1500)), between(r, 2, p.Cluster.Dirs) // the quorum's log is in the first
		for node := range p.Cluster.Nodes {
			there := ReplicaMove{At: at, Topic: target.topic, Partition: target.partition, Node: node + 1, Dir: dir}
			elsewhere := there
			elsewhere.At, elsewhere.Dir = f.At, 1
			p.ReplicaMoves = append(p.ReplicaMoves, elsewhere, there)
		}
		at -= millis(10)
		until := min(f.End()+millis(between(r, 1500, 6000)), p.Phases.FaultsEnd()) // others have filled the offsets by then
		clogged = append(clogged, Fault{At: at, For: until - at, Kind: CloggedDir, Target: Everyone, Params: Params{Dir: dir}})
	}
	p.Schedule = append(p.Schedule, clogged...)
	p.Schedule.sort()
	slices.SortStableFunc(p.ReplicaMoves, func(a, b ReplicaMove) int { return cmp.Compare(a.At, b.At) })
	p.ReplicaMoves = p.ReplicaMoves[:min(len(p.ReplicaMoves), replicaMovesMax)]
}

// failingDirs is the family of faults that only nodes of several directories have. The first directory takes the process with it,
// so the others are hit more often.
var failingDirs = family{kind: FailedDir, on: 0.6}

// directory draws one of several.
func (d *drawer) directory() (Selector, Params) {
	dir := between(d.r, 2, d.cluster.Dirs)
	if d.r.IntN(4) == 0 {
		dir = 1
	}
	return d.victim(), Params{Dir: dir}
}

// drawFailingDirs adds the directories' failures to a schedule.
func drawFailingDirs(p *Plan, s Schedule) Schedule {
	swarm := Stream(p.Seed, "failing-dirs")
	if p.Cluster.Dirs < 2 || swarm.Float64() >= failingDirs.on {
		return s
	}
	d := &drawer{r: Stream(p.Seed, "faults/"+failingDirs.title()), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
	return append(s, d.events(failingDirs, p.Phases.Calm, span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax))...)
}
