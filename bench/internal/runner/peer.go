//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/bench"
	"odradek/bench/capacity"
	"odradek/bench/compare"
	"odradek/bench/coordinators"
	"odradek/bench/internal/results"
)

// These four suites have the same rows, and differ in which of them run by default.
var (
	peerSuite = comparison("odradek compared with Apache Kafka", map[string]string{
		"ROWS": "produce_100B_rf1 produce_1KB_rf1 produce_1KB_rf3 tls_1KB_rf1 durable_1KB_rf1 durable-16-producers_1KB_rf1 lz4_1KB_rf1 zstd_1KB_rf1 " +
			"java_100B_rf1 java_1KB_rf1 1000-partitions_1KB_rf1 latency_1KB_rf1 latency_1KB_rf3 idle_rf1 start_rf1 first-record_rf1 limit_1KB limit-latency_1KB " +
			"keyed_tls_rf1 keyed_100B_rf1 keyed_1MB_rf1 keyed_1000-partitions_rf1 cold-read_rf1",
	})
	chaosSuite = comparison("Latency and interruptions under faults", map[string]string{
		"ROWS": "chaos_leader-kill_rf3 chaos_rolling-restart_rf3 chaos_reassignment_rf3 chaos_slow-disk_rf3 chaos_rebalance_rf3", "WARMUP": "60",
	})
	groupsSuite = comparison("Rebalances, coordinator failover and commits", map[string]string{
		"ROWS": "classic_rf1 classic-heartbeat-100ms_rf1 consumer_rf1 consumer-heartbeat-500ms_rf1 kill_rf3 stop_rf3 commit_rf1 commit_rf3",
	})
	compareSuite = comparison("odradek compared with another commit", map[string]string{
		"ROWS": "produce_100B_rf1 produce_1KB_rf1 latency_1KB_rf1", "ROUNDS": "5", "REF": "", "SIDES": "odradek baseline bare",
	})
)

func comparison(title string, defaults map[string]string) suite {
	maps.Copy(defaults, map[string]string{"PORT": "24100", "RECORDS": ""})
	return suite{title: title, rows: peerRows, defaults: defaults, lastLines: comparisonLines, method: []string{
		"The clients and the brokers share the machine. A row whose name ends in rfN has N nodes and replicas. An acknowledged record is in the page cache of every in-sync replica, " +
			"which is the default of both brokers. Latency counts from when a record was due.",
		"A rate depends on everything that uses the shared cores, so the brokers' CPU-seconds per GiB are the most reliable figure. " +
			"Its limit is the client, the broker, other programs, waiting for disks and responses, or the requested rate.",
	}}
}

func peerRows(*options) (rows []row) {
	const batches = " The client repeats a prepared batch, which few applications do, so that the broker is the limit."
	workload := func(name, label string, nodes int, l load, remark string) row {
		l.ReplicationFactor = int16(nodes)
		if l.Client == "batches" {
			remark += batches
		}
		return row{name: name, label: label, method: "The workload " + l.Name + " of `odradek bench`." + remark,
			cluster: spec{nodes: nodes, tls: l.tls}, portable: !l.tls, measure: func(r *run) { r.reportMeasures(r.measureLoad(l)) }}
	}
	wide, encrypted := preset("produce-1KB"), preset("produce-1KB")
	wide.Partitions, encrypted.tls = 1000, true
	for _, nodes := range []int{1, 3} {
		rf := fmt.Sprint("_rf", nodes)
		add := func(name string, l load, remark string) {
			label := strings.TrimPrefix(strings.TrimPrefix(name, "produce_"), "latency_")
			rows = append(rows, workload(name+rf, label+rf, nodes, l, remark))
		}
		for _, size := range []string{"100B", "1KB"} {
			add("produce_"+size, preset("produce-"+size), "")
			add("records_"+size, preset("kafka-perf-"+size), "")
		}
		for _, kind := range []string{"lz4", "zstd", "latency"} {
			add(kind+"_1KB", preset(kind+"-1KB"), "")
		}
		for _, kind := range []string{"durable", "durable-16-producers"} {
			add(kind+"_1KB", preset(kind+"-1KB"), " Both brokers sync each write (flush.messages=1).")
		}
		add("1000-partitions_1KB", wide, " It has 1,000 partitions here.")
		add("tls_1KB", encrypted, tlsRemark)
		rows = append(rows, keyedRows(nodes)...)
		rows = append(rows, javaRow("java_100B"+rf, nodes, 100, 2_000_000), javaRow("java_1KB"+rf, nodes, 1000, 500_000),
			coordinatorRow("commit"+rf, "Sequential transactions of one record: EndTxn alone, and the whole loop.", spec{nodes: nodes}, measureCommits))
	}
	for _, name := range bench.Troubles() {
		for nodes := 3; nodes <= 9; nodes++ {
			faults, label := faultsNamed(name), fmt.Sprint(name, "_rf", nodes)
			l := preset(faults.Workload)
			l.faults = faults
			rows = append(rows, row{name: "chaos_" + label, label: label, cluster: spec{nodes: nodes}, measure: func(r *run) { r.reportMeasures(r.measureLoad(l)) },
				method: "The workload " + l.Name + " of `odradek bench`, with `--faults " + name + "`."})
		}
	}
	for name, l := range map[string]load{"limit_1KB": preset("produce-1KB"), "limit-latency_1KB": preset("latency-1KB")} {
		r := workload(name, "against_limit_1KB", 1, l, " The bare process is no broker. It only moves the same bytes from a connection to a file and back.")
		r.sides, r.portable = []string{odradek, bare}, false
		rows = append(rows, r)
	}
	return append(rows,
		rebalanceRow("classic_rf1", "classic", 3*time.Second, 3), rebalanceRow("classic-heartbeat-100ms_rf1", "classic", 100*time.Millisecond, 10),
		rebalanceRow("consumer_rf1", "consumer", 5*time.Second, 3), rebalanceRow("consumer-heartbeat-500ms_rf1", "consumer", 500*time.Millisecond, 3),
		failoverRow("kill_rf3", "SIGKILL"), failoverRow("stop_rf3", "SIGTERM"),
		row{name: "idle_rf1", label: "rf1", cold: true, measure: measureIdle, method: "The resident memory of a new node after three seconds."},
		row{name: "start_rf1", label: "rf1", cold: true, measure: measureStart, method: "The time from the start of a process until it responds to ApiVersions and Metadata, with the data of an earlier start."},
		row{name: "first-record_rf1", label: "rf1", cold: true, measure: measureFirstRecord,
			method: "The time from the start of an empty node until a new group has its first record, including the creation of the topic. The client's process already runs."},
	)
}

