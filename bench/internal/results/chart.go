package results

import (
	"fmt"
	"math"
	"slices"
)

// The row that the chart shows, and its figures. Their size is the offered rate.
const CurveRow, P50, P99, Achieved = "latency-by-rate", "p50", "p99", "achieved rate"

// The chart's plot area, in pixels.
const chartLeft, chartRight, chartTop, chartBottom = 60.0, 730.0, 60.0, 330.0

// sustainedShare is the share of the offered rate that a round must achieve.
const sustainedShare = 0.98

// medianAt returns the median of a figure at an offered rate. A round that never tried the rate,
// because it missed a lower one, counts with the worst value. Otherwise only the fast rounds would
// count at high rates.
func (row *Row) medianAt(side, name string, rate float64) float64 {
	values, worst := row.Summary(side, name, rate).Sample, math.Inf(1)
	if name == Achieved {
		worst = 0
	}
	for _, result := range row.Of(side) {
		tried := slices.ContainsFunc(result.Figures, func(f Figure) bool { return f.Size == rate })
		missedLower := slices.ContainsFunc(result.Figures, func(f Figure) bool {
			return f.Name == Achieved && f.Size < rate && f.Value < sustainedShare*f.Size
		})
		if !tried && missedLower {
			values = append(values, worst)
		}
	}
	return values.Median()
}

// Chart draws the latency against the offered rate as an SVG file, or returns nil if the report
// lacks that row. Each side's curves have the rates that most of its rounds tried, up to the first one
// that it missed. The file has its own background, so that it is legible on a dark page.
func (r *Report) Chart() (svg []byte) {
	row := r.Row(CurveRow)
	rates := map[string][]float64{}
	rateMax, low, high := 0.0, math.Inf(1), 0.0
	missed := func(side string, rate float64) bool { return row.medianAt(side, Achieved, rate) < sustainedShare*rate }
	for _, side := range row.Sides() {
		for _, f := range row.Figures() {
			if f.Name == P99 && 2*len(row.Summary(side, P99, f.Size).Sample) > len(row.Of(side)) {
				rates[side] = append(rates[side], f.Size)
				rateMax, low, high = max(rateMax, f.Size), min(low, row.medianAt(side, P50, f.Size)), max(high, row.medianAt(side, P99, f.Size))
				if missed(side, f.Size) {
					break
				}
			}
		}
	}
	if rateMax == 0 {
		return nil
	}
	low = math.Floor(math.Log10(max(low, 0.01)))
	high = max(math.Ceil(math.Log10(high)), low+1)
	x := func(rate float64) float64 { return chartLeft + (chartRight-chartLeft)*rate/rateMax }
	y := func(ms float64) float64 {
		return chartBottom - (chartBottom-chartTop)*(max(math.Log10(ms), low)-low)/(high-low)
	}
	add := func(format string, values ...any) { svg = fmt.Appendf(svg, format+"\n", values...) }
	text := func(x, y float64, attributes, words string) {
		add(`<text x="%.0f" y="%.0f" %s>%s</text>`, x, y, attributes, words)
	}
	add(`<svg xmlns="http://www.w3.org/2000/svg" width="760" height="400" viewBox="0 0 760 400" font-family="sans-serif" font-size="13" fill="#1d1f21">`)
	add(`<rect width="100%%" height="100%%" fill="#fff"/>`)
	text(10, 20, `font-weight="bold"`, "Latency from producer to consumer in ms, for keyed 1 KB records with three replicas")
	text(chartRight, 44, `text-anchor="end"`, "solid: p99, dashed: p50, hollow: rate missed")
	text(chartRight, chartBottom+38, `text-anchor="end"`, "offered rate, records/s")
	for power := low; power <= high; power++ {
		ms := math.Pow(10, power)
		add(`<path d="M%.0f %.0fH%.0f" stroke="#ddd"/>`, chartLeft, y(ms), chartRight)
		text(chartLeft-8, y(ms)+4, `text-anchor="end"`, Number(ms))
	}
	step := math.Pow(10, math.Floor(math.Log10(rateMax/2)))
	if rateMax > 10*step {
		step *= 2
	}
	for rate := 0.0; rate <= rateMax; rate += step {
		text(x(rate), chartBottom+18, `text-anchor="middle"`, Number(rate))
	}
	for i, side := range row.Sides() {
		colour := []string{"#2f5d8a", "#c07800", "#3d8050"}[i%3]
		text(chartLeft+90*float64(i), 44, `font-weight="bold" fill="`+colour+`"`, title(side))
		for _, curve := range [][2]string{{P50, "4"}, {P99, "none"}} {
			var points, dots string
			for _, rate := range rates[side] {
				px, py := x(rate), y(row.medianAt(side, curve[0], rate))
				points += fmt.Sprintf("%.0f,%.0f ", px, py)
				dots += fmt.Sprintf(`<circle cx="%.0f" cy="%.0f" r="3.5" fill="%s"/>`, px, py, map[bool]string{false: colour, true: "#fff"}[missed(side, rate)])
			}
			add(`<g stroke="%s" stroke-width="2"><polyline points="%s" fill="none" stroke-dasharray="%s"/>%s</g>`, colour, points, curve[1], dots)
		}
	}
	if why := row.NoRatio(Odradek, Kafka); why != "" {
		text(10, 390, "", "The curves do not rank the brokers: "+why+".")
	}
	return append(svg, "</svg>\n"...)
}
