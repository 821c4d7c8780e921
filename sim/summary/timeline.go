package summary

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim"
)

// columns is the width of the timeline. Each column is a second of a run of the default length.
const columns = 60

// A mark shows a node's state in one column. Of several, the one with the highest value comes first.
type mark int

const (
	healthy mark = iota
	otherFault
	networkFault
	diskFault
	paused
	down
)

const symbols = ".ondpX" // by mark

var markNames = [...]string{"healthy", "other fault", "network fault", "disk fault", "paused", "down"}

// timeline maps the time of a run to columns.
type timeline struct{ length time.Duration }

func (t timeline) column(at time.Duration) int { return min(int(at*columns/t.length), columns-1) }

// A lane holds the marks of one node, or of the object store. A column has one for each fault, in
// descending order.
type lane [columns][]mark

func (t timeline) paint(l *lane, m mark, from, to time.Duration) {
	for c := t.column(from); c <= t.column(max(from, to-1)); c++ {
		if m != down || !slices.Contains(l[c], down) {
			l[c] = append(l[c], m)
			slices.SortFunc(l[c], func(a, b mark) int { return int(b - a) })
		}
	}
}

// rows draws the lane. The first row has every column, and the others only the further marks.
func (l *lane) rows() []string {
	rows := []string{strings.Repeat(symbols[healthy:healthy+1], columns)}
	for c, marks := range l {
		for i, m := range marks {
			if i == len(rows) {
				rows = append(rows, strings.Repeat(" ", columns))
			}
			rows[i] = rows[i][:c] + symbols[m:m+1] + rows[i][c+1:]
		}
	}
	return rows
}

func writeTimeline(w io.Writer, r *result.Result, seen *sim.Recording) {
	phases := r.Plan.Phases
	t := timeline{max(r.Virtual, phases.End().D())}
	starts := []time.Duration{0, phases.Calm.D(), phases.FaultsEnd().D(), phases.HealEnd().D()}
	names := []string{"calm", "faults", "heal", "read"}
	if r.Plan.Core > 0 {
		starts, names = slices.Insert(starts, 2, r.Plan.CoreStart().D()), slices.Insert(names, 2, "core")
	}
	Row(w, "Phase", t.ruler(starts, func(i int) string { return names[i] }))
	Row(w, "Time", t.ruler(starts, func(i int) string { return fmt.Sprintf("%.0fs", starts[i].Seconds()) }))

	drawn, overlaps := "", 0
	writeLane := func(label string, l lane) {
		for i, row := range l.rows() {
			Row(w, label, row)
			label, drawn, overlaps = "", drawn+row, overlaps+i
		}
	}
	for node := 1; node <= r.Plan.Cluster.Nodes; node++ {
		l := t.faults(seen, func(o chaos.Outcome) bool { return slices.Contains(o.Nodes, node) && !o.Fault.Kind.OnStore() })
		t.paintDowntime(&l, seen, result.NodeName(node))
		writeLane(fmt.Sprint("node ", node), l)
	}
	if r.Plan.Cluster.ObjectStore {
		writeLane("store", t.faults(seen, func(o chaos.Outcome) bool { return o.Fault.Kind.OnStore() }))
	}
	if seen.Table != nil {
		var writes, reads [columns]int
		for _, at := range acknowledgements(seen.Table) {
			writes[t.column(at)]++
		}
		for _, step := range seen.Table.Reads {
			reads[t.column(time.Duration(step.Done))] += len(step.Values)
		}
		Row(w, "writes", bars(writes[:]))
		Row(w, "reads", bars(reads[:]))
	}
	var legend []string
	for m := range mark(len(symbols)) {
		if strings.Contains(drawn, symbols[m:m+1]) {
			legend = append(legend, fmt.Sprintf("%c = %s", symbols[m], markNames[m]))
		}
	}
	Item(w, "", strings.Join(legend, ", "))
	if overlaps > 0 {
		Row(w, "", "Faults that overlap are stacked below their node.")
	}
	Row(w, "", "Faults end where heal starts, and producers stop where read does.")
}

// ruler returns a line that has each label at the column of its time. A label that would overlap an
// earlier one follows it.
func (t timeline) ruler(times []time.Duration, label func(i int) string) (line string) {
	for i, at := range times {
		line = fmt.Sprintf("%-*s%s ", t.column(at), line, label(i))
	}
	return strings.TrimRight(line, " ")
}

// faults returns a lane with the selected faults, each from its start until it was undone. It omits
// those that stop a process, because many wait for a moment that may never come.
func (t timeline) faults(seen *sim.Recording, selected func(chaos.Outcome) bool) (l lane) {
	for i, o := range seen.Steps {
		if o.Undo || o.Fault.Kind.TakesProcess() || !selected(o) {
			continue
		}
		end := o.At.D()
		if o.Fault.Lasts() {
			end = t.length
			if j := slices.IndexFunc(seen.Steps[i:], func(later chaos.Outcome) bool { return later.Undo && later.Index == o.Index }); j >= 0 {
				end = seen.Steps[i+j].At.D()
			}
		}
		t.paint(&l, markOf(o.Fault.Kind), o.At.D(), end)
	}
	return l
}

func markOf(k chaos.Kind) mark {
	switch {
	case k == chaos.Pause:
		return paused
	case k.OnDisk():
		return diskFault
	case k.OnLinks():
		return networkFault
	}
	return otherFault
}

// paintDowntime marks the times at which a node had no process.
func (t timeline) paintDowntime(l *lane, seen *sim.Recording, node string) {
	since, stopped := time.Duration(0), true
	for _, life := range seen.Lives {
		if life.Node != node {
			continue
		}
		if life.From > 0 {
			t.paint(l, down, since, life.From)
		}
		since, stopped = life.To, life.Ended
	}
	if stopped && since < t.length {
		t.paint(l, down, since, t.length)
	}
}

// bars draws counts as a bar chart of one line, in which only zero is blank.
func bars(counts []int) string {
	levels, highest := []rune(" ▁▂▃▄▅▆▇█"), max(slices.Max(counts), 1)
	var text strings.Builder
	for _, n := range counts {
		text.WriteRune(levels[(n*(len(levels)-1)+highest-1)/highest])
	}
	return text.String()
}
