package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/bench/capacity"
	"odradek/reports"
)

// Capacity builds the page of a complete study.
func Capacity(r *capacity.Report) reports.Measurement {
	m := reports.Measurement{Title: "Capacity", Answer: r.Answer, Facts: capacityFacts(r)}
	for _, o := range r.Outcomes {
		m.Words = append(m.Words, o.Cluster+": "+strings.Join(append([]string{o.Explanation}, o.Warnings...), " "))
	}
	m.Sections = []reports.Section{roundsSection(r)}
	for _, o := range r.Outcomes {
		m.Sections = append(m.Sections, settingSection(r, o))
	}
	m.Sections = append(m.Sections, reports.Section{Name: "Method", Words: r.Method, Code: r.Command}, reports.Section{Name: "Steps of the rounds", Tables: stepTables(r)})
	return m
}

func throughputChart(r *capacity.Report, name string) reports.Chart {
	return reports.Chart{
		Name: name, Words: "each point is a step", X: reports.Axis{Name: "offered throughput, MiB/s"}, Y: reports.Axis{Name: "p99 in ms, " + r.Interval(), Log: true},
		Limit: reports.Tick{At: r.Plan.P99Ms, Words: fmt.Sprintf("limit: %g ms", r.Plan.P99Ms)},
	}
}

// stepCurve returns the steps of a trial in the order of their rates. Of several at one rate, it has the last.
// It omits a step that passed although a lower rate failed, because the search did not count it.
func stepCurve(r *capacity.Report, t *capacity.Trial, name string, side int) reports.Curve {
	byRate := map[int]capacity.Step{}
	for _, step := range t.Steps {
		byRate[step.Rate] = step
	}
	curve := reports.Curve{Name: name, Side: side % colours, Dashed: side >= colours, Dots: true}
	valueMiB := float64(r.Workload(t).MeanBytes()) / (1 << 20)
	for _, rate := range slices.Sorted(maps.Keys(byRate)) {
		if step := byRate[rate]; rate <= t.Best.Rate || !r.Plan.Sustains(step) {
			curve.Points, curve.Tips = append(curve.Points, [2]float64{float64(rate) * valueMiB, step.Latency.P99}), append(curve.Tips, step.String())
		}
	}
	return curve
}

// colours is the number of colours that curves have.
const colours = 4

func roundsSection(r *capacity.Report) reports.Section {
	chart := throughputChart(r, "Throughput against latency")
	table := reports.Table{Name: "Confirmed rates", Columns: columns("", "records/s", "MiB/s", "p50, ms", "p99, ms", "p99.9, ms", "p99 of acks, ms", "records/s by round")}
	for i, o := range r.Outcomes {
		var rates []string
		for _, t := range r.Of(o.Cluster, capacity.Final) {
			curve := stepCurve(r, t, o.Cluster, i)
			if t != o.Median {
				curve = reports.Curve{Side: i, Thin: true, Points: curve.Points}
				chart.Words = "each point is a step of the median round; thin lines are the other rounds"
			}
			chart.Curves, rates = append(chart.Curves, curve), append(rates, capacity.Count(t.Best.Rate))
		}
		s := o.Sustained
		table.Rows = append(table.Rows, slices.Concat([]string{o.Cluster}, sustainedCells(s, s.MiBPerSecond, s.Latency.P50, s.Latency.P99, s.Latency.P999, s.Acknowledged.P99), []string{strings.Join(rates, " · ")}))
	}
	section := reports.Section{Name: "Result", Charts: []reports.Chart{chart}, Tables: []reports.Table{table}}
	for _, ratio := range r.Ratios {
		if ratio.Withheld == "" {
			section.Words = append(section.Words, fmt.Sprintf("The ratio of %s to %s is %.2f, and between %.2f and %.2f for any two rounds.", r.Outcomes[0].Cluster, ratio.To, ratio.Factor, ratio.Low, ratio.High))
		}
	}
	return section
}

// sustainedCells formats the rate of a trial's best step and some of its figures, or dashes if there is none.
func sustainedCells(s capacity.Step, figures ...float64) []string {
	if s.Rate == 0 {
		return slices.Repeat([]string{"–"}, 1+len(figures))
	}
	cells := []string{capacity.Count(s.Rate)}
	for _, figure := range figures {
		cells = append(cells, number(figure))
	}
	return cells
}

