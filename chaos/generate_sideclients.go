package chaos

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// The topics of side clients.
const (
	quietTopic = "q0" // has few records, so later ones do not mask a missing or late one
	txnTopic   = "x0" // is written in transactions
	renewTopic = "r0" // is deleted and re-created
)

// sideBehaviors lists the side clients and unusual client behaviours of mixed plans.
var sideBehaviors = []addition{
	{"quiet", 0.16, addQuiet},
	{"keepers", 0.17, addKeeper},
	{"transactors", 0.12, addTransactors},
	{"strangers", 0.8, addStranger},
	{"hangs", 0.4, addHang},
	{"rewinds", 0.15, addRewind},
	{"renewals", 0.2, addRenewer},
	{"topic-changes", 0.15, addTopicChanges},
	{"monitors", 0.4, addMonitor},
	{"succession", 0.5, addSuccession},
}

// addQuiet adds a topic with few records, written either at the start or sporadically, and a client
// that long-polls it.
func addQuiet(r *rand.Rand, p *Plan) {
	t := p.Cluster.similarTopic(quietTopic, between(r, 1, 2))
	p.Cluster.Topics = append(p.Cluster.Topics, t)
	producer := Producer{
		Topics: []string{t.Name}, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: float64(between(r, 2, 8)) / 10,
		ValueBytes: between(r, 20, 200), Keys: 3, MaxInFlight: between(r, 1, 5),
	}
	if r.IntN(2) == 0 {
		producer.RecordsPerSecond, producer.Records = 4, between(r, 2, 10)
	}
	p.Producers = append(p.Producers, producer)
	p.Side.Waiters = append(p.Side.Waiters, Waiter{Topic: t.Name, Wait: millis(between(r, 3000, 8000))})
}

// addKeeper adds a group without members, whose few offsets must persist until they are deleted and
// then stay deleted. The coordinators check frequently for expired offsets.
func addKeeper(r *rand.Rand, p *Plan) {
	topic := p.Cluster.Topics[len(p.Cluster.Topics)-1].Name // the quiet topic, if there is one
	p.Side.Keepers = append(p.Side.Keepers, Keeper{
		Group: "k0", Topics: []string{topic}, Stay: millis(between(r, 3000, 8000)), Away: millis(between(r, 3000, 15000)),
		Deletes: weighted(r, []option[float64]{{0, 40}, {0.5, 60}}),
	})
	if p.Cluster.Config["offsets.topic.num.partitions"] == "" {
		p.configureOffsetsTopic(r)
	}
	// Offsets are retained for seven days, so none may expire unless a clock is far ahead. Frequent
	// expiry checks are not enabled in plans with other groups, because they remove an empty group
	// without offsets, which resets its generation.
	if p.Schedule.clockAheadMax() < int64(24*time.Hour) && len(p.Groups) == 0 && p.Activity == nil {
		p.Cluster.Config["offsets.retention.check.interval.ms"] = strconv.Itoa(between(r, 500, 5000))
	}
}

// addTransactors adds a topic that is written by transactional producers and one ordinary producer.
// In some plans it has compaction or retention.
func addTransactors(r *rand.Rand, p *Plan) {
	t := p.Cluster.similarTopic(txnTopic, between(r, 1, 3))
	producer := Producer{
		Topics: []string{t.Name}, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: float64(between(r, 1, 8)), ValueBytes: 100, MaxInFlight: 5,
	}
	switch r.IntN(4) {
	case 0:
		t.Config["cleanup.policy"] = "delete"
		addRetention(r, &t, useSmallSegments(r, &t, p))
	case 1, 2:
		t.Config["cleanup.policy"] = "compact"
		useSmallSegments(r, &t, p)
		addCompaction(r, &t, p)
		producer.Keys, producer.Tombstones = between(r, 2, 30), 0.1
	}
	p.Cluster.Topics, p.Producers = append(p.Cluster.Topics, t), append(p.Producers, producer)
	for range between(r, 1, 2) {
		p.Side.Transactors = append(p.Side.Transactors, Transactor{
			Topics: []string{t.Name}, Records: between(r, 1, 12), Keys: producer.Keys, Tombstones: producer.Tombstones, Pause: millis(between(r, 100, 1500)),
			Aborts:   weighted(r, []option[float64]{{0, 20}, {0.2, 50}, {0.5, 30}}),
			Abandons: weighted(r, []option[float64]{{0.05, 50}, {0.2, 30}, {0.5, 20}}),
			Away:     millis(weighted(r, []option[int]{{200, 30}, {2000, 30}, {8000, 30}, {60000, 10}})),
			Renames:  weighted(r, []option[float64]{{0, 40}, {0.5, 40}, {1, 20}}),
			Stalls:   weighted(r, []option[float64]{{0, 40}, {0.15, 60}}),
		})
	}
	p.configureTransactionsTopic(r)
}

// configureTransactionsTopic gives the transaction state topic the guarantees of the plan's topics.
// In some plans, transactional IDs expire while their producers are down.
func (p *Plan) configureTransactionsTopic(r *rand.Rand) {
	first, config := p.Cluster.Topics[0], p.Cluster.Config
	partitions, expires := shards(r), r.IntN(5) < 2
	if len(p.Copiers) > 0 {
		return // addCopiers has configured it
	}
	config["transaction.state.log.num.partitions"] = partitions
	config["transaction.state.log.replication.factor"] = strconv.Itoa(first.ReplicationFactor)
	config["transaction.state.log.min.isr"] = strconv.Itoa(p.Cluster.MinInsyncReplicas(first))
	if expires {
		config["transactional.id.expiration.ms"] = strconv.Itoa(between(r, 5000, 15000))
		config["transaction.remove.expired.transaction.cleanup.interval.ms"] = strconv.Itoa(between(r, 500, 3000))
	}
	p.Cluster.configureInternalTopics()
}

