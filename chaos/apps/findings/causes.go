package findings

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"odradek/chaos/apps/traffic"
)

// sendsWhere returns the attempts to produce to any topic that satisfy a condition, in time order.
func (x *index) sendsWhere(condition func(*send) bool) (sends []*send) {
	for _, t := range x.sortedTopics {
		for _, s := range t.sends {
			if condition(s) {
				sends = append(sends, s)
			}
		}
	}
	slices.SortStableFunc(sends, func(a, b *send) int { return cmp.Compare(a.Sent, b.Sent) })
	return sends
}

// sendsOf returns the attempts to produce an item to any topic, in time order.
func (x *index) sendsOf(f *flow, it *item) []*send {
	return x.sendsWhere(func(s *send) bool {
		found, _ := f.lookup(s.partition.topic, s.record())
		return found == it
	})
}

// consumed reports whether any consumer has fetched from the topic.
func (t *topic) consumed() bool {
	return slices.ContainsFunc(t.partitions, func(p *partition) bool {
		return slices.ContainsFunc(p.fetches, func(f *traffic.Fetch) bool { return !f.Follower })
	})
}

const adviseOnRepeatedID = "The ID repeats, so the log does not show which of its records is missing. Give each input a unique ID to find the cause."

// explainMissing describes an input without an output, and diagnoses the cause.
func (x *index) explainMissing(f *flow, input *stored) traffic.Finding {
	if input.call != nil {
		return x.explainUnpublished(f, input)
	}
	it := f.itemOf[input]
	finding := traffic.Finding{At: input.producedAt()}
	sends := x.sendsOf(f, it)
	if len(it.outputs) > 0 {
		finding.Text = describeCounts(f, it)
		deliveries := it.deliveries()
		i := slices.IndexFunc(deliveries, func(d *delivery) bool { return len(d.outputs) == 0 })
		if i < 0 {
			finding.Advice = adviseOnRepeatedID
			finding.Story = x.briefStory(nil, []*stored{input})
			return finding
		}
		input = deliveries[i].input
		sends = slices.DeleteFunc(sends, func(s *send) bool { return !bytes.Equal(s.content.value, input.content.value) })
	} else {
		finding.Text = fmt.Sprintf("%s (%s) never reached %s", f.describe(it), input, f.targetNames())
	}
	var evidence []traffic.Step
	lostAt := x.end
	switch finding.Client, finding.Advice = f.diagnoseDiverted(sends); {
	case finding.Advice != "":
	case len(f.targets[0].topic.partitions) == 0:
		finding.Advice = fmt.Sprintf("Topic %s does not exist. Check its name, and create it before the program starts.", f.To)
	default:
		last, attempt := lastHop(f, input, sends)
		finding.Client, finding.Advice, evidence = x.diagnoseMissing(f, it, last, attempt)
		evidence = append(evidence, x.externalEvidence(f, it, last)...)
		if commit := last.commitPast(succeeded); commit != nil && attempt == nil {
			lostAt = commit.Sent + sameInstant
		}
	}
	finding.Story = withoutFaultsAfter(x.briefStory(sends, []*stored{input}, evidence...), lostAt)
	return finding
}

// describeOtherCause returns a sentence if some missing inputs were never fetched and others were
// committed, because the story of the earliest explains only one of these kinds. Otherwise it returns "".
func describeOtherCause(missing []*stored) string {
	var unfetched, committed []*stored
	for _, r := range missing {
		if len(r.fetches) == 0 {
			unfetched = append(unfetched, r)
		} else if r.commitPast(succeeded) != nil {
			committed = append(committed, r)
		}
	}
	if len(unfetched) == 0 || len(committed) == 0 {
		return ""
	}
	other := unfetched
	if len(earliest(missing).fetches) == 0 {
		other = committed
	}
	return fmt.Sprintf(" The missing records have several causes: %d never fetched, and %d fetched and committed. For the other kind, use --follow %s",
		len(unfetched), len(committed), earliest(other))
}

// lastHop follows an input through intermediate topics. It returns the last record that was stored,
// and the last attempt to produce an output for that record, if there was one.
func lastHop(f *flow, input *stored, sends []*send) (last *stored, attempt *send) {
	onPath := map[*topic]bool{f.from: false} // a topic that nobody reads is a dead end
	for _, t := range f.targets {
		onPath[t.topic] = true
	}
	last = input
	for _, s := range sends {
		t := s.partition.topic
		if _, known := onPath[t]; !known {
			onPath[t] = t.consumed()
		}
		fetchedBefore := func(fetch *traffic.Fetch) bool { return fetch.Client == s.Client && fetch.Answered <= s.Sent }
		switch {
		case !onPath[t] || t == last.partition.topic || !slices.ContainsFunc(last.fetches, fetchedBefore):
		case s.stored != nil && !s.stored.aborted:
			last, attempt = s.stored, nil
		default:
			attempt = s
		}
	}
	return last, attempt
}

