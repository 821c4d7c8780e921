package page

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/bench"
	"odradek/reports"
)

// number formats v with about three significant digits.
func number(v float64) string {
	switch a := math.Abs(v); {
	case a >= 1e7:
		return fmt.Sprintf("%.1f M", v/1e6)
	case a >= 1e5:
		return fmt.Sprintf("%.0f k", v/1e3)
	case a >= 100:
		return fmt.Sprintf("%.0f", v)
	case a >= 10:
		return fmt.Sprintf("%.1f", v)
	case a == 0:
		return "0"
	}
	return fmt.Sprintf("%.2f", v)
}

// formatBytes formats a size with a binary unit.
func formatBytes(n int64) string {
	switch f := float64(n); {
	case f >= 1<<30:
		return number(f/(1<<30)) + " GiB"
	case f >= 1<<20:
		return number(f/(1<<20)) + " MiB"
	case f >= 10_000:
		return number(f/(1<<10)) + " KiB"
	}
	return fmt.Sprintf("%d B", n)
}

// describeWorkload describes a workload in a few phrases.
func describeWorkload(w bench.Workload) []string {
	size := formatBytes(int64(w.RecordBytes))
	if w.RecordBytesMax > w.RecordBytes {
		size += " to " + formatBytes(int64(w.RecordBytesMax))
	}
	for i, each := range w.RecordSizes {
		if i == 0 {
			size = ""
		}
		size += fmt.Sprintf("%s (share %g) ", formatBytes(int64(each.Bytes)), each.Share)
	}
	replicas := "the cluster's default number of replicas"
	if w.ReplicationFactor > 0 {
		replicas = english.Plural(int(w.ReplicationFactor), "replica", "")
	}
	pace, length := "as fast as possible", fmt.Sprintf("%d records", w.Records)
	if w.Rate > 0 {
		pace = fmt.Sprintf("%d records per second (open loop)", w.Rate)
	}
	if w.Records == 0 {
		length = "until the faults are over"
	}
	if w.Seconds > 0 {
		length = fmt.Sprintf("%g s", w.Seconds)
	}
	content := fmt.Sprintf("%.0f %% zeros", 100*w.Compressible)
	if w.Text {
		content = "JSON text"
	}
	keys := describeKeys(w)
	if w.Sample != nil {
		size, content, keys = formatBytes(int64(w.MeanBytes()))+" on average", "from the sample", "the sample's keys"
	}
	if w.BurstRecords > 1 {
		pace += fmt.Sprintf(" in bursts of %d", w.BurstRecords)
	}
	if w.LeadInSeconds > 0 {
		length += fmt.Sprintf(" after a lead-in of %g s", w.LeadInSeconds)
	}
	lines := []string{
		fmt.Sprintf("%s of %s, %s each", english.Plural(w.Topics, "topic", ""), english.Plural(int(w.Partitions), "partition", ""), replicas),
		fmt.Sprintf("values of %s, %s, compression %s, acks %s, %s", strings.TrimSpace(size), content, w.Compression, w.Acks, keys),
		fmt.Sprintf("%s, %s: %s, in batches of at most %s, linger %d ms", english.Plural(w.Producers, "producer", ""), pace, length, formatBytes(int64(w.BatchBytes)), w.LingerMs),
	}
	if w.Client == "batches" {
		lines = append(lines, fmt.Sprintf("the client sends prepared batches, up to %d in flight from a producer to each broker, and checks only a few of those it reads", w.InFlight))
	}
	if w.TransactionRecords > 0 {
		lines = append(lines, fmt.Sprintf("in transactions of %d records per producer, read when they are committed", w.TransactionRecords))
	}
	if w.Read != "no" {
		lines = append(lines, readers(w))
	}
	if w.ClientsPerTopic {
		lines = append(lines, "each topic has its own producers and consumers")
	}
	if w.ColdBacklog {
		lines = append(lines, "the backlog is evicted from the page cache")
	}
	if w.RequestTimeoutMs > 0 {
		lines = append(lines, fmt.Sprintf("produce requests time out after %d ms", w.RequestTimeoutMs))
	}
	lines = append(lines, w.Notes...)
	for _, key := range slices.Sorted(maps.Keys(w.TopicConfigs)) {
		lines = append(lines, key+"="+w.TopicConfigs[key])
	}
	return lines
}

