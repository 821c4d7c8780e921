//go:build linux

package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// requestTimeoutMs is long enough for Kafka to create thousands of partitions on two cores.
const requestTimeoutMs = 300_000

func (r *run) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.addresses(plainListener)...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RequestTimeoutOverhead(2*time.Minute), kgo.DisableClientMetrics())...)
	r.must(err)
	return client
}

// rawVersions limits requests to the last versions that identify a topic by name.
func rawVersions() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12)
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	return kgo.MaxVersions(versions)
}

// send sends a request to the node that the client selects. It fails the experiment if there is no
// response.
func send[Response kmsg.Response](r *run, req kmsg.Request) Response {
	resp, err := r.client.Request(r.ctx, req)
	if err != nil {
		err = fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	r.must(err)
	return resp.(Response)
}

// codeError returns nil for error code 0, and otherwise an error that names the action.
func codeError(action string, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s: %w", action, kerr.ErrorForCode(code))
}

// numbered formats each number in [from, to).
func numbered(format string, from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

// createTopics creates topics in one request. Configs are key=value.
func (r *run) createTopics(names []string, partitions int, configs ...string) {
	r.create(names, kmsg.CreateTopicsRequestTopic{NumPartitions: int32(partitions), ReplicationFactor: int16(min(r.spec.nodes, 3))}, configs)
}

// createAssigned creates a topic with the given replicas of each partition, and waits for them.
func (r *run) createAssigned(name string, assignment [][]int32, configs ...string) {
	topic := kmsg.CreateTopicsRequestTopic{NumPartitions: -1, ReplicationFactor: -1}
	for index, replicas := range assignment {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(index), Replicas: replicas})
	}
	r.create([]string{name}, topic, configs)
	r.awaitISRs(name)
}

func (r *run) create(names []string, topic kmsg.CreateTopicsRequestTopic, configs []string) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = requestTimeoutMs
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	for _, topic.Topic = range names {
		req.Topics = append(req.Topics, topic)
	}
	for _, t := range send[*kmsg.CreateTopicsResponse](r, req).Topics {
		r.must(codeError("create topic "+t.Topic, t.ErrorCode))
	}
}

func (r *run) deleteTopic(name string) {
	_, err := kadm.NewClient(r.client).DeleteTopic(r.ctx, name)
	r.must(err)
}

// createReadyTopics creates topics and writes a record to every partition with acks=all, so that
// all replicas exist when it returns.
func (r *run) createReadyTopics(names []string, partitions int, configs ...string) {
	for chunk := range slices.Chunk(names, max(1000/partitions, 1)) {
		r.createTopics(chunk, partitions, configs...)
		r.retry(func() error {
			leaders, err := r.leaders(chunk)
			if err != nil {
				return err
			}
			return r.produceToAll(leaders)
		})
	}
}

// partition identifies a partition of a topic.
type partition struct {
	topic string
	index int32
}

// metadata queries the running node with the highest ID. With nil it returns all topics.
func (r *run) metadata(topics []string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return req.RequestWith(r.ctx, r.client.Broker(r.lastNode()))
}

func (c *cluster) lastNode() int { return slices.Max(slices.Collect(maps.Keys(c.pids))) }

type partitionState = kmsg.MetadataResponseTopicPartition

// allPartitions reports whether the partitions of some topics, or else of all, meet a condition.
func (r *run) allPartitions(meet func(partitionState) bool, topics ...string) bool {
	resp, err := r.metadata(topics)
	return err == nil && !slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.ErrorCode != 0 || slices.ContainsFunc(t.Partitions, func(p partitionState) bool { return !meet(p) })
	})
}

func (r *run) awaitPartitions(what string, meet func(partitionState) bool, topics ...string) {
	r.await(what, func() bool { return r.allPartitions(meet, topics...) })
}

func (r *run) awaitISRs(topics ...string) {
	r.awaitPartitions("all replicas to be in sync", func(p partitionState) bool { return p.Leader >= 0 && len(p.ISR) == len(p.Replicas) }, topics...)
}

// restoreLeaders waits until all replicas are in sync and the preferred ones lead.
func (r *run) restoreLeaders() {
	r.awaitISRs()
	r.await("the preferred leaders", func() bool {
		_, err := kadm.NewClient(r.client).ElectLeaders(r.ctx, kadm.ElectPreferredReplica, nil)
		return err == nil && r.allPartitions(func(p partitionState) bool { return p.Leader == p.Replicas[0] })
	})
}

// newProducer returns a producer for single partitions. It waits for nodes that do not know a new
// topic yet.
func (r *run) newProducer(options ...kgo.Opt) *kgo.Client {
	return r.newClient(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(2000), kgo.UnknownTopicRetries(-1))...)
}

