package findings

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
)

// The remedies for effects outside Kafka, which no setting of a client covers.
const (
	writeIdempotently = "Make the write idempotent, for example with a unique key and ON CONFLICT DO NOTHING, " +
		"or store the offset in the same database transaction. A Kafka transaction does not cover the write."
	callIdempotently = "Make the call idempotent with a key that is the same in every attempt: derive it from the record, " +
		"or store it in an outbox before the first call. A Kafka transaction does not cover the call."
	respondAfterOutput = "Respond only after the broker has acknowledged the record. If the request also changes a database, " +
		"write the record to an outbox table in the same transaction, and produce it from there."
)

// likelyCause introduces a cause that is inferred, because the log does not show the writes to a sink.
const likelyCause = "Likely cause: "

// calls returns the calls of an item to the flow's endpoints, whether they took effect or not.
func (f *flow) calls(it *item) (calls []*stored) {
	for _, t := range f.targets {
		if t.topic.sink == nil {
			continue
		}
		for _, r := range slices.Concat(t.topic.records(false), t.topic.records(true)) {
			if ids, _ := batchIDs(t.End, r.record()); slices.Contains(ids, it.id) && r.call != nil {
				calls = append(calls, r)
			}
		}
	}
	slices.SortStableFunc(calls, byTime)
	return calls
}

// diagnoseUnwritten returns the advice for a record that was fetched and committed, but is not in the
// sink in which the flow ends.
func (x *index) diagnoseUnwritten(f *flow, it *item, r *stored, commit *traffic.Commit) string {
	client, process := commit.Client, x.processAt(commit.Client, commit.Sent)
	if calls := f.calls(it); len(calls) > 0 {
		last := calls[len(calls)-1]
		if last.call.Status == http.StatusServiceUnavailable {
			return fmt.Sprintf("%s gave up after %s had responded 503, and %s committed past %s. Check the status of every response, and retry or exit instead of committing.",
				last.call.Instance, last, client, r)
		}
		return fmt.Sprintf("%s sent it with the %s of another request, so %s did not execute it. Give each operation a key of its own.",
			last.call.Instance, last.partition.topic.sink.IdempotencyKey, last)
	}
	if sink := f.targets[0].topic; len(sink.records(false)) == 0 {
		hint := "Check that its command prints what the program writes, and that a restart does not empty it"
		if sink.sink.Endpoint {
			hint = "Check that the program calls {address:" + sink.name + "}"
		}
		return fmt.Sprintf("%s committed past %s, but sink %s is empty. %s, and look for errors in the program's log.", client, r, sink.name, hint)
	}
	if i := slices.IndexFunc(r.fetches, func(fetch *traffic.Fetch) bool { return fetch.Client == client }); i >= 0 {
		if advice := x.diagnoseLostSend(f, it, client, r.fetches[i].Answered, commit.Sent); advice != "" {
			return advice
		}
	}
	fix := x.advise(client, commitAfterWrite)
	// Writes to a sink have no known author, unless only one process has fetched the record.
	continued := slices.ContainsFunc(r.partition.committed, func(later *stored) bool {
		other, _ := f.lookup(r.partition.topic, later.record())
		return later.offset > r.offset && other != nil && len(other.outputs) > 0 && len(later.fetches) > 0 &&
			!slices.ContainsFunc(later.fetches, func(fetch *traffic.Fetch) bool { return x.processAt(fetch.Client, fetch.Sent) != process })
	})
	if !continued && process != nil && process.To > 0 && process.To < commit.Sent+aftermath && beforeStop(x.log, process.To) {
		return likelyCause + fmt.Sprintf("%s committed past %s before it was in %s, and then its process ended (%s). %s", client, r, f.To, process.End, fix)
	}
	return fmt.Sprintf("%s committed past %s, which is not in %s. Look for a failed write whose error is ignored, and for records that are dropped "+
		"in a rebalance or at shutdown. %s", client, r, f.To, fix)
}