func describeKeys(w bench.Workload) string {
	switch {
	case w.Keys == 0:
		return "no keys"
	case w.KeySkew > 0:
		return fmt.Sprintf("%d keys by Zipf's law, exponent %g", w.Keys, w.KeySkew)
	}
	return fmt.Sprintf("%d keys, evenly distributed", w.Keys)
}

func readers(w bench.Workload) string {
	who := english.Plural(w.Consumers, "consumer", "")
	if w.Groups > 0 {
		who = english.Plural(w.Groups, "group", "") + " of " + who
	}
	switch {
	case w.BacklogSeconds > 0:
		return who + fmt.Sprintf(", which start after %g s and catch up", w.BacklogSeconds)
	case w.Read == "beside":
		return who + ", which read while producers write"
	}
	return who + ", which read after everything is written"
}

func machine(m bench.Machine) []string {
	first := []string{english.Plural(m.Cores, "core", "")}
	for _, each := range []string{m.CPU, m.System} {
		if each != "" {
			first = append(first, each)
		}
	}
	if m.MemoryBytes > 0 {
		first = append(first, formatBytes(m.MemoryBytes)+" of memory")
	}
	lines := []string{strings.Join(first, ", ")}
	if m.Load > 0 {
		lines = append(lines, fmt.Sprintf("a load average of %s before the run", number(m.Load)))
	}
	return lines
}

// bounds maps each value of bench.Part.Bound to its explanation.
var bounds = map[string]string{
	"rate":    "the requested rate was kept",
	"client":  "client-bound: the client used most of the cores, or of those that its threads can use, and the brokers could have done more",
	"broker":  "broker-bound: the brokers used most of the cores",
	"others":  "bound by other processes: they kept the cores busy, and the rate says little",
	"waiting": "the cores were not busy: the run waited for disks, replicas or responses",
}

// limits describes the bottleneck of each part of a run.
func limits(r *bench.Result) []string {
	var lines []string
	if r.RateMissed {
		lines = append(lines, fmt.Sprintf("The run missed its rate of %d records per second.", r.Workload.Rate))
	}
	for _, each := range parts(r) {
		if each.Records > 0 {
			lines = append(lines, fmt.Sprintf("%s: %s (cores %.0f %% busy, client %s s of CPU, brokers %s).", each.name, bounds[each.Bound], 100*each.Busy, number(each.Client), brokerCPU(each.Part)))
		}
	}
	return lines
}

func brokerCPU(p *bench.Part) string {
	if len(p.Processes) == 0 {
		return "not measured: no process was named, or the processes changed during the run"
	}
	return number(p.Broker.CPUSeconds) + " s"
}

// part is a named part of a run.
type part struct {
	name string
	*bench.Part
}

func parts(r *bench.Result) []part {
	// Producing and consuming overlap, so the brokers' usage can't be split between them.
	if r.Workload.Read == "beside" {
		return []part{{"Writing and reading", &r.Produce}}
	}
	return []part{{"Writing", &r.Produce}, {"Reading", &r.Consume}}
}

func figures(r *bench.Result) []reports.Figure {
	var all []reports.Figure
	add := func(ok bool, name, value string) {
		if ok {
			all = append(all, reports.Figure{Name: name, Value: value})
		}
	}
	add(true, "records written per second", number(r.Produce.PerSecond()))
	add(true, "MiB/s written", number(r.Produce.MiBPerSecond()))
	add(r.Consume.Records > 0, "MiB/s read", number(r.Consume.MiBPerSecond()))
	add(r.ProduceMs.Count > 0, "ms, produce p99", number(r.ProduceMs.P99))
	add(r.EndToEndMs.Count > 0, "ms, end to end p99", number(r.EndToEndMs.P99))
	if len(r.Phases) > 1 {
		add(true, "ms, longest write gap", number(r.Phases[1].WriteGapMs))
		add(true, "ms, longest read gap", number(r.Phases[1].ReadGapMs))
	}
	add(r.Backlog > 0, fmt.Sprintf("s to catch up with %s records", number(float64(r.Backlog))), number(r.CatchUpSeconds))
	add(r.CommitMs.Count > 0, "ms, commit p99", number(r.CommitMs.P99))
	add(len(r.Produce.Processes) > 0, "CPU-seconds per GiB written", number(r.Produce.BrokerCPUPerGiB()))
	add(r.Broker.RSSBytes > 0, "memory of the brokers", formatBytes(r.Broker.RSSBytes))
	return all
}