// diagnoseMissing returns the instance that is responsible for a record without an output, the
// advice, and the steps that the story needs to support it. attempt is the last attempt to produce
// that output, or nil.
func (x *index) diagnoseMissing(f *flow, it *item, r *stored, attempt *send) (client, advice string, evidence []traffic.Step) {
	commit := r.commitPast(func(c *traffic.Commit) bool { return attempt == nil || c.Client == attempt.Client })
	stall := x.newStall(r, x.consumersOf(r.partition.topic), "")
	if s := attempt; s != nil {
		switch first := s.firstOfProcess(); {
		case s.lost():
			return s.Client, fmt.Sprintf("%s produced its output with %s, and the output was lost. %s", s.Client, formatAcks(s.Acks), x.adviseOnLoss(s)), nil
		case s.stored != nil:
			return s.Client, "Its output is in a transaction that was never committed, and the input was not processed again. " +
				"Commit offsets only in the transaction, and return to the committed offset after an abort.", nil
		case commit != nil && !commit.Transactional && commit.Sent < first.Sent:
			return s.Client, fmt.Sprintf("%s committed past %s at %s, before it first sent the output at %s. %sA commit covers all earlier records of the partition, "+
				"so concurrent workers must not commit past the oldest unfinished record. %s",
				s.Client, r, formatTime(commit.Sent), formatTime(first.Sent), x.adviseOnPowerLoss(s.process), x.advise(s.Client, commitAfterOutput)), nil
		case s.Answered > 0 && (commit != nil || !stall.exited):
			return s.Client, fmt.Sprintf("%s gave up on its output after %s. %s", s.Client, errorName(s.Error), x.advise(s.Client, handleProduceErrors)), nil
		}
	}
	if client, advice := x.diagnoseMissingInShareGroup(r); advice != "" {
		return client, advice, nil
	}
	switch later := r.fetchPast(); {
	case len(r.fetches) > 0 && commit != nil && attempt == nil && f.targets[0].topic.sink != nil:
		return commit.Client, x.diagnoseUnwritten(f, it, r, commit), nil
	case len(r.fetches) > 0 && commit != nil:
		return commit.Client, x.diagnoseDropped(f, r, attempt, commit), nil
	case len(r.fetches) > 0:
		client = r.fetches[len(r.fetches)-1].Client
		return client, fmt.Sprintf("%s fetched %s, but neither finished it nor committed past it. %s", client, r, stall.advice()), stall.steps
	case commit != nil:
		return commit.Client, fmt.Sprintf("No consumer fetched %s, and group %s committed past it. %s", r, commit.Group, x.adviseOnSkip(r, commit)), nil
	case later != nil:
		start := r.partition.position(later.Records[0].Offset)
		advice = x.advise(later.Client, startAtEarliest)
		if slices.ContainsFunc(r.partition.commits, func(c *traffic.Commit) bool { return succeeded(c) && c.Sent < later.Sent }) {
			advice = "Resume from the committed offset instead of seeking past it. If the program does not seek, its library has reset the position despite the commit."
		}
		return later.Client, fmt.Sprintf("No consumer fetched %s, and %s fetched from %s on. %s", r, later.Client, start, advice),
			[]traffic.Step{{At: later.Answered, Machine: later.Client, Text: fmt.Sprintf("fetches %s from %s", start, later.Broker)}}
	}
	return "", fmt.Sprintf("No consumer fetched %s. %s", r, stall.advice()), stall.steps
}

// diagnoseMissingInShareGroup returns the instance and the advice for a record that a share group has
// acknowledged or skipped. Otherwise advice is "".
func (x *index) diagnoseMissingInShareGroup(r *stored) (client, advice string) {
	if len(r.fetches) == 0 {
		i := slices.IndexFunc(r.partition.fetches, func(f *traffic.Fetch) bool { return f.Share && len(f.Records) > 0 })
		if i < 0 || r.partition.fetches[i].Records[0].Offset < r.offset {
			return "", ""
		}
		return r.partition.fetches[i].Client, fmt.Sprintf("The share group started after %s. Set share.auto.offset.reset=earliest in the group's "+
			"configuration before its first member joins.", r)
	}
	last := r.fetches[len(r.fetches)-1]
	if !last.Share || !slices.ContainsFunc(x.log.Acknowledgements, func(a traffic.Acknowledgement) bool {
		return a.Partition == last.Partition && a.First <= r.offset && r.offset <= a.Last
	}) {
		return "", ""
	}
	return last.Client, fmt.Sprintf("%s accepted or rejected %s, which has no output. %s", last.Client, r, acknowledgeAfterEffect)
}

