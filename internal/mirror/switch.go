package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker/base/pause"
)

// A switch is a transaction across two clusters. Its log is a journal topic on the source.
//
// Before the commit, the switch changes only the source, where it blocks writes (the fence). Any
// failure in this stage removes the fence again. The commit is a record in the journal, written
// after both clusters were verified. After the commit the fence stays, and the remaining work is
// retried until it succeeds. A promotion can't be reverted, because producers may already have
// written to the target topic.

var (
	// ErrCommitted is wrapped by the error of a switch that failed after its commit.
	ErrCommitted = errors.New("the switch is committed: the target has everything, and the source stays read-only")
	// ErrNotUndone is wrapped by the error of a switch that failed and could not make the source
	// writable again.
	ErrNotUndone = errors.New("producers can't write to the source yet")
)

// SwitchResult describes a successful switch.
type SwitchResult struct {
	Topics  []string // the topics that the target has taken over, now or earlier
	Records int64    // number of records compared
	// Consuming lists the groups that still have members at the source.
	Consuming []string
	// Notes describe where the target differs from the source on purpose.
	Notes []string
}

type step struct {
	title string
	run   func(context.Context) error
}

func (s *Switch) steps() []step {
	stop := map[fence]string{
		manual:   "wait until the source has received no writes for 10 seconds: stop your producers",
		bySize:   "lower max.message.bytes of the source's topics, so that they reject all records",
		byACL:    "add ACLs that deny writes to the source's topics for all but super users",
		readOnly: "make the source's topics read-only",
	}
	if s.entry.limited() {
		stop[byACL] = "add ACLs that deny writes, and " + stop[bySize]
	}
	steps := []step{
		{"stop: " + stop[s.entry.Fence], s.stop},
		{"drain: wait for open transactions, and copy the remaining records and group positions", s.drain},
	}
	if !s.options.SkipCheck {
		steps = append(steps, step{"check: compare all records with the source's", s.check})
	}
	return append(steps, step{"promote: verify topics, offsets, settings and groups, commit the switch, and open the target's topics to producers", s.verify})
}

// Execute performs the switch, and calls announce before each step. It calls Link.Run itself, so
// the Link must not have run before.
//
// After an error, the source accepts the same writes as before, unless the error wraps
// [ErrCommitted] or [ErrNotUndone]. In those cases, and after a crash, call Execute again or
// [UndoSwitch] to complete the work.
func (s *Switch) Execute(ctx context.Context, announce func(number int, title string)) (*SwitchResult, error) {
	if err := s.completeInterrupted(ctx); err != nil {
		return nil, err
	}
	if len(s.Problems) > 0 {
		return nil, fmt.Errorf("%s (the switch has not started)", strings.Join(s.Problems, "; "))
	}
	s.result.Topics = slices.Sorted(slices.Values(slices.Concat(s.Topics, s.Switched)))
	if len(s.Topics) == 0 {
		return &s.result, nil
	}
	if err := s.conclude(ctx, s.prepare(ctx, announce)); err != nil {
		return nil, err
	}
	s.result.Notes = append(s.result.Notes, s.undeleted...)
	return &s.result, nil
}

// completeInterrupted finishes or undoes the switches that were interrupted, and plans again.
func (s *Switch) completeInterrupted(ctx context.Context) error {
	if len(s.interrupted) == 0 {
		return nil
	}
	for _, e := range s.interrupted {
		winner, err := s.log.abort(ctx, e)
		if err == nil && winner != nil {
			err = s.finish(ctx, winner)
		}
		if err != nil {
			return fmt.Errorf("interrupted switch: %w", err)
		}
	}
	return s.plan(ctx)
}

