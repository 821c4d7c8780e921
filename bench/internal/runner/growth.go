//go:build linux

package main

import (
	"os"
	"time"
)

var growthSuite = suite{
	title: "Growth", growth: true, rows: growthRows,
	defaults: map[string]string{
		"SIZES": "1000 10000 16000", "PARTITIONS": "1 10 100 1000", "CLIENTS": "1 10 100", "GIB": "1 4 8", "RECORDS": "1000000",
		"SHRINK": "1", "WARMUP": "5", "WARMUP_MAX": "60", "TIMEOUT": "15m", "PORT": "24480",
	},
	method: []string{"How the cost of an operation changes with the size of the cluster. Growth is a figure divided by the one at the smallest size. " +
		"The client and the brokers share the machine. CPU time is that of the broker processes, including background work such as garbage collection, but without Kafka's JIT compiler."},
}

// authorizer enables ACLs. Nodes and clients are anonymous, and therefore all super users.
var authorizer = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

func growthRows(*options) []row {
	one, alone := spec{nodes: 1}, []string{odradek, baseline}
	const records = "Producers send records of 1,000 bytes in batches of 64 KB to a new node, with eight requests in flight each, and consumers then read all of them. The goal is a growth of at most 1.2. "
	rows := []row{
		{name: "cluster", measure: measureCluster, cluster: spec{nodes: 3, settings: authorizer, kafkaHeap: "2g"},
			method: "By partitions, on three nodes with three replicas. After the empty cluster is measured, it gets 20,000 ACLs and as many groups with " +
				"one committed offset each, and then topics of 100 partitions with one record in each partition. One client sends records of 100 bytes to one more partition, " +
				"one at a time, with acks=all. The client is a super user. Failover is the time from SIGKILL of the active controller's node until every partition has a " +
				"live leader and the new leaders of sampled partitions acknowledge a record. Kafka is measured up to 10,000 partitions, with a heap of 2 GiB per node. " +
				"The goal is 100,000 partitions with at most twice the produce latency and 1.5 times the CPU time of the empty cluster, an idle CPU use under 3 %, and a failover in under 5 s."},
		{name: "session", measure: measureSession, cluster: one,
			method: "By partitions in a consumer's incremental fetch session. One of them gets a record, and the waiting fetch returns it. The goal is a growth of at most 1.5."},
		{name: "acls", measure: measureACLs, cluster: spec{nodes: 1, settings: authorizer},
			method: "By ACLs, which are added one per request. Then the node is restarted. The goals are a growth of at most 2, and a peak of at most twice the running size."},
		{name: "users", measure: measureUsers, cluster: one, method: "By SCRAM users, which are added one per request. The goal is a growth of at most 2."},
		// Without the deletion delay, the warm-up's topics are gone before the measurement starts.
		{name: "topics", measure: measureTopics, cluster: spec{nodes: 1, settings: []string{"log.segment.delete.delay.ms=0"}},
			method: "By topics with one partition and dots in their names. They are created in one request, and then more are added one per request. " +
				"Kafka limits the metadata records of a request, so it gets 2,500 topics per request. The goal is a growth of at most 2."},
		{name: "members", measure: measureMembers, cluster: spec{nodes: 1, settings: noExpiry},
			method: "By members of a consumer group (KIP-848) that subscribes to 100 topics with 2,000 partitions in all. " +
				"They send heartbeats until every partition has an owner and every member its share. The goal is a third of Kafka's cost."},
		{name: "readers", measure: measureReaders, cluster: one,
			method: "By MiB per segment. Twelve readers take turns fetching 1 MiB from two closed segments of 4 KB batches, from the page cache. The goal is a constant cost."},
		{name: "segments", measure: measureSegments, cluster: one, sides: alone,
			method: "By segments of one partition, each with one record. The goals are a linear start and bounded descriptors. Kafka keeps a descriptor open for every segment, so it is not measured."},
		{name: "regex", measure: measureRegex, cluster: spec{nodes: 1, settings: noExpiry},
			method: "By topics. Each of 400 consumer groups subscribes to a regular expression. A topic that none of them matches is created, and every group sends a heartbeat. " +
				"Kafka re-evaluates a group's expressions at most every 10 s, so its figure does not include that work for every topic. The goal is a constant cost."},
		{name: "aborts", measure: measureAborts, cluster: one,
			method: "By aborted transactions. A read_committed consumer fetches 16 KiB from scattered offsets of a partition that has only those. The goal is a logarithmic cost."},
		{name: "nodes", measure: measureNodes, sides: alone,
			method: "By nodes. An idle cluster has three voters, and ten partitions with three replicas for each node. The goal is under 1 % per node. The scripts start at most nine Kafka nodes."},
		{name: "producers", measure: measureProducers, cluster: one,
			method: "By idempotent producers, each of which writes one record of 200 bytes to a partition with segments of 1 MiB. The goal is a linear size."},
	}
	for i := range rows {
		rows[i].once = true
	}
	return append(rows,
		row{name: "records-partitions", sides: alone, measure: measureRecordsByPartitions, method: records + "By partitions."},
		row{name: "records-clients", sides: alone, measure: measureRecordsByClients, method: records + "By producers, with 100 partitions and as many consumers as producers."},
		row{name: "records-log", sides: alone, measure: measureRecordsByLog, method: records + "By GiB of log."})
}

// twoSizes returns a small size and one that is ten times larger.
func (r *run) twoSizes(small int) []int { return []int{r.scaled(small), 10 * r.scaled(small)} }

// cpuMs returns the CPU time that the brokers use during work, in milliseconds. It omits the JIT
// compiler, which new code paths keep busy, but which costs a long-running broker almost nothing.
func (r *run) cpuMs(work func()) float64 {
	before := r.usage()
	work()
	used := r.usage().since(before, 0)
	return (used.CPU - used.Compiler) * 1000
}

// cpuMsPerCall returns the brokers' CPU time per call of a repeated operation, over two seconds.
func (r *run) cpuMsPerCall(operation func()) float64 {
	var count int
	used := r.cpuMs(func() { count = r.repeat(2*time.Second, operation) })
	return used / float64(count)
}

// idleCPU returns what all brokers use while no client is active, in percent of one core.
func (r *run) idleCPU() float64 {
	window := seconds(5 * r.scale)
	return r.cpuMs(func() { r.sleep(window) }) / 10 / window.Seconds()
}

// awaitIdle waits for at most 15 s until the brokers have finished their background work. They count
// as finished when they use less than 15 % of a core each, on average.
func (r *run) awaitIdle() {
	const intervalMs = 250
	for range 60 {
		if r.cpuMs(func() { r.sleep(intervalMs * time.Millisecond) }) < 0.15*intervalMs*float64(len(r.pids)) {
			return
		}
	}
}

// descriptors returns the largest number of open file descriptors of any node.
func (r *run) descriptors() (largest float64) {
	for _, pid := range r.pids {
		entries, err := os.ReadDir(procFile(pid, "fd"))
		r.must(err)
		largest = max(largest, float64(len(entries)))
	}
	return largest
}
