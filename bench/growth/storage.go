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
	"odradek/bench/compare"
	"odradek/internal/protocol/fetchrpc"
)

// smallSegments is the smallest segment size that Kafka accepts.
const smallSegments = "segment.bytes=1048576"

func measureReaders(r *run) {
	const readers = 12
	r.startCluster(1)
	// A batch just over index.interval.bytes gives a segment the largest possible index.
	records := encodeBatch(noProducer, time.Now(), 4100)
	for _, mib := range r.twoSizes(100) {
		topic, perSegment := fmt.Sprint("segments-", mib), mib<<20/len(records)
		r.createReadyTopics([]string{topic}, 1, fmt.Sprint("segment.bytes=", mib<<20))
		r.parallel(64, 2*perSegment+1, func(int, int) { r.produce(1, topic, records) })
		syscall.Sync()
		r.settle()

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
		r.warmUp(read)
		r.report("fetch", mib, r.cpuMsPerCall(read))
	}
}

func measureSegments(r *run) {
	const topic = "rolling"
	r.startCluster(1)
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
		r.report("descriptors", size, peak)
		r.stopNodes()
		if files, _ := r.partitionFiles(topic, ".log"); files < size {
			r.must(fmt.Errorf("the partition has %d segments, want %d", files, size))
		}
		r.startNodes()
		req := fetchrpc.Request(0, fetchrpc.From{Topic: topic, Offset: int64(size / 2), MaxBytes: 1024})
		r.retry(func() error {
			resp, err := req.RequestWith(r.ctx, r.client.Broker(1))
			if err != nil {
				return err
			}
			return codeError("fetch", resp.Topics[0].Partitions[0].ErrorCode)
		})
		r.report("start", size, r.cpu().Seconds())
	}
}

func measureAborts(r *run) {
	const topic, readCommitted = "aborted", 1
	r.startCluster(1)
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
		r.settle()
		read := func() {
			// Each transaction has two offsets: its record and its marker.
			req := fetchrpc.Request(10*time.Second, fetchrpc.From{Topic: topic, Offset: random.Int64N(int64(2 * size)), MaxBytes: 16 << 10})
			req.IsolationLevel = readCommitted
			r.fetch(req)
		}
		r.warmUp(read)
		r.report("fetch", size, r.cpuMsPerCall(read))
	}
}

func measureProducers(r *run) {
	const topic = "idempotent"
	r.startCluster(1)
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
		r.settle()
		_, snapshots := r.partitionFiles(topic, ".snapshot")
		_, log := r.partitionFiles(topic, ".log")
		r.report("snapshots", size, snapshots)
		r.report("log", size, log)
	}
}

// The dimensions of the records row, and the figures that it reports for each.
var (
	recordDimensions = []string{"partitions", "clients", "GiB of log"}
	recordFigures    = []string{"produce µs", "produce MiB/s", "consume µs", "consume MiB/s"}
)

func measureRecords(r *run) {
	records := int64(r.scaled(r.records))
	r.measureRecordSteps(recordDimensions[0], r.partitions, func(step int) bench.Workload {
		return bench.Workload{Partitions: int32(step), Records: records}
	})
	r.measureRecordSteps(recordDimensions[1], r.clients, func(step int) bench.Workload {
		return bench.Workload{Partitions: 100, Producers: step, Consumers: step, Records: records}
	})
	r.measureRecordSteps(recordDimensions[2], r.gib, func(step int) bench.Workload {
		return bench.Workload{Partitions: 1, Records: int64(r.scaled(step << 30 / 1000))}
	})
}

// measureRecordSteps measures the cost of a record at each step of one dimension, such as the
// number of partitions. Each round runs all steps in turn, so that other load on the machine
// affects them equally.
func (r *run) measureRecordSteps(dimension string, steps []int, workloadOf func(step int) bench.Workload) {
	samples := make([][4]compare.Sample, len(steps)) // by step, and in the order of recordFigures
	for range r.rounds {
		for i, step := range steps {
			w := workloadOf(step)
			w.RecordBytes, w.Client, w.BatchBytes, w.InFlight = 1000, "batches", 64<<10, 8
			r.startCluster(1)
			result, err := w.Run(r.ctx, bench.Options{BootstrapServers: []string{r.address(1)}, PIDs: []int{r.pids[1]}})
			r.must(err)
			for j, part := range []*bench.Part{&result.Produce, &result.Consume} {
				samples[i][2*j] = append(samples[i][2*j], 1e6*part.Broker.CPUSeconds/float64(part.Records))
				samples[i][2*j+1] = append(samples[i][2*j+1], part.MiBPerSecond())
			}
		}
	}
	for i, step := range steps {
		for j, figure := range recordFigures {
			r.report(dimension+" "+figure, step, samples[i][j].Median())
		}
	}
}
