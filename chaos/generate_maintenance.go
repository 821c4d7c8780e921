package chaos

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// An event of a maintenance plan lasts at most eventTime, and the next one starts after eventInterval.
const eventTime, eventInterval = Duration(4 * time.Second), Duration(6 * time.Second)

var (
	// maintenanceDamage lists the faults that change what a node has stored. Most of them exclude each
	// other, so maintenance plans start with each in turn.
	maintenanceDamage = slices.Concat(replicaLosses, []Kind{PowerLoss, Decay, FailedDir, CopyTwice})
	// maintenanceEvents lists the faults from which their other events are chosen.
	maintenanceEvents = []Kind{
		Crash, CrashAtCall, CrashAtPoint, CrashLoop, MemoryLimit, Stop, Pause, PowerLoss, PowerAtPoint, Remount,
		Isolate, Split, OneWay, Bridge, Ring, Reset, SlowLink, LoseConns, NoConnects, ShortIO,
		SlowDisk, StallDisk, CloggedDir, FullDisk, DiskError, FailedLog, BitRot,
		Readdress, ChangeLogDirs, HandOver,
	}
)

// maintenance generates the faults of a plan in which one node stays down.
type maintenance struct {
	*generator
	plan    *Plan
	running []int // the other nodes, in ascending order
}

// generateMaintenance generates a plan in which one node stays down from the start of the faults.
// The others go through events that a cluster must survive without an operator.
func generateMaintenance(seed, turn uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "maintenance")
	damage := *variant(maintenanceDamage, turn)
	p.Cluster = maintenanceCluster(r, damage)
	generateClients(r, &p)
	addCanary(r, &p)
	p.fitRecords()

	m := maintenance{generator: p.generator(r), plan: &p}
	down := m.lost
	for down == m.lost || replacesDisk(damage) && !p.Cluster.hasMajorityWithout(down, m.lost) {
		down = between(r, 1, p.Cluster.Nodes)
	}
	m.running = slices.Delete(Everyone.numbers(&p.Cluster), down-1, down)
	p.Schedule = Schedule{{At: p.Phases.Calm, Kind: Crash, Target: Node(down), Stays: true}}
	m.at = p.Phases.Calm + p.Cluster.fencingTime()
	if m.coin() {
		m.addCopies()
	}
	m.addEvent(damage, m.lost)
	m.addOutage()
	for m.at += eventInterval; m.at+eventTime <= m.end; m.at += eventInterval {
		m.addEvent(maintenanceEvents[r.IntN(len(maintenanceEvents))], m.running[r.IntN(len(m.running))])
		if r.IntN(4) == 0 {
			m.addOutage()
		}
	}
	return p
}

// maintenanceCluster generates a cluster that survives the damage while one node is down.
func maintenanceCluster(r *rand.Rand, damage Kind) Cluster {
	c := randomCluster(r)
	c.Nodes, c.Dirs = between(r, 3, 4), between(r, 1, 2)
	insyncMin := 1
	if damage.has(losesSyncedData) {
		insyncMin = 2
	}
	switch {
	case replacesDisk(damage):
		c.Nodes++
	case damage == MissingDir, damage == FailedDir:
		c.Dirs = 2
	case damage == Decay:
		c.Config[scrubIntervalKey] = strconv.FormatInt(scrubIntervalMax.Milliseconds(), 10)
	}
	c.Quorum = Quorum{Five: c.Nodes == 5, Bootstrap: r.IntN(2) == 0}
	// Short timeouts leave time for several outages.
	maps.Copy(c.Config, map[string]string{
		"broker.session.timeout.ms":             "2000",
		"broker.heartbeat.interval.ms":          "500",
		"controller.quorum.fetch.timeout.ms":    "700",
		"controller.quorum.election.timeout.ms": "350",
		leaderRecoveryKey:                       "1000",
	})
	for i := range c.Topics {
		t := &c.Topics[i]
		t.ReplicationFactor = between(r, insyncMin+1, min(c.Nodes, 4))
		t.Config["min.insync.replicas"] = strconv.Itoa(between(r, insyncMin, t.ReplicationFactor-1))
		t.Config["flush.messages"], t.Config["internal.segment.bytes"] = "1", strconv.Itoa(1<<between(r, 12, 14))
	}
	return c
}

// addCanary adds a canary for all topics. Some plans first get a topic without a spare replica, of
// which only some partitions can stay available.
func addCanary(r *rand.Rand, p *Plan) {
	if r.IntN(5) == 0 {
		config := map[string]string{"min.insync.replicas": "2", "flush.messages": "1"}
		p.Cluster.Topics = append(p.Cluster.Topics, Topic{Name: "no-spare", Partitions: 3, ReplicationFactor: 2, Config: config})
	}
	canary := Canary{Every: millis(1000)}
	for _, t := range p.Cluster.Topics {
		canary.Topics = append(canary.Topics, t.Name)
	}
	p.Side.Canaries = []Canary{canary}
}

// addEvent adds a fault of a node, or of all that run, unless it would weaken a guarantee.
func (m *maintenance) addEvent(kind Kind, node int) {
	m.length = m.randomTime(millis(100), eventTime)
	usual, params := m.targetAndParams(kind)
	target := Node(node)
	if usual == Everyone || kind == Decay {
		target = Nodes(m.running...)
	}
	switch kind {
	case Ring:
		target = Everyone
	case Readdress:
		target, params.Swap = Everyone, m.coin()
	case MissingDir, CloggedDir:
		params.Dir = m.cluster.Dirs
	case ChangeLogDirs:
		params.Order = NewDirFirst
	case ReplaceHung:
		m.length = m.cluster.takeoverTime(kind)
	case CopyTwice:
		m.plan.adoptFaults(m.fault(Backup, target, Params{}))
		m.at += eventTime
	}
	m.plan.adoptFaults(m.fault(kind, target, params))
	if kind.has(exclusive) {
		m.at += m.length
	}
}

// addOutage makes all running nodes fail within a short time. They lose power only if the plan keeps
// its guarantees.
func (m *maintenance) addOutage() {
	start, spread := m.randomTime(m.at, m.at+eventTime/4), millis(1000*m.r.IntN(2))
	for _, number := range m.running {
		f := Fault{At: m.randomTime(start, start+spread), For: m.randomTime(millis(100), eventTime/2), Kind: PowerLoss, Target: Node(number)}
		if m.r.IntN(3) == 0 || !m.plan.adoptFaults([]Fault{f}) {
			f.Kind = Crash
			m.plan.adoptFaults([]Fault{f})
		}
	}
}

// addCopies runs copies of all nodes, or of one voter and any others, during the first events.
func (m *maintenance) addCopies() {
	nodes := Everyone.numbers(m.cluster)
	if m.r.IntN(3) > 0 {
		voter := between(m.r, 1, m.cluster.InitialVoters())
		nodes = slices.DeleteFunc(nodes, func(number int) bool { return number != voter && m.r.IntN(3) > 0 })
	}
	m.length = min(2*eventInterval, m.end-m.at)
	m.plan.adoptFaults(m.fault(CopyCluster, Nodes(nodes...), Params{Every: m.randomTime(m.length/3, m.length*2/3)}))
}
