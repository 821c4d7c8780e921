//go:build linux

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"odradek/bench"
	"odradek/bench/compare"
	"odradek/bench/internal/results"
	"odradek/bench/page"
	"odradek/reports"
)

// reportFile returns the name of the report with another extension.
func (o *options) reportFile(extension string) string {
	name := cmp.Or(o.values["PUBLISH"], filepath.Join(o.resultsDir, o.name+".md"))
	return strings.TrimSuffix(name, filepath.Ext(name)) + extension
}

// writeReport prints the report, and writes its results, page, chart and curves. A published report
// keeps the rows that were not measured again. It has no curves, because those need far more data.
func (s *session) writeReport() error {
	source, report := s.reportFile(".json"), &results.Report{Runs: map[string]results.Run{}}
	dir, _ := os.Stat(filepath.Dir(source))
	publishedDir, _ := os.Stat(results.PublishedDir)
	published := os.SameFile(dir, publishedDir)
	if published {
		var err error
		if report, err = results.Load(source); err != nil {
			return err
		}
	}
	report.Replace(s.report)
	fmt.Printf("\n%s\nreport: %s\n", s.report.Markdown(filepath.Base(source)), s.reportFile(".md"))
	if s.suite.lastLines != nil {
		fmt.Print(s.suite.lastLines(s.options, s.report))
	}
	if err := report.Save(source); err != nil {
		return err
	}
	if published {
		pages, err := results.Published(".")
		return errors.Join(err, pages.Write())
	}
	pages := results.Pages{}
	pages.Add(source, report)
	curves, err := s.curves()
	if curves != "" {
		pages[s.reportFile(".html")] = curves
	}
	return errors.Join(err, pages.Write())
}

// detailsFile returns the file with a workload's complete result, as `odradek bench page` reads it.
func (o *options) detailsFile(row string, result *results.Result) string {
	side := cmp.Or(map[string]string{odradek: "ours", kafka: "peer", bare: "limit"}[result.Side], result.Side)
	return filepath.Join(o.resultsDir, fmt.Sprintf("%s-%s-%d.json", row, side, result.Round))
}

func (r *run) saveDetails(details *bench.Result) {
	text, err := json.Marshal(details)
	r.must(err)
	r.must(os.WriteFile(r.detailsFile(r.row.name, r.result), text, 0o644))
}

// curves returns a page with the latency curves and the costs of all workloads, or "" if none ran.
func (s *session) curves() (string, error) {
	m := reports.Measurement{Title: s.report.Title}
	for _, row := range s.report.Rows {
		var sides []page.Side
		for _, name := range row.Sides() {
			side := page.Side{Name: name}
			for _, result := range row.Of(name) {
				if details, err := compare.ReadResult(s.detailsFile(row.Name, &result)); err == nil && result.Error == "" {
					side.Results = append(side.Results, details)
				}
			}
			if side.Results != nil {
				sides = append(sides, side)
			}
		}
		if sides != nil {
			m.Sections = append(m.Sections, page.Section(row.Name, sides))
		}
	}
	if m.Sections == nil {
		return "", nil
	}
	var html bytes.Buffer
	err := reports.WriteMeasurement(&html, m)
	return html.String(), err
}
