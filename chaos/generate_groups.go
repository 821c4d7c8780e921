package chaos

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"time"
)

// groupSeeds is the fraction of seeds that have a consumer group. The other constants are the
// fractions of these groups that use the consumer protocol, the streams protocol, and static
// membership.
const (
	groupSeeds    = 0.45
	consumerSeeds = 0.45
	streamsSeeds  = 0.3
	staticSeeds   = 0.5
)

// generateGroups adds a consumer group to some plans. The offsets topic gets the replication
// factor, min.insync.replicas and durability of the plan's topics, so that the same limits apply.
// Its segments are small, so that it is compacted during the run.
func generateGroups(r *rand.Rand, p *Plan) {
	if r.Float64() < groupSeeds {
		addGroup(r, p)
	}
}

func randomGroup(r *rand.Rand) Group {
	return Group{
		Name: "g0", Members: between(r, 2, 3), Session: millis(between(r, 1500, 6000)),
		Balancer: weighted(r, []option[string]{{"range", 50}, {"cooperative-sticky", 50}}),
		Stay:     millis(weighted(r, []option[int]{{0, 20}, {4000, 50}, {15000, 30}})),
		Away:     millis(between(r, 100, 3000)),
		Vanish:   weighted(r, []option[float64]{{0, 30}, {0.5, 50}, {1, 20}}),
		Zombie:   weighted(r, []option[float64]{{0, 40}, {0.02, 60}}),
		Pause:    millis(weighted(r, []option[int]{{0, 20}, {100, 40}, {300, 30}, {1500, 10}})),
	}
}

func addGroup(r *rand.Rand, p *Plan) {
	g := randomGroup(r)
	for _, t := range p.Cluster.Topics {
		g.Topics = append(g.Topics, t.Name)
	}
	p.Groups = append(p.Groups, g)
	p.configureOffsetsTopic(r)
}

// configureOffsetsTopic chooses the broker settings for groups and for the offsets topic.
func (p *Plan) configureOffsetsTopic(r *rand.Rand) {
	first, config := p.Cluster.Topics[0], p.Cluster.Config
	config["group.min.session.timeout.ms"] = "1000"
	config["group.initial.rebalance.delay.ms"] = strconv.Itoa(between(r, 0, 500))
	config["offsets.topic.num.partitions"] = shards(r)
	config["offsets.topic.replication.factor"] = strconv.Itoa(first.ReplicationFactor)
	config["offsets.topic.segment.bytes"] = strconv.Itoa(1 << between(r, 13, 15)) // a change of a whole group must fit
	config["log.cleaner.backoff.ms"] = strconv.Itoa(between(r, 200, 2000))
	p.Cluster.configureInternalTopics()
}

// configureInternalTopics gives the internal topics the min.insync.replicas and flush settings of
// the plan's first topic. A fault that cannot lose data in the plan's topics then cannot lose any
// in the internal ones.
func (c *Cluster) configureInternalTopics() {
	first := c.Topics[0]
	c.Config["min.insync.replicas"] = strconv.Itoa(c.MinInsyncReplicas(first))
	c.Config["log.cleaner.backoff.ms"] = cmp.Or(c.Config["log.cleaner.backoff.ms"], "1000")
	if c.flushesEach(first) {
		c.Config["log.flush.interval.messages"] = "1"
	}
}

// generateProtocols switches some groups to the protocol of KIP-848 or KIP-1071, and makes some
// members static. With these protocols the session timeout is a broker setting; members of a
// classic group send their own.
func generateProtocols(r *rand.Rand, p *Plan) {
	for i := range p.Groups {
		g := &p.Groups[i]
		// Static members often vanish without leaving, so that the group still lists their previous
		// incarnation when they return.
		if g.Static = r.Float64() < staticSeeds; g.Static {
			g.Stay, g.Vanish = millis(4000), max(g.Vanish, 0.5)
		}
		switch u := r.Float64(); {
		case u < consumerSeeds:
			p.useProtocol(r, g, ConsumerProtocol)
		case u < consumerSeeds+streamsSeeds:
			p.useProtocol(r, g, StreamsProtocol)
		}
	}
}

