package page

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/reports"
)

// addLosses adds the permitted losses to a page that has its figures and operations.
func addLosses(run *reports.Run, r *result.Result) {
	// A request of an app has no ID, and is identified by its time.
	type send struct {
		process, partition string
		id                 int64
		at                 reports.Time
	}
	lost := map[send]bool{}
	for _, loss := range r.Losses() {
		from, to := loss.Span()
		shown := reports.Loss{
			Where: loss.Records[0].Partition.String(), From: at(from), To: at(to), Records: len(loss.Records), Words: loss.Summary(), Cause: loss.Cause(),
		}
		for _, record := range loss.Records {
			lost[send{record.Process, shown.Where, record.ID, at(time.Duration(record.Sent))}] = true
			shown.Values = append(shown.Values, fmt.Sprintf("offset %d: %.60s of %s", record.Offset, record.Value, record.Process))
		}
		run.Losses = append(run.Losses, shown)
	}
	for i, o := range run.Operations {
		if o.Kind == string(history.Send) && lost[send{o.Process, o.Where, o.ID, o.From}] || o.Kind == "produce" && lost[send{o.Process, o.Where, 0, o.From}] {
			run.Operations[i].Outcome = reports.OutcomeLost
		}
	}
	run.Figures = append(lostFigures(r), run.Figures...)
}

// lostFigures returns the figure of the permitted losses, if there are any.
func lostFigures(r *result.Result) []reports.Figure {
	lost := len(r.Lost())
	if lost == 0 {
		return nil
	}
	return []reports.Figure{{Name: "acknowledged records lost", Value: humanize.Comma(int64(lost))}}
}
