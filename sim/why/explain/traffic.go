package explain

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos/apps/traffic"
)

// trafficEvents lists what an app's instances did with their records. The log may be nil.
func trafficEvents(log *traffic.Log) []Event {
	if log == nil {
		return nil
	}
	var events []Event
	add := func(kind eventKind, at time.Duration, client, broker, format string, args ...any) {
		if client != traffic.InputClient {
			events = append(events, Event{At: at, Text: client + " " + fmt.Sprintf(format, args...), kind: kind, machines: []string{client, broker}})
		}
	}
	for _, p := range log.Produces {
		outcome := response(p.Answered, p.Error)
		if p.Acks == 0 {
			outcome = "no response is due"
		}
		add(produce, p.Sent, p.Client, p.Broker, "produces %s to %s at %s with acks=%d: %s", describeRecords(p.Records), p.Partition, p.Broker, p.Acks, outcome)
	}
	for _, f := range log.Fetches {
		if !f.Follower && len(f.Records) > 0 {
			add(fetch, f.Answered, f.Client, f.Broker, "fetches %s from %s, at offset %d", describeRecords(f.Records), f.Partition, f.Records[0].Offset)
		}
	}
	for _, c := range log.Commits {
		add(commit, c.Sent, c.Client, c.Client, "commits offset %d of %s for group %s: %s", c.Offset, c.Partition, c.Group, response(c.Answered, c.Error))
	}
	for _, a := range log.Assignments {
		if len(a.Partitions) > 0 {
			add(assignment, a.At, a.Client, a.Client, "is assigned %v in group %s", a.Partitions, a.Group)
		}
	}
	for _, t := range log.Truncations {
		add(truncation, t.At, t.Broker, t.Broker, "has truncated %s to offset %d", t.Partition, t.Offset)
	}
	return events
}

// keyRunesMax limits the quoted part of a record's key.
const keyRunesMax = 30

// describeRecords returns the number of records, and the first key.
func describeRecords(records []traffic.Record) string {
	text, which := fmt.Sprintf("%d records", len(records)), "first key"
	if len(records) == 1 {
		text, which = "1 record", "key"
	}
	if len(records) > 0 && len(records[0].Key) > 0 {
		text += fmt.Sprintf(" (%s %.*q)", which, keyRunesMax, records[0].Key)
	}
	return text
}

// response describes the response to a request.
func response(answered time.Duration, code int16) string {
	switch {
	case answered == 0:
		return "no response"
	case code != 0:
		return kerr.TypedErrorForCode(code).Message
	}
	return "acknowledged"
}
