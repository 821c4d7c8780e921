package restore

import (
	"slices"

	"odradek/broker/tier/backup"
)

func isAbandoned(p Partition) bool { return p.history.Abandoned != nil }

// noteHistory reports the signs that a partition has records from both sides of a rollback.
func (p *planner) noteHistory(t *Topic, i int) {
	partition := &t.Partitions[i]
	if partition.displacement != "" {
		t.remarks.warnf("%s-%d: %s.", t.Name, i, partition.displacement)
	}
	switch hasManifest := partition.UploadedMs > 0; {
	case partition.conflict != "" && hasManifest:
		t.remarks.warnf("%s-%d: %s. Only the segments of the newest manifest are restored. To get the others, move that manifest and its own segments away.", t.Name, i, partition.conflict)
	case partition.conflict != "":
		t.remarks.problemf("%s-%d: %s, and no manifest tells them apart. Put a manifest back, or move the segments of one history away.", t.Name, i, partition.conflict)
	case partition.unlisted.end > 0 && hasManifest:
		t.remarks.warnf("%s-%d: records among the offsets %s are from segments that its manifest does not list. If the cluster's disks were ever rolled back, they may be from the other side of the rollback.", t.Name, i, partition.unlisted)
	}
	h := partition.history
	if earlier := slices.IndexFunc(p.source.Backups, func(n backup.Name) bool { return n.TimeMs() < h.AbandonedMs }); earlier >= 0 {
		t.remarks.warnf("%s-%d: %s. The newest backup that returns them is %s.", t.Name, i, h.Warning, p.source.Backups[earlier])
	} else if h.Warning != "" {
		t.remarks.warnf("%s-%d: %s.", t.Name, i, h.Warning)
	} else if partition.version > partition.saved.Version && partition.UploadedMs < p.Backup.TimeMs() {
		t.remarks.warnf("%s-%d was uploaded before the backup, which does not show that upload. If the cluster's disks were rolled back, these are the records from before the rollback.", t.Name, i)
	}
}

// noteMixedHistories warns of the partitions that may have records from after a rollback, if the plan
// returns the abandoned records of others. Only a partition that has lost records gets a mark.
func (p *planner) noteMixedHistories() {
	if !slices.ContainsFunc(p.Topics, func(t *Topic) bool { return t.abandonedMs > 0 }) {
		return
	}
	for _, t := range p.Topics {
		for i, each := range t.Partitions {
			if from := max(each.Start, each.saved.End); !isAbandoned(each) && from < each.End {
				t.remarks.warnf("%s-%d has lost nothing in the rollback, so its newest records are restored. Unlike in other partitions, the offsets %s may be from after the rollback.",
					t.Name, i, gap{from, each.End})
			}
		}
	}
}
