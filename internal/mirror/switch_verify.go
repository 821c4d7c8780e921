package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/record"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// sourceState is the state of the source's topics while the switch blocks writes to them.
type sourceState struct {
	topics topicSet
	ends   offsetSet
	// unsettled lists the partitions with an open transaction, or a record that is not yet
	// replicated.
	unsettled []follow.Partition
}

// fencedSource returns the source's topics and end offsets. It fails if a leader does not block
// writes yet, or if the selected topics have changed since the switch was planned.
func (s *Switch) fencedSource(ctx context.Context) (state sourceState, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("source: %w", err)
		}
	}()
	client := s.link.sourceClient
	if state.topics, err = s.plannedTopics(ctx, client); err != nil {
		return state, err
	}
	if err := confirmFence(ctx, client, &s.entry, state.topics); err != nil {
		return state, err
	}
	stable, err := listOffsets(ctx, client, state.topics, lastStable)
	if err != nil {
		return state, err
	}
	if state.ends, err = listOffsets(ctx, client, state.topics, logEnd); err != nil {
		return state, err
	}
	if err := s.skipNewMarkers(ctx, stable, state.ends); err != nil {
		return state, err
	}
	state.unsettled = slices.DeleteFunc(state.ends.partitions(), func(p follow.Partition) bool { return stable[p] == state.ends[p] })
	// List the topics again from a leader that enforces the fence. Its metadata includes every
	// topic and partition that was created before the fence.
	leaders, err := state.topics.leaders()
	if err != nil {
		return state, err
	}
	latest, err := s.plannedTopics(ctx, client.Broker(int(leaders[0])))
	if err == nil && !maps.EqualFunc(latest, state.topics, func(a, b topicInfo) bool { return slices.Equal(a.leaders, b.leaders) }) {
		err = errors.New("partitions or their leaders have changed")
	}
	return state, err
}

// plannedTopics lists the topics of the switch, and fails if the selected topics have changed.
func (s *Switch) plannedTopics(ctx context.Context, broker kmsg.Requestor) (topicSet, error) {
	topics, err := listTopics(ctx, broker, s.link.options.Selection.Topic)
	if err != nil {
		return nil, err
	}
	planned := topicSet{}
	for _, topic := range s.entry.Topics {
		info, exists := topics[topic.Name]
		if !exists || SourceOf(s.link.sourceID, info.id) != topic.Source {
			return nil, permanentf("topic %s was deleted during the switch", topic.Name)
		}
		planned[topic.Name] = info
	}
	for _, name := range topics.names() {
		if id, known := s.selected[name]; !known || id != topics[name].id {
			return nil, permanentf("topic %s was created during the switch", name)
		}
	}
	return planned, nil
}

// verify checks that the target has all records, settings and group offsets. It reads both
// clusters, and does not rely on the mirror's own status. Settings and group offsets are copied
// asynchronously, so a difference is an error only if it persists for several sync rounds.
func (s *Switch) verify(ctx context.Context) error {
	if s.options.SkipCheck && slices.Contains(s.Topics, schemasTopic) {
		if _, err := s.compare(ctx, []string{schemasTopic}); err != nil {
			return fmt.Errorf("schemas: %w", err)
		}
	}
	const roundsMin = 3
	var earlier []GroupDifference
	for round, started := 1, time.Now(); ; round++ {
		var differences []GroupDifference
		err := s.timeout.retry(ctx, func(ctx context.Context) (err error) {
			differences, err = s.groupDifferences(ctx)
			return err
		})
		if err != nil {
			return err
		}
		if err = s.checkGroups(differences, earlier, round > 1); err == nil {
			err = s.timeout.retry(ctx, s.verifyTopics)
		}
		if _, pending := errors.AsType[pendingError](err); !pending || round >= roundsMin && time.Since(started) >= min(time.Duration(s.timeout), attemptMin) {
			return err
		}
		earlier = differences
		if !pause.For(ctx, retryPause) {
			return ctx.Err()
		}
		if err := s.catchUp(ctx); err != nil {
			return err
		}
	}
}

// pendingError reports a difference between the clusters that the mirror's next sync round may fix.
type pendingError struct{ error }

func (e pendingError) Unwrap() error { return e.error }

// pendingf returns a pendingError. It is marked permanent so that retryTimeout.retry returns it
// immediately, and verify can run a sync round before it tries again.
func pendingf(format string, args ...any) error {
	return permanentError{pendingError{fmt.Errorf(format, args...)}}
}

