package findings

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// Sinks and HTTP sources are judged as topics with one partition. They are not part of the index, so
// the checks of Kafka's traffic do not see them.

func sinkNamed(log *traffic.Log, name string) *traffic.Sink {
	if i := slices.IndexFunc(log.Sinks, func(s traffic.Sink) bool { return s.Name == name }); i >= 0 {
		return &log.Sinks[i]
	}
	return nil
}

func sourceNamed(log *traffic.Log, name string) *traffic.Source {
	if i := slices.IndexFunc(log.Sources, func(s traffic.Source) bool { return s.Name == name }); i >= 0 {
		return &log.Sources[i]
	}
	return nil
}

func endsInSink(log *traffic.Log, p chaos.Pipeline) bool {
	return slices.ContainsFunc(p.Targets(), func(e chaos.End) bool { return sinkNamed(log, e.Topic) != nil })
}

func (t *topic) external() bool { return t.sink != nil || t.source != nil }

// pipelineEnd returns the sink, source or topic with a name, or nil. Calls that took no effect, or
// were not accepted, are its aborted records.
func (x *index) pipelineEnd(name string) *topic {
	t := &topic{name: name, contents: map[string]*content{}, sink: sinkNamed(x.log, name), source: sourceNamed(x.log, name)}
	if !t.external() {
		return x.topics[name]
	}
	p := &partition{Partition: traffic.Partition{Topic: name}, topic: t}
	t.partitions = []*partition{p}
	add := func(r traffic.Record, at time.Duration, call *traffic.Call) {
		s := &stored{content: x.content(t, r), partition: p, headers: r.Headers, at: at, call: call, aborted: call != nil && !call.Effective}
		if s.content.deliberate = true; s.aborted {
			p.aborted = append(p.aborted, s)
		} else {
			p.committed = append(p.committed, s)
		}
	}
	var calls []traffic.Call
	if t.source != nil {
		calls = t.source.Calls
	} else {
		calls = t.sink.Calls
		// Reads may be far apart, for example if the program locks its database until it exits. A row
		// then counts as stored by the time the program had committed everything.
		finished := x.finishedAt()
		for _, row := range t.sink.Rows {
			if row.After < finished && finished < row.By {
				row.By = finished
			}
			add(row.Record(), row.By, nil)
		}
	}
	for i := range calls {
		add(calls[i].Record, calls[i].Sent, &calls[i])
	}
	return t
}

// finishedAt returns when the groups had committed all records of their partitions, or 0.
func (x *index) finishedAt() (at time.Duration) {
	for _, t := range x.sortedTopics {
		for _, s := range x.subscriptions(t) {
			positions, _, advancedAt := s.followCommits(x)
			for p := range s.partitions {
				if n := len(p.committed); n > 0 && positions[p] <= p.committed[n-1].offset {
					return 0
				}
			}
			at = max(at, advancedAt)
		}
	}
	return at
}

// unusableEnd returns a reason if a sink or an HTTP source of the flow proves nothing, or "".
func (f *flow) unusableEnd() string {
	for _, t := range f.targets {
		if sink := t.topic.sink; sink != nil && sink.Failure != "" {
			return fmt.Sprintf("sink %s could not be read: %s", sink.Name, sink.Failure)
		} else if reason := unreadableCall(sink); reason != "" {
			return reason
		}
	}
	for _, it := range f.items {
		for _, r := range it.outputs {
			if r.partition.topic.sink != nil && r.call == nil && r.at == 0 {
				return fmt.Sprintf("sink %s had %s before the program started; empty it in the setup of a dependency", r, f.describe(it))
			}
		}
	}
	if source := f.from.source; source != nil && len(source.Calls) > 0 && len(f.from.records(false)) == 0 {
		c := source.Calls[len(source.Calls)-1]
		return fmt.Sprintf("no request was accepted with a status of 2xx; to the last one, %s %s, %s %s", c.Method, c.Path, c.Instance, describeResponse(&c))
	}
	return ""
}

