package why

import (
	"math"
	"slices"
	"time"
)

// Resolution is the precision of a branch's time. It keeps the names of branches short.
const Resolution = time.Millisecond

const (
	// cellsMax limits the number of equal cells into which the time between marks is divided.
	cellsMax = 300
	// marksWeight is the prior probability that a rise is at a mark.
	marksWeight = 0.7
	// riseMin is the smallest rise of the share that the search looks for.
	riseMin = 0.3
	// tailWeight is the probability that a rise may have on each side of its interval.
	tailWeight = 0.1
)

// A grid holds the times at which branches may start. Cell i is the interval from times[i] to
// times[i+1].
type grid struct {
	times []time.Duration // ascending, from 0 to the end
	prior []float64       // by cell: the probability that it contains the rise
}

// newGrid divides the time up to end into equal cells, and gives each mark a cell of its own.
func newGrid(end time.Duration, marks []time.Duration) grid {
	times := []time.Duration{0, end}
	for step, at := cellLength(end), time.Duration(0); at < end; at += step {
		times = append(times, at)
	}
	marked := map[time.Duration]bool{}
	for _, mark := range marks {
		if from := mark.Truncate(Resolution); from >= 0 && from+Resolution <= end {
			marked[from] = true
			times = append(times, from, from+Resolution)
		}
	}
	slices.Sort(times)
	g := grid{times: slices.Compact(times)}
	for i, from := range g.times[:len(g.times)-1] {
		weight := (1 - marksWeight) * float64(g.times[i+1]-from) / float64(end)
		if marked[from] {
			weight += marksWeight / float64(len(marked))
		}
		g.prior = append(g.prior, weight)
	}
	return g
}

// cellLength returns the shortest round duration that divides end into at most cellsMax cells.
func cellLength(end time.Duration) time.Duration {
	for power := Resolution; ; power *= 10 {
		for _, length := range []time.Duration{power, 2 * power, 5 * power} {
			if end <= length*cellsMax {
				return length
			}
		}
	}
}

// levels are the shares that the curve may have on each side of a step, with their prior weights.
// Most failures are either impossible or certain.
var levels = []struct{ share, weight float64 }{
	{0.005, 8}, {0.1, 1}, {0.25, 1}, {0.4, 1}, {0.6, 1}, {0.75, 1}, {0.9, 1}, {0.995, 8},
}

// A position is the estimated position of a step, as indexes of points.
type position struct {
	before, after int // the step is probably between these
	middle        int // the point that divides the probability most evenly
}

// locate estimates where the step is, assuming that there is exactly one between two points.
func (s *searchState) locate(first, last int) position {
	weights := stepWeights(s.points[first:last+1], s.grid.prior[first:last])
	p := position{before: first, after: last, middle: first}
	left, imbalance := 0.0, math.Inf(1)
	for i := first + 1; i < last; i++ {
		left += weights[i-1-first] // the probability that the step is before point i
		if left <= tailWeight {
			p.before = i
		}
		if left >= 1-tailWeight {
			p.after = min(p.after, i)
		}
		if d := math.Abs(left - 0.5); d < imbalance {
			p.middle, imbalance = i, d
		}
	}
	return p
}

// stepWeights returns, for each cell between the points, the probability that it contains the step.
func stepWeights(points []Point, prior []float64) []float64 {
	var total, left Point
	for _, p := range points {
		total.merge(p)
	}
	// The weights are logarithms until they are scaled, because long searches would underflow.
	weights, logLikelihood := make([]float64, len(prior)), 0.0
	for cell := range prior {
		if cell == 0 || points[cell].Runs > 0 {
			left.merge(points[cell])
			logLikelihood = stepLogLikelihood(left, Point{Runs: total.Runs - left.Runs, Failed: total.Failed - left.Failed})
		}
		weights[cell] = math.Log(prior[cell]) + logLikelihood
	}
	logTotal := logSum(weights)
	for cell := range weights {
		weights[cell] = math.Exp(weights[cell] - logTotal)
	}
	return weights
}

// stepLogLikelihood returns the logarithm of how well a step of any height explains the branches on
// its two sides.
func stepLogLikelihood(left, right Point) float64 {
	var terms []float64
	for _, low := range levels {
		for _, high := range levels {
			if high.share-low.share >= riseMin {
				terms = append(terms, math.Log(low.weight*high.weight)+left.logLikelihood(low.share)+right.logLikelihood(high.share))
			}
		}
	}
	return logSum(terms)
}

// logSum adds numbers that are given as logarithms, and returns the logarithm of the sum.
func logSum(terms []float64) float64 {
	largest, sum := slices.Max(terms), 0.0
	for _, term := range terms {
		sum += math.Exp(term - largest)
	}
	return largest + math.Log(sum)
}