// generateStaticThreads makes the members of some streams groups static. Plans for other
// brokers omit this, because those may reject such members.
func generateStaticThreads(p *Plan) {
	r := Stream(p.Seed, "static-threads")
	for i := range p.Groups {
		if g := &p.Groups[i]; g.Protocol == StreamsProtocol {
			g.Static = r.Float64() < staticSeeds
		}
	}
}

// shards chooses the partition count of an internal topic. With several partitions, some
// coordinators write rarely, so a missed write is not masked by the next one.
func shards(r *rand.Rand) string {
	return strconv.Itoa(weighted(r, []option[int]{{1, 35}, {2, 35}, {5, 30}}))
}

func (p *Plan) useProtocol(r *rand.Rand, g *Group, protocol string) {
	g.Protocol = protocol
	switch {
	case protocol == StreamsProtocol:
		g.Balancer, g.Static = "sticky", false
		p.Cluster.Config["group.streams.initial.rebalance.delay.ms"] = strconv.Itoa(between(r, 0, 1000))
	case g.Balancer != "range":
		g.Balancer = "uniform"
	}
	session, prefix := int(g.Session.D().Milliseconds()), "group."+protocol+"."
	for key, ms := range map[string]int{
		"min.session.timeout.ms": 1000, "session.timeout.ms": session, "min.heartbeat.interval.ms": 100,
		"heartbeat.interval.ms": session / between(r, 3, 6), "assignment.interval.ms": between(r, 0, 1000),
	} {
		p.Cluster.Config[prefix+key] = strconv.Itoa(ms)
	}
}

const (
	// leavingMemberSeeds is the fraction of seeds with a group whose members leave permanently.
	leavingMemberSeeds = 0.1
	// leavingMemberSession is the session timeout of a group whose members leave permanently. It is
	// a large part of a run. It stands for the Java client's default of 45 seconds, which is long
	// enough for users to notice a stalled partition.
	leavingMemberSession = 21 * time.Second
)

// generateLeavingMembers adds to some plans a classic group with long sessions, whose members leave
// permanently, and rolling restarts that move the group's coordinator. If a coordinator forgets
// that a member left, its partitions stay unavailable to the others until its session expires.
func generateLeavingMembers(p *Plan) {
	r := Stream(p.Seed, "quitters")
	if r.Float64() >= leavingMemberSeeds || p.Cluster.Nodes < 3 || len(p.Schedule) == 0 {
		return
	}
	candidate := p.clone()
	if len(candidate.Groups) == 0 {
		candidate.configureOffsetsTopic(r)
	}
	g := Group{
		Name: "q0", Members: between(r, 2, 3), Balancer: "range", Session: Duration(leavingMemberSession), Rebalance: millis(between(r, 1500, 4000)),
		Stay: Duration(12 * time.Second), Quit: true,
	}
	for _, t := range candidate.Cluster.Topics {
		g.Topics = append(g.Topics, t.Name)
	}
	candidate.Groups = append(candidate.Groups, g)
	gen := &generator{r: r, cluster: &candidate.Cluster}
	for gen.at = candidate.Phases.Calm; ; {
		gen.length = millis(between(r, 300, 1500))
		round := gen.rollingRestart()
		last := round[len(round)-1].End()
		if last > candidate.Phases.FaultsEnd() {
			break
		}
		candidate.Schedule = append(candidate.Schedule, round...)
		gen.at = last + millis(between(r, 500, 3000))
	}
	candidate.Schedule.sort()
	p.adopt(candidate)
}

// shareSeeds is the fraction of seeds that have a share group.
const shareSeeds = 0.25

// generateShares adds a share group to some plans, with locks and sessions short enough to expire
// during a run.
func generateShares(r *rand.Rand, p *Plan) {
	if r.Float64() < shareSeeds {
		addShares(r, p)
	}
}

