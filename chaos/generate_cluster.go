package chaos

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
)

func randomCluster(r *rand.Rand) Cluster {
	c := Cluster{Nodes: weighted(r, []option[int]{{3, 80}, {5, 7}, {4, 5}, {2, 5}, {1, 3}})}
	c.Config = map[string]string{
		"auto.create.topics.enable":      "false",
		"unclean.leader.election.enable": "false",
	}
	c.generateTimeouts(r)
	replicas := min(c.Nodes, weighted(r, []option[int]{{3, 88}, {2, 10}, {1, 2}}))
	insync := min(replicas, weighted(r, []option[int]{{1, 20}, {2, 74}, {3, 6}}))
	durable := r.Float64() < 0.45
	// Segments are small, so that a one-minute run rolls, indexes and recovers many of them.
	segment := 1 << between(r, 12, 17)
	for i := range between(r, 1, 2) {
		t := Topic{
			Name: fmt.Sprintf("t%d", i), Partitions: between(r, 1, 3), ReplicationFactor: replicas,
			Config: map[string]string{
				"min.insync.replicas":    strconv.Itoa(insync),
				"internal.segment.bytes": strconv.Itoa(segment),
				"index.interval.bytes":   strconv.Itoa(1 << between(r, 8, 12)),
			},
		}
		if durable {
			t.Config["flush.messages"] = "1"
		}
		c.Topics = append(c.Topics, t)
	}
	return c
}

// useDefaultSync removes the flush settings that only repeat the default of a single node.
func (p *Plan) useDefaultSync() {
	if p.Cluster.Nodes > 1 || !p.Cluster.allDurable() {
		return
	}
	candidate := p.clone()
	delete(candidate.Cluster.Config, "log.flush.interval.messages")
	for _, t := range candidate.Cluster.Topics {
		delete(t.Config, "flush.messages")
	}
	p.adopt(candidate)
}

// generateTimeouts chooses the timeouts and intervals between brokers.
func (c *Cluster) generateTimeouts(r *rand.Rand) {
	session := between(r, 2000, 6000)
	c.Config["broker.session.timeout.ms"] = strconv.Itoa(session)
	c.Config["broker.heartbeat.interval.ms"] = strconv.Itoa(session / 4)
	c.Config["replica.lag.time.max.ms"] = strconv.Itoa(between(r, 1500, 8000))
	c.Config["replica.fetch.wait.max.ms"] = strconv.Itoa(between(r, 100, 500))
	c.Config["replica.fetch.backoff.ms"] = strconv.Itoa(between(r, 50, 500))
	silence := between(r, 500, 2500)
	c.Config["controller.quorum.fetch.timeout.ms"] = strconv.Itoa(silence)
	c.Config["controller.quorum.election.timeout.ms"] = strconv.Itoa(silence / 2)
}

// The setting with which consumers fetch from a replica in their rack.
const replicaSelectorKey, rackAwareSelector = "replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// rackSeeds is the fraction of seeds whose nodes have racks.
const rackSeeds = 0.4

// generateRacks assigns racks to the nodes and consumers of some plans, so that a consumer fetches
// from a follower that is closer than the leader (KIP-392). With one rack fewer than nodes, a rack
// can hold several replicas of a partition.
func generateRacks(r *rand.Rand, p *Plan) {
	if r.Float64() < rackSeeds {
		addRacks(r, p)
	}
}

func addRacks(r *rand.Rand, p *Plan) {
	c := &p.Cluster
	if c.Nodes < 2 {
		return
	}
	c.Racks = between(r, max(2, c.Nodes-1), c.Nodes)
	c.Config[replicaSelectorKey] = rackAwareSelector
	for i := range p.Consumers {
		p.Consumers[i].Rack = between(r, 1, c.Racks)
	}
	for i := range p.Copiers {
		p.Copiers[i].Rack = between(r, 1, c.Racks)
	}
}

// snapshotEntriesKey sets the number of entries of the metadata log between two snapshots.
const snapshotEntriesKey = "internal.metadata.snapshot.entries"

// generateSnapshots makes some plans take metadata snapshots so often that a lagging node receives
// a snapshot instead of log entries.
func generateSnapshots(r *rand.Rand, p *Plan) {
	if r.IntN(3) == 0 {
		addSnapshots(r, p)
	}
}

