// Package binomial has the statistics of repeated trials with two outcomes.
package binomial

import "math"

// Interval returns the 95 % Wilson score interval of the share of hits. Without trials, that is 0
// to 1.
func Interval(hits, trials int) (low, high float64) {
	if trials == 0 {
		return 0, 1
	}
	const z = 1.959964
	n := float64(trials)
	p := float64(hits) / n
	center, radius := p+z*z/(2*n), z*math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return max(0, (center-radius)/(1+z*z/n)), min(1, (center+radius)/(1+z*z/n))
}

// FisherP returns the probability that the second of two samples has at least so many of the hits,
// if a hit is equally likely in both (Fisher's exact test, one-sided).
func FisherP(hits1, trials1, hits2, trials2 int) float64 {
	hits, sum := hits1+hits2, 0.0
	for k := hits2; k <= min(hits, trials2); k++ {
		sum += math.Exp(logChoose(trials2, k) + logChoose(trials1, hits-k) - logChoose(trials1+trials2, hits))
	}
	return sum
}

func logChoose(n, k int) float64 { return logFactorial(n) - logFactorial(k) - logFactorial(n-k) }

func logFactorial(n int) float64 {
	value, _ := math.Lgamma(float64(n + 1))
	return value
}
