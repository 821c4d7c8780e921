// Package results holds what the benchmark runner has measured, and applies the method of package capacity
// to it. It also generates the reports, the chart and the README's table. Only files.go does I/O.
//
// A row is one experiment, and a side is one of the programs that it compares.
package results

import (
	"maps"
	"slices"

	"odradek/bench/capacity"
)

// The usual sides. Baseline is another build of odradek, and Bare is a minimal program that does
// only the I/O of a row.
const Odradek, Kafka, Baseline, Bare = "odradek", "kafka", "baseline", "bare"

// A Report holds the results of one make target. Its JSON form has everything that its page shows.
type Report struct {
	Title  string   `json:"title"`
	Method []string `json:"method,omitempty"`
	// Growth shows each figure also relative to its value at the smallest size.
	Growth bool           `json:"growth,omitempty"`
	Runs   map[string]Run `json:"runs"`
	Rows   []*Row         `json:"rows"`
}

// A Run is one invocation of the runner.
type Run struct {
	Date    string `json:"date"`
	Machine string `json:"machine"`
	Command string `json:"command,omitempty"`
	Commit  string `json:"commit,omitempty"` // of the checkout in which the command ran
	// Settings are the variables on which the figures depend, including their defaults.
	Settings string            `json:"settings,omitempty"`
	Versions map[string]string `json:"versions"` // by side
}

// A Row holds the rounds of one experiment on all sides.
type Row struct {
	Name    string   `json:"name"`
	Method  string   `json:"method,omitempty"`
	Results []Result `json:"results"`
}

// A Result is one round of a row on one side.
type Result struct {
	Side  string `json:"side"`
	Run   string `json:"run"`   // a key of Report.Runs
	Round int    `json:"round"` // from 1
	// Cold is set if a warm-up would defeat the measurement, as for the time that a start takes.
	Cold    bool             `json:"cold,omitempty"`
	Warmup  *capacity.Warmup `json:"warmup,omitempty"`
	Figures []Figure         `json:"figures,omitempty"`
	Notes   []string         `json:"notes,omitempty"`
	// Disturbed is what disturbed the last try of the round.
	Disturbed string `json:"disturbed,omitempty"`
	// Error is why the round failed. The figures until then are valid.
	Error string `json:"error,omitempty"`
}

// A Figure is one measured value.
type Figure struct {
	Name string `json:"name"`
	Unit string `json:"unit,omitempty"`
	// Size is the value of the quantity that a row varies, such as the rate or the number of ACLs.
	Size  float64 `json:"size,omitempty"`
	Value float64 `json:"value"`
	// Never replaces the value of a wait that did not end.
	Never bool `json:"never,omitempty"`
	// Limit is the bottleneck of a rate, as in bench.Part.
	Limit string `json:"limit,omitempty"`
}

// Row returns the row of a name, which is empty and not part of the report if there is none.
func (r *Report) Row(name string) *Row {
	if i := slices.IndexFunc(r.Rows, func(row *Row) bool { return row.Name == name }); i >= 0 {
		return r.Rows[i]
	}
	return &Row{Name: name}
}

// Add adds a result to a row.
func (r *Report) Add(name, method string, result Result) {
	row := r.Row(name)
	if !slices.Contains(r.Rows, row) {
		r.Rows = append(r.Rows, row)
	}
	row.Method, row.Results = method, append(row.Results, result)
}

// Replace updates the report with newer results. It keeps the rows and sides that those lack.
func (r *Report) Replace(newer *Report) {
	r.Title, r.Method, r.Growth = newer.Title, newer.Method, newer.Growth
	maps.Copy(r.Runs, newer.Runs)
	for _, row := range newer.Rows {
		old := r.Row(row.Name)
		old.Results = slices.DeleteFunc(old.Results, func(result Result) bool { return row.Of(result.Side) != nil })
		for _, result := range row.Results {
			r.Add(row.Name, row.Method, result)
		}
	}
	used := r.usedRuns()
	maps.DeleteFunc(r.Runs, func(id string, _ Run) bool { return !slices.Contains(used, id) })
}

// usedRuns returns the runs that have results, in the order of the rows.
func (r *Report) usedRuns() (ids []string) {
	for _, row := range r.Rows {
		for _, result := range row.Results {
			ids = appendNew(ids, result.Run)
		}
	}
	return ids
}

// Of returns the results of a side, in the order of their rounds.
func (row *Row) Of(side string) (results []Result) {
	for _, result := range row.Results {
		if result.Side == side {
			results = append(results, result)
		}
	}
	slices.SortStableFunc(results, func(a, b Result) int { return a.Round - b.Round })
	return results
}

// Sides returns the sides that have results. Ratios are those of the first to each of the others.
func (row *Row) Sides() (sides []string) {
	for _, result := range row.Results {
		sides = appendNew(sides, result.Side)
	}
	if i := slices.Index(sides, Odradek); i > 0 {
		sides = slices.Insert(slices.Delete(sides, i, i+1), 0, Odradek)
	}
	return sides
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