// fill writes a number of records to each partition, with timestamps that are ahead by the given
// time. One record in a hundred has the same key, so that compaction changes every segment.
func (r *run) fill(topic string, partitions, valueBytes, batchBytes, records int, ahead time.Duration) {
	producer := r.newProducer(kgo.ProducerBatchMaxBytes(int32(batchBytes)))
	defer producer.Close()
	value, prefix := make([]byte, valueBytes), time.Now().UnixNano()
	outcome := kgo.AbortingFirstErrPromise(producer)
	for i := range records {
		key := []byte("k")
		if i%100 != 0 {
			key = binary.BigEndian.AppendUint64(nil, uint64(prefix)+uint64(i))
		}
		for index := range int32(partitions) {
			producer.Produce(r.ctx, &kgo.Record{Topic: topic, Partition: index, Key: key, Value: value, Timestamp: time.Now().Add(ahead)}, outcome.Promise())
		}
	}
	r.must(outcome.Err())
}

// leaders returns the leader of each partition of the topics, or an error if one is not running.
func (r *run) leaders(topics []string) (map[partition]int, error) {
	resp, err := r.metadata(topics)
	if err != nil {
		return nil, err
	}
	leaders := map[partition]int{}
	for _, t := range resp.Topics {
		if err := codeError("metadata of "+*t.Topic, t.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range t.Partitions {
			if r.pids[int(p.Leader)] == 0 {
				return nil, fmt.Errorf("leader %d of %s-%d is not running", p.Leader, *t.Topic, p.Partition)
			}
			leaders[partition{*t.Topic, p.Partition}] = int(p.Leader)
		}
	}
	return leaders, nil
}

// produceToAll writes one small record to each partition, with one request per leader.
func (r *run) produceToAll(leaders map[partition]int) error {
	records := encodeBatch(noProducer, time.Now(), 100)
	byLeader := map[int]map[string][]kmsg.ProduceRequestTopicPartition{}
	for p, leader := range leaders {
		if byLeader[leader] == nil {
			byLeader[leader] = map[string][]kmsg.ProduceRequestTopicPartition{}
		}
		byLeader[leader][p.topic] = append(byLeader[leader][p.topic], kmsg.ProduceRequestTopicPartition{Partition: p.index, Records: records})
	}
	for leader, partitions := range byLeader {
		var topics []kmsg.ProduceRequestTopic
		for topic, each := range partitions {
			topics = append(topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: each})
		}
		if err := r.sendProduce(leader, topics...); err != nil {
			return err
		}
	}
	return nil
}

// produce writes a batch to partition 0 of a topic.
func (r *run) produce(leader int, topic string, records []byte) {
	r.must(r.sendProduce(leader, kmsg.ProduceRequestTopic{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}))
}

func (r *run) sendProduce(leader int, topics ...kmsg.ProduceRequestTopic) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, requestTimeoutMs, topics
	resp, err := req.RequestWith(r.ctx, r.client.Broker(leader))
	if err != nil {
		return fmt.Errorf("produce to node %d: %w", leader, err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := codeError("produce", p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// fetch sends a fetch request to node 1, and returns the response and the size of its records. It
// fails the experiment if the response has an error or no records.
func (r *run) fetch(req *kmsg.FetchRequest) (resp *kmsg.FetchResponse, recordBytes int) {
	resp, err := req.RequestWith(r.ctx, r.client.Broker(1))
	r.must(err)
	r.must(codeError("fetch", resp.ErrorCode))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.must(codeError("fetch", p.ErrorCode))
			recordBytes += len(p.RecordBatches)
		}
	}
	if recordBytes == 0 {
		r.failf("a fetch from %s returned no records", req.Topics[0].Topic)
	}
	return resp, recordBytes
}

// noProducer is the producer ID of a batch that is not idempotent.
const noProducer = -1

// encodeBatch returns a batch of one record. Unless producerID is noProducer, the batch has epoch 0
// and sequence number 0, as a producer's first batch does.
func encodeBatch(producerID int64, timestamp time.Time, valueBytes int) []byte {
	record := kmsg.Record{Value: make([]byte, valueBytes)}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // The zero length took one byte.
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: timestamp.UnixMilli(), MaxTimestamp: timestamp.UnixMilli(),
		ProducerID: producerID, NumRecords: 1, Records: record.AppendTo(nil),
	}
	if producerID == noProducer {
		batch.ProducerEpoch, batch.FirstSequence = -1, -1
	}
	const lengthAt, crcAt = 8, 17 // Each field covers all bytes after it.
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-lengthAt-4))
	binary.BigEndian.PutUint32(encoded[crcAt:], crc32.Checksum(encoded[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}
