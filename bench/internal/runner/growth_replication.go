//go:build linux

package main

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/fetchrpc"
)

const (
	// goalCount is the number of ACLs, and also the number of groups, that the "cluster" experiment
	// creates.
	goalCount = 20_000
	// kafkaPartitionsMax limits the partitions of the "cluster" experiment on Kafka, so that it
	// finishes within a few minutes.
	kafkaPartitionsMax = 10_000
	// topicPartitions is the size of the topics that fill a cluster with partitions.
	topicPartitions = 100
)

// growPartitions adds topics until the topics have size partitions in total. It returns the names
// of the old and the new topics.
func (r *run) growPartitions(topics []string, size int) []string {
	each := r.scaled(topicPartitions)
	added := numbered("idle-%d", len(topics), (size+each-1)/each)
	r.createReadyTopics(added, each)
	return append(topics, added...)
}

func measureCluster(r *run) {
	r.createReadyTopics([]string{"busy"}, 1)
	r.measureClusterSize(0)

	r.addACLs(0, r.scaled(goalCount))
	r.parallel(64, r.scaled(goalCount), func(_, i int) { r.commitOffset(fmt.Sprint("group-", i), "busy") })

	sizes := slices.DeleteFunc(slices.Clone(r.numbers["SIZES"]), func(size float64) bool { return r.side.isKafka() && size > kafkaPartitionsMax })
	var topics []string
	for i := range sizes {
		size := r.scaled(int(sizes[i]))
		topics = r.growPartitions(topics, size)
		r.measureClusterSize(size)
		victim, took := r.failOver(topics)
		r.reportAt("failover", "s", size, took.Seconds())
		if i < len(sizes)-1 {
			r.revive(victim)
			r.restoreLeaders()
		}
	}
}

// producerOf returns a function that writes one small record to a topic with one partition.
func (r *run) producerOf(topic string) func() {
	var leaders map[partition]int
	r.retry(func() (err error) {
		if leaders, err = r.leaders([]string{topic}); err != nil {
			return err
		}
		return r.produceToAll(leaders) // A new leader may not know of its election yet.
	})
	records := encodeBatch(noProducer, time.Now(), 100)
	return func() { r.produce(leaders[partition{topic, 0}], topic, records) }
}

func (r *run) measureClusterSize(size int) {
	r.awaitIdle()
	produce := r.producerOf("busy")
	r.warmUpCalls(produce)
	var latenciesMs []float64
	r.reportAt("one produce request", "CPU ms", size, r.cpuMsPerCall(func() {
		started := time.Now()
		produce()
		latenciesMs = append(latenciesMs, time.Since(started).Seconds()*1000)
	}))
	slices.Sort(latenciesMs)
	r.reportAt("produce p50", "ms", size, latenciesMs[len(latenciesMs)/2])
	r.reportAt("produce p99", "ms", size, latenciesMs[len(latenciesMs)*99/100])
	r.awaitIdle()
	r.reportAt("all idle nodes", "% of a core", size, r.idleCPU())
	r.reportAt("memory of the largest node", "MiB", size, r.memoryMiB("VmRSS"))
	r.reportAt("descriptors of the largest node", "", size, r.descriptors())
}

// failOver kills the node of the active controller, which is the worst case because the quorum has
// to elect a leader first. It returns that node and the time until the cluster has recovered.
func (r *run) failOver(topics []string) (victim int, took time.Duration) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	quorum := send[*kmsg.DescribeQuorumResponse](r, req)
	r.must(codeError("describe quorum", quorum.ErrorCode))
	victim = int(quorum.Topics[0].Partitions[0].LeaderID)

	// Polling the metadata of all partitions would itself load the nodes. Poll a sample of topics
	// instead, and check all partitions only once the sample has recovered.
	sample := slices.Compact([]string{topics[0], topics[len(topics)/2], topics[len(topics)-1]})
	killed := time.Now()
	r.signal(victim, syscall.SIGKILL)
	r.retry(func() error {
		leaders, err := r.leaders(sample)
		if err == nil {
			err = r.produceToAll(leaders)
		}
		if err == nil {
			took = time.Since(killed)
			_, err = r.leaders(nil)
		}
		return err
	})
	return victim, took
}

func measureSession(r *run) {
	var topics []string
	for _, size := range r.twoSizes(1000) {
		topics = r.growPartitions(topics, size)
		r.awaitIdle()
		busy, records := topics[0], encodeBatch(noProducer, time.Now(), 100)

		var all []fetchrpc.From
		for _, name := range topics {
			for index := range int32(r.scaled(topicPartitions)) {
				all = append(all, fetchrpc.From{Topic: name, Partition: index, MaxBytes: 1})
			}
		}
		req := fetchrpc.Request(30*time.Second, all...)
		// Start the fetch session at the end of each log. The end offsets can differ, because the
		// setup retries its writes.
		ends, _ := r.fetch(req)
		for t, topic := range ends.Topics {
			for i, p := range topic.Partitions {
				asked := &req.Topics[t].Partitions[i]
				asked.FetchOffset, asked.PartitionMaxBytes = p.HighWatermark, 1<<20
			}
		}
		req.SessionEpoch = 0
		offset := req.Topics[0].Partitions[0].FetchOffset // of the next record in the busy partition
		exchange := func() {
			r.parallel(2, 2, func(_, step int) {
				if step == 1 {
					r.produce(1, busy, records)
				} else if resp, _ := r.fetch(req); resp.SessionID != 0 {
					req.SessionID = resp.SessionID
				} else {
					r.failf("the broker created no fetch session for %d partitions", size)
				}
			})
			offset++
			req.SessionEpoch++
			req.Topics = req.Topics[:1] // the busy partition is the first
			req.Topics[0].Partitions = req.Topics[0].Partitions[:1]
			req.Topics[0].Partitions[0].FetchOffset = offset
		}
		r.warmUpCalls(exchange)
		r.reportAt("produce and fetch one record", "CPU ms", size, r.cpuMsPerCall(exchange))
	}
}

func measureNodes(r *run) {
	for _, nodes := range []int{3, max(r.scaled(15), 4)} {
		r.startCluster(spec{nodes: nodes})
		r.createReadyTopics([]string{"idle"}, 10*nodes)
		r.awaitIdle()
		r.reportAt("all idle nodes", "% of a core", nodes, r.idleCPU())
	}
}
