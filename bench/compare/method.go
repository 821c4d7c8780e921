package compare

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/bench"
)

// Differences names what makes the group's runs incomparable. The bare process has its own workload.
func (g Group) Differences() []string {
	runs := slices.Concat(g.Results[0], g.Results[1])
	if len(runs) == 0 || g.Sides[1] == limitSide {
		return nil
	}
	return Differences(runs...)
}

// Differences names each field of the workload, or of the client's machine, in which a run differs from the
// first.
func Differences(runs ...*bench.Result) []string {
	first, found := conditions(runs[0]), map[string]string{}
	for _, run := range runs[1:] {
		other := conditions(run)
		for _, field := range slices.AppendSeq(slices.Collect(maps.Keys(first)), maps.Keys(other)) {
			if a, b := string(first[field]), string(other[field]); a != b {
				found[field] = fmt.Sprintf("%s (%s and %s)", field, cmp.Or(a, "unset"), cmp.Or(b, "unset"))
			}
		}
	}
	return slices.Sorted(maps.Values(found))
}

// conditions returns the JSON fields of what a run has measured. A side may need a longer warm-up.
func conditions(r *bench.Result) (fields map[string]json.RawMessage) {
	w := r.Workload
	w.Name, w.Notes, w.WarmupSeconds, w.LeadInSeconds = "", nil, 0, 0
	text, _ := json.Marshal(struct { // it was decoded from JSON
		bench.Workload
		Cores int    `json:"client_cores"`
		CPU   string `json:"client_cpu"`
	}{w, r.Machine.Cores, r.Machine.CPU})
	_ = json.Unmarshal(text, &fields)
	return fields
}

// alternates reports whether the group has several rounds, in each of which both sides ran.
func (g Group) alternates() bool {
	runs := slices.Concat(g.Results[0], g.Results[1])
	slices.SortStableFunc(runs, func(a, b *bench.Result) int { return a.Began.Compare(b.Began) })
	lead := 0 // of the first side, in runs
	for _, run := range runs {
		if lead--; slices.Contains(g.Results[0], run) {
			lead += 2
		}
		if lead < -1 || lead > 1 {
			return false
		}
	}
	return len(runs) > 2
}

// How returns paragraphs that explain the figures. They state only what the results record.
func (p Page) How() []string {
	if p.Sides[1] == bareProcess {
		return []string{"The bare process is no broker. It only moves the same bytes, in batches of the same size, from a connection to a file and back."}
	}
	how := []string{fmt.Sprintf("Each row has the medians of its rounds. Ratios are %s to %s: for rates, higher is better; for times, memory and CPU, lower is better. "+
		"Spread is half the distance between the smallest and the largest round, relative to the median, for the side where it is larger; – stands for a single round.", p.Sides[0], p.Sides[1])}
	var sequential []string
	measured, faults := false, false
	for _, g := range p.Groups {
		if len(g.Results[0]) == 0 {
			continue
		}
		measured, faults = true, faults || len(g.Results[0][0].Phases) > 0
		if differences := g.Differences(); len(differences) > 0 {
			how = append(how, fmt.Sprintf("%s has no ratios, because its runs differ in %s.", g.Name, strings.Join(differences, ", ")))
		} else if !g.alternates() {
			sequential = append(sequential, g.Name)
		}
	}
	if len(sequential) > 0 {
		how = append(how, "The sides did not take several turns in "+strings.Join(sequential, ", ")+", so a change of the machines or the network may have affected the ratios.")
	}
	if measured {
		how = append(how, `The column limit says what bounded a rate: "client" (also if only the client's own threads were busy), "broker", "others" (other processes on the client's machine), `+
			`"waiting" (for disks, replicas or responses) or "rate" (a fixed rate was requested and kept).`)
	}
	if faults {
		how = append(how, "Rows under faults show what clients waited for before the first fault, during the faults, and after the last fault was undone. A wait counts for the phase in which most of "+
			"it passed: a record that was sent just before a fault and delayed by it counts as during.")
	}
	return how
}
