package transact

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/internal/mirror/follow"
)

// ErrOccupied means that a target's partition has records that are not the source's.
var ErrOccupied = errors.New("the target's partition has other records than the source (save any that are needed and delete that topic, so that it is copied again, or leave it out with --exclude)")

// adoptWindow is how many of the target's last offsets are compared with a compacted source.
const adoptWindow = 1000

// IsPermanent reports whether an error of a partition persists until an operator changes a topic.
func IsPermanent(err error) bool {
	return errors.Is(err, ErrOccupied) || errors.Is(err, follow.ErrRecreated) || errors.Is(err, follow.ErrDiverged)
}

// Start is where the copy of a partition resumes.
type Start struct {
	Source follow.Bounds
	// Progress is the position to resume from, or nil if Err is set. It is the same pointer as the
	// stored position if that needs no update.
	Progress *Progress
	Err      error
}

// Resumer finds where to resume copying. It changes nothing.
type Resumer struct {
	source, target *kgo.Client
	theirs, ours   follow.ListedBounds
	stored         map[follow.Partition]*Progress
}

// NewResumer returns a Resumer for the topics, after listing their start and end offsets in both
// clusters. stored holds the positions that the mirror has committed.
func NewResumer(ctx context.Context, source, target *kgo.Client, topics []follow.Topic, stored map[follow.Partition]*Progress) (*Resumer, error) {
	var names, mirrors []string
	for _, topic := range topics {
		names, mirrors = append(names, topic.Name), append(mirrors, topic.Mirror)
	}
	theirs, err := follow.ListBounds(ctx, source, names)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	ours, err := follow.ListBounds(ctx, target, mirrors)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	return &Resumer{source, target, theirs, ours, stored}, nil
}

// Resume finds where to resume in each partition of topics, which NewResumer must have listed.
func (r *Resumer) Resume(ctx context.Context, topics ...follow.Topic) map[follow.Partition]Start {
	starts := map[follow.Partition]Start{}
	for _, topic := range topics {
		for index := range max(topic.Partitions, r.theirs.Partitions(topic.Name)) {
			l := logs{topic: topic, source: logSide{client: r.source, Partition: follow.Partition{Topic: topic.Name, Index: index}},
				target: logSide{client: r.target, Partition: follow.Partition{Topic: topic.Mirror, Index: index}}}
			var start Start
			var sourceErr, targetErr error
			l.source.Bounds, sourceErr = r.theirs.Of(l.source.Partition)
			l.target.Bounds, targetErr = r.ours.Of(l.target.Partition)
			if start.Source, start.Err = l.source.Bounds, cmp.Or(sourceErr, targetErr); start.Err == nil {
				start.Progress, start.Err = l.resume(ctx, r.stored[l.source.Partition])
			}
			starts[l.source.Partition] = start
		}
	}
	return starts
}

// logs holds the source and target logs of one partition.
type logs struct {
	topic          follow.Topic
	source, target logSide
}

type logSide struct {
	client *kgo.Client
	follow.Partition
	follow.Bounds
}

// resume returns the position from which to continue copying. It validates the stored position. If
// that is missing or belongs to another topic of the same name, it derives a position from the
// logs.
func (l *logs) resume(ctx context.Context, stored *Progress) (*Progress, error) {
	var unknown [16]byte
	if stored == nil || !stored.Matches(unknown, l.topic.MirrorID) {
		return l.adopt(ctx, false)
	}
	sameSource := stored.Matches(l.topic.ID, unknown)
	last := stored.lastRun()
	if stored.SourceID == "" && last.Count > 0 {
		// Earlier releases stored no topic IDs. Compare the last copied record in both logs to
		// check that the position belongs to these topics.
		if last.Target+last.Count > l.target.End {
			return l.adopt(ctx, false)
		}
		var err error
		if sameSource, err = l.mayBeSameRecord(ctx, last.Source+last.Count-1, last.Target+last.Count-1); err != nil {
			return nil, err
		}
	}
	if !sameSource {
		progress, err := l.adopt(ctx, true)
		if errors.Is(err, ErrOccupied) {
			err = fmt.Errorf("%w: the target's topic may hold the only copy of the old records; the new topic is not copied while it exists", follow.ErrRecreated)
		}
		return progress, err
	}
	switch {
	case stored.Next > l.source.End:
		return nil, fmt.Errorf("%w: the source ends at offset %d, and %d was copied", follow.ErrDiverged, l.source.End, stored.Next-1)
	case len(stored.Runs) == 0:
		stored = stored.clone()
		stored.Runs = []Run{{Source: stored.Next, Target: l.target.End}}
	case stored.SourceID != "":
		return stored, nil
	}
	return l.identified(stored.clone()), nil
}

func (l *logs) identified(p *Progress) *Progress {
	p.SourceID, p.TargetID = formatID(l.topic.ID), formatID(l.topic.MirrorID)
	return p
}