// unreadableCall returns a reason if an endpoint has not understood a call, or "". sink may be nil.
func unreadableCall(sink *traffic.Sink) string {
	if sink == nil {
		return ""
	}
	key := sink.IdempotencyKey
	for _, c := range sink.Calls {
		if encoding := FieldText(chaos.HeaderField+".content-encoding", c.Record); encoding != "" && !strings.EqualFold(encoding, "identity") {
			return fmt.Sprintf("sink %s cannot decode a body with Content-Encoding %q; turn off the client's compression, or use gzip", sink.Name, encoding)
		}
		if key == "" || FieldText(key, c.Record) != "" {
			continue
		}
		if ids, _ := batchIDs(chaos.End{ID: key}, c.Record); slices.ContainsFunc(ids, func(id string) bool { return id != "" }) {
			return fmt.Sprintf("the idempotency_key of sink %s is within a batch, but applies only to whole requests; remove it, and declare at-least-once", sink.Name)
		}
	}
	return ""
}

// unaccepted returns the number of an item's HTTP requests that failed. Each may have an output.
func (f *flow) unaccepted(it *item) int {
	if f.from.source == nil {
		return 0
	}
	return len(it.abortedInputs)
}

// completeExternally reports whether a pipeline with a sink or an HTTP source has had an output for
// every input since a time. Nothing fences a stalled instance there, so exactly-once never is.
func completeExternally(log *traffic.Log, p chaos.Pipeline, since time.Duration) bool {
	inputs, delivered := observeEnds(log, p, since, func(produce *traffic.Produce) bool {
		return produce.Partition.Topic == p.From || !produce.Transactional
	})
	return !p.Has(chaos.ExactlyOnce) && len(inputs) > 0 && !slices.ContainsFunc(inputs, func(r traffic.Record) bool {
		id, _ := identify(p.Source(), r)
		return id != "" && !delivered[id]
	})
}

// observeEnds returns a pipeline's inputs, and for each ID of its outputs whether one had arrived by a
// time. It does not need log.Final, and uses only the batches that count.
func observeEnds(log *traffic.Log, p chaos.Pipeline, by time.Duration, counts func(*traffic.Produce) bool) (inputs []traffic.Record, _ map[string]bool) {
	delivered, targets := map[string]bool{}, p.Targets()
	deliver := func(end string, r traffic.Record, at time.Duration) {
		for _, id := range outputIDs(targets, end, r) {
			delivered[id] = delivered[id] || at <= by
		}
	}
	for _, produce := range log.Produces {
		if !counts(&produce) {
			continue
		}
		if produce.Partition.Topic == p.From {
			inputs = append(inputs, produce.Records...)
		} else if (&send{Produce: &produce}).accepted() && sinkNamed(log, produce.Partition.Topic) == nil {
			for _, r := range produce.Records {
				deliver(produce.Partition.Topic, r, produce.Sent)
			}
		}
	}
	if source := sourceNamed(log, p.From); source != nil {
		inputs = nil
		for _, c := range source.Calls {
			if c.Effective {
				inputs = append(inputs, c.Record)
			}
		}
	}
	for _, sink := range log.Sinks {
		for _, row := range sink.Rows {
			deliver(sink.Name, row.Record(), row.By)
		}
		for _, c := range sink.Calls {
			if c.Effective {
				deliver(sink.Name, c.Record, c.Sent)
			}
		}
	}
	return inputs, delivered
}

