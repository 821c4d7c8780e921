package oracle

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// CompleteHistory prepends a header to the clients' events, and returns the text and its table. It also
// writes the text to output, unless that is nil.
func CompleteHistory(header history.Header, events []byte, output io.Writer) ([]byte, *history.Table, error) {
	text, err := history.AppendHeader(nil, header)
	if err != nil {
		return nil, nil, err
	}
	text = append(text, events...)
	if output != nil {
		if _, err := output.Write(text); err != nil {
			return nil, nil, fmt.Errorf("write the history: %w", err)
		}
	}
	table, err := history.Collect(bytes.NewReader(text))
	return text, table, err
}

// Inconclusive returns the reasons why a history without violations proves nothing.
func Inconclusive(plan *chaos.Plan, table *history.Table, acknowledged int) (found []string) {
	asks := func(p chaos.Producer) bool { return p.Acks != "0" }
	if acknowledged == 0 && slices.ContainsFunc(plan.Producers, asks) {
		found = append(found, "nothing was acknowledged")
	}
	if !read(&Run{History: table}) && len(plan.Producers) > 0 {
		found = append(found, "nothing was read")
	}
	return found
}

// Conclude returns the verdict of a complete run, and the outcome of every check. report is that of the
// history checks, and failed lists the kinds of all violations, including those in the report.
func (l *Ledger) Conclude(run Run, report *verdict.Report, failed []string) (verdict.Verdict, *Report) {
	run.Exceptions = report.Exceptions
	if len(failed) > 0 {
		return verdict.Fail, l.Report(&run, failed)
	}
	return report.Verdict(), l.Report(&run, nil)
}