// mayBeSameRecord reports whether the records at a source offset and a target offset are equal. It
// also returns true if either record was deleted.
func (l *logs) mayBeSameRecord(ctx context.Context, source, target int64) (bool, error) {
	theirs, err := l.source.read(ctx, source, source+1)
	if err != nil {
		return false, fmt.Errorf("source: %w", err)
	}
	ours, err := l.target.read(ctx, target, target+1)
	if err != nil {
		return false, fmt.Errorf("target: %w", err)
	}
	return theirs[source] == nil || ours[target] == nil || SameRecord(theirs[source], ours[target]), nil
}

// read returns the committed records that the log still has in [from, to), by offset.
func (s *logSide) read(ctx context.Context, from, to int64) (map[int64]*kgo.Record, error) {
	records := map[int64]*kgo.Record{}
	for r, err := range follow.Records(ctx, s.client, s.Partition, max(from, s.Start), min(to, s.End)) {
		if err != nil {
			return nil, err
		}
		records[r.Offset] = r
	}
	return records, nil
}

// adopt derives the starting position for a partition that has no stored one. If the target already
// has records, they must equal the source's records at the same offsets. In that case the source
// used to be a mirror of the target, and only the records that it has received since are copied. If
// needMatch is set, at least one record must be present in both logs.
func (l *logs) adopt(ctx context.Context, needMatch bool) (*Progress, error) {
	end, err := l.sharedEnd(ctx)
	if err != nil {
		return nil, err
	}
	l.target.End = end
	if end == l.target.Start {
		return l.identified(&Progress{Next: l.source.Start, Runs: []Run{{Source: l.source.Start, Target: end}}}), nil
	}
	if end > l.source.End || end <= l.source.Start {
		return nil, fmt.Errorf("%w: it ends at offset %d, and the source has offsets %d to %d", ErrOccupied, end, l.source.Start, l.source.End)
	}
	theirs, err := l.source.batchBefore(ctx, end)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	ours, err := l.target.batchBefore(ctx, end)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	from := max(l.target.Start, l.source.Start)
	if theirs == nil || ours == nil || !ours.IsCopyOf(theirs) {
		if !l.topic.Compacted {
			return nil, ErrOccupied
		}
		if err := l.compareCompactedTails(ctx, max(from, end-adoptWindow), needMatch); err != nil {
			return nil, err
		}
	}
	return l.identified(&Progress{Next: end, Runs: []Run{{from, from, end - from}}}), nil
}

// sharedEnd returns the target's end offset without the transaction markers that it appended after a
// switch had moved the topic away. Its producers could still start transactions then.
func (l *logs) sharedEnd(ctx context.Context) (int64, error) {
	end, err := l.target.endOfRecords(ctx)
	if err != nil {
		return 0, fmt.Errorf("target: %w", err)
	}
	for batch, err := range follow.Scan(ctx, l.source.client, l.source.Partition, max(end, l.source.Start), min(l.target.End, l.source.End)) {
		if err != nil {
			return 0, fmt.Errorf("source: %w", err)
		}
		if !batch.IsControl() || batch.ProducerID() < commitlog.ForeignProducers {
			break
		}
		end = batch.NextOffset()
	}
	return end, nil
}

// endOfRecords returns the offset after the last batch that is not a transaction marker, or the log
// start offset if there is none.
func (s *logSide) endOfRecords(ctx context.Context) (int64, error) {
	for to, window := s.End, int64(1); to > s.Start; to, window = to-window, 2*window {
		end := int64(-1)
		for batch, err := range follow.Scan(ctx, s.client, s.Partition, max(to-window, s.Start), to) {
			if err != nil {
				return 0, err
			}
			if !batch.IsControl() {
				end = batch.NextOffset()
			}
		}
		if end >= 0 {
			return end, nil
		}
	}
	return s.Start, nil
}

// compareCompactedTails checks that the target's last records are consistent with a compacted
// source. Records that both logs have at the same offset must be equal. If the logs have no offset
// in common, the source must have a newer record for each of the target's keys.
func (l *logs) compareCompactedTails(ctx context.Context, from int64, needMatch bool) error {
	theirs, err := l.source.read(ctx, from, l.target.End)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	ours, err := l.target.read(ctx, from, l.target.End)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	matched, newest := false, map[string]int64{}
	for offset, r := range ours {
		if theirs[offset] != nil && !SameRecord(theirs[offset], r) {
			return fmt.Errorf("%w, at offset %d", ErrOccupied, offset)
		}
		matched = matched || theirs[offset] != nil
		newest[string(r.Key)] = max(newest[string(r.Key)], offset)
	}
	if matched {
		return nil
	}
	if needMatch || len(ours) == 0 {
		return ErrOccupied
	}
	for r, err := range follow.Records(ctx, l.source.client, l.source.Partition, from, l.source.End) {
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		if offset, ok := newest[string(r.Key)]; ok && r.Offset > offset {
			if delete(newest, string(r.Key)); len(newest) == 0 {
				return nil
			}
		}
	}
	return ErrOccupied
}

// batchBefore returns the batch that contains offset end-1, or nil if compaction has removed it.
func (s *logSide) batchBefore(ctx context.Context, end int64) (last record.Batch, err error) {
	for batch, err := range follow.Scan(ctx, s.client, s.Partition, end-1, end) {
		if err != nil {
			return nil, err
		}
		last = batch
	}
	return last, nil
}
