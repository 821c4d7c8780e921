package results

import (
	"fmt"
	"slices"
	"strings"
)

// headlineReport is the report from which the README takes its figures.
const headlineReport = "bench-traffic"

// headlines are the lines of the README's table. The text in brackets links to the row.
var headlines = []struct{ text, row, figure string }{
	{"[Throughput] of an unthrottled producer of keyed 1 KB records", "keyed-throughput", "throughput"},
	{"[CPU time] of the brokers under that load", "keyed-throughput", "broker_cpu"},
	{"[p99 latency] from producer to consumer, with 50 producers and 300 records/s in all", "50-producers", P99},
	{"[Memory] of all three nodes under that load; Kafka has 1 GiB heaps", "50-producers", "memory"},
	{"[p99 latency] with transactions, at 200 records/s", "transactions", P99},
	{"[Longest gap in a partition's writes] after its leader's process is killed", "leader-kill", "gap in writes"},
}

// headlineTable returns the README's table. A row that may not have a ratio is an error: leaving it
// out could hide a comparison that odradek loses.
func headlineTable(report *Report) (string, error) {
	text := "| | odradek | Kafka | ratio |\n|---|---:|---:|---:|\n"
	for _, h := range headlines {
		row := report.Row(h.row)
		if why := row.NoRatio(Odradek, Kafka); why != "" {
			return "", fmt.Errorf("the README needs a ratio in the row %s of %s, but %s: measure the row again", h.row, headlineReport, why)
		}
		// The README omits the bottlenecks.
		ours, theirs := Summary{Sample: row.Summary(Odradek, h.figure, 0).Sample}, Summary{Sample: row.Summary(Kafka, h.figure, 0).Sample}
		if ours.Sample == nil || theirs.Sample == nil {
			return "", fmt.Errorf("the README needs the figure %q of the row %s in %s", h.figure, h.row, headlineReport)
		}
		figures := row.Figures()
		unit := figures[slices.IndexFunc(figures, func(f Figure) bool { return f.Name == h.figure })].Unit
		label := strings.Replace(h.text, "]", fmt.Sprintf("](%s/%s.md#%s)", PublishedDir, headlineReport, h.row), 1)
		text += fmt.Sprintf("| %s | %s %s | %s %s | %s |\n", label, ours, unit, theirs, unit, ratio(ours, theirs))
	}
	return text, nil
}