// settingSection shows a cluster's setting, and how the others compared with it.
func settingSection(r *capacity.Report, o capacity.Outcome) reports.Section {
	section := reports.Section{Name: "Setting for " + o.Cluster, Words: o.Warnings, Code: strings.Join(o.Properties, "\n")}
	trials := r.Of(o.Cluster, capacity.Tuning)
	if len(trials) == 0 {
		return section
	}
	if o.Sustained.Rate > 0 {
		section.Name = "Best setting for " + o.Cluster
	}
	// The trials of one key have the best values of the keys before it, and the first values of those after it.
	setting := maps.Clone(trials[0].Setting)
	for _, v := range r.Plan.Vary {
		chart := throughputChart(r, "By "+v.Key)
		for i, value := range v.Values {
			setting[v.Key] = value
			at := slices.IndexFunc(trials, func(t *capacity.Trial) bool { return maps.Equal(t.Setting, setting) })
			chart.Curves = append(chart.Curves, stepCurve(r, trials[at], v.Key+"="+value, i))
		}
		setting[v.Key] = o.Median.Setting[v.Key]
		if len(v.Values) > 1 {
			section.Charts = append(section.Charts, chart)
		}
	}
	table := reports.Table{Name: "Highest rate of each setting, before confirmation", Columns: columns("", "records/s", "MiB/s", "p99, ms", "limited by")}
	for _, t := range trials {
		name := r.Purpose(t)
		if o.Sustained.Rate > 0 && maps.Equal(t.Setting, o.Median.Setting) {
			name += " (chosen)"
		}
		table.Rows = append(table.Rows, slices.Concat([]string{name}, sustainedCells(t.Best, t.Best.MiBPerSecond, t.Best.Latency.P99), []string{string(r.Limit(t))}))
	}
	section.Tables = []reports.Table{table}
	return section
}

func stepTables(r *capacity.Report) (tables []reports.Table) {
	for _, c := range r.Plan.Clusters {
		table := reports.Table{Name: c.Name, Columns: columns("", "offered/s", "achieved/s", "p50, ms", "p99, ms", "passed", "generator, cores", "machine busy")}
		for _, t := range r.Of(c.Name, capacity.Final) {
			for _, s := range t.Steps {
				name, passed := r.Purpose(t), "no"
				if s.Confirmation {
					name += ", confirmation"
				}
				if r.Plan.Sustains(s) {
					passed = "yes"
				}
				table.Rows = append(table.Rows, []string{
					name, capacity.Count(s.Rate), capacity.Count(int(s.Achieved + 0.5)), number(s.Latency.P50), number(s.Latency.P99), passed, number(s.GeneratorCores), fmt.Sprintf("%.0f %%", 100*s.Busy),
				})
			}
		}
		tables = append(tables, table)
	}
	return tables
}

func capacityFacts(r *capacity.Report) (facts []reports.Fact) {
	for i, c := range r.Plan.Clusters {
		round := r.Outcomes[i].Median
		step := cmp.Or(round.Best, round.Failed)
		w := step.Apply(r.Workload(round))
		w.ReplicationFactor = int16(step.Replicas)
		facts = append(facts, reports.Fact{Name: c.Name, Words: append([]string{
			fmt.Sprintf("%s at %s, %s, cluster ID %s", english.Plural(c.Brokers, "broker", ""), strings.Join(c.Servers, ","), c.Security, cmp.Or(c.ID, "unknown")),
			fmt.Sprintf("warmed up for %.0f s", round.Warmup.Seconds),
		}, describeWorkload(w)...)})
	}
	if s := r.Sample; s != nil {
		facts = append(facts, reports.Fact{Name: "Sample", Words: []string{
			r.Plan.Sample, fmt.Sprintf("%s records with %s distinct keys, %s in all; the largest has %s", capacity.Count(s.Records), capacity.Count(s.Keys), formatBytes(s.Bytes), formatBytes(int64(s.LargestBytes))),
		}})
	}
	return append(facts, reports.Fact{Name: "Load generator", Words: machine(r.Machine)}, reports.Fact{Name: "Started", Words: []string{r.Began.Format("2006-01-02 15:04:05 MST")}})
}