func addSnapshots(r *rand.Rand, p *Plan) {
	p.Cluster.Config[snapshotEntriesKey] = strconv.Itoa(between(r, 4, 64))
}

// generateFetchSessions gives some plans fewer fetch session slots than fetchers. A fetcher without
// a session lists every partition in every request.
func generateFetchSessions(r *rand.Rand, p *Plan) {
	if r.IntN(5) == 0 {
		p.Cluster.Config["max.incremental.fetch.session.cache.slots"] = strconv.Itoa(between(r, 0, 2))
	}
}

// buggifySeeds is the fraction of seeds that enable some of the broker's buggify points.
const buggifySeeds = 0.4

func generateBuggify(r *rand.Rand, p *Plan) {
	if r.Float64() < buggifySeeds {
		addBuggify(r, p)
	}
}

func addBuggify(r *rand.Rand, p *Plan) {
	b := &Buggify{Share: weighted(r, []option[float64]{{0.01, 40}, {0.05, 40}, {0.25, 20}})}
	for _, point := range BuggifyPoints {
		if !slices.Contains(tierBuggifyPoints, point) && !slices.Contains(corpusBuggifyPoints, point) && r.IntN(2) == 0 {
			b.Points = append(b.Points, point)
		}
	}
	if b.Points != nil {
		p.Cluster.Buggify = b
	}
}

const (
	// memorySeeds is the fraction of seeds whose brokers have little memory for requests, and
	// quotaSeeds the fraction whose clients have quotas.
	memorySeeds, quotaSeeds = 0.25, 0.25
	// requestMemoryBytes is the memory for queued requests in plans that limit it. It is also their
	// maximum request size. A request of more than half this size does not fit alongside any other.
	requestMemoryBytes = 16 << 10
	requestMaxKey      = "socket.request.max.bytes"
	// batchHeaderBytes is the approximate overhead of a record that is alone in its batch.
	batchHeaderBytes = 90
)

// generateLimits adds request memory limits and client quotas to some plans.
func generateLimits(p *Plan) {
	r := Stream(p.Seed, "limits")
	if r.Float64() < memorySeeds {
		p.Cluster.limitMemory()
	}
	if r.Float64() >= quotaSeeds {
		return
	}
	load := p.load()
	// The plan gets quotas at several precedence levels, and each broker enforces them
	// independently. The quota with the highest precedence is enough for all producers together,
	// and only throttles them while they catch up. The others are so low that a broker that applied
	// one of them by mistake would stop the producers.
	levels := []Quota{{User: QuotaDefault, ClientID: QuotaDefault}, {User: QuotaDefault}, {ClientID: "producer-1"}, {ClientID: QuotaDefault}}
	levels = levels[r.IntN(2):]
	for i := range levels {
		levels[i].Limits = map[string]float64{"producer_byte_rate": 1}
	}
	levels[0].Limits["producer_byte_rate"] = math.Round(load * weighted(r, []option[float64]{{1.5, 50}, {2, 50}}))
	r.Shuffle(len(levels), func(i, j int) { levels[i], levels[j] = levels[j], levels[i] })
	p.Cluster.Quotas = slices.Clip(levels)
}

// load returns the bytes per second that the producers write.
func (p *Plan) load() (bytes float64) {
	for _, producer := range p.Producers {
		bytes += producer.RecordsPerSecond * float64(producer.ValueBytes+batchHeaderBytes)
	}
	return bytes
}

// limitMemory gives brokers little memory for requests.
func (c *Cluster) limitMemory() {
	c.Config[requestMaxKey] = strconv.Itoa(requestMemoryBytes)
	c.Config["queued.max.request.bytes"] = strconv.Itoa(requestMemoryBytes)
}

// similarTopic returns a topic with the replication and durability of the first topic, and without
// cleanup.
func (c *Cluster) similarTopic(name string, partitions int) Topic {
	first := c.Topics[0]
	t := Topic{Name: name, Partitions: partitions, ReplicationFactor: first.ReplicationFactor, Config: maps.Clone(first.Config)}
	maps.DeleteFunc(t.Config, func(key, _ string) bool {
		return !slices.Contains([]string{"min.insync.replicas", "flush.messages", "index.interval.bytes"}, key)
	})
	return t
}
