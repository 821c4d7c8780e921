package page

import (
	"fmt"
	"slices"
	"strings"

	"odradek/bench/compare"
	"odradek/reports"
)

// Comparison builds the page that compares two sides: their ratios, a table of all rows, and the
// charts and resource usage of each benchmark.
func Comparison(p compare.Page) reports.Measurement {
	compared, baseline := p.SplitBaseline()
	m := reports.Measurement{
		Title: p.Title(), Sides: p.Sides[:], Commands: p.Commands, Words: p.How(),
		Sections: append(ratioSections(compared), reports.Section{Name: "Figures", Tables: []reports.Table{figureTable(compared)}}),
		Notes:    notes,
	}
	for name, value := range p.Facts() {
		m.Facts = append(m.Facts, reports.Fact{Name: name, Words: []string{value}})
	}
	if len(baseline.Groups) > 0 {
		m.Sections = append(m.Sections, reports.Section{Name: baseline.Title(), Words: baseline.How(), Tables: []reports.Table{figureTable(baseline)}})
	}
	for _, g := range p.Groups {
		if len(g.Results[0]) == 0 {
			continue
		}
		sides := []Side{{g.Sides[0], g.Results[0]}, {g.Sides[1], g.Results[1]}}
		m.Sections = append(m.Sections, Section(displayName(g.Name), sides))
	}
	return m
}

// Section returns the description, charts and tables of one workload. Every side needs a result.
func Section(name string, sides []Side) reports.Section {
	var workloads, bySide []string
	for _, side := range sides {
		workload := strings.Join(describeWorkload(side.Results[0].Workload), "; ") + "."
		workloads, bySide = append(workloads, workload), append(bySide, side.Name+": "+workload)
	}
	if workloads = slices.Compact(workloads); len(workloads) > 1 {
		workloads = bySide
	}
	return reports.Section{Name: name, Words: workloads, Charts: charts(sides), Tables: tables(sides)}
}

func displayName(name string) string { return strings.ReplaceAll(name, "_", " ") }

// ratioSections returns the charts of the performance ratios and the CPU ratios.
func ratioSections(p compare.Page) []reports.Section {
	better := reports.Section{Name: "How many times better", Words: []string{
		fmt.Sprintf("Bars to the right of 1: %s is better by this factor; to the left, %s is. Lines show the best and the worst round.", p.Sides[0], p.Sides[1]),
	}}
	cheaper := reports.Section{Name: "How many times less CPU", Words: []string{"CPU-seconds of the brokers' processes per GiB of values."}}
	var last compare.Row
	for _, row := range p.Rows() {
		if factor, low, high, ok := row.Better(); ok {
			cells := row.Cells()
			better.Ratios = append(better.Ratios, reports.Ratio{Name: displayName(row.Name), Factor: factor, Low: low, High: high, Words: fmt.Sprintf("%s and %s %s", cells[2], cells[3], row.Unit)})
		}
		// Rows that come from the same runs have the same CPU figures, which are shown only once.
		again := slices.Equal(row.OursCPU, last.OursCPU) && slices.Equal(row.PeerCPU, last.PeerCPU)
		if factor, low, high, ok := row.Cheaper(); ok && !again {
			cells := row.Cells()
			cheaper.Ratios = append(cheaper.Ratios, reports.Ratio{Name: displayName(row.Name), Factor: factor, Low: low, High: high, Words: fmt.Sprintf("%s and %s s/GiB", cells[6], cells[7])})
		}
		last = row
	}
	var all []reports.Section
	for _, section := range []reports.Section{better, cheaper} {
		if len(section.Ratios) > 0 {
			all = append(all, section)
		}
	}
	return all
}

func figureTable(p compare.Page) reports.Table {
	t := reports.Table{}
	for i, head := range append(p.Heads(), "p") {
		words := i < 2 || strings.HasPrefix(head, "limit") || i == 10
		t.Columns = append(t.Columns, reports.Column{Name: head, Number: !words})
	}
	t.Columns[0].Name = ""
	for _, row := range p.Rows() {
		t.Rows = append(t.Rows, append(row.Cells(), fmt.Sprintf("%.3f", compare.Significance(row.Ours, row.Peer))))
	}
	return t
}
