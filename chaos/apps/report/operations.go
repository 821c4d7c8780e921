package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos/apps/traffic"
	"odradek/reports"
)

// An operation lists at most this many records, and this many characters of each.
const (
	listedRecordsMax = 20
	listedRunesMax   = 40
)

// operations returns the clients' produce, fetch and commit requests, in the order of their start.
func operations(log *traffic.Log) (all []reports.Operation) {
	add := func(client, kind string, p traffic.Partition, sent, answered time.Duration, code int16, o reports.Operation) {
		o.Process, o.Kind, o.Where, o.From, o.To, o.Outcome = client, kind, p.String(), at(sent), endAt(answered), cmp.Or(o.Outcome, reports.OutcomeOK)
		switch {
		case answered == 0:
			// The end is not Never, because the page would draw the request until the end of the run.
			o.Outcome, o.To, o.Detail = reports.OutcomeUnknown, o.From, o.Detail+", no response"
		case code != 0:
			o.Outcome, o.Detail = outcomeOf(code), o.Detail+", "+kerr.TypedErrorForCode(code).Message
		}
		all = append(all, o)
	}
	for _, p := range log.Produces {
		o := reports.Operation{Offset: p.BaseOffset, What: listRecords(p.Records), Detail: describeProduce(&p)}
		if p.Acks == 0 { // no response is due
			p.Answered = p.Sent
		}
		add(p.Client, "produce", p.Partition, p.Sent, p.Answered, p.Error, o)
	}
	for _, f := range log.Fetches {
		if !f.Follower && len(f.Records) > 0 {
			add(f.Client, "fetch", f.Partition, f.Sent, f.Answered, 0, reports.Operation{Offset: f.Records[0].Offset, What: listRecords(f.Records), Detail: "from " + f.Broker})
		}
	}
	for _, c := range log.Commits {
		o := reports.Operation{Offset: c.Offset, Detail: "group " + c.Group}
		switch {
		case c.InDoubt:
			o.Outcome, o.Detail = reports.OutcomeUnknown, o.Detail+", in a transaction with an unknown outcome"
		case c.Aborted:
			o.Outcome, o.Detail = reports.OutcomeFail, o.Detail+", in a transaction that was not committed"
		case c.Transactional:
			o.Detail += ", in a committed transaction"
		}
		add(c.Client, "commit", c.Partition, c.Sent, c.Answered, c.Error, o)
	}
	slices.SortStableFunc(all, func(a, b reports.Operation) int { return cmp.Compare(a.From, b.From) })
	counts := map[string]int64{}
	for i := range all {
		counts[all[i].Process]++
		all[i].ID = counts[all[i].Process]
	}
	return all
}

// outcomeOf classifies an error. A broker may return most retriable ones after it has written the
// data.
func outcomeOf(code int16) string {
	if kerr.TypedErrorForCode(code).Retriable && code != kerr.NotEnoughReplicas.Code {
		return reports.OutcomeUnknown
	}
	return reports.OutcomeFail
}

func describeProduce(p *traffic.Produce) string {
	text := fmt.Sprintf("to %s, acks=%d", p.Broker, p.Acks)
	if p.Acks < 0 {
		text = fmt.Sprintf("to %s, acks=all", p.Broker)
	}
	if p.ProducerID >= 0 {
		text += fmt.Sprintf(", producer %d, sequence %d", p.ProducerID, p.BaseSequence)
	}
	if p.Transactional {
		text += ", in a transaction"
	}
	return text
}

// listRecords lists records by key, or by value if they have none.
func listRecords(records []traffic.Record) string {
	var words []string
	for _, r := range records[:min(len(records), listedRecordsMax)] {
		if r.Key != nil {
			words = append(words, fmt.Sprintf("%.*q", listedRunesMax, r.Key))
		} else {
			words = append(words, fmt.Sprintf("value %.*q", listedRunesMax, r.Value))
		}
	}
	if more := len(records) - listedRecordsMax; more > 0 {
		words = append(words, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(words, ", ")
}