// diagnoseLostSend returns the advice if an instance has produced a record that was acknowledged and
// lost, while it handled an item or shortly afterwards. Otherwise it returns "". A sink may be filled
// from a topic in which the item cannot be identified.
func (x *index) diagnoseLostSend(f *flow, it *item, client string, from, to time.Duration) string {
	lost := x.sendsWhere(func(s *send) bool {
		if s.Client != client || s.Sent < from || s.Sent > to+aftermath || s.partition.damaged || !s.lostPermanently() {
			return false
		}
		owner, _ := f.lookup(s.partition.topic, s.record())
		return owner == nil || owner == it
	})
	if len(lost) == 0 || !endsInSink(x.log, f.Pipeline) {
		return ""
	}
	s := lost[max(0, slices.IndexFunc(lost, func(s *send) bool { return bytes.Contains(s.content.value, []byte(it.id)) }))]
	return likelyCause + fmt.Sprintf("at %s, %s produced a record to %s with %s, which was lost (see %s). %s",
		formatTime(s.Sent), client, s.partition, formatAcks(s.Acks), AcknowledgedLost, x.adviseOnLoss(s))
}

// isPublished reports whether an attempt has left a committed record in a topic that has consumers.
func (s *send) isPublished() bool {
	return s.stored != nil && !s.stored.aborted && s.partition.topic.consumed()
}

// explainUnpublished describes an accepted HTTP request without an output, and diagnoses the cause.
func (x *index) explainUnpublished(f *flow, request *stored) traffic.Finding {
	it, call := f.itemOf[request], request.call
	finding := traffic.Finding{
		At: call.Sent, Client: call.Instance,
		Text: fmt.Sprintf("%s was accepted by %s with status %d, but never reached %s", f.describe(it), call.Instance, call.Status, f.targetNames()),
	}
	if len(it.outputs) > 0 {
		finding.Text = describeCounts(f, it)
	}
	sends := x.sendsOf(f, it)
	published := slices.IndexFunc(sends, (*send).isPublished)
	var consumed *stored
	var evidence []traffic.Step
	switch client, diverted := f.diagnoseDiverted(sends); {
	case len(it.outputs) > 0:
		finding.Advice = adviseOnRepeatedID
	case diverted != "":
		finding.Client, finding.Advice = client, diverted
	case published >= 0: // a later step of the pipeline has lost it
		var attempt *send
		consumed, attempt = lastHop(f, sends[published].stored, sends)
		finding.Client, finding.Advice, evidence = x.diagnoseMissing(f, it, consumed, attempt)
	default:
		finding.Advice, evidence = x.diagnoseUnpublished(f, it, call, sends)
	}
	finding.Story = x.briefStory(sends, nil, append(evidence, x.externalEvidence(f, it, consumed)...)...)
	return finding
}

// diagnoseUnpublished returns the advice for a request of which no attempt to produce has succeeded.
func (x *index) diagnoseUnpublished(f *flow, it *item, call *traffic.Call, sends []*send) (advice string, evidence []traffic.Step) {
	var last *send
	if len(sends) > 0 {
		last = sends[len(sends)-1]
	}
	lostSend := x.diagnoseLostSend(f, it, call.Instance, call.Sent, call.Answered)
	switch process := x.processAt(call.Instance, call.Sent); {
	case last != nil && last.lost():
		return fmt.Sprintf("%s produced the record with %s, and it was lost. %s", last.Client, formatAcks(last.Acks), x.adviseOnLoss(last)), nil
	case lostSend != "":
		return lostSend, nil
	case process != nil && process.To > 0 && process.To < call.Answered+aftermath && beforeStop(x.log, process.To):
		return fmt.Sprintf("%s responded before the record was in Kafka, and then its process ended (%s). %s", call.Instance, process.End, respondAfterOutput),
			[]traffic.Step{endStep(process)}
	}
	return fmt.Sprintf("%s responded although the record was not in Kafka. Look for a produce error that is ignored. %s", call.Instance, respondAfterOutput), nil
}

