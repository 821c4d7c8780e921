package durability

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/sim/incidents"
)

// An Incident is one entry of the checklist.
type Incident struct {
	Name  string
	Event string // what happens
	// OnKafka states which part of the result depends on odradek's own behaviour.
	OnKafka              string
	nodesMin, brokersMin int
	needsELR             bool // it is survived only with eligible leader replicas
	remedies             []remedy
	add                  func(*builder)
}

// All is the checklist.
var All = []Incident{
	{
		Name: "crash", Event: "a leader's process is killed while its followers are behind",
		OnKafka:  "odradek may notice the exit of a process before its session expires. Kafka always waits for that.",
		remedies: []remedy{acksAll},
		add: func(b *builder) {
			b.delayFollowers()
			b.leaveRequestsUnread()
			b.add(chaos.Fault{Kind: chaos.Crash, Target: b.replica(0), For: b.outage})
		},
	},
	{
		Name: "lost-disk", Event: "a leader fails while its followers are behind, and returns with an empty disk",
		OnKafka:  "if the last in-sync replica is empty, odradek waits for an operator's unclean election, which the simulation requests. Kafka continues by itself.",
		remedies: []remedy{acksAll, replicate(2)},
		add: func(b *builder) {
			b.delayFollowers()
			b.loseDisk()
		},
	},
	{
		Name: "partition", Event: "a leader is cut off from the other nodes, but not from its clients",
		OnKafka:  "an isolated leader stops acknowledging when its session expires. Kafka's continues, so acks=1 can lose more.",
		nodesMin: 2, remedies: []remedy{acksAll},
		add: func(b *builder) { b.add(chaos.Fault{Kind: chaos.Isolate, Target: b.replica(0), For: b.outage}) },
	},
	{
		Name: "power-loss", Event: "three times, all machines lose power together while their disks are slow to sync",
		OnKafka:  "odradek compares the replicas' logs before it elects a leader. Kafka may elect a shorter one, and lose more.",
		remedies: []remedy{acksAll, flushEach},
		add:      (*builder).cutPower,
	},
	{
		Name: "maintenance-crash", Event: "a follower is stopped for maintenance, and the leader crashes; the follower returns first",
		brokersMin: 2, remedies: []remedy{acksAll, electCleanly},
		add: func(b *builder) {
			b.stopFollowers(1)
			b.delayFollowers()
			b.add(chaos.Fault{Kind: chaos.Crash, Target: b.replica(0), For: b.outage})
			b.restartFollowers(0)
		},
	},
	{
		// Three nodes that are also the voters keep no quorum in the incidents around this one.
		Name: "double-crash", Event: "a follower is stopped, and all other replicas crash; the leader returns last",
		OnKafka:    "with unclean elections, the order in which the nodes register decides whether records are lost.",
		brokersMin: 3, remedies: []remedy{acksAll, electCleanly},
		add: func(b *builder) {
			b.stopFollowers(1)
			b.add(chaos.Fault{Kind: chaos.Crash, Target: b.replica(0), For: 2 * b.outage})
			for i := range b.followers() - 1 {
				b.add(chaos.Fault{Kind: chaos.Crash, Target: b.replica(i + 2), For: b.step() + second})
			}
			b.now += b.step()
			b.restartFollowers(0)
		},
	},
	{
		Name: "last-replica-crash", Event: "all followers are stopped in turn, and the leader crashes; they return in the same order",
		OnKafka:    "before an unclean election, odradek waits briefly for a replica with a longer log. Kafka elects the first that runs.",
		brokersMin: 3, remedies: []remedy{acksAll, electCleanly},
		add: func(b *builder) {
			b.stopFollowers(b.followers())
			b.add(chaos.Fault{Kind: chaos.Crash, Target: b.replica(0), For: chaos.Duration(b.followers()) * b.outage})
			b.restartFollowers(b.outage)
		},
	},
	{
		Name: "last-replica-disk", Event: "all followers are stopped in turn, and the leader loses its disk",
		OnKafka: "odradek elects an eligible leader replica (KIP-966), as new clusters do since Kafka 4.1. " +
			"Without that, Kafka elects the empty replica, and loses all records even with min.insync.replicas=2.",
		brokersMin: 2, needsELR: true, remedies: []remedy{acksAll, replicate(safeReplicas), requireTwo, electCleanly},
		add: func(b *builder) {
			b.stopFollowers(b.followers())
			b.loseDisk()
			b.restartFollowers(0)
		},
	},
}

// Find returns the incident with a name.
func Find(name string) (Incident, error) {
	var names []string
	for _, in := range All {
		if in.Name == name {
			return in, nil
		}
		names = append(names, in.Name)
	}
	return Incident{}, fmt.Errorf("an incident must be one of %s, got %q", strings.Join(names, ", "), name)
}