// firstOfProcess returns the first attempt of s's process to produce the same content.
func (s *send) firstOfProcess() *send {
	for _, a := range s.attempts() {
		if a.Client == s.Client && a.process == s.process {
			return a
		}
	}
	return s
}

// fetchPast returns the first fetch of a consumer that starts beyond a record, or nil.
func (r *stored) fetchPast() *traffic.Fetch {
	for _, f := range r.partition.fetches {
		if !f.Follower && !f.Share && len(f.Records) > 0 && f.Records[0].Offset > r.offset {
			return f
		}
	}
	return nil
}

// diagnoseDropped returns the advice for a record that was fetched and committed, but has no output.
func (x *index) diagnoseDropped(f *flow, r *stored, attempt *send, commit *traffic.Commit) (advice string) {
	client := commit.Client
	process := x.processAt(client, commit.Sent)
	switch {
	case !commit.Transactional && !x.continuedPast(f, r, client, process) && process != nil && process.To > 0 && process.To < commit.Sent+aftermath:
		advice = fmt.Sprintf("%s committed past %s before it had produced the output, and then its process ended (%s). ", client, r, process.End)
		return advice + x.adviseOnPowerLoss(process) + x.advise(client, commitAfterOutput)
	case attempt != nil:
		return fmt.Sprintf("%s got no response for its output, and gave up. %s", client, x.advise(client, handleProduceErrors))
	}
	if commit.Transactional {
		return fmt.Sprintf("%s committed past %s in a transaction that has no output for it. Look for an error that is ignored, and abort the transaction instead.", client, r)
	}
	return fmt.Sprintf("%s committed past %s, and never sent an output for it. Look for an error that is ignored, such as a failed produce or HTTP call, "+
		"and for records that are dropped in a rebalance: a commit covers all earlier records of the partition. %s", client, r, x.advise(client, commitAfterOutput))
}

// adviseOnPowerLoss returns a sentence about files if the instance of a process lost power during or
// after that process, and otherwise "". process may be nil.
func (x *index) adviseOnPowerLoss(process *traffic.Process) string {
	if process == nil || x.nextPowerLoss(process) == nil {
		return ""
	}
	return "If the program keeps records in a file, sync the file before the commit: a power loss discards unsynced writes. "
}

// anyConsumer returns a client that has fetched from the record's topic, or "".
func (x *index) anyConsumer(r *stored) string {
	for _, f := range x.log.Fetches {
		if !f.Follower && f.Partition.Topic == r.partition.Topic {
			return f.Client
		}
	}
	return ""
}

// continuedPast reports whether a process produced an output for a later record of r's partition.
func (x *index) continuedPast(f *flow, r *stored, client string, process *traffic.Process) bool {
	later := map[*item]bool{}
	for _, other := range slices.Backward(r.partition.committed) {
		if it, _ := f.lookup(r.partition.topic, other.record()); it != nil {
			later[it] = other.offset > r.offset // the first record of an ID decides
		}
	}
	for _, t := range x.sortedTopics {
		if t != r.partition.topic && slices.ContainsFunc(t.sends, func(s *send) bool {
			it, _ := f.lookup(t, s.record())
			return s.Client == client && s.process == process && s.accepted() && later[it]
		}) {
			return true
		}
	}
	return false
}

func describeCounts(f *flow, it *item) string {
	return fmt.Sprintf("%s is %s in %s, but %s in %s", f.describe(it), formatTimes(len(it.inputs)+f.unaccepted(it)), f.From, formatTimes(len(it.outputs)), f.targetNames())
}

