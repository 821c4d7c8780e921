package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"odradek/bench/compare"
	"odradek/bench/page"
	"odradek/reports"
)

var sideTitles = map[string]string{odradek: "odradek", kafka: "Kafka", baseline: "baseline"}

// sides returns the sides that have any result.
func (all results) sides() []string {
	return slices.DeleteFunc(slices.Clone(allSides), func(side string) bool {
		return !slices.ContainsFunc(allRows, func(row string) bool { return all.rounds(row, side) != nil })
	})
}

// measured returns those of rows that have any result.
func (all results) measured(rows []string) []string {
	return slices.DeleteFunc(slices.Clone(rows), func(row string) bool {
		return !slices.ContainsFunc(allSides, func(side string) bool { return all.rounds(row, side) != nil })
	})
}

// rounds returns the results of a row on one side, including those that failed.
func (all results) rounds(row, side string) (rounds []result) {
	for {
		r, ok := all[cell{row, side, len(rounds)}]
		if !ok {
			return rounds
		}
		rounds = append(rounds, r)
	}
}

// published returns one trial for each valid round. For a search, that is the last sustained trial,
// which has the highest rate, or the first trial if none was sustained.
func (all results) published(row, side string) (trials []trial) {
	for _, r := range all.rounds(row, side) {
		if r.valid() {
			i := len(r.Trials) - 1
			for i > 0 && !r.Trials[i].sustained() {
				i--
			}
			trials = append(trials, r.Trials[i])
		}
	}
	return trials
}

// A column is a figure of a trial.
type column struct {
	name  string
	value func(trial) float64
}

var (
	coresColumn = column{"CPU, cores", trial.cores}
	p99Column   = column{"p99, ms", func(t trial) float64 { return t.latency().P99 }}
	loadColumn  = column{"other load, %", func(t trial) float64 { return 100 * t.OtherLoad }}
)

func sampleOf(trials []trial, value func(trial) float64) (s compare.Sample) {
	for _, t := range trials {
		s = append(s, value(t))
	}
	return s
}

// spread formats the median of a figure, and its range unless all trials agree.
func spread(trials []trial, value func(trial) float64) string {
	if len(trials) == 0 {
		return ""
	}
	s := sampleOf(trials, value)
	if low, high := number(slices.Min(s)), number(slices.Max(s)); low != high {
		return fmt.Sprintf("%s (%s–%s)", number(s.Median()), low, high)
	}
	return number(s.Median())
}

// summary returns the tables of the comparison. They also list the rounds that failed.
func (all results) summary() reports.Measurement {
	m := reports.Measurement{Title: "Everyday traffic", Words: []string{
		"Three nodes share the machine with the clients. Topics have three replicas, and producers use acks=all. " +
			"The brokers alternate within each row, while the other cluster is idle. Each figure is the median of the rounds, with their range.",
		fmt.Sprintf("Other load is the share of all cores that anything but the measured brokers and their clients used during a round, including the idle cluster and the kernel's threads. "+
			"A round with more than %.0f %% is repeated or omitted.", 100*otherLoadMax),
	}}
	for _, side := range all.sides() {
		for _, row := range allRows {
			for _, r := range all.rounds(row, side) {
				r.Origin.Machine, _, _ = strings.Cut(r.Origin.Machine, ", load ") // Each row has its own figure.
				m.Words = appendNew(m.Words, sideTitles[side]+": "+r.Origin.String())
				m.Commands = appendNew(m.Commands, r.Origin.Command)
			}
		}
	}
	m.Sections = slices.DeleteFunc([]reports.Section{{
		Name: "Fixed rates",
		Words: []string{
			fmt.Sprintf("Each row is the preset traffic-ROW of odradek bench, measured for %d seconds per round at scale 1. The row durable is bursts with flush.messages=1, and tls is 50-producers with TLS for clients. "+
				"The row zones is transactions with a round trip of %v between the brokers, through relays, on new clusters with half the warm-up.", roundSeconds, zoneRoundTrip),
			"CPU and memory are sums of the three brokers. Latency counts from when a record was due until a consumer has it, and includes a linger of up to 5 ms. In the backlog row, it ends at the acknowledgement.",
			fmt.Sprintf("Kafka's CPU use counts as settled if its JIT compiler takes at most %.0f %% of it, and rarely waits for a core. After a warm-up, a row's first round is repeated a few times to reach that.", 100*compilerShareMax),
		},
		Tables: all.table(fixedRows, column{"records/s", func(t trial) float64 { return float64(t.Workload.Rate) }}, coresColumn,
			column{"memory, MiB", func(t trial) float64 { return float64(t.Produce.Broker.RSSBytes >> 20) }},
			column{"p50, ms", func(t trial) float64 { return t.latency().P50 }}, p99Column, loadColumn),
	}, {
		Name:   "Highest keyed rate",
		Words:  []string{fmt.Sprintf("The highest rate of the keyed row that was sustained with an end-to-end p99 under %d ms. The clients compete with the brokers for the cores.", latencyMsMax)},
		Tables: all.table([]string{searchRow}, column{"records/s", trial.sustainedRate}, coresColumn, p99Column, loadColumn),
	}, {
		Name: "Failover",
		Words: []string{"The longest time between two acknowledgements on a partition, when a leader gets SIGSTOP or SIGKILL. It includes the producer's reaction: " +
			"its requests time out after one second. The brokers have their default timeouts, and the leader may also be the active controller."},
		Tables: all.table(faultRows, column{"gap in writes, ms", trial.gapMs},
			column{"gap before the fault, ms", func(t trial) float64 { return t.Phases[0].WriteGapMs }},
			column{"node unavailable, s", func(t trial) float64 { return t.Phases[1].Seconds }}, loadColumn),
	}}, func(s reports.Section) bool { return s.Tables[0].Rows == nil })
	return m
}

