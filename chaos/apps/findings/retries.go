package findings

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
)

// responseTransit is how long after it was sent a response may still be lost to a fault.
const responseTransit = time.Second

// linkRetries decides why a process sent a content again. It is a retry if the process cannot have
// known that the previous attempt succeeded. Otherwise it is reprocessing if the process's
// assignment has changed in between, and deliberate if not.
func (x *index) linkRetries(t *topic) {
	type sender struct {
		content *content
		client  string
		process *traffic.Process
	}
	latest := map[sender]*send{}
	for _, s := range t.sends {
		from := sender{s.content, s.Client, s.process}
		previous := latest[from]
		latest[from] = s
		switch {
		case previous == nil:
		case previous.Produce == s.Produce:
			s.content.deliberate = true
		case !previous.accepted() || sameBatch(previous.Produce, s.Produce),
			previous.Answered > s.Sent && s.Sent-previous.Sent >= responseTransit: // the client timed out
			previous.retry, s.first = s, previous.first
		case x.rebalanced(s.Client, previous.Sent, s.Sent):
		case !s.content.deliberate && s.Acks != 0 && previous.partition == s.partition && x.disturbed(previous):
			// This includes an idempotent producer: if it gives up on a batch whose response was lost,
			// the program sends the record again with a new sequence number.
			previous.retry, s.first = s, previous.first
		default:
			s.content.deliberate = true
		}
	}
}

// sameBatch reports whether two requests carry the same batch of an idempotent producer.
func sameBatch(a, b *traffic.Produce) bool {
	return a.ProducerID >= 0 && a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch &&
		a.BaseSequence == b.BaseSequence && a.Partition == b.Partition
}

// disturbed reports whether a fault may have kept the response to an attempt from its client.
func (x *index) disturbed(s *send) bool {
	return slices.ContainsFunc(x.log.Faults, s.affectedBy)
}

// affectedBy reports whether a fault hit the client or the broker during the attempt.
func (s *send) affectedBy(f traffic.Fault) bool {
	return f.From <= max(s.Sent, s.Answered)+responseTransit && max(f.From, f.To) >= s.Sent &&
		(slices.Contains(f.Machines, s.Client) || slices.Contains(f.Machines, s.Broker))
}

// copies returns the committed records that a first attempt and its retries have left.
func (s *send) copies() []*stored {
	var copies []*stored
	for ; s != nil; s = s.retry {
		if r := s.stored; r != nil && !r.aborted && (len(copies) == 0 || copies[len(copies)-1] != r) {
			copies = append(copies, r)
		}
	}
	return copies
}

// checkRetries finds the records that a retry without idempotence has duplicated or reordered. Both
// are warnings, because at-least-once delivery allows them.
func (x *index) checkRetries(t *topic) (found []traffic.Finding) {
	type stream struct {
		client    string
		process   *traffic.Process
		partition *partition
	}
	duplicate := traffic.Finding{Kind: RetryDuplicate, Warning: true}
	reordered := traffic.Finding{Kind: RetryReordered, Warning: true}
	var duplicated *send
	var delayed, overtaking *stored
	lowest := map[stream]*stored{} // the lowest offset among the records that were first sent later
	for _, s := range slices.Backward(t.sends) {
		if s.first != s || s.ProducerID >= 0 || s.content.deliberate {
			continue
		}
		copies := s.copies()
		if len(copies) > 1 {
			duplicate.Records, duplicated = append(duplicate.Records, s.name()), s
		}
		if len(copies) == 0 {
			continue
		}
		r, in := copies[0], stream{s.Client, s.process, copies[0].partition}
		if later := lowest[in]; later == nil || r.offset < later.offset {
			lowest[in] = r
		} else if s.stored == nil {
			reordered.Records, delayed, overtaking = append(reordered.Records, s.name()), r, later
		}
	}
	slices.Reverse(duplicate.Records)
	slices.Reverse(reordered.Records)
	if s := duplicated; s != nil {
		copies := s.copies()
		duplicate.At, duplicate.Client = copies[1].producedAt(), s.Client
		duplicate.Text = fmt.Sprintf("%s retried %s, which was appended as both %s and %s", s.Client, s.content, copies[0], copies[1])
		duplicate.Advice, duplicate.Story = x.advise(s.Client, deduplicateRetries), x.briefStory(s.attempts(), nil)
		found = append(found, duplicate)
	}
	if delayed != nil {
		s := delayed.origin
		reordered.At, reordered.Client = s.Sent, s.Client
		reordered.Text = fmt.Sprintf("%s sent %s before %s, but a retry put it behind: %s follows %s", s.Client, s.content, overtaking.content, delayed, overtaking)
		reordered.Advice = x.advise(s.Client, orderRetries)
		reordered.Story = x.briefStory(slices.Concat(s.attempts(), overtaking.origin.attempts()), nil)
		found = append(found, reordered)
	}
	return found
}
