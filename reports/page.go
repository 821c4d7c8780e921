package reports

import (
	"bytes"
	"encoding/json"
	"errors"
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
	Lost string // such as "lost 40 records"; empty without Losses
}

// Write writes the run's page. Data that would make the page too large is omitted, with a note.
// Write fails only if w does.
func Write(w io.Writer, run Run) error {
	title, lost := run.Title+": "+run.Verdict, describeLosses(run.Losses)
	if lost != "" {
		title += ", " + lost
	}
	run = run.truncated()
	layout, err := newFrame("simulation", title)
	if err != nil {
		return err
	}
	// json.Marshal escapes <, > and &, so no string in the run can close the enclosing script
	// element.
	data, err := json.Marshal(run)
	if err != nil {
		return fmt.Errorf("encoding the run as JSON: %w", err)
	}
	return pageTemplate.Execute(w, page{Run: run, frame: layout, Data: template.JS(data), Lost: lost})
}

// PlanFile returns the plan that a run's page contains.
func PlanFile(page []byte) ([]byte, error) {
	_, rest, _ := bytes.Cut(page, []byte(`<script type="application/json" id="run">`))
	data, _, _ := bytes.Cut(rest, []byte("</script>"))
	var run struct {
		Replay Replay `json:"replay"`
	}
	if json.Unmarshal(data, &run) != nil || run.Replay.PlanFile == nil {
		return nil, errors.New("the page contains no plan: only the complete report of a single run does, since release 0.9.0")
	}
	return run.Replay.PlanFile, nil
}

func describeLosses(losses []Loss) string {
	records := 0
	for _, loss := range losses {
		records += loss.Records
	}
	switch records {
	case 0:
		return ""
	case 1:
		return "lost 1 record"
	}
	return fmt.Sprintf("lost %d records", records)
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
