package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"odradek/bench"
	"odradek/bench/page"
	"odradek/reports"
)

var sideTitles = map[string]string{odradek: "odradek", kafka: "Kafka", baseline: "baseline"}

// sides returns the sides that have any result.
func (all results) sides() []string {
	return slices.DeleteFunc(slices.Clone(allSides), func(side string) bool {
		return !slices.ContainsFunc(allRows, func(row string) bool { _, ok := all[cell{row, side}]; return ok })
	})
}

// summary returns the tables of the comparison. They list every row, also if it failed or is missing.
func (all results) summary() reports.Measurement {
	m := reports.Measurement{Title: "Everyday traffic", Words: []string{
		"Three nodes share the machine with the clients. Topics have three replicas, and producers use acks=all. The brokers run one after the other, and each figure is from one run.",
	}}
	for _, side := range all.sides() {
		for _, row := range allRows {
			if r, ok := all[cell{row, side}]; ok {
				m.Words = appendNew(m.Words, sideTitles[side]+": "+r.Origin.String())
				m.Commands = appendNew(m.Commands, r.Origin.Command)
			}
		}
	}
	m.Sections = []reports.Section{{
		Name: "Fixed rates",
		Words: []string{
			"Each row is the preset traffic-ROW of odradek bench; tls is 50-producers with TLS between clients and brokers. CPU is the sum of the three brokers. " +
				"Latency counts from when a record was due until a consumer has it, and includes a linger of 5 ms. In the backlog row, it ends at the acknowledgement.",
			fmt.Sprintf("Kafka's CPU use counts as settled if its JIT compiler takes at most %.0f %% of it, and rarely waits for a core. After a warm-up, a row is repeated a few times to reach that.", 100*compilerShareMax),
		},
		Tables: all.table(fixedRows, fixedCells, "records/s", "CPU, cores", "CPU per record, µs", "p50, ms", "p99, ms", "p99.9, ms"),
	}, {
		Name:   "Highest keyed rate",
		Words:  []string{fmt.Sprintf("The highest rate of the keyed row that was sustained with an end-to-end p99 under %d ms. The clients compete with the brokers for the cores.", latencyMsMax)},
		Tables: all.table([]string{searchRow}, searchCells, "records/s", "CPU, cores", "p99, ms", "lowest failed rate"),
	}, {
		Name: "Failover",
		Words: []string{"The longest time between two acknowledgements on a partition, when a leader gets SIGSTOP or SIGKILL. It includes the producer's reaction: " +
			"its requests time out after one second. The brokers have their default timeouts, and the leader may also be the active controller."},
		Tables: all.table(faultRows, faultCells, "gap in writes, ms", "gap before the fault, ms", "node unavailable, s"),
	}}
	return m
}

func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// table has a line for each row and side. cells returns a figure for each column, and then remarks.
func (all results) table(rows []string, cells func([]trial) []string, columns ...string) []reports.Table {
	t := newTable(2, slices.Concat([]string{"row", "broker"}, columns, []string{"remarks"})...)
	for _, row := range rows {
		for _, side := range all.sides() {
			line := make([]string, len(columns))
			switch r := all[cell{row, side}]; {
			case r.Error != "":
				line = append(line, "failed: "+strings.ReplaceAll(r.Error, "\n", "; "))
			case len(r.Trials) == 0:
				line = append(line, "not measured")
			default:
				line = cells(r.Trials)
			}
			t.Rows = append(t.Rows, append([]string{row, sideTitles[side]}, line...))
		}
	}
	return []reports.Table{t}
}

func fixedCells(trials []trial) []string {
	t := trials[0]
	remarks := t.caveats()
	if t.Workload.ColdBacklog {
		remarks = append(remarks, fmt.Sprintf("drained %d MiB in %.1f s, with %d MiB read from disk", t.backlogBytes()>>20, t.CatchUpSeconds, t.Broker.DiskReadBytes>>20))
	}
	return []string{
		strconv.Itoa(t.Workload.Rate), number(t.cores()), number(1e6 * t.cores() / t.Produce.PerSecond()),
		number(t.latency().P50), number(t.latency().P99), number(t.latency().P999), strings.Join(remarks, "; "),
	}
}

func (t trial) backlogBytes() int64 { return t.Backlog * int64(t.Workload.RecordBytes) }

// caveats lists the ways in which a trial did not measure what its row intends.
func (t trial) caveats() (all []string) {
	if t.RateMissed {
		all = append(all, fmt.Sprintf("missed the rate: %.0f records/s", t.Produce.PerSecond()))
	}
	if !t.settled() {
		all = append(all, fmt.Sprintf("not settled: the JIT compiler was busy, with %.0f %% of the CPU", 100*t.CompilerShare))
	}
	if t.Workload.Name == retentionRow && t.Expired == 0 {
		all = append(all, "retention deleted nothing")
	}
	if t.Workload.ColdBacklog && t.Broker.DiskReadBytes < t.backlogBytes()/2 {
		all = append(all, "most of the backlog was cached")
	}
	return all
}

// searchCells relies on the order of the search, in which each trial narrows the range.
func searchCells(trials []trial) []string {
	cells := []string{"none", "", "", "", ""}
	for _, t := range trials {
		if rate := strconv.Itoa(t.Workload.Rate); t.sustained() {
			cells[0], cells[1], cells[2] = rate, number(t.cores()), number(t.latency().P99)
		} else {
			cells[3], cells[4] = rate, strings.Join(append([]string{"failed with a p99 of " + number(t.latency().P99) + " ms"}, t.caveats()...), "; ")
		}
	}
	return cells
}

func faultCells(trials []trial) []string {
	t := trials[0]
	before, during, remarks := t.Phases[0], t.Phases[1], t.caveats()
	gapMs := max(during.WriteGapMs, t.Phases[2].WriteGapMs)
	if gapMs/1000 >= 0.95*during.Seconds {
		remarks = append(remarks, "writes resumed only around the node's return")
	}
	return []string{number(gapMs), number(before.WriteGapMs), number(during.Seconds), strings.Join(remarks, "; ")}
}

// details returns the latency curves and the costs of every row.
func (all results) details() []reports.Section {
	search := reports.Chart{Name: "End to end p99 by rate", X: reports.Axis{Name: "records per second", Log: true}, Y: reports.Axis{Name: "ms", Log: true}}
	for i, side := range all.sides() {
		curve := reports.Curve{Name: sideTitles[side], Side: i}
		for _, t := range all[cell{searchRow, side}].Trials {
			curve.Points = append(curve.Points, [2]float64{float64(t.Workload.Rate), t.latency().P99})
		}
		slices.SortFunc(curve.Points, func(a, b [2]float64) int { return int(a[0] - b[0]) })
		if curve.Points != nil {
			search.Curves = append(search.Curves, curve)
		}
	}
	var sections []reports.Section
	for _, row := range allRows {
		var sides []page.Side
		for _, side := range allSides {
			if trials := all[cell{row, side}].Trials; len(trials) > 0 {
				sides = append(sides, page.Side{Name: sideTitles[side], Results: []*bench.Result{trials[0].Result}})
			}
		}
		switch {
		case sides == nil:
		case row == searchRow:
			sections = append(sections, reports.Section{Name: row, Charts: []reports.Chart{search}})
		default:
			sections = append(sections, page.Section(row, sides))
		}
	}
	return sections
}
