package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/internal/mirror/follow"
)

// copyLogStarts deletes records from the target that the source has already deleted, unless a group
// has to repeat them. This is only needed if the target assigns its own offsets, because a mirror
// topic follows its source's log start offset automatically. If the target does not permit the
// deletion, the switch continues with a note.
func (s *Switch) copyLogStarts(ctx context.Context) error {
	l := s.link
	if l.sameOffsets {
		return l.checkGapsPassed()
	}
	topics, err := l.readOffsets(ctx, s.Topics)
	if err != nil {
		return err
	}
	var partitions []partitionOffsets
	for _, t := range topics {
		partitions = append(partitions, t.partitions...)
	}
	starts := make([]int64, len(partitions))
	err = inParallel(ctx, len(partitions), func(ctx context.Context, i int) (err error) {
		if starts[i], err = l.targetLogStart(ctx, partitions[i]); errors.Is(err, kerr.OffsetOutOfRange) {
			// Return a new error, because OffsetOutOfRange counts as permanent and a retry may
			// succeed.
			return fmt.Errorf("%s: records were deleted while they were read", partitions[i].Partition)
		}
		return err
	})
	if err != nil {
		return err
	}
	needed, err := s.repeatedInput(ctx)
	var before kadm.Offsets
	for i, p := range partitions {
		if from, repeats := needed[p.Partition]; repeats {
			starts[i] = min(starts[i], from)
		}
		if starts[i] > p.target.Start {
			before.AddOffset(p.Topic, p.Index, starts[i], -1)
		}
	}
	if s.undeleted = nil; err != nil || len(before) == 0 {
		return err
	}
	responses, err := l.target.DeleteRecords(ctx, before)
	if err != nil {
		return fmt.Errorf("target: delete records that the source has deleted: %w", err)
	}
	for _, want := range before.Sorted() {
		p := follow.Partition{Topic: want.Topic, Index: want.Partition}
		response, ok := responses.Lookup(p.Topic, p.Index)
		switch {
		case !ok:
			return fmt.Errorf("target: no response to the deletion of records in %s", p)
		case isPermanent(response.Err):
			s.undeleted = append(s.undeleted, fmt.Sprintf("%s has records before offset %d on the target that the source has deleted: "+
				"delete them there, which needs Delete on the topic and a cleanup.policy with delete (%v)", p, want.At, response.Err))
		case response.Err != nil:
			return fmt.Errorf("target: delete the records of %s that the source has deleted: %w", p, response.Err)
		}
	}
	return nil
}

// repeatedInput returns the target's first offset that a group reads again, for the partitions in
// which the switch gives a group an earlier position than it has on the source.
func (s *Switch) repeatedInput(ctx context.Context) (offsetSet, error) {
	v, err := s.link.readPositions(ctx, s.Topics, s.link.copier.Translate)
	needed := offsetSet{}
	for _, positions := range v.positions {
		for _, p := range positions {
			if from, known := needed[p.Partition]; p.theirs.At < p.source && (!known || p.want < from) {
				needed[p.Partition] = p.want
			}
		}
	}
	return needed, cmp.Or(err, v.transientFailure())
}

// targetLogStart returns the offset up to which the target's log should be deleted, because the
// source has deleted all records before it. It returns 0 if there is nothing to delete.
func (l *Link) targetLogStart(ctx context.Context, p partitionOffsets) (int64, error) {
	if err := errors.Join(p.sourceErr, p.targetErr); err != nil || p.progress == nil || p.source.Start == 0 {
		return 0, err
	}
	// Translate never skips a record, but its result is too low if Progress no longer has the run
	// (the offset mapping) that contains the source's first record. In that case, search the target
	// for the copy of that record by content, up to the next known run.
	start, _ := p.progress.Translate(p.source.Start)
	sourceKnown, targetKnown := p.progress.Overlap(p.source.Start, p.target.Start)
	first, err := findRecord(ctx, l.sourceClient, p.Partition, p.source.Start, sourceKnown, nil)
	if err != nil {
		return 0, fmt.Errorf("source: %w", err)
	}
	if first == nil {
		start = targetKnown
	} else if copied, err := findRecord(ctx, l.targetClient, p.Partition, max(start, p.target.Start), targetKnown, first); err != nil {
		return 0, fmt.Errorf("target: %w", err)
	} else if copied != nil {
		start = copied.Offset
	}
	start = min(start, p.target.End)
	oldest, err := findRecord(ctx, l.targetClient, p.Partition, p.target.Start, start, nil)
	if err != nil {
		return 0, fmt.Errorf("target: %w", err)
	}
	if oldest == nil {
		return 0, nil
	}
	return start, nil
}
