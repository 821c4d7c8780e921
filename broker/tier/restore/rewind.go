package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/tier/backup"
)

// rewindGroups moves the groups back to offsets for which the restore has all output.
//
// Each partition is uploaded at its own time, so a backup's group offsets can be newer than the records
// that the group wrote to another topic. Nothing shows which topics a group writes to. All groups
// therefore get the offsets of the newest backup at whose time no partition had more than is restored.
// A group that had no offset then starts at the first record, because without an offset it might skip
// to the end.
func (p *planner) rewindGroups(ctx context.Context) error {
	// A cluster that restores its own topics still has the output.
	if p.Source == p.Target.Series || !slices.ContainsFunc(p.Topics, func(t *Topic) bool { return len(t.offsets) > 0 }) {
		return nil
	}
	ends := p.restoredEnds()
	if ends.Covers(p.source.Backup.WrittenEnds()) {
		return nil
	}
	if p.options.KeepOffsets {
		p.warnf("Groups keep the backup's offsets, so they may skip input whose output is not restored.")
		return nil
	}
	earlier, err := p.findCovered(ctx, ends)
	if err != nil {
		return fmt.Errorf("search for group offsets that match the records: %w", err)
	}
	saved := map[backup.TopicID][]backup.Offset{}
	for _, t := range earlier.Topics {
		saved[t.ID] = t.Offsets
	}
	moved := false
	for _, t := range p.Topics {
		repeated := t.rewind(saved[t.SourceID])
		for _, group := range slices.Sorted(maps.Keys(repeated)) {
			t.remarks.changef("%s: group %s moves back, and processes records again: %d.", t.Name, group, repeated[group])
			moved = true
		}
	}
	target := "the first records, because no backup is known to have all its output restored"
	if earlier.Name != "" {
		target = fmt.Sprintf("their offsets of %s, the last time for which all their output is restored", backup.FormatTime(earlier.Name.TimeMs()))
	}
	if moved {
		p.changef("Groups move back to %s. With --keep-offsets they don't, and may skip input.", target)
	}
	return nil
}

// restoredEnds returns the offsets below which the source's records and committed transactions return.
// That includes the topics that a later run may restore.
func (p *planner) restoredEnds() backup.Ends {
	ends := p.source.Backup.UploadedEnds()
	for _, t := range p.Topics {
		if !t.Tiered || t.excluded {
			continue
		}
		ends[t.SourceID] = make([]int64, len(t.Partitions))
		for i, partition := range t.Partitions {
			ends[t.SourceID][i] = partition.End
			if len(partition.open) > 0 { // the restore aborts these transactions
				ends[t.SourceID][i] = min(partition.End, partition.open[0].TxnFirstOffset)
			}
		}
	}
	return ends
}

// findCovered returns the newest backup before the plan's whose written records ends covers, or an
// empty one.
func (p *planner) findCovered(ctx context.Context, ends backup.Ends) (*backup.Backup, error) {
	for _, name := range p.source.Backups {
		if name >= p.Backup {
			continue
		}
		b, err := retried(ctx, func() (*backup.Backup, error) {
			b, _, err := p.Source.FirstIntact(ctx, p.from, []backup.Name{name})
			return b, err
		})
		if err != nil || b != nil && ends.Covers(b.WrittenEnds()) {
			return b, err
		}
	}
	return &backup.Backup{}, nil
}

// rewind lowers the topic's group offsets to the earlier ones, but not below the first record. It
// returns how many restored offsets each group moves back.
func (t *Topic) rewind(earlier []backup.Offset) (repeated map[string]int64) {
	type key struct {
		group     groupKey
		partition int32
	}
	before := map[key]backup.Offset{}
	for _, o := range earlier {
		before[key{groupKey{o.Group, o.Share}, o.Partition}] = o
	}
	repeated, t.offsets = map[string]int64{}, slices.Clone(t.offsets)
	for i, o := range t.offsets {
		partition := &t.Partitions[o.Partition]
		rewound, existed := before[key{groupKey{o.Group, o.Share}, o.Partition}]
		if !existed || rewound.Offset < partition.Start {
			rewound = backup.Offset{Group: o.Group, Share: o.Share, Partition: o.Partition, Offset: partition.Start, LeaderEpoch: -1}
		}
		if count := min(o.Offset, partition.End) - rewound.Offset; count > 0 {
			t.offsets[i] = rewound
			repeated[o.Group] += count
		}
	}
	return repeated
}

// noteOffsetsAfterEnd reports the groups that had read records which are not restored.
func (t *Topic) noteOffsetsAfterEnd() {
	var groups []string
	for _, o := range t.offsets {
		if o.Offset > t.Partitions[o.Partition].End {
			groups = append(groups, o.Group)
		}
	}
	if groups = slices.Compact(groups); len(groups) > 0 && !t.Restored {
		t.remarks.changef("%s: offsets after the restored records move back to their end, for the groups %s.", t.Name, strings.Join(groups, ", "))
	}
}
