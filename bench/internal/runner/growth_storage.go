//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/bench"
	"odradek/bench/internal/results"
	"odradek/broker/protocol/fetchrpc"
)

// smallSegments is the smallest segment size that Kafka accepts.
const smallSegments = "segment.bytes=1048576"

func measureReaders(r *run) {
	const readers = 12
	// A batch just over index.interval.bytes gives a segment the largest possible index.
	records := encodeBatch(noProducer, time.Now(), 4100)
	for _, mib := range r.twoSizes(100) {
		topic, perSegment := fmt.Sprint("segments-", mib), mib<<20/len(records)
		r.createReadyTopics([]string{topic}, 1, fmt.Sprint("segment.bytes=", mib<<20))
		r.parallel(64, 2*perSegment+1, func(int, int) { r.produce(1, topic, records) })
		syscall.Sync()
		r.awaitIdle()

		var positions [readers]int // within the reader's segment
		for i := range positions {
			positions[i] = i * perSegment / readers
		}
		var turn int
		read := func() {
			turn++
			reader := turn % readers
			req := fetchrpc.Request(0, fetchrpc.From{Topic: topic, Offset: int64(reader%2*perSegment + positions[reader]), MaxBytes: 1 << 20})
			_, recordBytes := r.fetch(req)
			positions[reader] = (positions[reader] + recordBytes/len(records)) % perSegment
		}
		r.warmUpCalls(read)
		r.reportAt("fetch", "CPU ms", mib, r.cpuMsPerCall(read))
	}
}

func measureSegments(r *run) {
	const topic = "rolling"
	r.createTopics([]string{topic}, 1, "segment.ms=1")
	// A log rolls by record timestamps, which are a second apart here.
	first := time.Now().Add(-24 * time.Hour)
	r.retry(func() error {
		return r.sendProduce(1, kmsg.ProduceRequestTopic{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: encodeBatch(noProducer, first, 100)}}})
	})
	count := 1
	for _, size := range r.twoSizes(2000) {
		peak := r.descriptors()
		for ; count < size; count++ {
			r.produce(1, topic, encodeBatch(noProducer, first.Add(time.Duration(count)*time.Second), 100))
			if count%100 == 0 {
				peak = max(peak, r.descriptors())
			}
		}
		r.reportAt("peak descriptors while rolling", "", size, peak)
		r.stop(1, syscall.SIGTERM)
		if files, _ := r.logFiles(1, topic, ".log"); files < size {
			r.failf("the partition has %d segments, want %d", files, size)
		}
		r.revive(1)
		req := fetchrpc.Request(0, fetchrpc.From{Topic: topic, Offset: int64(size / 2), MaxBytes: 1024})
		r.retry(func() error {
			resp, err := req.RequestWith(r.ctx, r.client.Broker(1))
			if err != nil {
				return err
			}
			return codeError("fetch", resp.Topics[0].Partitions[0].ErrorCode)
		})
		r.reportAt("clean start", "CPU s", size, r.usage().cpu)
	}
}

func measureAborts(r *run) {
	const topic, readCommitted = "aborted", 1
	r.createReadyTopics([]string{topic}, 1, smallSegments)
	var producers []*kgo.Client
	for _, id := range numbered("producer-%d", 0, 32) {
		producer := r.newClient(kgo.TransactionalID(id), kgo.ProducerLinger(0))
		defer producer.Close()
		producers = append(producers, producer)
	}
	random := rand.New(rand.NewPCG(1, 1))
	var count int
	for _, size := range r.twoSizes(1000) {
		r.parallel(len(producers), size-count, func(worker, _ int) {
			producer := producers[worker]
			r.must(producer.BeginTransaction())
			r.must(producer.ProduceSync(r.ctx, &kgo.Record{Topic: topic, Value: make([]byte, 100)}).FirstErr())
			r.must(producer.EndTransaction(r.ctx, kgo.TryAbort))
		})
		count = size
		r.awaitIdle()
		read := func() {
			// Each transaction has two offsets: its record and its marker.
			req := fetchrpc.Request(10*time.Second, fetchrpc.From{Topic: topic, Offset: random.Int64N(int64(2 * size)), MaxBytes: 16 << 10})
			req.IsolationLevel = readCommitted
			r.fetch(req)
		}
		r.warmUpCalls(read)
		r.reportAt("fetch", "CPU ms", size, r.cpuMsPerCall(read))
	}
}

func measureProducers(r *run) {
	const topic = "idempotent"
	r.createReadyTopics([]string{topic}, 1, smallSegments)
	var count int
	for _, size := range r.twoSizes(20_000) {
		r.parallel(64, size-count, func(int, int) {
			var resp *kmsg.InitProducerIDResponse
			r.retry(func() (err error) {
				if resp, err = kmsg.NewPtrInitProducerIDRequest().RequestWith(r.ctx, r.client.Broker(1)); err != nil {
					return err
				}
				return codeError("InitProducerId", resp.ErrorCode)
			})
			r.produce(1, topic, encodeBatch(resp.ProducerID, time.Now(), 200))
		})
		count = size
		r.awaitIdle()
		_, snapshots := r.logFiles(1, topic, ".snapshot")
		_, log := r.logFiles(1, topic, ".log")
		r.reportAt("producer snapshots", "MiB", size, snapshots)
		r.reportAt("log", "MiB", size, log)
	}
}

func measureRecordsByPartitions(r *run) {
	for _, n := range r.numbers["PARTITIONS"] {
		r.measureRecords(n, bench.Workload{Partitions: int32(n), Records: int64(r.number("RECORDS"))})
	}
}

func measureRecordsByClients(r *run) {
	for _, n := range r.numbers["CLIENTS"] {
		r.measureRecords(n, bench.Workload{Partitions: 100, Producers: int(n), Consumers: int(n), Records: int64(r.number("RECORDS"))})
	}
}

func measureRecordsByLog(r *run) {
	for _, n := range r.numbers["GIB"] {
		r.measureRecords(n, bench.Workload{Partitions: 1, Records: int64(n * gib / 1000)})
	}
}

// measureRecords measures the cost of a record on a new node.
func (r *run) measureRecords(size float64, w bench.Workload) {
	w.RecordBytes, w.Client, w.BatchBytes, w.InFlight = 1000, "batches", 64<<10, 8
	r.startCluster(spec{nodes: 1})
	result := r.apply(load{Workload: w.Scaled(r.scale)})
	for i, part := range []bench.Part{result.Produce, result.Consume} {
		stage := []string{"produce", "consume"}[i]
		r.add(results.Figure{Name: stage + " one record", Unit: "CPU µs", Size: size, Value: 1e6 * part.Broker.CPUSeconds / float64(part.Records)})
		r.add(results.Figure{Name: stage, Unit: "MiB/s", Size: size, Value: part.MiBPerSecond()})
	}
}
