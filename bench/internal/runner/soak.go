//go:build linux

package main

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"odradek/bench"
	"odradek/bench/compare"
	"odradek/bench/internal/results"
)

var soakSuite = suite{
	title: "Mixed load for a long time", growth: true, lastLines: soakVerdict,
	defaults: map[string]string{"FOR": "1h", "PORT": "24720", "TIMEOUT": "", "SCALE": unsupported, "WARMUP": unsupported, "ROUNDS": unsupported},
	rows: func(*options) []row {
		// Brokers forget departed clients within minutes here. By default they keep that state for
		// days, which would look like a leak.
		settings := []string{
			"offsets.retention.minutes=1", "offsets.retention.check.interval.ms=30000", "log.retention.check.interval.ms=5000",
			"producer.id.expiration.ms=120000", "producer.id.expiration.check.interval.ms=30000",
			"transactional.id.expiration.ms=120000", "transaction.remove.expired.transaction.cleanup.interval.ms=30000",
		}
		return []row{{name: "soak", sides: []string{odradek}, once: true, oneTry: true, measure: measureSoak, cluster: spec{nodes: 3, tls: true, metrics: true, settings: settings},
			method: "Permanent clients write and read 20 records per second on three nodes. Meanwhile, topics are created and deleted, each with new producers and groups, " +
				"some with TLS, transactions or compression. Offsets, producer IDs and transactional IDs expire within two minutes. " +
				"The figures at 1 to 4 are the medians of the run's quarters, summed over the nodes. Logs and caches fill during the first, so the run fails if the last quarter " +
				"exceeds the second by more than 10 % for memory, 5 % for goroutines and descriptors, or 50 % for latency."}}
	},
}

// gauges are the quantities that have to stay level. The client measures the first.
var gauges = []struct {
	name, unit, metric string
	divisor, growthMax float64
}{
	{"end-to-end p99 of the median second", "ms", "", 1, 0.5},
	{"resident memory", "MiB", "process_resident_memory_bytes", mib, 0.1},
	{"heap goal of the collector", "MiB", "go_memstats_next_gc_bytes", mib, 0.1},
	{"goroutines", "", "go_goroutines", 1, 0.05},
	{"file descriptors", "", "process_open_fds", 1, 0.05},
}

const (
	soakRate     = 20 // records per second, of the permanent and of the temporary clients
	visitSeconds = 6  // how long a set of temporary clients stays
	samplesMin   = 8  // two for each quarter of the run
)

// measureSoak samples the gauges after each cycle of temporary clients. They have all left by then,
// so the samples are comparable.
func measureSoak(r *run) {
	var mu sync.Mutex
	var latencies compare.Sample // the p99 of the seconds since the last sample
	l, length := preset("traffic-retention"), r.duration("FOR")
	l.Rate, l.BurstRecords, l.LeadInSeconds, l.Seconds = soakRate, 0, 0, length.Seconds()
	l.TopicConfigs = map[string]string{"segment.bytes": "1048576", "retention.bytes": "1048576"} // reached within a quarter of an hour
	l.progress = func(p bench.Progress) {
		mu.Lock()
		defer mu.Unlock()
		if p.Second.EndToEnd.Count > 0 {
			latencies = append(latencies, p.Second.EndToEnd.P99)
		}
	}
	r.startWatch()
	var permanent *bench.Result
	samples := make([]compare.Sample, len(gauges))
	r.concurrently(func() { permanent = r.apply(l) }, func() {
		for start := time.Now(); ; {
			if r.visit(length); time.Since(start) > length {
				return
			}
			mu.Lock()
			sums := append([]float64{latencies.Median()}, make([]float64, len(gauges)-1)...)
			latencies = nil
			mu.Unlock()
			if sums[0] == 0 {
				r.failf("the permanent consumer read nothing during a whole cycle")
			}
			line := fmt.Sprintf("  minute %.1f", time.Since(start).Minutes())
			for i, g := range gauges {
				for _, address := range r.addresses(metricsListener) {
					if g.metric != "" {
						sums[i] += r.scrape("http://"+address+"/metrics", g.metric) / g.divisor
					}
				}
				samples[i] = append(samples[i], sums[i])
				line += fmt.Sprintf("; %s: %s", g.name, results.Number(sums[i]))
			}
			fmt.Println(line)
		}
	})
	r.report("CPU of the brokers", "cores", permanent.Produce.Broker.CPUSeconds/permanent.Produce.Seconds)
	r.report("end-to-end p99", "ms", permanent.EndToEndMs.P99)
	r.judgeSoak(samples)
}

// visit runs one cycle of temporary clients.
func (r *run) visit(length time.Duration) {
	for _, name := range []string{"4-producers", "50-producers", "fan-out", "transactions", "zstd"} {
		l := preset("traffic-" + name)
		l.Partitions, l.Producers, l.Groups, l.tls = 4, min(l.Producers, 4), min(l.Groups, 3), name == "50-producers"
		l.Rate, l.BurstRecords, l.LeadInSeconds, l.Seconds = soakRate, min(l.BurstRecords, 10), 0, min(visitSeconds, length.Seconds()/200)
		r.apply(l)
	}
	r.sleep(2 * time.Second) // The nodes close the connections and the files of the last topic.
}

// judgeSoak reports the quarters of each gauge, and fails unless all are level.
func (r *run) judgeSoak(samples []compare.Sample) {
	count := len(samples[0])
	r.report("samples", "", float64(count))
	if count < samplesMin {
		r.failf("unknown: a verdict needs %d samples, and the run has %d", samplesMin, count)
	}
	var growing []string
	for i, g := range gauges {
		quarter := func(n int) float64 { return samples[i][(n-1)*count/4 : n*count/4].Median() }
		for n := 1; n <= 4; n++ {
			r.reportAt(g.name, g.unit, n, quarter(n))
		}
		if quarter(4) > (1+g.growthMax)*quarter(2) {
			growing = append(growing, g.name)
		}
	}
	if growing != nil {
		r.failf("growing: %s", strings.Join(growing, ", "))
	}
}

func soakVerdict(_ *options, report *results.Report) (line string) {
	row := report.Row("soak")
	for _, result := range row.Of(odradek) {
		verdict := "level"
		if result.Error != "" {
			verdict = cmp.Or(submatch(`^(growing|unknown):`, result.Error), "failed")
		}
		line = fmt.Sprintf("verdict=%s samples=%.0f\n", verdict, row.Summary(odradek, "samples", 0).Median())
	}
	return line
}
