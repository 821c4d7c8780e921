package results

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// chartReport is the report whose chart the README shows.
const chartReport = "bench-traffic"

// headlines are the lines of the README's table. The text in brackets links to the row.
var headlines = []struct{ text, report, row, figure string }{
	{"[Throughput] of an unthrottled producer of keyed 1 KB records, with three replicas and a consumer group", "bench-traffic", "keyed-throughput", "throughput"},
	{"[p99 latency] from producer to consumer, with 50 producers that send 300 records/s in all", "bench-traffic", "50-producers", P99},
	{"[Memory] of all three nodes under that load; Kafka has 1 GiB heaps", "bench-traffic", "50-producers", "memory"},
	{"[p99 latency] at 5,000 keyed records/s, after 200 seconds on the same topic", "bench-traffic", "steady-latency", P99},
	{"[Longest gap in a partition's writes] after its leader's process is killed", "bench-traffic", "leader-kill", "gap in writes"},
	{"[Longest gap in a partition's writes] after a machine vanishes", "lasting-faults", "vanished-node", "gap in writes"},
	{"[Longest gap in a partition's reads] after a machine vanishes", "lasting-faults", "vanished-node", "gap in reads"},
	{"[Longest gap in a partition's writes] after the active controller's machine vanishes", "lasting-faults", "vanished-controller", "gap in writes"},
	{"[Restart after `kill -9`] with 2 GB in 1,000 partitions, on a volume whose reads, but not writes, are limited to 125 MB/s", "bench-volume", "2GB-1000", "start after kill -9"},
	{"[Restart after `kill -9`] with 20 GB in 1,000 partitions, on the same volume", "bench-volume", "20GB-1000", "start after kill -9"},
}

// headlineTable returns the README's table and chart. It shows Kafka's figure only if the same run
// measured it, and marks each pair of figures that may not have a ratio.
func headlineTable(reports map[string]*Report) (string, error) {
	text := "| | odradek | Kafka |\n|---|---:|---:|\n"
	var reasons []string
	mark := func(reason string) string { return fmt.Sprintf("<sup>%d</sup>", slices.Index(reasons, reason)+1) }
	for _, h := range headlines {
		report := reports[h.report]
		if report == nil {
			return "", fmt.Errorf("the README needs the report %s", h.report)
		}
		row := report.Row(h.row)
		figures := row.Figures()
		i := slices.IndexFunc(figures, func(f Figure) bool { return f.Name == h.figure })
		if i < 0 || row.Summary(Odradek, h.figure, 0).Sample == nil {
			return "", fmt.Errorf("the README needs the figure %q of the row %s in %s", h.figure, h.row, h.report)
		}
		cell := func(side string) string {
			s := Summary{Sample: row.Summary(side, h.figure, 0).Sample} // without the bottleneck
			switch {
			case s.Sample == nil || !row.alternated(Odradek, side):
				return missing
			case math.IsInf(slices.Min(s.Sample), 1): // "never" has no unit.
				return s.String()
			}
			return s.String() + " " + figures[i].Unit
		}
		peer := Kafka
		for _, side := range row.Sides() {
			if strings.HasPrefix(side, Kafka) {
				peer = side
			}
		}
		label := strings.Replace(h.text, "]", fmt.Sprintf("](%s/%s.md#%s)", PublishedDir, h.report, strings.ToLower(h.row)), 1)
		if why := row.NoRatio(Odradek, peer); why != "" {
			reasons = appendNew(reasons, why)
			label += " " + mark(why)
		}
		text += fmt.Sprintf("| %s | %s | %s |\n", label, cell(Odradek), cell(peer))
	}
	for _, why := range reasons {
		text += "\n" + mark(why) + " The report gives no ratio, because " + why + ".\n"
	}
	if reports[chartReport].Chart() != nil {
		text += fmt.Sprintf("\n[![Latency of odradek and Kafka against the offered rate of keyed 1 KB records](%s/%s.svg)](%[1]s/%[2]s.md#%s)\n", PublishedDir, chartReport, CurveRow)
	}
	return text, nil
}
