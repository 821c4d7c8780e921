package chaos

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
)

// operationsPerSecond is the combined rate of sends and polls of the generated clients.
const operationsPerSecond = 50

func generateClients(r *rand.Rand, p *Plan) {
	var topics []string
	for _, t := range p.Cluster.Topics {
		topics = append(topics, t.Name)
	}
	producers, consumers := between(r, 1, 3), between(r, 1, 2)
	rate := operationsPerSecond * 0.8 / float64(producers)
	for i := range producers {
		producer := randomProducer(r, topics, math.Round(rate*(0.5+r.Float64())))
		if i == 0 && producer.Acks != "all" {
			producer.Acks = "all" // otherwise the plan would test no durability guarantee
		}
		p.Producers = append(p.Producers, producer)
	}
	for range consumers {
		p.Consumers = append(p.Consumers, randomConsumer(r, topics))
	}
}

func randomConsumer(r *rand.Rand, topics []string) Consumer {
	return Consumer{
		Topics: topics, MaxBytes: 1 << between(r, 10, 20), MaxWait: millis(between(r, 100, 1000)),
		Pause: millis(weighted(r, []option[int]{{0, 25}, {50, 35}, {200, 40}})),
	}
}

func randomProducer(r *rand.Rand, topics []string, rate float64) Producer {
	p := Producer{
		Topics: topics, RecordsPerSecond: rate,
		Acks:        weighted(r, []option[string]{{"all", 75}, {"1", 17}, {"0", 8}}),
		Linger:      millis(weighted(r, []option[int]{{0, 40}, {5, 30}, {100, 20}, {500, 10}})),
		BatchBytes:  1 << between(r, 9, 16),
		ValueBytes:  valueBytes(r),
		Keys:        weighted(r, []option[int]{{0, 50}, {3, 20}, {50, 30}}),
		MaxInFlight: between(r, 1, 5),
		Compression: weighted(r, []option[string]{{"none", 60}, {"gzip", 10}, {"snappy", 10}, {"lz4", 10}, {"zstd", 10}}),
	}
	if p.Acks == "all" {
		p.Idempotent = r.Float64() < 0.7
	}
	if r.IntN(4) == 0 {
		p.Backoff = slowRetry(r)
	}
	return p
}

// slowRetry returns a long retry.backoff.ms, but well below the maximum. After a power loss, a
// client may back off once for each of three broken connections, and it must still resume writing
// during the heal phase.
func slowRetry(r *rand.Rand) Duration { return millis(between(r, 1000, backoffMax*5/8)) }

// valueBytes returns a value size. Most are small; some exceed a disk block, so that a power loss
// can tear them.
func valueBytes(r *rand.Rand) int {
	if r.IntN(6) == 0 {
		return between(r, 2000, 6000)
	}
	return between(r, 20, 400)
}

// fitRecords limits records and batches to the segment size and the request size, because brokers reject
// larger ones. It keeps records small if moves between log directories are throttled.
func (p *Plan) fitRecords() {
	requestMax, _ := strconv.Atoi(p.Cluster.Config[requestMaxKey])
	for i := range p.Mirrors {
		if requestMax > 0 {
			p.Mirrors[i].PartBytes = min(p.Mirrors[i].PartBytes, requestMax-2*requestOverhead)
		}
	}
	for i := range p.Producers {
		producer := &p.Producers[i]
		segment := batchBytesMax
		for _, name := range producer.Topics {
			if bytes, err := strconv.Atoi(p.Cluster.topic(name).Config["internal.segment.bytes"]); err == nil {
				segment = min(segment, bytes)
			}
		}
		if requestMax > 0 {
			producer.RequestBytes = requestMax - requestOverhead
			segment = min(segment, producer.RequestBytes-requestOverhead)
			// Until franz-go knows a broker's versions, it sizes a batch as a message set, which is up to
			// three times as large. It spins if that exceeds a request.
			producer.BatchBytes = min(producer.BatchBytes, producer.RequestBytes/3)
		}
		if _, slow := p.Cluster.Config[moveRate]; slow || producer.ValueBytes > segment/2 {
			producer.ValueBytes = min(producer.ValueBytes, 400)
		}
		producer.BatchBytes = min(producer.BatchBytes, segment)
	}
}