// addStranger adds a client that disrupts a classic group.
func addStranger(r *rand.Rand, p *Plan) {
	if i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Protocol == "" && !g.Quit }); i >= 0 {
		p.Side.Strangers = append(p.Side.Strangers, Stranger{Group: p.Groups[i].Name, Topics: p.Groups[i].Topics, Every: millis(between(r, 2000, 10000))})
	}
}

// addHang makes group members hang while others join and leave, with a short rebalance timeout.
func addHang(r *rand.Rand, p *Plan) {
	if i := slices.IndexFunc(p.Groups, func(g Group) bool { return !g.Quit }); i >= 0 {
		g := &p.Groups[i]
		g.Hang, g.Rebalance = float64(between(r, 1, 4))/100, millis(between(r, 800, 2500))
		// A joining member only receives a partition if another member has several.
		if t := &p.Cluster.Topics[0]; len(p.Mirrors) == 0 {
			t.Partitions = max(t.Partitions, between(r, 3, 5))
		}
	}
}

// addRewind makes a consumer seek back and re-read records.
func addRewind(r *rand.Rand, p *Plan) {
	if c := &p.Consumers[r.IntN(len(p.Consumers))]; !c.Committed {
		c.Rewind = float64(between(r, 1, 4)) / 100
	}
}

// addRenewer adds a client that deletes and re-creates a topic. Until a node learns of the
// deletion, it may still acknowledge writes to the old topic. The client is therefore only added if
// all nodes are voters and a write needs the acknowledgement of at least two.
func addRenewer(r *rand.Rand, p *Plan) {
	t := p.Cluster.similarTopic(renewTopic, between(r, 1, 2))
	if p.Cluster.Nodes <= voters && p.Cluster.MinInsyncReplicas(t) >= 2 {
		p.Side.Renewers = append(p.Side.Renewers, Renewer{Topic: t, Lasts: millis(between(r, 2000, 8000))})
	}
}

// addTopicChanges makes an operator change one of the plan's first topics while it is in use.
func addTopicChanges(r *rand.Rand, p *Plan) {
	t := p.Cluster.Topics[r.IntN(min(2, len(p.Cluster.Topics)))]
	if slices.ContainsFunc(p.Mirrors, func(m Mirror) bool { return m.From == t.Name }) {
		return // a mirror keeps the initial settings of its source
	}
	change := func(at Duration, config map[string]string) {
		p.Side.TopicChanges = append(p.Side.TopicChanges, TopicChange{At: at, Topic: t.Name, Config: config})
	}
	end := p.Phases.FaultsEnd()
	for at := p.Phases.Calm + millis(between(r, 500, 5000)); at < end; at += millis(between(r, 1000, 10000)) {
		switch r.IntN(6) {
		case 0:
			if t.Partitions++; t.Partitions <= 5 {
				p.Side.TopicChanges = append(p.Side.TopicChanges, TopicChange{At: at, Topic: t.Name, Partitions: t.Partitions})
			}
		case 1: // temporarily require acknowledgement by every replica
			change(at, map[string]string{"min.insync.replicas": strconv.Itoa(t.ReplicationFactor)})
			at = min(at+millis(between(r, 500, 4000)), end)
			change(at, map[string]string{"min.insync.replicas": strconv.Itoa(p.Cluster.MinInsyncReplicas(t))})
		case 2:
			// The segment size never shrinks, because the producers' batches must still fit.
			if segment, err := strconv.Atoi(t.Config["internal.segment.bytes"]); err == nil {
				change(at, map[string]string{"internal.segment.bytes": strconv.Itoa(segment << between(r, 0, 3)), "index.interval.bytes": strconv.Itoa(1 << between(r, 8, 12))})
			}
		case 3:
			change(at, map[string]string{"compression.type": weighted(r, []option[string]{{"producer", 40}, {"gzip", 20}, {"lz4", 20}, {"uncompressed", 20}})})
		case 4:
			change(at, map[string]string{"max.message.bytes": strconv.Itoa(1 << between(r, 18, 22)), "segment.ms": strconv.Itoa(between(r, 1000, 20000))})
		case 5:
			p.changeCleanup(r, at, t)
		}
	}
}

// changeCleanup changes the retention or compaction settings of a topic that has them.
func (p *Plan) changeCleanup(r *rand.Rand, at Duration, t Topic) {
	policy, hasCleanup := t.Config["cleanup.policy"]
	if !hasCleanup {
		return
	}
	config := map[string]string{"retention.ms": strconv.Itoa(between(r, 5000, 40000))}
	if policy != "delete" {
		config["cleanup.policy"] = weighted(r, []option[string]{{"compact", 50}, {"delete", 25}, {"compact,delete", 25}})
		config["min.cleanable.dirty.ratio"] = weighted(r, []option[string]{{"0.01", 60}, {"0.5", 40}})
	}
	p.Side.TopicChanges = append(p.Side.TopicChanges, TopicChange{At: at, Topic: t.Name, Config: config})
}

func addMonitor(r *rand.Rand, p *Plan) {
	p.Side.Monitors = append(p.Side.Monitors, Monitor{Every: millis(between(r, 100, 1000))})
}

// addSuccession replaces all leaders once more at the end, when the cluster is idle.
func addSuccession(_ *rand.Rand, p *Plan) { p.Succession = true }
