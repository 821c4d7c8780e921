package share

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/pause"
	"odradek/broker/internal/deadletter"
	"odradek/broker/metadata"
	"odradek/broker/share/state"
)

const (
	// letterBackoff is the delay before dead letters are retried.
	letterBackoff = 500 * time.Millisecond
	// rejectedBackoff replaces it if the topic has rejected a record, which is likely to happen
	// again, and is expensive to find out.
	rejectedBackoff = 10 * time.Second
	// rejectionsMax is the number of rejected records after which an attempt gives up on the rest.
	rejectionsMax = 10
)

// startLetters starts writing dead letters if some of the batches need them. p.mu must be held.
func (p *Partition) startLetters(batches []state.Batch) {
	if p.stopLetters != nil || !slices.ContainsFunc(batches, func(b state.Batch) bool { return b.State == archiving }) {
		return
	}
	ctx, cancel := context.WithCancel(p.manager.ctx)
	p.stopLetters = cancel
	p.manager.spawn(func() {
		defer cancel()
		for pending := p.nextLetters(); len(pending) > 0 && p.awaitStored(); pending = p.nextLetters() {
			failure := p.writeLetters(ctx, pending)
			if ctx.Err() != nil {
				return
			}
			p.reportLetters(failure)
			if failure != nil && failure.OfRecord() {
				pause.For(ctx, rejectedBackoff)
			} else if failure != nil {
				pause.For(ctx, letterBackoff)
			}
		}
		p.closeIfRetired()
	})
}

// nextLetters returns the records that need a dead letter. If there are none, the caller must stop.
// It archives the records instead if the group no longer has a dead-letter queue.
func (p *Partition) nextLetters() []deadletter.Range {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.status != ready {
		return nil
	}
	pending := p.window.pendingLetters()
	if len(pending) > 0 && !p.window.limits.DeadLetters {
		p.manager.cfg.Logger.Warn("archiving records without dead letters, because the group's dead-letter queue was disabled",
			"group", p.key.Group, "topic", p.key.Topic, "partition", p.key.Partition, "offsets", fmt.Sprint(pending))
		p.archive(pending)
		pending = nil
	}
	if len(pending) == 0 {
		p.stopLetters, p.letterFailure = nil, nil
	}
	return pending
}

// awaitStored waits until the share coordinator has all changes so far, and reports whether it has.
// A deposed leader therefore writes no dead letter for a record that its successor delivers again.
func (p *Partition) awaitStored() bool {
	stored := make(chan *kerr.Error, 1)
	p.mu.Lock()
	switch {
	case p.status != ready:
		stored <- p.closeErr
	case p.writing:
		p.callbacks = append(p.callbacks, func(err *kerr.Error) { stored <- err })
	default:
		stored <- nil
	}
	p.mu.Unlock()
	return <-stored == nil
}

// writeLetters makes one attempt to write the pending dead letters, and archives the records of
// those that are committed. If a batch is rejected, it continues with single records, so that one
// record does not hold back the others.
func (p *Partition) writeLetters(ctx context.Context, pending []deadletter.Range) (first *deadletter.Failure) {
	for rejections, singly := 0, false; len(pending) > 0 && rejections < rejectionsMax; {
		next := pending
		if singly {
			next, _ = deadletter.Cut(pending, pending[0].First+1)
		}
		end, failure := p.manager.cfg.WriteLetters(ctx, p.key, next)
		switch {
		case failure == nil:
			next, pending = deadletter.Cut(pending, end)
			p.mu.Lock()
			p.archive(next)
			p.mu.Unlock()
		case !failure.OfRecord():
			return failure
		case singly:
			_, pending = deadletter.Cut(pending, pending[0].First+1)
			first = cmp.Or(first, failure)
			rejections++
		default:
			singly = true
		}
	}
	return first
}

// archive completes records that were waiting for their dead letters. p.mu must be held.
func (p *Partition) archive(done []deadletter.Range) {
	p.queueWrite(p.window.archive(done), nil)
	p.wake() // more records may be allowed in flight
}

// reportLetters records the result of an attempt, and logs a failure unless it repeats the last one.
func (p *Partition) reportLetters(failure *deadletter.Failure) {
	p.mu.Lock()
	before := p.letterFailure
	p.letterFailure = failure
	p.mu.Unlock()
	if failure != nil && (before == nil || before.Reason != failure.Reason) {
		p.manager.cfg.Logger.Warn("writing dead letters failed, retrying", "group", p.key.Group, "topic", p.key.Topic, "partition", p.key.Partition, "error", failure.Detail)
	}
}

// BlockedLetters returns the share-partitions whose last attempt to write dead letters has failed.
func (m *Manager) BlockedLetters(img *metadata.Image) (all []deadletter.Blocked) {
	for _, p := range m.all() {
		topic := img.TopicByID(p.key.Topic)
		p.mu.Lock()
		if topic != nil && p.status == ready && p.letterFailure != nil {
			if pending := p.window.pendingLetters(); len(pending) > 0 {
				all = append(all, deadletter.Blocked{Group: p.key.Group, Topic: topic.Name, Partition: p.key.Partition, Pending: pending, Failure: *p.letterFailure})
			}
		}
		p.mu.Unlock()
	}
	return all
}
