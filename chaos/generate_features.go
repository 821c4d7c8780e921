package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
)

// A feature is a broker function that only some plans exercise. Bugs occur where features interact,
// but a generated plan includes each one independently, so combinations are rare.
type feature struct {
	has func(*Plan) bool
	add func(*rand.Rand, *Plan) // adds it to a plan that lacks it
}

var features = []feature{
	{func(p *Plan) bool { return p.Deleters != nil }, gatherDeletions},
	{func(p *Plan) bool { return slices.ContainsFunc(p.Cluster.Topics, p.Cluster.compacts) }, gatherCompaction},
	{func(p *Plan) bool { return p.Copiers != nil }, gatherCopiers},
	gatherGroup(""), gatherGroup(ConsumerProtocol), gatherGroup(StreamsProtocol),
	{func(p *Plan) bool { return p.Shares != nil }, addShares},
	{func(p *Plan) bool { return p.Cluster.Dirs > 1 }, addDirs},
	{func(p *Plan) bool { return p.Reassignments != nil }, addReassignments},
	{func(p *Plan) bool { return p.Cluster.Buggify != nil }, addBuggify},
	{func(p *Plan) bool { return p.Cluster.Racks > 0 }, addRacks},
	{func(p *Plan) bool { return p.Cluster.ClientListener }, addClientListener},
	{func(p *Plan) bool { return p.Rights != nil }, addACLChanges},
	{func(p *Plan) bool { return p.Mirrors != nil }, addMirror},
	{func(p *Plan) bool { return p.Cluster.Mechanism != "" }, addAuthentication},
}

// Gather extends a generated plan with all broker features that it lacks: transactions, each type
// of group, retention and compaction, replica moves and others. The rest of the plan is kept,
// except for faults that the new features forbid. The result is deterministic and shares no memory
// with the argument. A plan with an activity, a migration or DiskBounds is returned unchanged.
func Gather(plan Plan) Plan {
	if plan.Activity != nil || plan.Migration != nil || plan.BoundsDisk() {
		return plan.clone()
	}
	r, gathered := Stream(plan.Seed, "gather"), plan.clone()
	// This fault rules out several features: see checkDecay.
	gathered.Schedule = slices.DeleteFunc(gathered.Schedule, func(f Fault) bool { return f.Kind == DecayActive })
	for _, f := range features {
		if !f.has(&gathered) {
			f.add(r, &gathered)
		}
	}
	gathered.normalize(r)
	if !gathered.preserves(&plan) {
		return plan.clone()
	}
	return gathered
}

// hasCleanup reports whether the topic has retention or compaction.
func (t Topic) hasCleanup() bool { _, yes := t.Config["cleanup.policy"]; return yes }

// gatherDeletions adds a topic with retention and a deleter.
func gatherDeletions(r *rand.Rand, p *Plan) {
	t := addTopic(r, p)
	t.Config["cleanup.policy"] = "delete"
	addRetention(r, t, useSmallSegments(r, t, p))
	addDeleter(r, t, p)
}

// gatherCompaction adds a compacted topic.
func gatherCompaction(r *rand.Rand, p *Plan) {
	t := addTopic(r, p)
	t.Config["cleanup.policy"] = "compact"
	useSmallSegments(r, t, p)
	addCompaction(r, t, p)
}

// gatherGroup returns the feature of a group with the given protocol, or "" for a classic group.
func gatherGroup(protocol string) feature {
	return feature{
		has: func(p *Plan) bool {
			return slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Protocol == protocol })
		},
		add: func(r *rand.Rand, p *Plan) {
			addGroup(r, p)
			g := &p.Groups[len(p.Groups)-1]
			if g.Name = fmt.Sprintf("g%d", len(p.Groups)-1); protocol != "" {
				p.useProtocol(r, g, protocol)
			}
		},
	}
}

// gatherCopiers adds copiers. Their source must have no cleanup, so it adds a topic if necessary.
func gatherCopiers(r *rand.Rand, p *Plan) {
	if !slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool { return !t.hasCleanup() }) {
		addTopic(r, p)
	}
	for p.Copiers == nil { // addCopiers does nothing if it picks a topic with cleanup
		addCopiers(r, p)
	}
}

// gatheredRate is the number of records per second that are written to a topic added by Gather. The
// plan's other topics receive about as many.
const gatheredRate = 15

// addTopic adds a topic without cleanup that is as durable as the others, and subscribes the
// consumers to it. The topic has its own producer, so that the other topics keep their load. That
// producer is idempotent, with acks=all and no linger, because such producers find the most bugs.
func addTopic(r *rand.Rand, p *Plan) *Topic {
	t := p.Cluster.similarTopic(fmt.Sprintf("t%d", len(p.Cluster.Topics)), between(r, 1, 3))
	t.Config["internal.segment.bytes"] = strconv.Itoa(1 << between(r, 12, 17))
	p.Cluster.Topics = append(p.Cluster.Topics, t)
	producer := randomProducer(r, []string{t.Name}, gatheredRate)
	producer.Acks, producer.Idempotent, producer.Linger = "all", true, 0
	p.Producers = append(p.Producers, producer)
	for i := range p.Consumers {
		if c := &p.Consumers[i]; !c.Committed {
			c.Topics = append(c.Topics, t.Name)
		}
	}
	return &p.Cluster.Topics[len(p.Cluster.Topics)-1]
}
