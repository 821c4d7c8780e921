package compare

import (
	"fmt"
	"iter"
	"strings"
)

// Page is a comparison of two sides, ready to publish. Its Markdown method renders it as a table,
// and package odradek/bench/page converts it to an HTML page with charts.
type Page struct {
	Sides    [2]string
	Commands []string // reproduce the comparison
	Commit   string
	Date     string
	Machine  string // cores, memory, system
	Groups   []Group
	Curves   string // file name of the page with the curves, for a link; empty if there is none
}

// bareProcess is how a page names limitSide.
const bareProcess = "bare process"

// Title returns a title that names both sides.
func (p Page) Title() string {
	if p.Sides[1] == bareProcess {
		return "Compared with a bare process"
	}
	return fmt.Sprintf("%s compared with %s", p.Sides[0], p.Sides[1])
}

// Facts yields the names and values of the page's details that are known.
func (p Page) Facts() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for _, fact := range [][2]string{{"Commit", p.Commit}, {"Date", p.Date}, {"Machine", p.Machine}} {
			if fact[1] != "" && !yield(fact[0], fact[1]) {
				return
			}
		}
	}
}

// Rows returns the rows of all groups.
func (p Page) Rows() (all []Row) {
	for _, g := range p.Groups {
		all = append(all, g.Rows()...)
	}
	return all
}

// SplitBaseline separates the groups whose second side is the bare process, and not the page's
// second side. Their figures must not appear under that side's name.
func (p Page) SplitBaseline() (compared, baseline Page) {
	compared, baseline = p, p
	compared.Groups, baseline.Groups, baseline.Sides[1] = nil, nil, bareProcess
	for _, g := range p.Groups {
		if g.Sides[1] == limitSide {
			baseline.Groups = append(baseline.Groups, g)
		} else {
			compared.Groups = append(compared.Groups, g)
		}
	}
	return compared, baseline
}

// Heads returns the column headings for Row.Cells.
func (p Page) Heads() []string {
	return []string{"row", "unit", p.Sides[0], p.Sides[1], "ratio", "spread", "broker CPU s/GiB, " + p.Sides[0], p.Sides[1], "ratio", "limit, " + p.Sides[0], p.Sides[1], "rounds"}
}

// Cells formats the row for a table.
func (r Row) Cells() []string {
	cells := []string{
		strings.ReplaceAll(r.Name, "_", " "), r.Unit, number(r.Ours.Median()), number(r.Peer.Median()), r.quotient(r.Ours, r.Peer),
		r.spread("–"), "", "", "", r.OursBound, r.PeerBound, fmt.Sprint(min(len(r.Ours), len(r.Peer))),
	}
	if r.OursCPU.Median() > 0 {
		cells[6], cells[7], cells[8] = fmt.Sprintf("%.2f", r.OursCPU.Median()), fmt.Sprintf("%.2f", r.PeerCPU.Median()), r.quotient(r.OursCPU, r.PeerCPU)
	}
	return cells
}

// Markdown renders the page as Markdown.
func (p Page) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n", p.Title())
	for name, value := range p.Facts() {
		fmt.Fprintf(&b, "%s: %s.\n\n", name, value)
	}
	for _, command := range p.Commands {
		fmt.Fprintf(&b, "    %s\n", command)
	}
	fmt.Fprintf(&b, "\n%s\n\n", strings.Join(p.How(), "\n\n"))
	if p.Curves != "" {
		fmt.Fprintf(&b, "[%s](%s) has the curves and costs of every row; download it and open it in a browser.\n\n", p.Curves, p.Curves)
	}
	compared, baseline := p.SplitBaseline()
	compared.writeTable(&b)
	if len(baseline.Groups) > 0 {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", baseline.Title(), baseline.How()[0])
		baseline.writeTable(&b)
	}
	return b.String()
}

func (p Page) writeTable(b *strings.Builder) {
	fmt.Fprintf(b, "| %s |\n|---|---|---:|---:|---:|---:|---:|---:|---:|---|---|---:|\n", strings.Join(p.Heads(), " | "))
	for _, row := range p.Rows() {
		fmt.Fprintf(b, "| %s |\n", strings.Join(row.Cells(), " | "))
	}
}