func (r *run) reportMeasures(result *bench.Result) {
	for _, m := range compare.Measures {
		if value, _, ok := m.Of(result); ok && m.Unit == "MiB/s" {
			r.add(results.Figure{Name: m.Name, Unit: m.Unit, Value: value, Limit: m.Bound(result)})
		} else if ok {
			r.report(m.Name, m.Unit, value)
		}
	}
	r.reportCPU("produce", result.Produce.BrokerCPUPerGiB())
	if result.Workload.Read == "after" {
		r.reportCPU("consume", result.Consume.BrokerCPUPerGiB())
	}
}

// reportCPU reports the CPU-seconds per GiB of a stage, if they are known.
func (r *run) reportCPU(stage string, perGiB float64) {
	if perGiB > 0 {
		r.report(stage+"_cpu", "s/GiB", perGiB)
	}
}

func javaRow(name string, nodes, recordBytes, records int) row {
	return row{name: name, label: name, cluster: spec{nodes: nodes}, portable: true,
		method: "Kafka's own producer and then its consumer, with their defaults and three partitions, each in a new JVM.",
		measure: func(r *run) {
			count := r.scaled(cmp.Or(int(r.number("RECORDS")), records))
			r.warmUpCalls(func() { r.kafkaClients(recordBytes, count) })
			r.quiesce()
			for i, w := range r.kafkaClients(recordBytes, count) {
				stage := []string{"produce", "consume"}[i]
				r.report(stage, "MiB/s", w.Work/mib/w.Seconds)
				r.reportCPU(stage, w.CPU/(w.Work/gib))
			}
		}}
}

// kafkaClients writes and reads a new topic. It returns the bytes, the brokers' CPU time, and the
// time without the start of the JVM, for each of the two stages.
func (r *run) kafkaClients(recordBytes, records int) [2]capacity.Window {
	topic, bytes := fmt.Sprint("perf-", time.Now().UnixNano()), float64(recordBytes*records)
	r.createTopics([]string{topic}, 3)
	before := r.usage()
	rate := r.toolFigure(`([0-9.]+) records/sec`, "ProducerPerformance", topic, records, "--record-size", strconv.Itoa(recordBytes), "--throughput", "-1")
	between := r.usage()
	fetchMs := r.toolFigure(`^(?:[^,]*,){7} *([0-9]+)`, "ConsumerPerformance", topic, records, "--timeout", "60000")
	produce, consume := between.since(before, bytes), r.usage().since(between, bytes)
	produce.Seconds, consume.Seconds = float64(records)/rate, fetchMs/1000
	r.deleteTopic(topic)
	return [2]capacity.Window{produce, consume}
}

