//go:build linux

package main

import (
	"fmt"

	"odradek/bench"
	"odradek/bench/internal/results"
)

// keyedRows returns the rows in which franz-go's producer and consumer have one unusual property:
// encryption, the size of the records, the number of partitions, or an empty page cache. They share
// one cluster, so that each also warms it up for the next.
func keyedRows(nodes int) []row {
	rf := fmt.Sprint("_rf", nodes)
	cluster := spec{nodes: nodes, tls: true}
	keyed := func(name, workload string, records int64) row {
		paced := preset("keyed-" + workload)
		paced.ReplicationFactor, paced.tls = int16(nodes), name == "tls"
		bulk := paced
		bulk.Rate, bulk.LeadInSeconds, bulk.Seconds, bulk.Records, bulk.Groups, bulk.Read = 0, 0, 0, records, 0, "after"
		method := fmt.Sprintf("The workload %s of `odradek bench`, with %s partitions. A producer first writes %s records as fast as it can, and a consumer then reads them. "+
			"Latency and cores are measured afterwards, at %s records/s for %g seconds, while a group reads.",
			paced.Name, results.Number(float64(paced.Partitions)), results.Number(float64(records)), results.Number(float64(paced.Rate)), paced.Seconds)
		if paced.tls {
			method += tlsRemark
		}
		return row{name: "keyed_" + name + rf, label: "keyed_" + name + rf, method: method, cluster: cluster, portable: !paced.tls,
			measure: func(r *run) { r.measureKeyed(bulk, paced) }}
	}
	cold := preset("cold-read")
	cold.ReplicationFactor = int16(nodes)
	return []row{
		keyed("tls", "1KB", 400_000), keyed("1KB", "1KB", 400_000), keyed("100B", "100B", 1_000_000),
		keyed("1MB", "1MB", 500), keyed("1000-partitions", "1000-partitions", 200_000),
		{name: "cold-read" + rf, label: "cold-read" + rf, cluster: cluster, fromDisk: true, measure: func(r *run) { r.measureColdRead(cold) },
			method: fmt.Sprintf("The workload %s of `odradek bench`. A consumer reads all of %d MB in %d partitions, after they were evicted from the page cache. "+
				"The disk's rate is not limited.", cold.Name, cold.Records*int64(cold.RecordBytes)/1e6, cold.Partitions)},
	}
}

// measureKeyed reports the highest rates of one load, and the latency of another at its fixed rate.
func (r *run) measureKeyed(bulk, paced load) {
	brief := paced
	brief.Seconds = 1
	r.warmUpWith(bulk, brief)
	result := r.measureWarm(bulk)
	r.reportStage("produce", &result.Produce)
	r.reportStage("consume", &result.Consume)
	result = r.measureWarm(paced)
	r.report("end_to_end_p50", "ms", result.EndToEndMs.P50)
	r.report("end_to_end_p99", "ms", result.EndToEndMs.P99)
	if cpu := result.Produce.Broker.CPUSeconds; cpu > 0 {
		r.report("CPU at the fixed rate", "cores", cpu/result.Produce.Seconds)
	}
}

func (r *run) measureColdRead(l load) {
	consume := r.measureLoad(l).Consume
	r.reportStage("consume", &consume)
	r.report("disk reads", "bytes per byte", float64(consume.Broker.DiskReadBytes)/float64(consume.Bytes))
}

// reportStage reports the rate of a stage, and the brokers' CPU time per GiB.
func (r *run) reportStage(stage string, p *bench.Part) {
	r.add(results.Figure{Name: stage, Unit: "MiB/s", Value: p.MiBPerSecond(), Limit: p.Bound})
	r.reportCPU(stage, p.BrokerCPUPerGiB())
}
