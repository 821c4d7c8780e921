package reports

import (
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"strings"
	"time"
)

// page is the data for the simulation template.
type page struct {
	Run
	frame
	Data template.JS
}

// Write writes the run's page. Data that would make the page too large is omitted, with a note.
// Write fails only if w does.
func Write(w io.Writer, run Run) error {
	run = run.truncated()
	layout, err := newFrame("simulation", run.Title+": "+run.Verdict)
	if err != nil {
		return err
	}
	// json.Marshal escapes <, > and &, so no string in the run can close the enclosing script
	// element.
	data, err := json.Marshal(run)
	if err != nil {
		return fmt.Errorf("encoding the run as JSON: %w", err)
	}
	return pageTemplate.Execute(w, page{Run: run, frame: layout, Data: template.JS(data)})
}

var pageTemplate = parseTemplate("simulation", template.FuncMap{
	"seconds": seconds,
	"took":    milliseconds,
	"sign":    func(verdict string) string { return map[string]string{Pass: "✓", Fail: "✕"}[verdict] },
	"byKind":  byKind,
	"join":    func(names []string) string { return strings.Join(names, ", ") },
	"never":   func(at Time) bool { return at == Never },
	"list":    func(ids []int) string { return strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ", "), "[]") },
})

// numbered is a violation with its index in Run.Violations.
type numbered struct {
	Violation
	Index int
}

// byKind groups violations by kind, in order of first occurrence.
func byKind(all []Violation) [][]numbered {
	var groups [][]numbered
	place := map[string]int{}
	for i, v := range all {
		k, known := place[v.Kind]
		if !known {
			k = len(groups)
			place[v.Kind] = k
			groups = append(groups, nil)
		}
		groups[k] = append(groups[k], numbered{v, i})
	}
	return groups
}

// seconds formats a time like the page's scripts do: "12.345 s".
func seconds(at Time) string {
	return fmt.Sprintf("%.3f s", (time.Duration(at) * time.Microsecond).Seconds())
}

// milliseconds formats a latency, such as "5.567 ms".
func milliseconds(latency Time) string { return fmt.Sprintf("%.3f ms", float64(latency)/1000) }