// checkGroups fails if a group's committed offset has not been copied to the target. A group that
// still consumes from the source keeps advancing, so it suffices that the target has reached the
// offset that the previous check expected. earlier holds the differences from that check.
func (s *Switch) checkGroups(differences, earlier []GroupDifference, hasEarlier bool) error {
	type position struct {
		group string
		follow.Partition
	}
	wanted := map[position]int64{}
	for _, d := range earlier {
		wanted[position{d.Group, follow.Partition{Topic: d.Topic, Index: d.Partition}}] = d.Want
	}
	var wrong []GroupDifference
	s.result.Notes = nil
	for _, d := range differences {
		previous := wanted[position{d.Group, follow.Partition{Topic: d.Topic, Index: d.Partition}}]
		switch {
		case d.Ahead:
			s.result.Notes = append(s.result.Notes, d.String())
		case !hasEarlier || d.Skips || min(d.Want, d.Got, previous) < 0 || d.Got > d.Want || d.Got < previous:
			wrong = append(wrong, d)
		}
	}
	if len(wrong) > 0 {
		return pendingf("positions of groups are not on the target: %s%s", summarize(wrong), s.reason(wrong[0].Topic))
	}
	return nil
}

// verifyTopics checks that partitions, offsets and settings match between the clusters. It then
// fills in the fields of s.entry that the commit record needs. It does not check group offsets.
func (s *Switch) verifyTopics(ctx context.Context) error {
	l := s.link
	source, err := s.fencedSource(ctx)
	if err != nil {
		return err
	}
	for _, p := range source.ends.partitions() {
		if source.ends[p] != s.ends[p] {
			return permanentf("%s was written to at the source after it was drained", p)
		}
	}
	target, err := describeTopics(ctx, l.targetClient, nameFilter(s.Topics...), config.MirrorSource, config.MirrorPaused)
	var copied map[follow.Partition]*transact.Progress
	if err == nil && !l.sameOffsets {
		copied, err = l.positions.Load(ctx)
	}
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	for _, name := range s.Topics {
		if theirs, ours := len(source.topics[name].leaders), len(target[name].leaders); theirs != ours {
			return pendingf("topic %s has %d partitions at the source and %d at the target%s", name, theirs, ours, s.reason(name))
		}
		if err := s.checkMirror(name, source.topics[name], target[name], copied); err != nil {
			return err
		}
	}
	if l.sameOffsets {
		err = s.verifyOffsets(ctx, source, target)
	} else {
		err = s.verifyCopies(ctx, source, target, copied)
	}
	if err != nil {
		return err
	}
	if differences, err := l.SettingDifferences(ctx, s.Topics); err != nil {
		return err
	} else if len(differences) > 0 {
		return pendingf("settings differ: %s", summarize(differences))
	}
	if err := s.verifyNoGaps(ctx); err != nil {
		return err
	}
	sums := source.ends.sums()
	for i := range s.entry.Topics {
		topic := &s.entry.Topics[i]
		topic.Target, topic.End = SourceOf(l.targetID, target[topic.Name].id), sums[topic.Name]
		if topic.Saved != nil {
			topic.Ends = make([]int64, len(source.topics[topic.Name].leaders))
			for index := range topic.Ends {
				topic.Ends[index] = source.ends[follow.Partition{Topic: topic.Name, Index: int32(index)}]
			}
		}
	}
	return s.prepareHandOver(ctx)
}

// verifyNoGaps fails if records could not be copied, unless the operator accepts that.
func (s *Switch) verifyNoGaps(ctx context.Context) error {
	gaps, err := s.link.Gaps(ctx, s.Topics)
	if errors.Is(err, errGapsUnknown) && s.options.AcceptGaps {
		return nil
	}
	if err == nil && len(gaps) > 0 && !s.options.AcceptGaps {
		return gapsError(gaps)
	}
	return err
}

// reason returns why the mirror skips a topic, as a suffix for a message.
func (s *Switch) reason(topic string) string {
	if err := s.link.Skipped()[topic]; err != nil {
		return fmt.Sprintf(" (not copied: %v)", err)
	}
	return ""
}

