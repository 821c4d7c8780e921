//go:build linux

package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// requestTimeoutMs is long enough for Kafka to create thousands of partitions on two cores.
const requestTimeoutMs = 300_000

func (r *run) newClient(options ...kgo.Opt) *kgo.Client {
	var seeds []string
	for id := range r.pids {
		seeds = append(seeds, r.address(id))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.RequestTimeoutOverhead(2*time.Minute), kgo.DisableClientMetrics())...)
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
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = requestTimeoutMs
	topic := kmsg.CreateTopicsRequestTopic{NumPartitions: int32(partitions), ReplicationFactor: int16(min(r.nodes, 3))}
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

// metadata queries the running node with the lowest ID. With nil it returns all topics.
func (r *run) metadata(topics []string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	id := 1
	for r.pids[id] == 0 && id < r.nodes {
		id++
	}
	return req.RequestWith(r.ctx, r.client.Broker(id))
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
		r.must(fmt.Errorf("a fetch from %s returned no records", req.Topics[0].Topic))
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
