//go:build linux

package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var volumeSuite = suite{
	title: "Large logs on slow volumes", rows: volumeRows,
	defaults: map[string]string{"KEEP": "bin/traffic-results", "WARMUP": unsupported, "ROUNDS": unsupported},
	method: []string{
		"A row's name has the data and the partitions per node. Each figure is a single run on three nodes, two of which hold the data, in batches of 16 KB. " +
			"Before each step, their logs are evicted from the page cache. Each node then reads at most 125 MB/s and 3,000 times a second. Writes are not limited.",
		"A start lasts from launching the process until all of its replicas are in sync. The node was killed immediately after the last write. " +
			"For a power loss, it gets up to 500 MB more, and starts with a new boot ID; no unsynced record is actually lost.",
		"A wait is the longest latency of a producer that writes 50 records a second with `acks=all` to another topic, which has a leader and two followers on each node. " +
			"Four elections move all leaders of the large topic while a producer writes to it with `acks=1`. " +
			"For the new replica, that topic is reduced to one replica and compacted, and its node is restarted; the first 20 seconds of the copy are observed. " +
			"Retention deletes the records of a third topic with 100 partitions, while strace delays each fsync of one follower by 100 ms.",
	},
}

// The steps disturb largeTopic and expiringTopic, and measure a producer of otherTopic.
const largeTopic, expiringTopic, otherTopic = "large", "expiring", "other"

const volumeRecordBytes, expiringPartitions = 16_000, 100

func volumeRows(*options) (rows []row) {
	for _, size := range [][2]int{{2, 8}, {2, 1000}, {20, 8}, {20, 1000}} {
		rows = append(rows, row{name: fmt.Sprintf("%dGB-%d", size[0], size[1]), once: true,
			cluster: spec{nodes: 3, settings: []string{"auto.leader.rebalance.enable=false", "log.cleaner.backoff.ms=1000", "log.retention.check.interval.ms=5000"}},
			measure: func(r *run) { volume{r, size[1]}.measure(float64(size[0]) * 1e9 * r.scale) }})
	}
	return rows
}

// volume measures the steps of one size, in order. Each leaves the cluster as the next needs it.
type volume struct {
	*run
	partitions int
}

func (v volume) measure(bytes float64) {
	defer v.removeLimits()
	v.createAssigned(otherTopic, [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}})
	v.createAssigned(expiringTopic, slices.Repeat([][]int32{{1, 2, 3}}, expiringPartitions))
	v.createAssigned(largeTopic, slices.Repeat([][]int32{{1, 2}}, v.partitions), "min.insync.replicas=1")
	v.write(largeTopic, v.partitions, bytes, 0)
	v.report("memory without mapped files", "MB", fileNumber(procFile(v.pids[1], "status"), "RssAnon:")*1024/1e6)
	v.restart(syscall.SIGKILL, "run", "start after kill -9")
	v.write(largeTopic, v.partitions, min(bytes/4, 500e6), 0)
	v.restart(syscall.SIGKILL, "reboot", "start after a power loss")
	v.coldRead()
	v.elections()
	v.retention()
	v.compact()
	v.restart(syscall.SIGTERM, "run", "start after a clean stop")
	v.reportWait("a compacted topic gets a replica", func() {
		v.reassign(1, 2)
		v.sleep(20 * time.Second)
	})
}

// write writes at least one record to each partition.
func (v volume) write(topic string, partitions int, bytes float64, ahead time.Duration) {
	v.fill(topic, partitions, volumeRecordBytes, volumeRecordBytes+1000, max(int(bytes/volumeRecordBytes)/partitions, 1), ahead)
}

func (v volume) slowVolume(node int, args ...string) *exec.Cmd {
	return exec.Command("bench/slow-volume", append([]string{v.dir, strconv.Itoa(node)}, args...)...)
}

// makeCold evicts the large topic from the page cache, and limits the reads of the running nodes.
func (v volume) makeCold() {
	logs, _ := filepath.Glob(filepath.Join(v.dir, "*", "data", largeTopic+"-*"))
	for _, dir := range logs {
		v.evict(dir, 0)
	}
	for node, pid := range v.pids {
		_, err := output(v.slowVolume(node, "limit", strconv.Itoa(pid)))
		v.must(err)
	}
}

// removeLimits also works after the turn has failed.
func (v volume) removeLimits() {
	for node := 1; node <= 3; node++ {
		if _, err := output(v.slowVolume(node, "remove")); err != nil {
			fmt.Println(" ", err)
		}
	}
}

// restart stops node 1, and measures its start with a command of bench/slow-volume.
func (v volume) restart(signal syscall.Signal, command, name string) {
	v.stop(1, signal)
	v.awaitPartitions("node 1 to leave the ISRs", func(p partitionState) bool { return !slices.Contains(p.ISR, 1) }, otherTopic)
	v.makeCold()
	v.report(name, "s", timed(func() {
		_, err := output(v.slowVolume(1, slices.Concat([]string{command}, strings.Fields(string(v.control())), []string{"start", "1"})...))
		v.must(err)
		v.connect()
		v.awaitISRs(largeTopic, expiringTopic, otherTopic)
	}))
	v.report(name+", data read", "MB", fileNumber(procFile(v.pids[1], "io"), "read_bytes:")/1e6)
	v.restoreLeaders()
}

