package result

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// A Loss is a series of acknowledged records that one partition has lost, without a violation: their
// acks or the cluster's settings do not cover the faults.
type Loss struct {
	Records []verdict.LostRecord // in the order of their acknowledgements; not empty
	// Causes holds the faults between the last of the records and the partition's next write that was
	// kept. If there are none, it holds those since the first record.
	Causes []chaos.Outcome
}

// seriesGap is the time between two acknowledgements from which their records belong to the same series
// only if their offsets are consecutive.
const seriesGap = int64(time.Second)

// Lost returns the records of all permitted losses, of the built-in clients and of an app.
func (r *Result) Lost() []verdict.LostRecord {
	lost := slices.Clone(r.Report.Lost)
	for _, f := range r.Findings {
		lost = append(lost, f.Lost...)
	}
	return lost
}

// Losses divides the lost records by partition and cause, in the order of time.
func (r *Result) Losses() (losses []Loss) {
	lost := r.Lost()
	slices.SortStableFunc(lost, func(a, b verdict.LostRecord) int {
		return cmp.Or(strings.Compare(a.Partition.String(), b.Partition.String()), cmp.Compare(a.Acked, b.Acked), cmp.Compare(a.Offset, b.Offset))
	})
	for len(lost) > 0 {
		n := 1
		for n < len(lost) && continuesSeries(lost[n-1], lost[n]) {
			n++
		}
		loss, last := Loss{Records: lost[:n:n]}, lost[n-1]
		if loss.Causes = r.faultsBetween(last.Acked, last.Resumed); len(loss.Causes) == 0 {
			loss.Causes = r.faultsBetween(lost[0].Sent, last.Resumed)
		}
		if i := len(losses) - 1; i >= 0 && losses[i].Records[0].Partition == last.Partition && losses[i].Cause() == loss.Cause() {
			losses[i].Records = append(losses[i].Records, loss.Records...)
		} else {
			losses = append(losses, loss)
		}
		lost = lost[n:]
	}
	slices.SortStableFunc(losses, func(a, b Loss) int { return cmp.Compare(a.Records[0].Acked, b.Records[0].Acked) })
	return losses
}

func continuesSeries(before, next verdict.LostRecord) bool {
	return next.Partition == before.Partition && (next.Offset == before.Offset+1 || next.Acked-before.Acked < seriesGap)
}

// faultsBetween returns the faults that affected a node at some time in an interval.
func (r *Result) faultsBetween(from, to int64) []chaos.Outcome {
	return slices.DeleteFunc(slices.Clone(r.Faults), func(o chaos.Outcome) bool {
		return len(o.Nodes) == 0 || int64(o.At) > to || !o.Fault.Stays && int64(o.At+o.Fault.For) < from
	})
}

// Span returns the times of the first and the last acknowledgement.
func (l Loss) Span() (from, to time.Duration) {
	return time.Duration(l.Records[0].Acked), time.Duration(l.Records[len(l.Records)-1].Acked)
}

// Summary describes the records in a sentence.
func (l Loss) Summary() string {
	acks := map[string]bool{}
	var offsets []int64
	for _, record := range l.Records {
		acks[map[history.Acks]string{history.AcksAll: "acks=all", history.AcksOne: "acks=1", history.AcksNone: "acks=0"}[record.Acks]] = true
		if record.Offset >= 0 {
			offsets = append(offsets, record.Offset)
		}
	}
	from, to := l.Span()
	text := fmt.Sprintf("%s lost %s, acknowledged with %s from %v to %v", l.Records[0].Partition, english.Plural(len(l.Records), "record", ""),
		strings.Join(slices.Sorted(maps.Keys(acks)), " or "), from.Round(time.Millisecond), to.Round(time.Millisecond))
	if len(offsets) > 0 {
		text += fmt.Sprintf(" at offsets %d to %d", slices.Min(offsets), slices.Max(offsets))
	}
	return text + "."
}

// Cause describes the faults in a sentence.
func (l Loss) Cause() string {
	var faults []string
	for _, o := range l.Causes {
		faults = append(faults, fmt.Sprintf("%s, struck %v", o.Fault, o.Nodes))
	}
	switch len(faults) {
	case 0:
		return "No fault was active at that time."
	case 1:
		return "Cause: " + faults[0] + "."
	}
	return "Caused by one or more of: " + strings.Join(faults, "; ") + "."
}

// ExplainLosses writes a line for each permitted loss. With listRecords, a line for each record follows
// it. Otherwise only the first losses are described.
func (r *Result) ExplainLosses(w io.Writer, listRecords bool) {
	losses := r.Losses()
	for i, loss := range losses {
		if !listRecords && i == verdict.PerKindMax {
			fmt.Fprintf(w, "lost: and %d more\n", len(losses)-i)
			return
		}
		fmt.Fprintln(w, "lost:", loss.Summary(), loss.Cause())
		if listRecords {
			for _, record := range loss.Records {
				fmt.Fprintf(w, "    offset %d: %s of %s\n", record.Offset, record.Value, record.Process)
			}
		}
	}
}
