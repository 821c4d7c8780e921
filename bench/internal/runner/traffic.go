//go:build linux

package main

import (
	"fmt"
	"slices"
	"time"

	"odradek/bench"
	"odradek/bench/capacity"
	"odradek/bench/internal/results"
	"odradek/chaos"
)

var trafficSuite = suite{
	title: "Everyday traffic", rows: trafficRows,
	defaults: map[string]string{
		"ROWS": "keyed-throughput latency-by-rate steady-latency bursts durable 50-producers transactions zstd leader-kill zones",
		"KEEP": "bin/traffic-results", "WARMUP": "180", "WARMUP_MAX": "900",
	},
	method: []string{"Three nodes share the machine with their franz-go clients. Topics have three replicas, and producers use `acks=all`. CPU and memory are sums of the nodes. " +
		"Latency counts from when a record was due until a consumer has it, and includes the producer's linger."},
}

// keyedLoad is an ordinary application's traffic, as fast as it can write.
var keyedLoad = load{Workload: bench.Workload{
	Name: "keyed-throughput", Partitions: 100, ReplicationFactor: 3, RecordBytes: 1024, Keys: 100_000, LingerMs: 1, BatchBytes: 128 << 10,
	LeadInSeconds: 4, Seconds: 5, Groups: 1, Read: "beside", CommitEachPoll: true,
}}

const (
	// roundSeconds is how long a round measures a fixed rate, after the preset's lead-in.
	roundSeconds = 8
	// curveLeadInSeconds precedes each rate of the latency curve. A broker is slow while it creates the
	// topic, and near saturation it needs several times as long to work off that backlog.
	curveLeadInSeconds = 8
	// curveFirstRate is the lowest rate of the latency curve, in records/s.
	curveFirstRate = 5000
	// steadyLeadInSeconds allows for Kafka, whose latency on a new topic keeps falling for minutes.
	steadyLeadInSeconds = 200
	// faultMargin is how long the producer runs before and after a fault.
	faultMargin = chaos.Duration(4 * time.Second)
)

func trafficRows(*options) []row {
	cluster := spec{nodes: 3, tls: true, settings: []string{"log.retention.check.interval.ms=5000"}}
	fixed := func(name, workload, remark string) row {
		l := preset("traffic-" + workload)
		l.Seconds, l.tls = roundSeconds, name == "tls"
		return row{name: name, cluster: cluster, portable: !l.tls && !l.ColdBacklog, fromDisk: l.ColdBacklog, measure: func(r *run) { r.measureFixedRate(l) },
			method: fmt.Sprintf("The workload %s of `odradek bench`: %s records/s to %d partitions, for %d seconds.%s", l.Name, results.Number(float64(l.Rate)), l.Partitions, roundSeconds, remark)}
	}
	// The rows that saturate the machine have other clusters, because they leave larger heaps behind.
	saturated := spec{nodes: 3}
	rows := []row{{
		name: "keyed-throughput", cluster: saturated, portable: true, measure: measureKeyedThroughput,
		method: fmt.Sprintf("A producer builds its own batches from 1 KB records with 100,000 keys, with a linger of 1 ms, and writes to 100 partitions as fast as it can. "+
			"A consumer group reads meanwhile. After a lead-in of %g seconds, %g seconds are measured.", keyedLoad.LeadInSeconds, keyedLoad.Seconds),
	}, {
		name: results.CurveRow, cluster: saturated, portable: true, oneTry: true, measure: measureLatencyByRate,
		method: fmt.Sprintf("The load of keyed-throughput at fixed rates in records/s, each after a lead-in of %d seconds. The rate doubles until the producer misses it, and is then bisected.", curveLeadInSeconds),
	}, {
		name: "steady-latency", cluster: saturated, portable: true, once: true, measure: measureSteadyLatency,
		method: fmt.Sprintf("The load of keyed-throughput at %s records/s, after it has run on the same topic for %d seconds.", results.Number(curveFirstRate), steadyLeadInSeconds),
	}, {
		name: "highest-rate", cluster: saturated, portable: true, oneTry: true, measure: measureHighestRate,
		method: "The highest rate of the workload traffic-keyed that is sustained with a p99 of at most 100 ms, as `odradek bench capacity` searches and confirms it.",
	}}
	for _, name := range []string{"bursts", "4-producers", "50-producers", "fan-out", "transactions", "zstd", "lz4", "retention", "keyed"} {
		rows = append(rows, fixed(name, name, ""))
	}
	durable := fixed("durable", "durable", " Each write is synced (flush.messages=1). The bare process does only the same writes and syncs.")
	durable.sides = []string{odradek, kafka, baseline, bare}
	zones := fixed("zones", "transactions", fmt.Sprintf(" Relays add a round trip of %v between the brokers.", zoneRoundTrip))
	zones.cluster, zones.portable = spec{nodes: 3, zones: true}, false
	rows = append(rows, durable, zones, fixed("tls", "50-producers", tlsRemark),
		fixed("backlog", "backlog", " The consumer starts late, and reads from disk. Latency ends at the acknowledgement."))
	for _, fault := range [][2]string{{"leader-pause", "SIGSTOP"}, {"leader-kill", "SIGKILL"}} {
		rows = append(rows, row{name: fault[0], cluster: cluster, measure: measureFailover,
			method: "The longest time between two acknowledgements on a partition, when a leader gets " + fault[1] + ". It includes the reaction of the producer, " +
				"whose requests time out after one second. The brokers have their default timeouts, and the leader may also be the active controller."})
	}
	return rows
}