// observe makes the logs cold, and returns a producer's latencies during action, in microseconds.
func (v volume) observe(action func()) *hdrhistogram.Histogram {
	latency := hdrhistogram.New(1, time.Hour.Microseconds(), 3)
	v.makeCold()
	v.write(otherTopic, 3, 0, 0)
	producer := v.newProducer()
	defer producer.Close()
	v.must(producer.ProduceSync(v.ctx, &kgo.Record{Topic: otherTopic}).FirstErr()) // gets a producer ID
	stop := v.every(20*time.Millisecond, func(turn int32) {
		sent := time.Now()
		producer.Produce(v.ctx, &kgo.Record{Topic: otherTopic, Partition: turn % 3}, func(_ *kgo.Record, err error) {
			if err = cmp.Or(err, latency.RecordValue(time.Since(sent).Microseconds())); err != nil {
				v.cancel(err)
			}
		})
	})
	action()
	stop()
	v.must(producer.Flush(v.ctx))
	return latency
}

func (v volume) reportWait(name string, action func()) {
	v.report(name+": another topic waits", "s", float64(v.observe(action).Max())/1e6)
}

// coldRead reads the large topic to its end. A read that stopped earlier would pay for the
// kernel's read-ahead in every partition, without receiving those records.
func (v volume) coldRead() {
	ends, err := kadm.NewClient(v.client).ListEndOffsets(v.ctx, largeTopic)
	v.must(cmp.Or(err, ends.Error()))
	var records int64
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	latency := v.observe(func() {
		consumer := v.newClient(kgo.ConsumeTopics(largeTopic))
		defer consumer.Close()
		took := timed(func() {
			for left := records; left > 0; {
				fetches := consumer.PollFetches(v.ctx)
				v.must(fetches.Err())
				left -= int64(fetches.NumRecords())
			}
		})
		v.report("a consumer reads all cold data", "MB/s", float64(records)*volumeRecordBytes/1e6/took)
	})
	v.report("a consumer reads cold data: producer's p99", "ms", float64(latency.ValueAtQuantile(99))/1e3)
}

func (v volume) elections() {
	producer := v.newProducer(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	defer producer.Close()
	// An offset that is acknowledged twice was truncated in between.
	var truncations atomic.Int64
	last := make([]int64, v.partitions)
	acknowledged := func(r *kgo.Record, err error) {
		if err != nil {
			return
		}
		if r.Offset <= last[r.Partition] {
			truncations.Add(1)
		}
		last[r.Partition] = r.Offset
	}
	v.reportWait("elections", func() {
		defer v.every(time.Millisecond, func(turn int32) {
			for i := range int32(8) {
				producer.TryProduce(v.ctx, &kgo.Record{Topic: largeTopic, Partition: (8*turn + i) % int32(v.partitions), Key: []byte("k"), Value: []byte("v")}, acknowledged)
			}
		})()
		for _, replicas := range [][]int32{{2, 1}, {1, 2}, {2, 1}, {1, 2}} {
			v.sleep(2 * time.Second)
			v.reassign(replicas...)
			v.restoreLeaders()
			v.write(largeTopic, v.partitions, 0, 0)
		}
		v.awaitISRs()
	})
	v.report("elections: truncations of acknowledged records", "", float64(truncations.Load()))
}

func (v volume) retention() {
	v.write(expiringTopic, expiringPartitions, 0, 0)
	v.reportWait("retention with slow fsync", func() {
		strace := exec.Command("strace", "-f", "-o", os.DevNull, "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=100ms", "-p", strconv.Itoa(v.pids[3]))
		v.must(strace.Start())
		defer func() {
			_ = strace.Process.Signal(os.Interrupt)
			_ = strace.Wait() // It was interrupted.
		}()
		v.configure(expiringTopic, "retention.ms", "1")
		v.await("retention", func() bool {
			starts, err := kadm.NewClient(v.client).ListStartOffsets(v.ctx, expiringTopic)
			done := err == nil
			starts.Each(func(o kadm.ListedOffset) { done = done && o.Offset > 0 })
			return done
		})
		v.sleep(5 * time.Second)
		if fileNumber(procFile(v.pids[3], "status"), "TracerPid:") == 0 {
			v.failf("strace has not attached to node 3")
		}
		v.write(otherTopic, 3, 0, 0)
	})
}

// compactedEntry matches a partition of the large topic in the cleaner's checkpoint of either broker.
var compactedEntry = regexp.MustCompile(`(?m)^` + largeTopic + ` \d+ [1-9]`)

// compact leaves one compacted replica of the large topic.
func (v volume) compact() {
	v.removeLimits()
	v.reassign(1)
	v.configure(largeTopic, "segment.ms", "1800000")
	v.configure(largeTopic, "cleanup.policy", "compact")
	// A record with a late timestamp closes the active segment, but only once the leader has applied segment.ms.
	defer v.every(15*time.Second, func(int32) { v.write(largeTopic, v.partitions, 0, 45*time.Minute) })()
	v.await("compaction", func() bool {
		checkpoint, _ := os.ReadFile(v.file(1, "data/cleaner-offset-checkpoint"))
		return len(compactedEntry.FindAll(checkpoint, -1)) == v.partitions
	})
}

func (v volume) configure(topic, key, value string) {
	responses, err := kadm.NewClient(v.client).AlterTopicConfigs(v.ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	v.must(err)
	v.must(responses[0].Err)
}

// reassign gives all partitions of the large topic the same replicas.
func (v volume) reassign(replicas ...int32) {
	var req kadm.AlterPartitionAssignmentsReq
	for index := range int32(v.partitions) {
		req.Assign(largeTopic, index, replicas)
	}
	responses, err := kadm.NewClient(v.client).AlterPartitionAssignments(v.ctx, req)
	v.must(cmp.Or(err, responses.Error()))
	v.awaitPartitions("the reassignment", func(p partitionState) bool { return slices.Equal(p.Replicas, replicas) }, largeTopic)
}
