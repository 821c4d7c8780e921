package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"odradek/reports"
)

func (o *options) reportFile(extension string) string {
	return strings.TrimSuffix(o.publish, ".md") + extension
}

// writeReport prints a summary and writes it as Markdown, and as an HTML page that also has the
// details.
func (o *options) writeReport(summary reports.Measurement, details []reports.Section) error {
	text := markdown(summary, filepath.Base(o.reportFile(".html")))
	fmt.Printf("\n%s\nreport: %s\n", text, o.reportFile(".md"))
	summary.Sections = append(summary.Sections, details...)
	var page bytes.Buffer
	if err := reports.WriteMeasurement(&page, summary); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(o.reportFile(".md"), []byte(text), 0o644), os.WriteFile(o.reportFile(".html"), page.Bytes(), 0o644))
}

func markdown(m reports.Measurement, curvesFile string) string {
	blocks := append([]string{"# " + m.Title}, m.Words...)
	blocks = append(blocks, "    "+strings.Join(m.Commands, "\n    "))
	if curvesFile != "" {
		blocks = append(blocks, fmt.Sprintf("[%s](%[1]s) has the curves; download it and open it in a browser.", curvesFile))
	}
	for _, section := range m.Sections {
		blocks = append(append(blocks, "## "+section.Name), section.Words...)
		for _, t := range section.Tables {
			head, rule, body := "|", "\n|", ""
			for _, column := range t.Columns {
				head += " " + column.Name + " |"
				rule += map[bool]string{false: "---|", true: "---:|"}[column.Number]
			}
			for _, row := range t.Rows {
				body += "\n| " + strings.Join(row, " | ") + " |"
			}
			blocks = append(blocks, head+rule+body)
		}
	}
	return strings.Join(blocks, "\n\n") + "\n"
}

// newTable returns a table whose first columns and last column are text, and the others numbers.
func newTable(textColumns int, names ...string) (t reports.Table) {
	for i, name := range names {
		t.Columns = append(t.Columns, reports.Column{Name: name, Number: i >= textColumns && i < len(names)-1})
	}
	return t
}

// number formats a figure with at least two significant digits, down to 0.01.
func number(v float64) string {
	switch {
	case v >= 100 || v == 0:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	case v >= 0.1:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.3f", v)
}

func (o origin) String() string {
	return fmt.Sprintf("%s, measured on %s; %s.", o.Version, o.Date, o.Machine)
}