func randomShareGroup(r *rand.Rand) ShareGroup {
	return ShareGroup{
		Name: "s0", Members: between(r, 1, 3),
		Stay:    millis(weighted(r, []option[int]{{0, 30}, {4000, 40}, {15000, 30}})),
		Away:    millis(between(r, 100, 3000)),
		Vanish:  weighted(r, []option[float64]{{0, 30}, {0.5, 50}, {1, 20}}),
		Pause:   millis(weighted(r, []option[int]{{0, 15}, {100, 30}, {300, 25}, {1200, 30}})), // locks last 1 to 4 s
		Release: weighted(r, []option[float64]{{0, 50}, {0.1, 50}}),
		Reject:  weighted(r, []option[float64]{{0, 70}, {0.05, 30}}),
		Forget:  weighted(r, []option[float64]{{0, 60}, {0.05, 40}}),
	}
}

func addShares(r *rand.Rand, p *Plan) {
	g := randomShareGroup(r)
	g.Committed = Stream(p.Seed, "share-isolation").IntN(2) == 0
	g.Poison = weighted(Stream(p.Seed, "share-poison"), []option[int64]{{0, 70}, {100, 30}})
	for _, t := range p.Cluster.Topics {
		g.Topics = append(g.Topics, t.Name)
	}
	p.Shares = append(p.Shares, g)
	p.configureShareGroups(r)
}

// configureShareGroups chooses the broker settings for share groups and for their topic.
func (p *Plan) configureShareGroups(r *rand.Rand) {
	p.Cluster.configureInternalTopics()
	config, first := p.Cluster.Config, p.Cluster.Topics[0]
	config["offsets.topic.replication.factor"] = strconv.Itoa(first.ReplicationFactor)
	p.configureShareTopic(r)
	lock, session := between(r, 1000, 4000), between(r, 1500, 6000)
	config["group.share.min.record.lock.duration.ms"] = "1000"
	config["group.share.record.lock.duration.ms"] = strconv.Itoa(lock)
	config["group.share.min.session.timeout.ms"] = "1000"
	config["group.share.session.timeout.ms"] = strconv.Itoa(session)
	config["group.share.min.heartbeat.interval.ms"] = "100"
	config["group.share.heartbeat.interval.ms"] = strconv.Itoa(session / 4)
	config["group.share.assignment.interval.ms"] = strconv.Itoa(between(r, 0, 1000))
	// The default of 50 partitions would dominate the brokers' work.
	if config["offsets.topic.num.partitions"] == "" {
		config["offsets.topic.num.partitions"] = strconv.Itoa(between(r, 1, 2))
	}
}

// generateDeadLetters gives a dead-letter topic to two thirds of the share groups.
func generateDeadLetters(p *Plan) {
	r := Stream(p.Seed, "dead-letters")
	if len(p.Shares) == 0 || r.IntN(3) == 0 {
		return
	}
	candidate := p.clone()
	g := &candidate.Shares[0]
	g.Reject = weighted(r, []option[float64]{{0.05, 60}, {0.3, 40}})
	g.DeadLetters = &Topic{Name: "dlq." + g.Name, Partitions: 1, ReplicationFactor: p.Cluster.Topics[0].ReplicationFactor,
		Config: map[string]string{"errors.deadletterqueue.group.enable": "true"}}
	p.adopt(candidate)
}

func (p *Plan) configureShareTopic(r *rand.Rand) {
	config, first := p.Cluster.Config, p.Cluster.Topics[0]
	config["share.coordinator.state.topic.num.partitions"] = strconv.Itoa(between(r, 1, 2))
	config["share.coordinator.state.topic.replication.factor"] = strconv.Itoa(first.ReplicationFactor)
	config["share.coordinator.state.topic.segment.bytes"] = strconv.Itoa(1 << between(r, 12, 15))
}
