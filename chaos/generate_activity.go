package chaos

import (
	"math/rand/v2"
	"time"
)

// ActivitySession is the session timeout of an activity's group members.
const ActivitySession = Duration(2 * time.Second)

// A shape is a layout of nodes. Zones are racks with two brokers each.
type shape struct {
	nodes, racks int
	quorum       Quorum
}

// shapes lists the layouts of the plans with an activity. Large ones are rare, because every node costs time.
var shapes = []option[shape]{
	{shape{nodes: 2}, 9},
	{shape{nodes: 3, quorum: Quorum{Single: true}}, 14},
	{shape{nodes: 3}, 17},
	{shape{nodes: 3, racks: 3}, 10},
	{shape{nodes: 4}, 16},
	{shape{nodes: 4, racks: 2}, 10},
	{shape{nodes: 4, quorum: Quorum{Single: true, Dedicated: true}}, 4},
	{shape{nodes: 5, quorum: Quorum{Five: true}}, 4},
	{shape{nodes: 6, racks: 3}, 7},
	{shape{nodes: 6, quorum: Quorum{Dedicated: true}}, 6},
	{shape{nodes: 7, racks: 2, quorum: Quorum{Dedicated: true}}, 3},
}

// shapeAttemptsMax limits the search for a cluster that can have a given family of faults.
const shapeAttemptsMax = 200

// generateActivity generates a plan with random operations. Its cluster, its faults, its other clients and
// its operations are chosen independently, except that a later choice is dropped if it does not fit.
func generateActivity(seed, turn uint64, total time.Duration) (p Plan) {
	r := Stream(seed, "activity")
	// The rare families take turns, so that a short campaign has all of them.
	for range shapeAttemptsMax {
		if p = emptyActivity(r, seed, total); p.tryFamily(r, *variant(rareFamilies(), turn)) {
			break
		}
	}
	addRandomFamilies(Stream(seed, "schedule"), &p)
	p.addSome("activity/features/", activityAdditions)
	p.Cluster.Config["offsets.topic.segment.bytes"] = "8192" // The records of all members of a group must fit into one batch.
	generateSteps(&p)
	generateTriggered(&p)
	p.fitMirrors()
	p.fitRecords()
	return p
}

// emptyActivity returns a plan without steps or faults. The clients of its first topic show that the
// operations do not disturb others.
func emptyActivity(r *rand.Rand, seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin)), Activity: &Activity{}}
	c, layout := &p.Cluster, weighted(r, shapes)
	for c.Nodes == 0 || c.Topics[0].ReplicationFactor < 3 {
		*c = randomCluster(r)
	}
	if hasDefaults(seed) {
		c.useDefaults()
	}
	c.Nodes, c.Racks, c.Quorum, c.Topics, c.Dirs = layout.nodes, layout.racks, layout.quorum, c.Topics[:1], between(r, 1, 2)
	if t := &c.Topics[0]; c.Nodes < t.ReplicationFactor {
		t.ReplicationFactor, t.Config["min.insync.replicas"] = c.Nodes, pick(r, "1", "1", "2")
	}
	first := []string{c.Topics[0].Name}
	p.Producers, p.Consumers = []Producer{randomProducer(r, first, float64(between(r, 3, 12)))}, []Consumer{randomConsumer(r, first)}
	p.Producers[0].Acks, p.Consumers[0].Pause = "all", millis(between(r, 200, 1000))
	if c.Racks > 0 {
		c.Config[replicaSelectorKey], p.Consumers[0].Rack = rackAwareSelector, between(r, 1, c.Racks)
	}
	p.configureOffsetsTopic(r)
	p.configureTransactionsTopic(r)
	p.useProtocol(r, &Group{Session: ActivitySession}, ConsumerProtocol)
	p.useProtocol(r, &Group{Session: ActivitySession}, StreamsProtocol)
	p.configureShareGroups(r)
	c.Config["log.cleaner.backoff.ms"], c.Config["log.retention.check.interval.ms"] = "300", "1000"
	for _, name := range []string{"m0", "m1"} {
		t := c.similarTopic(name, between(r, 1, 2))
		for _, setting := range stepSettings {
			if t.Config[setting.key] == "" {
				t.Config[setting.key] = pick(r, setting.values...)
			}
		}
		p.Activity.Topics = append(p.Activity.Topics, t)
	}
	return p
}

// activityAdditions lists the settings, faults and clients that a plan with an activity may also have. These
// clients run to the end, so the checks can require that they miss nothing while steps move their
// partitions and coordinators.
var activityAdditions = []addition{
	{"buggify", buggifySeeds, addBuggify},
	{"snapshots", 0.6, addSnapshots},
	{"sessions", 1, generateFetchSessions},
	{"listeners", listenerSeeds, addClientListener},
	{"authentication", 0.1, addAuthentication},
	{"bootstrap", bootstrapSeeds, func(_ *rand.Rand, p *Plan) { p.Cluster.Quorum.Bootstrap = true }},
	{"acks-one", 0.6, addAcksOneProducer},
	{"cleanup", 0.25, addCleanup},
	{"group", 0.3, addLastingGroup},
	{"shares", 0.1, addShares},
	{"copiers", 0.12, addCopiers},
	{"keeper", 0.15, addKeeper},
	{"monitor", 0.25, addMonitor},
	{"mirror", 0.08, addMirror},
	{"acls", 0.08, addACLChanges},
	{"voters", 0.1, addVoterChanges},
	{"memory", 0.1, func(_ *rand.Rand, p *Plan) { p.Cluster.limitMemory() }},
	{"unclean", 0.3, func(_ *rand.Rand, p *Plan) { generateUnclean(p) }},
	{"formation", 0.4, func(_ *rand.Rand, p *Plan) { generateFormationFaults(p) }},
	{"misconfigurations", 0.5, func(_ *rand.Rand, p *Plan) { generateMisconfigurations(p) }},
	{"succession", 0.3, addSuccession},
	{"age", 0.1, func(r *rand.Rand, p *Plan) { p.Cluster.Age = randomAge(r) }},
}

// addAcksOneProducer adds a producer with acks=1 for the first topic.
func addAcksOneProducer(r *rand.Rand, p *Plan) {
	producer := randomProducer(r, p.Producers[0].Topics, float64(between(r, 5, 20)))
	producer.Acks, producer.Idempotent = "1", false
	p.Producers = append(p.Producers, producer)
}

// addLastingGroup adds a group whose sessions are as long as those of the activity's members.
func addLastingGroup(r *rand.Rand, p *Plan) {
	addGroup(r, p)
	p.Groups[0].Members, p.Groups[0].Session = 2, ActivitySession
	generateProtocols(r, p)
	p.addSome("group/", []addition{{"hang", 0.4, addHang}, {"stranger", 0.8, addStranger}})
}