// prepare runs the Link in the background, and performs the steps of the switch that precede the
// commit.
func (s *Switch) prepare(ctx context.Context, announce func(int, string)) error {
	if len(s.repeated) > 0 { // Otherwise the Link would delete input that groups have to repeat.
		if err := s.notePositions(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(nil)
	running.Go(func() { cancel(s.link.Run(ctx)) })
	for i, step := range s.steps() {
		announce(i+1, step.title)
		if err := step.run(ctx); ctx.Err() != nil {
			return context.Cause(ctx)
		} else if err != nil {
			return s.explain(ctx, err)
		}
	}
	return nil
}

// explain replaces the error of a failed step with its underlying cause, if that can be found.
// Otherwise a topic that was re-created during the switch, or whose mirror is paused, would be
// reported as an incorrect copy.
func (s *Switch) explain(ctx context.Context, err error) error {
	ctx, cancel := context.WithTimeout(ctx, attemptMin)
	defer cancel()
	if _, changed := s.plannedTopics(ctx, s.link.sourceClient); errors.As(changed, new(permanentError)) {
		return fmt.Errorf("source: %w", changed)
	}
	for _, name := range s.Topics {
		if reason := s.link.Skipped()[name]; reason != nil && errors.Is(err, ErrDifferent) {
			return fmt.Errorf("topic %s is not being copied: %w (%v)", name, reason, err)
		}
	}
	return err
}

// conclude commits and finishes the switch, or undoes it after a failure.
func (s *Switch) conclude(ctx context.Context, failure error) error {
	if s.entry.Switch == "" {
		return fmt.Errorf("%w (the switch has not started)", failure)
	}
	if failure == nil {
		if failure = s.record(ctx, committed, s.entry.Topics); failure == nil {
			return s.finish(ctx, &s.entry)
		}
	}
	winner, err := s.log.abort(ctx, &s.entry)
	switch {
	case err != nil && !s.fenced:
		return fmt.Errorf("%w (the source was not stopped)", failure)
	case err != nil:
		return fmt.Errorf("%w; %w", failure, err)
	case winner != nil:
		return s.finish(ctx, winner) // only the response to the commit was lost
	case slices.ContainsFunc(s.entry.Topics, func(t movedTopic) bool { return s.entry.Fence == byACL && !t.Deny || t.Saved != nil && t.Saved.Kept }):
		failure = fmt.Errorf("%w (the switch is undone; ACLs and settings that denied writes before it remain)", failure)
	default:
		failure = fmt.Errorf("%w (producers can write to the source again)", failure)
	}
	_, err = s.log.settle(context.WithoutCancel(ctx), s.entry.Switch, groupChoice{})
	return errors.Join(failure, err)
}

// record appends the switch's next phase to the journal. It fails if another process has aborted
// this switch, or is already switching the same topics.
func (s *Switch) record(ctx context.Context, next phase, topics []movedTopic) error {
	e := switchEntry{Switch: s.entry.Switch, Phase: next, Topics: topics}
	if next == stopping {
		e.Target, e.Placed, e.Fence, e.Groups = s.entry.Target, s.entry.Placed, s.entry.Fence, s.entry.Groups
	}
	h, err := s.log.append(ctx, e)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	switch current := h.find(e.Switch); {
	case current == nil:
		return errors.New("another switch of these topics is in progress")
	case current.Phase != next && (next != committed || current.Phase != finished):
		return errors.New("another process has aborted this switch")
	}
	return nil
}

// stop blocks writes to the source's topics. It lets the mirror catch up first, which keeps the
// outage short and finds most problems before producers are affected.
func (s *Switch) stop(ctx context.Context) error {
	if err := s.timeout.retry(ctx, func(ctx context.Context) error { return s.link.ReopenTopics(ctx, s.Topics) }); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	if err := s.timeout.retry(ctx, s.verifyNoGaps); err != nil {
		return err
	}
	if err := s.timeout.retry(ctx, s.verifyNoObstacles); err != nil {
		return err
	}
	if err := s.log.create(ctx); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if err := s.timeout.retry(ctx, s.verifyPermissions); err != nil {
		return err
	}
	if err := s.notePositions(ctx); err != nil {
		return err
	}
	if s.entry.Groups != nil && len(s.entry.Groups.Positions) > 0 && !pause.For(ctx, outputGrace) {
		return ctx.Err()
	}
	if err := s.timeout.retry(ctx, s.refreshSaved); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	s.entry.Switch = strconv.FormatUint(rand.Uint64(), 36)
	if err := s.record(ctx, stopping, s.entry.Topics); err != nil {
		return err
	}
	s.fenced = true
	// Do not cancel this request on an interrupt: an abandoned request could block writes after the
	// switch has been undone.
	err := s.timeout.retry(context.WithoutCancel(ctx), func(ctx context.Context) error { return raiseFence(ctx, s.link.sourceClient, &s.entry) })
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	return nil
}

// drain waits until the source no longer changes, and the mirror has caught up with it. It limits
// the wait for open transactions, because one client could otherwise keep all topics read-only.
func (s *Switch) drain(ctx context.Context) error {
	if err := s.record(ctx, draining, nil); err != nil {
		return err
	}
	var previous offsetSet
	settledAt := time.Now()
	for caughtUp := false; ; {
		var state sourceState
		err := s.timeout.retry(ctx, func(ctx context.Context) (err error) {
			state, err = s.fencedSource(ctx)
			return err
		})
		settled := len(state.unsettled) == 0
		switch {
		case err != nil:
			return err
		case !settled && s.entry.Fence != manual && time.Since(settledAt) >= s.stallLimit():
			return fmt.Errorf("after %v, the source still has open transactions or unreplicated records in %s (use --wait to wait longer)",
				s.stallLimit(), summarize(state.unsettled))
		case !settled || !maps.Equal(previous, state.ends):
			s.reportWrites(previous, state)
			previous, caughtUp = state.ends, false
			if !pause.For(ctx, s.entry.quietTime()) {
				return ctx.Err()
			}
		case caughtUp:
			s.ends = state.ends
			return s.timeout.retry(ctx, s.copyLogStarts)
		default:
			if err := s.catchUp(ctx); err != nil {
				return err
			}
			caughtUp, settledAt = true, time.Now()
		}
	}
}

// reportWrites names what keeps a drain waiting, because only the operator may be able to stop it.
func (s *Switch) reportWrites(previous offsetSet, state sourceState) {
	before, now := previous.sums(), state.ends.sums()
	maps.DeleteFunc(now, func(topic string, sum int64) bool { return previous == nil || before[topic] == sum })
	if len(now) > 0 {
		s.link.notify("the switch is waiting: producers are still writing to %s at the source", summarize(slices.Sorted(maps.Keys(now))))
	} else if previous != nil {
		s.link.notify("the switch is waiting: the source has open transactions or unreplicated records in %s", summarize(state.unsettled))
	}
}

// stallLimit returns how long a step may make no progress.
func (s *Switch) stallLimit() time.Duration { return 4 * max(time.Duration(s.timeout), attemptMin) }

// catchUp calls Link.CatchUp, but fails if the mirror makes no progress for too long. Otherwise a
// failed target would leave the source read-only indefinitely.
func (s *Switch) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	limit := s.stallLimit()
	watching.Go(func() {
		// Count progress only up to the source end offset first seen for each partition. Otherwise
		// partitions that keep receiving records would hide a stalled one.
		goals, reached, since := offsetSet{}, offsetSet{}, time.Now()
		for pause.For(ctx, time.Second) {
			var errs []error
			for _, status := range s.link.Status() {
				if goal, known := goals[status.Partition]; !known || goal < 0 {
					goals[status.Partition] = status.SourceEnd
				}
				if end := min(status.End, goals[status.Partition]); end > reached[status.Partition] {
					reached[status.Partition], since = end, time.Now()
				}
				if status.Err != nil {
					errs = append(errs, fmt.Errorf("%s: %w", status.Partition, status.Err))
				}
			}
			if time.Since(since) >= limit {
				cancel(withMessage(fmt.Errorf("the mirror has made no progress for %v (use --wait to wait longer)", limit), summarize(errs)))
			}
		}
	})
	for failedAt := (time.Time{}); ; pause.For(ctx, retryPause) {
		err := s.link.catchUp(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if failedAt.IsZero() {
			failedAt = time.Now()
		}
		if err == nil || !isTransient(err) || time.Since(failedAt) >= time.Duration(s.timeout) {
			return err
		}
	}
}

// progressInterval is how often the record comparison calls SwitchOptions.Progress.
const progressInterval = 5 * time.Second

// check compares the records of all topics.
func (s *Switch) check(ctx context.Context) (err error) {
	if err := s.record(ctx, checking, nil); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer cancel()
	reporting.Go(func() {
		for s.options.Progress != nil && pause.For(ctx, progressInterval) {
			s.options.Progress(int(s.compared.Load()), len(s.ends))
		}
	})
	s.result.Records, err = s.compare(ctx, s.Topics)
	return err
}

// compare is Link.CompareTopics, repeated after a transient error such as a leader change.
// It limits attempts instead of time, because one comparison can take longer than any timeout.
func (s *Switch) compare(ctx context.Context, topics []string) (int64, error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		s.compared.Store(0)
		records, err := s.link.compareTopics(ctx, topics, s.options.AcceptGaps && !s.link.sameOffsets, &s.compared)
		if err == nil || !isTransient(err) || attempt == attempts || !pause.For(ctx, time.Second) {
			return records, err
		}
	}
}
