package why

import (
	"math"
	"slices"
	"time"
)

// A Curve is the result of a search.
type Curve struct {
	Points []Point // in time order
	Rises  []Rise  // in time order
	End    time.Duration
	// Runs counts all branches. Others and Incomplete count those with the outcomes FailedOther and
	// Incomplete.
	Runs, Others, Incomplete int
	OutOfRuns                bool // the search stopped because it had used all its runs
	rejected                 bool // the best candidate for a rise was examined in full, and is none
}

// A Rise is a short interval over which the share of failing branches rises significantly.
type Rise struct{ Before, After Point }

// A Shape classifies a curve.
type Shape int

// The shapes of a curve.
const (
	Steps      Shape = iota // it has at least one rise
	FromStart               // the share is high from the start
	Gradual                 // even the steepest part is no significant rise
	Unresolved              // the runs did not suffice to tell a step from a slope
)

func (c *Curve) count(outcome Outcome) {
	c.Runs++
	switch outcome {
	case FailedOther:
		c.Others++
	case Incomplete:
		c.Incomplete++
	}
}

// Start returns the point at time 0.
func (c *Curve) Start() Point {
	if len(c.Points) == 0 || c.Points[0].At != 0 {
		return Point{}
	}
	return c.Points[0]
}

// Shape classifies the curve.
func (c *Curve) Shape() Shape {
	switch {
	case len(c.Rises) > 0:
		return Steps
	case c.Start().Share() >= HighShare:
		return FromStart
	case !c.rejected || len(c.Points) == 0:
		return Unresolved
	}
	return Gradual
}

// Slope returns the interval in which the share grows: from the last point before any branch failed,
// to the first one from which all did.
func (c *Curve) Slope() (from, to time.Duration) {
	for _, p := range c.Points {
		if p.Failed > 0 {
			break
		}
		from = p.At
	}
	to = c.End
	for _, p := range slices.Backward(c.Points) {
		if p.Failed < p.Runs {
			break
		}
		to = p.At
	}
	return from, to
}

// A Segment combines the branches of consecutive points. At is the time of the first.
type Segment struct {
	Point
	To time.Duration // the time of the last point
}

// Segments summarizes the curve. It merges neighbours with the same share, and then the most similar
// ones until at most limit segments are left. It never merges across a rise.
func (c *Curve) Segments(limit int) []Segment {
	var all []Segment
	for _, p := range c.Points {
		all = append(all, Segment{Point{At: p.At, Runs: p.Runs, Failed: p.Failed}, p.At})
	}
	for {
		best, least := 0, math.Inf(1)
		for i := 1; i < len(all); i++ {
			a, b := all[i-1], all[i]
			inRise := func(r Rise) bool { return r.Before.At <= a.To && b.At <= r.After.At }
			// Ward's criterion: the variance that the merge would hide.
			d := a.Share() - b.Share()
			if cost := d * d * float64(a.Runs*b.Runs) / float64(a.Runs+b.Runs); cost < least && !slices.ContainsFunc(c.Rises, inRise) {
				best, least = i, cost
			}
		}
		if best == 0 || least > 0 && len(all) <= limit {
			return all
		}
		all[best-1].merge(all[best].Point)
		all[best-1].To = all[best].To
		all = slices.Delete(all, best, best+1)
	}
}