// toolFigure runs one of Kafka's performance tools, and returns a number from its last line.
func (r *run) toolFigure(pattern, tool, topic string, records int, args ...string) float64 {
	common := []string{tool, "--bootstrap-server", strings.Join(r.addresses(plainListener), ","), "--topic", topic, "--num-records", strconv.Itoa(records)}
	line := lastLine(r.command(r.peerFile("kafka-tool"), append(common, args...)...))
	value, _ := strconv.ParseFloat(submatch(pattern, line), 64)
	if value <= 0 {
		r.failf("%s gave no figure: %s", tool, line)
	}
	return value
}

func coordinatorRow(name, method string, cluster spec, measure func(*run)) row {
	return row{name: name, label: name, method: method, cluster: cluster, measure: measure, portable: cluster.settings == nil}
}

// coordinate runs a benchmark of package coordinators. It reports its times with a prefix, unless
// that is empty.
func (r *run) coordinate(prefix string, benchmark func(context.Context, coordinators.Options) error) {
	r.must(benchmark(r.ctx, coordinators.Options{BootstrapServers: r.addresses(plainListener), Control: r.control(), Tell: func(name string, took time.Duration) {
		if prefix != "" {
			r.report(prefix+"_"+name, "ms", took.Seconds()*1000)
		}
	}}))
}

func measureCommits(r *run) {
	b := coordinators.Transactions{Count: r.scaled(500), WarmUp: r.scaled(200), Partitions: 3}
	r.warmUpCalls(func() { r.coordinate("", b.Run) })
	r.coordinate("transactions", b.Run)
}

func rebalanceRow(name, protocol string, heartbeat time.Duration, times int) row {
	cluster := spec{nodes: 1}
	if ms := heartbeat.Milliseconds(); protocol == "consumer" && ms != 5000 {
		cluster.settings = []string{fmt.Sprint("group.consumer.min.heartbeat.interval.ms=", ms), fmt.Sprint("group.consumer.heartbeat.interval.ms=", ms)}
	}
	method := fmt.Sprintf("The time until a group of 100 members with the %s protocol and heartbeats every %v has formed, and is stable after a member joins or leaves.", protocol, heartbeat)
	return coordinatorRow(name, method, cluster, func(r *run) {
		b := coordinators.Rebalance{Protocol: protocol, Members: r.scaled(100), Partitions: int32(r.scaled(200)), Heartbeat: heartbeat}
		r.warmUpCalls(func() { r.coordinate("", b.Run) })
		b.Times = r.scaled(times)
		r.coordinate("rebalance", b.Run)
	})
}

func failoverRow(name, signal string) row {
	return row{name: name, label: name, cluster: spec{nodes: 3},
		method: "The time from a coordinator's " + signal + " until another node serves its 100,000 committed offsets. The warm-up is a group that commits after each poll.",
		measure: func(r *run) {
			l := preset("chaos-1KB")
			l.CommitEachPoll = true
			r.warmUpWith(l)
			r.coordinate("failover", coordinators.Failover{Offsets: 100 * r.scaled(1000), PerGroup: 100, Stop: signal == "SIGTERM", Times: r.scaled(3)}.Run)
			r.connect()
		}}
}

// comparisonLines returns a line for each figure or, for two commits, a table with significance tests.
func comparisonLines(o *options, report *results.Report) (text string) {
	var comparable []compare.Row
	for _, selected := range o.rows {
		row := report.Row(selected.name)
		for _, side := range slices.DeleteFunc(row.Sides(), func(side string) bool { return side == odradek }) {
			why := row.NoRatio(odradek, side)
			for _, f := range row.Figures() {
				ours, theirs := row.Summary(odradek, f.Name, 0), row.Summary(side, f.Name, 0)
				if strings.HasSuffix(f.Name, "_cpu") || ours.Sample == nil || theirs.Sample == nil {
					continue
				}
				cpu := map[string]string{"MiB/s": f.Name + "_cpu", "ms": "produce_cpu"}[f.Unit]
				line := compare.Row{Name: f.Name + "_" + selected.label, Unit: f.Unit, Ours: ours.Sample, Peer: theirs.Sample,
					OursCPU: row.Summary(odradek, cpu, 0).Sample, PeerCPU: row.Summary(side, cpu, 0).Sample, OursBound: ours.Limit, PeerBound: theirs.Limit}
				switch {
				case why != "":
					text += ratios.ReplaceAllString(line.Line(), "ratio=-") + "\n"
				case o.given["REF"]:
					comparable = append(comparable, line)
				default:
					text += line.Line() + "\n"
				}
			}
		}
	}
	if comparable != nil {
		text += compare.Table(o.values["REF"], "this", comparable)
	}
	return text
}

var ratios = regexp.MustCompile(`ratio=\S+`)
