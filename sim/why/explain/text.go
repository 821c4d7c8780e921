package explain

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/reports"
	"odradek/sim/why"
)

// Limits on the text of an explanation.
const (
	segmentsMax    = 6
	barWidth       = 10
	slopeFaultsMax = 6
)

// Print writes the curve and the conclusions. replay is the command line of the failing run.
func (x *Explanation) Print(w io.Writer, replay string) {
	fmt.Fprintf(w, "why %s: %s\n", x.Kind, x.method())
	for _, s := range x.Curve.Segments(segmentsMax) {
		times := s.At.String()
		if s.To != s.At {
			times += " to " + s.To.String()
		}
		filled := int(math.Round(s.Share() * barWidth))
		fmt.Fprintf(w, "  %-20s %s%s %3d of %d fail\n", times, strings.Repeat("#", filled), strings.Repeat(".", barWidth-filled), s.Failed, s.Runs)
	}
	for _, c := range x.conclusions(replay) {
		fmt.Fprintln(w, c.Text)
		for _, e := range c.Events {
			fmt.Fprintf(w, "  %-11s %7.3fs  %s\n", e.Relation, float64(e.At)/1e6, e.Text)
		}
		for _, command := range c.Commands {
			fmt.Fprintf(w, "  %s: %s\n", command.Name, command.Value)
		}
	}
	for _, note := range x.notes() {
		fmt.Fprintln(w, note)
	}
}

// Page returns the explanation for the HTML report.
func (x *Explanation) Page(replay string) *reports.Why {
	page := &reports.Why{Kind: x.Kind, Method: x.method(), Conclusions: x.conclusions(replay), Notes: x.notes()}
	for _, p := range x.Curve.Points {
		low, high := p.Interval()
		page.Points = append(page.Points, reports.WhyPoint{At: pageTime(p.At), Runs: p.Runs, Failed: p.Failed, Low: low, High: high})
	}
	return page
}

func pageTime(d time.Duration) reports.Time { return reports.Time(d.Microseconds()) }

func (x *Explanation) method() string {
	return fmt.Sprintf("%d branches; each replays the run up to a moment, then has other randomness and no new faults", x.Curve.Runs)
}

// conclusions describes each moment, or why there is none.
func (x *Explanation) conclusions(replay string) []reports.WhyConclusion {
	var all []reports.WhyConclusion
	for _, m := range x.Moments {
		c := reports.WhyConclusion{From: pageTime(m.Before.At), To: pageTime(m.After.At), Commands: branchCommands(replay, m.Before, m.After)}
		c.Text = fmt.Sprintf("%s, failures rise from %s to %s", m.When(), describeShare(m.Before), describeShare(m.After))
		if len(m.During) == 0 {
			c.Text += "; no event was recorded in this interval, so the timing of messages or writes decides"
		}
		addEvents(&c, "in progress", m.Active)
		addEvents(&c, "before", m.Earlier)
		addEvents(&c, "THE MOMENT", m.During)
		addEvents(&c, "then", m.Later)
		all = append(all, c)
	}
	if all != nil {
		return all
	}
	c := reports.WhyConclusion{Text: x.NoMoment()}
	if x.Curve.Shape() == why.FromStart {
		c.Commands = branchCommands(replay, why.Point{}, x.Curve.Start())
	}
	if len(x.Slope) <= slopeFaultsMax {
		addEvents(&c, "meanwhile", x.Slope)
	}
	return []reports.WhyConclusion{c}
}

// When returns the moment's time, such as "at 12.5s" or "between 12.4s and 12.6s".
func (m Moment) When() string {
	if m.After.At-m.Before.At <= why.Resolution {
		return fmt.Sprintf("at %v", m.Before.At)
	}
	return fmt.Sprintf("between %v and %v", m.Before.At, m.After.At)
}

// NoMoment explains why the curve has no rise. It returns "" if it has one.
func (x *Explanation) NoMoment() string {
	from, to := x.Curve.Slope()
	switch x.Curve.Shape() {
	case why.FromStart:
		return fmt.Sprintf("no single moment: %s fail from the start, without any fault, so the workload and settings alone trigger the bug",
			describeShare(x.Curve.Start()))
	case why.Gradual:
		return fmt.Sprintf("no single moment: failures become more likely between %v and %v, but at no point significantly, so no one event decides",
			from, to)
	case why.Unresolved:
		return fmt.Sprintf("no single moment found: failures become more likely between %v and %v; more runs (--why-runs) may tell a step from a gradual rise",
			from, to)
	}
	return ""
}

// describeShare returns a point's counts and their confidence interval.
func describeShare(p why.Point) string {
	low, high := p.Interval()
	return fmt.Sprintf("%d of %d branches (95 %% interval: %.0f to %.0f %%)", p.Failed, p.Runs, 100*low, 100*high)
}

func addEvents(c *reports.WhyConclusion, relation string, events []Event) {
	for _, e := range events {
		c.Events = append(c.Events, reports.WhyEvent{At: pageTime(e.At), Relation: relation, Text: e.Text})
	}
}

// branchCommands returns the commands for a passing branch of one point and a failing one of another.
func branchCommands(replay string, passing, failing why.Point) (commands []reports.Figure) {
	add := func(name string, at time.Duration, number int) {
		if number > 0 {
			commands = append(commands, reports.Figure{Name: name, Value: fmt.Sprintf("%s --branch %s", replay, chaos.Branch{At: chaos.Duration(at), Number: number})})
		}
	}
	add("a branch that passes", passing.At, passing.Passing)
	add("a branch that fails", failing.At, failing.Failing)
	return commands
}

// notes returns what the conclusions do not account for.
func (x *Explanation) notes() (notes []string) {
	c := x.Curve
	if start := c.Start(); start.Failed > 0 && c.Shape() != why.FromStart {
		notes = append(notes, fmt.Sprintf("%d of %d branches fail from the start, so the bug does not always need a fault", start.Failed, start.Runs))
	}
	if c.Shape() == why.Steps && c.OutOfRuns {
		notes = append(notes, "the search used all its runs (--why-runs), so there may be other moments")
	} else if last := len(c.Rises) - 1; last >= 0 && c.Rises[last].After.Share() < why.HighShare {
		notes = append(notes, "the rest of the rise has no single moment")
	}
	if c.Others > 0 {
		notes = append(notes, fmt.Sprintf("branches with only other violations, which do not count as failures: %d", c.Others))
	}
	if c.Incomplete > 0 {
		notes = append(notes, fmt.Sprintf("branches that could not be completed, and are not counted: %d", c.Incomplete))
	}
	return notes
}
