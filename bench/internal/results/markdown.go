package results

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"odradek/bench/compare"
)

// missing stands for a figure that was not measured, or a ratio that is not allowed.
const missing = "–"

// Figures returns the figures that any side has, without their values. The sizes of one figure are
// adjacent, in increasing order.
func (row *Row) Figures() (all []Figure) {
	var names []string
	for _, result := range row.Results {
		for _, f := range result.Figures {
			names, all = appendNew(names, f.Name), appendNew(all, Figure{Name: f.Name, Unit: f.Unit, Size: f.Size})
		}
	}
	slices.SortStableFunc(all, func(a, b Figure) int {
		return cmp.Or(slices.Index(names, a.Name)-slices.Index(names, b.Name), cmp.Compare(a.Size, b.Size))
	})
	return all
}

// A Summary is one figure of one side over all rounds. A wait that never ended is infinite.
type Summary struct {
	compare.Sample
	Limit string // the bottlenecks, separated by slashes
}

// Summary returns the values of a figure at a size.
func (row *Row) Summary(side, name string, size float64) (s Summary) {
	var limits []string
	for _, result := range row.Of(side) {
		for _, f := range result.Figures {
			if f.Name != name || f.Size != size {
				continue
			}
			if f.Never {
				f.Value = math.Inf(1)
			}
			s.Sample, limits = append(s.Sample, f.Value), appendNew(limits, f.Limit)
		}
	}
	s.Limit = strings.Join(limits, "/")
	return s
}

// String returns the median, its range unless all rounds agree, and the bottleneck.
func (s Summary) String() string {
	if s.Sample == nil {
		return missing
	}
	text := Number(s.Median())
	if low, high := Number(slices.Min(s.Sample)), Number(slices.Max(s.Sample)); low != high {
		text += " (" + low + "–" + high + ")"
	}
	if s.Limit != "" {
		text += ", limit: " + s.Limit
	}
	return text
}

func ratio(a, b Summary) string {
	quotient := a.Median() / b.Median()
	if !(quotient > 0) || math.IsInf(quotient, 0) {
		return missing
	}
	return Number(quotient)
}

// Number formats a value with three significant digits, or as an integer from 100.
func Number(value float64) string {
	switch {
	case math.IsInf(value, 1):
		return "never"
	case value >= 999.5:
		n := int64(value + 0.5)
		return fmt.Sprintf("%s,%03d", Number(float64(n/1000)), n%1000)
	}
	return strconv.FormatFloat(value, 'g', 3, 64)
}

func title(side string) string {
	if rest, ok := strings.CutPrefix(side, Kafka); ok {
		side = "Kafka" + rest
	}
	if side == Bare {
		return "bare process"
	}
	return strings.ReplaceAll(side, "-", " ")
}

// Markdown returns the report's page. source is the name of its JSON file.
func (r *Report) Markdown(source string) string {
	blocks := append([]string{"# " + r.Title}, r.Method...)
	blocks = append(blocks, fmt.Sprintf("Each figure is the median of its rounds, followed by their range. A ratio is the first side's figure divided by the other's. "+
		"This page is generated from [%s](%[1]s).", source))
	runs := r.usedRuns()
	for _, row := range r.Rows {
		if len(row.Results) > 0 {
			blocks = append(blocks, "## "+row.Name, row.Method, r.table(row), row.remarks(runs))
		}
	}
	for i, id := range runs {
		run := r.Runs[id]
		text := fmt.Sprintf("- Date: %s\n- Machine: %s", run.Date, run.Machine)
		for _, side := range slices.Sorted(maps.Keys(run.Versions)) {
			text += fmt.Sprintf("\n- %s: %s", title(side), run.Versions[side])
		}
		if run.Command != "" {
			text += "\n- Command: `" + run.Command + "`"
		}
		if run.Commit != "" {
			text += ", at commit " + run.Commit
		}
		blocks = append(blocks, fmt.Sprint("## Run ", i+1), text)
	}
	return strings.Join(slices.DeleteFunc(blocks, func(block string) bool { return block == "" }), "\n\n") + "\n"
}

func (r *Report) table(row *Row) string {
	sides, figures := row.Sides(), row.Figures()
	if figures == nil {
		return ""
	}
	lines, columns := make([]string, len(figures)+2), 0
	column := func(head string, cell func(Figure) string) {
		lines[0] += "| " + head + " "
		lines[1] += []string{"|---", "|---:"}[min(columns, 1)]
		for i, f := range figures {
			lines[i+2] += "| " + cell(f) + " "
		}
		columns++
	}
	column("figure", func(f Figure) string {
		return strings.TrimSuffix(strings.ReplaceAll(f.Name, "_", " ")+", "+f.Unit, ", ")
	})
	if slices.ContainsFunc(figures, func(f Figure) bool { return f.Size != 0 }) {
		column("at", func(f Figure) string { return Number(f.Size) })
	}
	for _, side := range sides {
		of := func(side string, f Figure) Summary { return row.Summary(side, f.Name, f.Size) }
		column(title(side), func(f Figure) string {
			s, rounds := of(side, f), len(row.Of(side))
			if s.Sample == nil || len(s.Sample) >= rounds {
				return s.String()
			}
			return fmt.Sprintf("%v, in %d of %d rounds", s, len(s.Sample), rounds)
		})
		if r.Growth {
			column("growth", func(f Figure) string {
				return ratio(of(side, f), of(side, figures[slices.IndexFunc(figures, func(g Figure) bool { return g.Name == f.Name })]))
			})
		}
		if side != sides[0] && row.NoRatio(sides[0], side) == "" {
			column("ratio", func(f Figure) string { return ratio(of(sides[0], f), of(side, f)) })
		}
	}
	return strings.Join(lines, "|\n") + "|"
}

// remarks lists each side's runs, warm-up, caveats and failures, and why ratios are missing.
func (row *Row) remarks(runs []string) string {
	var lines []string
	sides := row.Sides()
	for _, side := range sides {
		var facts, events []string
		for _, result := range row.Of(side) {
			facts = appendNew(facts, fmt.Sprintf("[run %d](#run-%[1]d)", slices.Index(runs, result.Run)+1))
			if w := result.Warmup; w != nil {
				facts = appendNew(facts, fmt.Sprintf("%s after a warm-up of %.0f s", map[bool]string{true: "settled", false: "not settled"}[w.Settled], w.Seconds))
			}
			for _, note := range append(slices.Clone(result.Notes), result.Disturbed, result.Error) {
				if note != "" {
					events = append(events, fmt.Sprintf("round %d: %s", result.Round, strings.Join(strings.Fields(note), " ")))
				}
			}
		}
		facts = append(facts, fmt.Sprint("rounds: ", len(row.Of(side))))
		lines = append(lines, "- "+title(side)+": "+strings.Join(append(facts, events...), "; ")+".")
	}
	for _, side := range sides[1:] {
		if why := row.NoRatio(sides[0], side); why != "" {
			lines = append(lines, "- No ratio to "+title(side)+": "+why+".")
		}
	}
	return strings.Join(lines, "\n")
}