// librarySeeds is the fraction of seeds whose producers imitate another library.
const librarySeeds = 0.4

// generateLibraries makes the producers of some plans imitate the batches of other client
// libraries.
func generateLibraries(r *rand.Rand, p *Plan) {
	if r.Float64() >= librarySeeds {
		return
	}
	for i := range p.Producers {
		producer := &p.Producers[i]
		switch library := weighted(r, []option[string]{{"", 25}, {Sarama, 35}, {Librdkafka, 20}, {KafkaPython, 20}}); {
		case library != KafkaPython:
			producer.Library = library
		case !producer.Idempotent:
			producer.Library = library
			if producer.Compression == "none" {
				producer.Compression = "gzip"
			}
		}
	}
}

// copyingSeeds is the fraction of seeds that have copiers.
const copyingSeeds = 0.3

// generateCopiers adds copiers to some plans. The coordinators' topics get the same durability as
// the source topic; otherwise nothing could be guaranteed about the copies.
func generateCopiers(r *rand.Rand, p *Plan) {
	if r.Float64() < copyingSeeds {
		addCopiers(r, p)
	}
}

// generateCopierProtocol switches the copiers to the consumer protocol if another group uses it.
// Only such plans shorten the brokers' timeouts for that protocol enough to fit a run.
func generateCopierProtocol(p *Plan) {
	if slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Protocol == ConsumerProtocol }) {
		for i := range p.Copiers {
			p.Copiers[i].Protocol = ConsumerProtocol
		}
	}
}

func randomCopier(r *rand.Rand, from, to string) Copier {
	return Copier{
		From: from, To: to, Records: between(r, 1, 40), Aborts: float64(between(r, 0, 4)) / 10,
		Pause:     millis(weighted(r, []option[int]{{0, 20}, {100, 40}, {400, 40}})),
		Overtaken: weighted(r, []option[float64]{{0, 50}, {0.05, 50}}),
	}
}

func addCopiers(r *rand.Rand, p *Plan) {
	from := p.Cluster.Topics[r.IntN(len(p.Cluster.Topics))]
	if _, keeps := from.Config["cleanup.policy"]; keeps {
		return
	}
	to := Topic{Name: "copied", Partitions: between(r, 1, 3), ReplicationFactor: from.ReplicationFactor, Config: maps.Clone(from.Config)}
	p.Cluster.Topics = append(p.Cluster.Topics, to)
	replicas, insync := strconv.Itoa(from.ReplicationFactor), from.Config["min.insync.replicas"]
	maps.Copy(p.Cluster.Config, map[string]string{
		"offsets.topic.num.partitions":             shards(r),
		"offsets.topic.replication.factor":         replicas,
		"transaction.state.log.num.partitions":     shards(r),
		"transaction.state.log.replication.factor": replicas,
		"transaction.state.log.min.isr":            insync,
		"min.insync.replicas":                      insync,
		"group.initial.rebalance.delay.ms":         "0",
	})
	if p.Cluster.flushesEach(from) {
		p.Cluster.Config["log.flush.interval.messages"] = "1"
	}
	for range between(r, 1, 2) {
		p.Copiers = append(p.Copiers, randomCopier(r, from.Name, to.Name))
	}
	p.Consumers = append(p.Consumers, Consumer{Topics: []string{to.Name}, MaxBytes: 1 << 16, MaxWait: millis(between(r, 100, 500)), Committed: true})
}

// generateCommittedConsumer adds a read_committed consumer of the transactors' topics. In a cluster
// with racks, it may read from a follower.
func generateCommittedConsumer(p *Plan) {
	if len(p.Side.Transactors) > 0 {
		consumer := randomConsumer(Stream(p.Seed, "committed-consumer"), p.Side.Transactors[0].Topics)
		consumer.Committed, consumer.Rack = true, p.Cluster.Racks
		p.Consumers = append(p.Consumers, consumer)
	}
}