func (r *run) measureFixedRate(l load) {
	if r.side.name == bare {
		r.report("CPU", "cores", r.bareCores(l.Scaled(r.scale)))
		return
	}
	result := r.measureLoad(l)
	if used := result.Produce.Broker; used.RSSBytes > 0 {
		r.report("CPU", "cores", used.CPUSeconds/result.Produce.Seconds)
		r.report("memory", "MiB", float64(used.RSSBytes)/mib)
	}
	latency := result.EndToEndMs
	if l.ColdBacklog { // The backlog's age would hide the effect on the producers.
		latency = result.ProduceMs
		r.report("draining the backlog", "s", result.CatchUpSeconds)
		if result.Broker.DiskReadBytes < result.Backlog*int64(l.RecordBytes)/2 {
			r.note("most of the backlog was cached")
		}
	}
	r.report(results.P50, "ms", latency.P50)
	r.report(results.P99, "ms", latency.P99)
	if l.TopicConfigs["retention.bytes"] != "" && result.Expired == 0 {
		r.note("retention deleted nothing")
	}
}

func measureKeyedThroughput(r *run) {
	produce := r.measureLoad(keyedLoad).Produce
	r.report("throughput", "MiB/s", produce.MiBPerSecond())
	r.reportCPU("broker", produce.BrokerCPUPerGiB())
}

func measureLatencyByRate(r *run) {
	l := keyedLoad
	l.LeadInSeconds = curveLeadInSeconds
	r.warmUpWith(l)
	r.search(l, curveFirstRate, capacity.Search{})
}

func measureSteadyLatency(r *run) {
	l := keyedLoad
	l.Rate, l.LeadInSeconds, l.Seconds = curveFirstRate, steadyLeadInSeconds, roundSeconds
	r.measureFixedRate(l)
}

func measureHighestRate(r *run) {
	l := preset("traffic-keyed")
	l.Seconds = roundSeconds
	r.warmUpWith(l)
	r.report("highest sustained rate", "records/s", float64(r.search(l, l.Rate, capacity.Search{P99Ms: 100, Confirm: true}).Rate))
}

// search runs a search down to a quarter of its first rate, and returns its best step. It reports the last step
// at each rate.
func (r *run) search(l load, firstRate int, search capacity.Search) capacity.Step {
	w := l.Scaled(r.scale)
	search.First = r.scaled(firstRate)
	search.Min = search.First / 4
	var steps []capacity.Step
	for probe, more := search.Next(steps); more; probe, more = search.Next(steps) {
		l.Workload = probe.Apply(w)
		step := probe.Step(r.applyUndisturbed(l))
		steps = append(steps, step)
		r.result.Figures = slices.DeleteFunc(r.result.Figures, func(f results.Figure) bool { return f.Size == float64(step.Rate) })
		r.reportAt(results.P50, "ms", step.Rate, step.Latency.P50)
		r.reportAt(results.P99, "ms", step.Rate, step.Latency.P99)
		r.reportAt(results.Achieved, "records/s", step.Rate, step.Achieved)
	}
	return search.Best(steps)
}

func measureFailover(r *run) {
	l := preset("traffic-failover")
	l.faults, l.LeadInSeconds = faultsNamed(r.row.name), 0 // The time before the fault serves as one.
	l.faults.Schedule[0].At, l.faults.After = faultMargin, faultMargin
	phases := r.measureLoad(l).Phases
	gap := max(phases[1].WriteGapMs, phases[2].WriteGapMs) / 1000
	r.report("gap in writes", "s", gap)
	r.report("gap before the fault", "s", phases[0].WriteGapMs/1000)
	r.report("node unavailable", "s", phases[1].Seconds)
	if gap >= 0.95*phases[1].Seconds {
		r.note("writes resumed only around the node's return")
	}
}