// explainDuplicate describes an ID with too many outputs, and diagnoses the cause.
func (x *index) explainDuplicate(f *flow, it *item) traffic.Finding {
	if it.repeated {
		return x.explainRepeat(f, it)
	}
	finding := traffic.Finding{At: it.outputs[len(it.inputs)].producedAt(), Text: describeCounts(f, it)}
	sends := x.sendsOf(f, it)
	if r, client := x.abortedInput(it); r != nil {
		finding.Advice = fmt.Sprintf("%s fetched %s, whose transaction was never committed. %s", client, r, x.advise(client, readCommitted))
		if len(it.inputs) > 1 {
			sends = nil // most are those of other records
		}
		finding.Client, finding.Story = client, x.briefStory(sends, []*stored{r})
		return finding
	}
	if len(it.outputs) > 1 && (f.from.external() || slices.ContainsFunc(it.outputs, func(r *stored) bool { return r.partition.topic.external() })) {
		return x.explainExternalDuplicate(f, it)
	}
	deliveries := it.deliveries()
	i := slices.IndexFunc(deliveries, func(d *delivery) bool { return len(d.outputs) > 1 })
	if i < 0 {
		finding.Advice = "The log does not show which of the ID's records was duplicated. Give each input a unique ID to find the cause."
		finding.Story = x.briefStory(nil, []*stored{it.outputs[len(it.inputs)]})
		return finding
	}
	d := deliveries[i]
	if len(it.inputs) > 1 {
		sends = slices.DeleteFunc(sends, func(s *send) bool { return !bytes.Equal(s.content.value, d.input.content.value) })
	}
	finding.Story = x.briefStory(sends, nil)
	if a, b := d.outputs[0], d.outputs[1]; a.partition.topic != b.partition.topic {
		finding.Advice = adviseOnAlternatives(a, b)
		return finding
	}
	input, first, second := firstDuplication(d, sends)
	if first != nil && second != nil {
		finding.At, finding.Client, finding.Advice = second.Sent, first.Client, x.diagnoseDuplicate(input, first, second)
	}
	return finding
}

func adviseOnAlternatives(a, b *stored) string {
	return fmt.Sprintf("The program wrote both %s and %s, which are alternatives. Look for an attempt that counted as failed although it took effect, "+
		"and for a record that was processed again with another result.", a, b)
}

// abortedInput returns an aborted input that a consumer has processed, and that consumer. The log
// assumes that a client drops aborted records with read_committed, but kafka-go does not.
func (x *index) abortedInput(it *item) (*stored, string) {
	for _, r := range it.abortedInputs {
		if fetch := r.uncommittedFetch(); fetch != nil {
			return r, fetch.Client
		}
	}
	if len(it.abortedInputs) > 0 && it.abortedInputs[0].call == nil {
		if client := x.anyConsumer(it.abortedInputs[0]); x.library(client) == kafkaGo {
			return it.abortedInputs[0], client
		}
	}
	return nil, ""
}

// firstDuplication returns the two attempts that duplicated a delivery, and the record that they were
// made from. In a pipeline of several steps, they may have gone to an intermediate topic.
func firstDuplication(d *delivery, sends []*send) (input *stored, first, second *send) {
	firstIn := map[*topic]*send{}
	target := d.outputs[0].partition.topic
	for _, s := range sends {
		t := s.partition.topic
		if s.stored == nil || s.stored.aborted || s.stored.origin != s || t == d.input.partition.topic {
			continue
		}
		if firstIn[t] == nil {
			firstIn[t] = s
		} else if t == target || len(s.stored.fetches) > 0 {
			first, second = firstIn[t], s
			break
		}
	}
	input = d.input
	for _, s := range sends {
		if s == first || first == nil {
			break
		}
		if s.stored != nil && slices.ContainsFunc(s.stored.fetches, func(f *traffic.Fetch) bool { return f.Client == first.Client && f.Answered <= first.Sent }) {
			input = s.stored
		}
	}
	return input, first, second
}

// diagnoseDuplicate returns the advice for two attempts that both produced an output of one input.
func (x *index) diagnoseDuplicate(input *stored, first, second *send) string {
	client := first.Client
	var cause string
	switch sameProcess := client == second.Client && first.process == second.process; {
	case first.first == second.first && first.ProducerID < 0:
		return fmt.Sprintf("%s retried a batch that the broker had already appended. %s", client, x.advise(client, deduplicateRetries))
	case first.first == second.first:
		cause = client + " produced the record again after an attempt with an unknown outcome, which idempotence does not cover."
	case !sameProcess && first.process != nil && first.process.To > 0 && first.process.To <= second.Sent:
		cause = fmt.Sprintf("The process of %s ended (%s) after it had produced the output, and %s processed %s again.", client, first.process.End, second.Client, input)
	case !sameProcess || x.rebalanced(client, first.Sent, second.Sent):
		cause = fmt.Sprintf("After a rebalance, %s processed %s, for which %s had an output too.", second.Client, input, client)
	default:
		return fmt.Sprintf("%s produced two outputs for %s without a restart or rebalance. Look for a retry in the program itself, and for a seek or a library that delivers a record twice.", client, input)
	}
	if first.Transactional && input.commitPast(func(c *traffic.Commit) bool { return c.Transactional }) != nil {
		return cause + " Each transaction must commit the offsets of all its inputs, with the group's member ID and generation, so that a former owner is fenced."
	}
	if x.usesShareGroup(client) {
		return cause + " " + expectRedelivery
	}
	return cause + " " + x.advise(client, useTransactions)
}