func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// table has a line for each measured row and each side.
func (all results) table(rows []string, columns ...column) []reports.Table {
	names := []string{"row", "broker", "rounds"}
	for _, c := range columns {
		names = append(names, c.name)
	}
	t := newTable(2, append(names, "remarks")...)
	for _, row := range all.measured(rows) {
		for _, side := range all.sides() {
			trials := all.published(row, side)
			line := []string{row, sideTitles[side], strconv.Itoa(len(trials))}
			for _, c := range columns {
				line = append(line, spread(trials, c.value))
			}
			t.Rows = append(t.Rows, append(line, strings.Join(all.remarks(row, side), "; ")))
		}
	}
	return []reports.Table{t}
}

// remarks returns the figures that only some rows have, the caveats, and the failures.
func (all results) remarks(row, side string) (remarks []string) {
	trials := all.published(row, side)
	add := func(format string, value func(trial) float64) {
		if len(trials) > 0 && value(trials[0]) > 0 {
			remarks = append(remarks, fmt.Sprintf(format, spread(trials, value)))
		}
	}
	add("a bare program needs %s cores for the same writes and syncs", func(t trial) float64 { return t.BareCores })
	add("drained the backlog in %s s", func(t trial) float64 { return t.CatchUpSeconds })
	for i, r := range all.rounds(row, side) {
		if !r.valid() {
			remarks = append(remarks, fmt.Sprintf("round %d failed: %s", i+1, strings.ReplaceAll(r.Error, "\n", "; ")))
		} else if caveats := r.Trials[len(r.Trials)-1].caveats(); caveats != nil {
			remarks = append(remarks, fmt.Sprintf("round %d: %s", i+1, strings.Join(caveats, ", ")))
		}
	}
	return remarks
}

func (t trial) sustainedRate() float64 {
	if !t.sustained() {
		return 0
	}
	return float64(t.Workload.Rate)
}

func (t trial) gapMs() float64 { return max(t.Phases[1].WriteGapMs, t.Phases[2].WriteGapMs) }

func (t trial) backlogBytes() int64 { return t.Backlog * int64(t.Workload.RecordBytes) }

// caveats lists the ways in which a trial did not measure what its row intends.
func (t trial) caveats() (all []string) {
	if t.RateMissed {
		all = append(all, fmt.Sprintf("missed the rate: %.0f records/s", t.Produce.PerSecond()))
	}
	if !t.settled() {
		all = append(all, fmt.Sprintf("not settled (JIT %.0f %%)", 100*t.CompilerShare))
	}
	if t.Workload.Name == retentionRow && t.Expired == 0 {
		all = append(all, "retention deleted nothing")
	}
	if t.Workload.ColdBacklog && t.Broker.DiskReadBytes < t.backlogBytes()/2 {
		all = append(all, "most of the backlog was cached")
	}
	if len(t.Phases) > 0 && t.gapMs()/1000 >= 0.95*t.Phases[1].Seconds {
		all = append(all, "writes resumed only around the node's return")
	}
	return all
}

// details returns the latency curves and the costs of every row.
func (all results) details() []reports.Section {
	search := reports.Chart{Name: "End to end p99 by rate", X: reports.Axis{Name: "records per second", Log: true}, Y: reports.Axis{Name: "ms", Log: true}}
	for i, side := range all.sides() {
		curve := reports.Curve{Name: sideTitles[side], Side: i}
		for _, r := range slices.DeleteFunc(all.rounds(searchRow, side), func(r result) bool { return !r.valid() }) {
			for _, t := range r.Trials {
				curve.Points = append(curve.Points, [2]float64{float64(t.Workload.Rate), t.latency().P99})
			}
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
			s := page.Side{Name: sideTitles[side]}
			for _, t := range all.published(row, side) {
				s.Results = append(s.Results, t.Result)
			}
			if s.Results != nil {
				sides = append(sides, s)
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
