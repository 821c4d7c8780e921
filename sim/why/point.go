package why

import (
	"math"
	"time"

	"odradek/broker/base/binomial"
)

// A Point counts the branches that start at one moment.
type Point struct {
	At     time.Duration
	Runs   int // branches with a result
	Failed int
	// Failing and Passing are the numbers of the first branch with that outcome, or 0 if there is none.
	Failing, Passing int
	started          int // including incomplete branches
}

// add counts the outcome of the next branch.
func (p *Point) add(outcome Outcome) {
	p.started++
	if outcome == Incomplete {
		return
	}
	p.Runs++
	switch {
	case outcome == Failed:
		if p.Failed++; p.Failing == 0 {
			p.Failing = p.started
		}
	case outcome == Passed && p.Passing == 0:
		p.Passing = p.started
	}
}

// merge adds the counts of another point.
func (p *Point) merge(other Point) {
	p.Runs += other.Runs
	p.Failed += other.Failed
}

// Share returns the fraction of branches that failed, or 0 if there are none.
func (p Point) Share() float64 { return float64(p.Failed) / float64(max(p.Runs, 1)) }

// Interval returns the 95 % confidence interval of the share (Wilson's score interval).
func (p Point) Interval() (low, high float64) { return binomial.Interval(p.Failed, p.Runs) }

// logLikelihood returns the logarithm of the probability of the point's outcomes at a given share.
func (p Point) logLikelihood(share float64) float64 {
	return float64(p.Failed)*math.Log(share) + float64(p.Runs-p.Failed)*math.Log(1-share)
}