// externalSteps returns what happened to the selected records of the sources and sinks.
func (x *index) externalSteps(selected func(end string, r traffic.Record) bool) (steps []traffic.Step) {
	add := func(at time.Duration, machine, format string, args ...any) {
		steps = append(steps, traffic.Step{At: at, Machine: machine, Text: fmt.Sprintf(format, args...)})
	}
	for _, source := range x.log.Sources {
		for _, c := range source.Calls {
			if selected(source.Name, c.Record) {
				add(c.Sent, traffic.InputClient, "sends %s %s to %s", c.Method, printable(cmp.Or(c.Record.URL, c.Path)), c.Instance)
				add(c.Answered, c.Instance, "%s", describeResponse(&c))
			}
		}
	}
	for _, sink := range x.log.Sinks {
		count := 0
		for _, c := range sink.Calls {
			if selected(sink.Name, c.Record) {
				add(c.Sent, c.Instance, "sends %s %s to %s, which %s", c.Method, printable(cmp.Or(c.Record.URL, c.Path)), sink.Name, describeExecution(&c))
			}
		}
		for _, row := range sink.Rows {
			if selected(sink.Name, row.Record()) {
				count++
			}
		}
		if count > 0 {
			add(x.end, sink.Name, "has it %s", formatTimes(count))
		}
	}
	return steps
}

// describeResponse describes what an instance did with the request of a source.
func describeResponse(c *traffic.Call) string {
	if c.Status == 0 {
		return "does not respond: " + c.Error
	}
	return fmt.Sprintf("responds %d", c.Status)
}

// describeExecution describes what an endpoint did with a call.
func describeExecution(c *traffic.Call) string {
	text := "executes it"
	switch {
	case c.Status == http.StatusServiceUnavailable:
		return "responds 503 without executing it"
	case !c.Effective:
		text = "has seen its idempotency key, and does not execute it"
	}
	if c.Status == 0 {
		text += "; the response is lost"
	}
	return text
}

// SummarizeCalls returns a line of counts for each HTTP source and endpoint.
func SummarizeCalls(log *traffic.Log) (lines []string) {
	count := func(calls []traffic.Call) (effective int, byStatus map[int]int) {
		byStatus = map[int]int{}
		for _, c := range calls {
			if byStatus[c.Status]++; c.Effective {
				effective++
			}
		}
		return effective, byStatus
	}
	for _, s := range log.Sources {
		accepted, byStatus := count(s.Calls)
		lines = append(lines, fmt.Sprintf("%s: %d requests, %d accepted, %d without a response", s.Name, len(s.Calls), accepted, byStatus[0]))
	}
	for _, s := range log.Sinks {
		if executed, byStatus := count(s.Calls); s.Endpoint {
			lookups := 0
			for status, n := range s.Lookups {
				lookups, byStatus[status] = lookups+n, byStatus[status]+n
			}
			lines = append(lines, fmt.Sprintf("%s: %d requests, %d executed, %d read-only; %d responses lost, %d requests rejected with 503",
				s.Name, len(s.Calls)+lookups, executed, lookups, byStatus[0], byStatus[http.StatusServiceUnavailable]))
		}
	}
	return lines
}

// externalEvidence returns the steps of an item in the flow's source and sinks. If a sink is involved,
// it adds the faults that may have hit the write of a consumed record, which may be nil.
func (x *index) externalEvidence(f *flow, it *item, consumed *stored) []traffic.Step {
	ends := append(f.Targets(), f.Source())
	steps := x.externalSteps(func(end string, r traffic.Record) bool { return slices.Contains(outputIDs(ends, end, r), it.id) })
	if consumed == nil || !endsInSink(x.log, f.Pipeline) {
		return steps
	}
	named := 0
	for _, fault := range x.log.Faults {
		hits := func(fetch *traffic.Fetch) bool {
			commit := cmp.Or(consumed.commitPast(func(c *traffic.Commit) bool { return c.Client == fetch.Client }), &traffic.Commit{})
			isCut := fault.Machines[0] == fetch.Client || fault.Aimed && slices.Contains(fault.Machines, fetch.Client)
			return isCut && fault.To >= fetch.Answered && fault.From <= max(commit.Sent, fetch.Answered+dependencyDelay)
		}
		if fault.BeyondCluster && named < briefFaultsMax && slices.ContainsFunc(consumed.fetches, hits) {
			steps, named = append(steps, faultStep(fault)), named+1
		}
	}
	return steps
}
