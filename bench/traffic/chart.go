package main

import (
	"fmt"
	"slices"
)

// The dimensions of the chart, in pixels.
const chartLeft, chartTop, panelWidth, barWidthMax, barHeight, rowHeight = 110, 38, 330, 210, 12, 34

// chart draws the median CPU use and latency of odradek and Kafka at fixed rates, as an SVG file. It has its
// own background, so that it is legible on a dark page.
func (all results) chart() (svg []byte) {
	text := func(x, y int, attributes, words string) {
		svg = fmt.Appendf(svg, "<text x=\"%d\" y=\"%d\" %s>%s</text>\n", x, y, attributes, words)
	}
	bar := func(x, y, width, side int, label string) {
		svg = fmt.Appendf(svg, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`, x, y, width, barHeight-1, []string{"#2f5d8a", "#e0a040"}[side])
		text(x+width+5, y+barHeight-2, `font-size="11"`, label)
	}
	rows := all.measured(fixedRows)
	sides, bottom := []string{odradek, kafka}, chartTop+rowHeight*len(rows)
	svg = fmt.Appendf(svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" fill="#1d1f21">`+
		`<title>CPU use and latency at fixed rates; shorter bars are better</title><rect width="100%%" height="100%%" fill="#fff"/>`, chartLeft+2*panelWidth, bottom+26)
	hasCaveats := false
	panel := func(x int, title string, value func(trial) float64) {
		text(x, chartTop-14, `font-weight="bold"`, title)
		largest := 0.0
		each := func(visit func(y, side int, trials []trial)) {
			for i, row := range rows {
				for k, side := range sides {
					if trials := all.published(row, side); trials != nil {
						visit(chartTop+i*rowHeight+k*barHeight, k, trials)
					}
				}
			}
		}
		each(func(_, _ int, trials []trial) { largest = max(largest, sampleOf(trials, value).Median()) })
		each(func(y, side int, trials []trial) {
			label := spread(trials, value)
			if slices.ContainsFunc(trials, func(t trial) bool { return t.caveats() != nil }) {
				label, hasCaveats = label+" *", true
			}
			bar(x, y, max(int(barWidthMax*sampleOf(trials, value).Median()/largest), 1), side, label)
		})
	}
	panel(chartLeft, "CPU of three brokers, cores", trial.cores)
	panel(chartLeft+panelWidth, "p99 latency, ms", p99Column.value)
	for i, row := range rows {
		text(chartLeft-10, chartTop+i*rowHeight+barHeight+4, `text-anchor="end"`, row)
	}
	for k, side := range sides {
		bar(chartLeft+90*k, bottom+4, barHeight, k, sideTitles[side])
	}
	if hasCaveats {
		text(chartLeft+panelWidth, bottom+14, `font-size="11"`, "* See the remark in the report.")
	}
	return append(svg, "</svg>\n"...)
}