// explainExternalDuplicate is explainDuplicate for an item that is an HTTP request, or is in a sink.
func (x *index) explainExternalDuplicate(f *flow, it *item) traffic.Finding {
	a, b := it.outputs[0], it.outputs[1]
	finding := traffic.Finding{At: b.producedAt(), Text: describeCounts(f, it)}
	sends := x.sendsOf(f, it)
	var consumed []*stored // the item's records in the last topic that the program has read
	for _, s := range sends {
		if r := s.stored; r != nil && !r.aborted && len(r.fetches) > 0 && !slices.Contains(consumed, r) {
			consumed = append(slices.DeleteFunc(consumed, func(other *stored) bool { return other.partition.topic != r.partition.topic }), r)
		}
	}
	var last *stored
	if len(consumed) > 0 {
		last = consumed[0]
	}
	finding.Story = slices.DeleteFunc(x.briefStory(sends, nil, x.externalEvidence(f, it, last)...), func(s traffic.Step) bool {
		return s.Fault && !beforeStop(x.log, s.At) // the final exit explains no duplicate
	})
	sink := a.partition.topic.sink
	switch {
	case a.partition.topic != b.partition.topic:
		finding.Advice = adviseOnAlternatives(a, b)
	case sink == nil && a.origin != nil && b.origin != nil && a.origin.first == b.origin.first && a.origin.ProducerID < 0:
		finding.Client, finding.Advice = a.origin.Client, x.diagnoseDuplicate(nil, a.origin, b.origin)
	case sink == nil:
		finding.Advice = "The program produced two records for one request, as the relay of an outbox does after a restart. " +
			"Let consumers discard duplicates by their ID, and expect only at-least-once."
	case !sink.Endpoint:
		finding.Client, finding.Advice = x.diagnoseRewrite(consumed)
		fix := writeIdempotently
		if x.usesShareGroup(finding.Client) {
			fix = expectRedelivery
		}
		finding.Advice = likelyCause + finding.Advice + " " + fix
		if last != nil { // the time of a row is only that of the read that showed it
			finding.At = last.fetches[len(last.fetches)-1].Answered
		}
	case a.call.Path != b.call.Path:
		finding.Advice = fmt.Sprintf("The calls have different paths. If they are different operations, select one with a filter, such as where: {key: %q}.", a.content.key)
	default:
		finding.Client, finding.Advice = x.diagnoseRewrite(consumed)
		if a.call.Status == 0 {
			finding.Client = a.call.Instance
			finding.Advice = fmt.Sprintf("%s executed the call of %s, but its response was lost, and %s called again.", a, a.call.Instance, b.call.Instance)
		}
		finding.Advice += " " + adviseOnIdempotencyKey(sink, a.record(), b.record())
	}
	return finding
}

// diagnoseRewrite returns the instance that wrote a record to a sink, and why it was written again.
// consumed holds the copies of the record in the topic that the writer reads.
func (x *index) diagnoseRewrite(consumed []*stored) (client, cause string) {
	if len(consumed) == 0 {
		return "", "The program wrote it twice."
	}
	r := consumed[0]
	first := r.fetches[0]
	if len(consumed) > 1 {
		return first.Client, fmt.Sprintf("The program consumed it as both %s and %s.", r, consumed[1])
	}
	process := x.processAt(first.Client, first.Sent)
	for _, again := range r.fetches[1:] {
		switch {
		case again.Share:
			return first.Client, fmt.Sprintf("The share group delivered %s to %s, and again to %s.", r, first.Client, again.Client)
		case process != nil && process.To > 0 && process.To <= again.Answered:
			return first.Client, fmt.Sprintf("The process of %s ended (%s) before it had committed %s, and %s fetched it again.", first.Client, process.End, r, again.Client)
		case again.Client != first.Client && x.rebalanced(again.Client, first.Answered, again.Answered), x.rebalanced(first.Client, first.Answered, again.Answered):
			return first.Client, fmt.Sprintf("After a rebalance, %s fetched %s, which %s had fetched too.", again.Client, r, first.Client)
		}
	}
	return first.Client, fmt.Sprintf("%s wrote it again without a restart or rebalance. Look for a retry of a write that took effect although it failed.", first.Client)
}

// adviseOnIdempotencyKey explains why an endpoint has executed both of two calls.
func adviseOnIdempotencyKey(sink *traffic.Sink, a, b traffic.Record) string {
	field := cmp.Or(sink.IdempotencyKey, "header.idempotency-key")
	switch first, second := FieldText(field, a), FieldText(field, b); {
	case first != second:
		return fmt.Sprintf("The calls differ in %s. %s", field, callIdempotently)
	case first != "" && sink.IdempotencyKey == "":
		return fmt.Sprintf("Both calls have the same idempotency key. If the provider honours it, declare sink %s as {http: {idempotency_key: %s}}.", sink.Name, field)
	case first == "" && sink.IdempotencyKey != "":
		return fmt.Sprintf("The calls have no %s. %s", field, callIdempotently)
	}
	return callIdempotently
}
