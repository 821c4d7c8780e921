package binomial

import (
	"math"
	"testing"
)

func TestResultsMatchKnownValues(t *testing.T) {
	low, high := Interval(5, 10)
	_, unknown := Interval(0, 0)
	for _, c := range []struct {
		name      string
		got, want float64
	}{
		// Fisher's tea tasting experiment.
		{"FisherP(0, 4, 4, 4)", FisherP(0, 4, 4, 4), 1.0 / 70},
		{"FisherP(1, 4, 3, 4)", FisherP(1, 4, 3, 4), 17.0 / 70},
		{"FisherP(4, 4, 0, 4)", FisherP(4, 4, 0, 4), 1},
		{"lower bound for 5 of 10", low, 0.2366},
		{"upper bound for 5 of 10", high, 0.7634},
		{"upper bound without trials", unknown, 1},
	} {
		if math.Abs(c.got-c.want) > 1e-4 {
			t.Errorf("%s = %.4f, want %.4f", c.name, c.got, c.want)
		}
	}
}