// verifyOffsets compares the bounds of logs that have the same offsets in both clusters.
func (s *Switch) verifyOffsets(ctx context.Context, source sourceState, target topicSet) error {
	bounds := map[offsetKind]offsetSet{}
	for _, kind := range []offsetKind{logStart, lastStable, logEnd} {
		offsets, err := listOffsets(ctx, s.link.targetClient, target, kind)
		if err == nil && kind != logStart {
			err = skipMarkers(ctx, s.link.targetClient, s.settled, offsets)
		}
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
		bounds[kind] = offsets
	}
	starts, err := listOffsets(ctx, s.link.sourceClient, source.topics, logStart)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	for _, p := range source.ends.partitions() {
		switch end := source.ends[p]; {
		case bounds[logEnd][p] != end:
			return pendingf("%s ends at offset %d at the source and at %d at the target%s", p, end, bounds[logEnd][p], s.reason(p.Topic))
		case bounds[lastStable][p] != end:
			return pendingf("%s ends at offset %d, but the target has committed only up to %d", p, end, bounds[lastStable][p])
		case bounds[logStart][p] > starts[p]:
			return pendingf("%s", describeLaterStart(p, starts[p], bounds[logStart][p]))
		}
	}
	return nil
}

// verifyCopies checks, for a target that assigns its own offsets, that neither cluster has committed
// records after the last one that was copied.
func (s *Switch) verifyCopies(ctx context.Context, source sourceState, target topicSet, copied map[follow.Partition]*transact.Progress) error {
	l := s.link
	starts, err := listOffsets(ctx, l.sourceClient, source.topics, logStart)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	targetStarts, err := listOffsets(ctx, l.targetClient, target, logStart)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	targetEnds, err := listOffsets(ctx, l.targetClient, target, highWatermark)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	partitions := source.ends.partitions()
	return inParallel(ctx, len(partitions), func(ctx context.Context, i int) error {
		p := partitions[i]
		next, targetNext := starts[p], targetStarts[p]
		if progress := copied[p]; progress != nil && progress.Matches(source.topics[p.Topic].id, target[p.Topic].id) {
			at, _ := progress.Translate(progress.Next)
			next, targetNext = max(next, progress.Next), max(targetNext, at)
		}
		if found, err := hasCommitted(ctx, l.sourceClient, p, next, source.ends[p]); err != nil {
			return fmt.Errorf("source: %w", err)
		} else if found {
			return pendingf("%s is copied only up to offset %d of %d%s", p, next, source.ends[p], s.reason(p.Topic))
		}
		if found, err := hasCommitted(ctx, l.targetClient, p, targetNext, targetEnds[p]); err != nil {
			return fmt.Errorf("target: %w", err)
		} else if found {
			return pendingf("%w: %s has records at the target that were not copied from the source, from offset %d on", ErrDifferent, p, targetNext)
		}
		return nil
	})
}

// hasCommitted reports whether a range of offsets has any records besides aborted ones and markers.
func hasCommitted(ctx context.Context, client *kgo.Client, p follow.Partition, from, to int64) (bool, error) {
	open := map[int64]bool{} // producers
	for batch, err := range follow.Scan(ctx, client, p, from, to) {
		switch {
		case err != nil:
			return false, err
		case batch.IsControl():
			if open[batch.ProducerID()] && !isAbort(batch) {
				return true, nil
			}
			delete(open, batch.ProducerID())
		case batch.NumRecords() == 0:
		case !batch.IsTransactional():
			return true, nil
		default:
			open[batch.ProducerID()] = true
		}
	}
	return len(open) > 0, nil
}

func isAbort(control record.Batch) bool {
	for r, err := range control.Records(control.Size()) {
		marker, ok, _ := record.ParseMarker(r)
		return err == nil && ok && marker.Type == record.ControlAbort
	}
	return false
}

// prepareHandOver tests that the target would accept the changes that handOver makes, so that a
// failure occurs before the commit and not after it. It also adds the groups that still consume
// from the source, and the uncopied ACLs, to the result.
func (s *Switch) prepareHandOver(ctx context.Context) error {
	l := s.link
	if l.sameOffsets {
		responses, err := l.target.ValidateAlterTopicConfigs(ctx, promotion, s.Topics...)
		for i := 0; err == nil && i < len(responses); i++ {
			err = withMessage(responses[i].Err, responses[i].ErrMessage)
		}
		if err != nil {
			return fmt.Errorf("the target's topics can't be promoted: %w", err)
		}
	} else if err := l.probeFinish(ctx, s.Topics); err != nil {
		return err
	}
	listed, err := groups.List(ctx, l.sourceClient)
	if err != nil {
		return fmt.Errorf("groups of the source: %w", err)
	}
	s.result.Consuming = nil
	for _, group := range listed {
		if l.options.Selection.Group(group.Group) && group.State != "Empty" && group.State != "Dead" {
			s.result.Consuming = append(s.result.Consuming, group.Group)
		}
	}
	notes, err := s.verifyGroupState(ctx)
	if err != nil {
		return err
	}
	s.result.Notes = slices.Concat(s.result.Notes, notes, l.UncopiedACLs())
	return nil
}