// Plan returns the incident's plan for a cluster. The error may wrap [incidents.ErrNotApplicable].
func (in Incident) Plan(c *Cluster, seed uint64) (chaos.Plan, error) {
	switch {
	case c.Brokers < in.brokersMin:
		return chaos.Plan{}, fmt.Errorf("%w: it needs %d brokers", incidents.ErrNotApplicable, in.brokersMin)
	case c.nodes() < in.nodesMin:
		return chaos.Plan{}, fmt.Errorf("%w: it needs %d nodes", incidents.ErrNotApplicable, in.nodesMin)
	}
	b := builder{cluster: c, Plan: c.planWithoutFaults(seed)}
	session := chaos.Duration(b.Cluster.SessionTimeout())
	fetchMs, _ := strconv.Atoi(cmp.Or(c.Settings["controller.quorum.fetch.timeout.ms"], "2000")) // The settings are valid.
	b.outage = session + chaos.Duration(3*time.Duration(fetchMs)*time.Millisecond+b.Cluster.LeaderRecoveryTimeout())
	b.lag = lagMin + slices.MaxFunc(b.Producers, func(p, q chaos.Producer) int { return cmp.Compare(p.Linger, q.Linger) }).Linger
	b.now = b.Phases.Calm + b.step()
	in.add(&b)
	for _, f := range b.Schedule {
		b.Phases.Faults = max(b.Phases.Faults, f.End()-b.Phases.Calm)
	}
	b.Phases.Heal, b.Phases.Read = session+b.step(), 2*second
	return b.Plan, b.Validate()
}

const (
	second = chaos.Duration(time.Second)
	// lagMin is shorter than a leader's lease, so that it keeps acknowledging.
	lagMin = 3 * second / 2
)

// A builder adds faults to a plan, in the order of time.
type builder struct {
	chaos.Plan
	cluster *Cluster
	now     chaos.Duration
	// outage is long enough to elect a controller, to fence a node, and to replace it as a leader.
	outage chaos.Duration
	// lag is long enough for a producer to send several batches.
	lag chaos.Duration
}

// step is long enough for a reassignment or a clean stop, and for some writes after it.
func (b *builder) step() chaos.Duration { return 3*second + b.lag }

// replica selects the leader for 0, and otherwise a follower.
func (b *builder) replica(i int) chaos.Selector { return chaos.Node(b.cluster.replicas(i + 1)[i]) }

// followers returns the most followers that a partition has. It counts at least two if the brokers allow
// that, so that an advised third replica meets the same faults.
func (b *builder) followers() int {
	replicas := min(safeReplicas, b.cluster.Brokers)
	for _, class := range b.cluster.Classes {
		replicas = max(replicas, class.ReplicationFactor)
	}
	return replicas - 1
}

func (b *builder) add(f chaos.Fault) {
	f.At = b.now
	b.Schedule = append(b.Schedule, f)
}

// delayFollowers leaves the followers behind the leader, as they are in a busy cluster. Without that, a
// fault would have to hit the millisecond in which only the leader has a record.
func (b *builder) delayFollowers() {
	if b.Cluster.Nodes > 1 {
		b.add(chaos.Fault{Kind: chaos.Isolate, Target: b.replica(0), For: b.lag + second/5})
	}
	b.now += b.lag
}

// leaveRequestsUnread pauses the leader just before the next fault, so that records with acks=0 are in its
// sockets.
func (b *builder) leaveRequestsUnread() {
	b.Schedule = append(b.Schedule, chaos.Fault{At: b.now - second/4, For: second / 2, Kind: chaos.Pause, Target: b.replica(0)})
}

// loseDisk destroys the leader's records. A cluster of fewer than three nodes keeps its metadata, without
// which nothing could be counted.
func (b *builder) loseDisk() {
	f := chaos.Fault{Kind: chaos.WipeDisk, Target: b.replica(0), For: b.outage}
	if b.Cluster.Nodes < 3 {
		f.Kind, f.Params.Segments = chaos.DeleteSegments, chaos.AllSegments
	}
	b.add(f)
}

// cutPower first delays the syncs, so that even a short flush interval leaves records unsynced. It is
// repeated, because a disk may happen to keep what was not synced.
func (b *builder) cutPower() {
	slow := chaos.Params{Delay: &chaos.Delay{Distribution: "constant", Mean: 2 * b.lag}}
	for range 3 {
		b.add(chaos.Fault{Kind: chaos.SlowSync, Target: chaos.Everyone, For: b.lag + second/5, Params: slow})
		b.now += b.lag
		b.add(chaos.Fault{Kind: chaos.PowerLoss, Target: chaos.Everyone, For: 2 * second})
		b.now += chaos.Duration(b.Cluster.SessionTimeout()) + b.step()
	}
}

// stopFollowers stops n followers in turn, until restartFollowers.
func (b *builder) stopFollowers(n int) {
	for i := range n {
		b.add(chaos.Fault{Kind: chaos.Stop, Target: b.replica(i + 1)})
		b.now += b.step()
	}
}

// restartFollowers starts the stopped followers in the same order, with a gap between them.
func (b *builder) restartFollowers(gap chaos.Duration) {
	at := b.now + second
	for i, f := range b.Schedule {
		if f.Kind == chaos.Stop {
			b.Schedule[i].For = at - f.At
			at += gap
		}
	}
}
