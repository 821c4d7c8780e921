package reports

import (
	"html/template"
	"io"
)

// A Measurement is the data of a benchmark page: a single run, or a comparison of several systems,
// called sides. Charts are rendered when the page is written, so that it needs no scripts.
type Measurement struct {
	Title    string
	Answer   string   // the result in one sentence, with which the page opens
	Sides    []string // the compared systems, in colour order; empty for a single run
	Figures  []Figure // the headline numbers
	Commands []string // reproduce the measurement
	Words    []string // introductory paragraphs
	Sections []Section
	Facts    []Fact   // the workload and the environment
	Notes    []string // additional remarks
}

// A Section is a part of a Measurement with its own heading.
type Section struct {
	Name   string
	Words  []string
	Code   string // lines to copy, such as a configuration
	Ratios []Ratio
	Charts []Chart
	Tables []Table
}

// A Table is a table whose first column holds the row names.
type Table struct {
	Name    string
	Columns []Column
	Rows    [][]string
}

// A Column describes a numeric or text column of a Table.
type Column struct {
	Name   string
	Number bool
}

// measurementPage is the data for the measurement template.
type measurementPage struct {
	Measurement
	frame
}

// WriteMeasurement writes the measurement's page. It fails only if w does.
func WriteMeasurement(w io.Writer, m Measurement) error {
	layout, err := newFrame("measurement", m.Title)
	if err != nil {
		return err
	}
	return measurementTemplate.Execute(w, measurementPage{m, layout})
}

var measurementTemplate = parseTemplate("measurement", template.FuncMap{
	"drawn":  func(c Chart) template.HTML { return template.HTML(c.svg()) },
	"ratios": func(all []Ratio) template.HTML { return template.HTML(ratiosSVG(all)) },
})
