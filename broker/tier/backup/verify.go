package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/broker/config"
	"odradek/broker/tier/store"
)

// VerifyOptions select what Verify checks.
type VerifyOptions struct {
	// Series limits the check to these series and their clusters' topics.
	Series []Series
	// Selector is the one that has selected Series. Clusters that have the same ID as one of those,
	// but have lost their backups, are checked too if it matches them.
	Selector string
	// Records makes it download all records, and check their CRCs, offsets and leader epochs.
	Records bool
	// WithoutRecords names topics whose records a backup may lack, besides those that it excludes.
	WithoutRecords config.TopicPatterns
	// Progress is called after each topic, with the counts so far. It may be nil.
	Progress func(*Verification)
}

// Verification is the result of Verify.
type Verification struct {
	Backups    int   `json:"backups"`
	Partitions int   `json:"partitions"`
	Segments   int   `json:"segments"`
	Bytes      int64 `json:"bytes"`
	// Batches and Records are counted only with VerifyOptions.Records.
	Batches int64 `json:"batches"`
	Records int64 `json:"records"`
	// Unreferenced counts the objects that are not part of a partition's newest manifest. Uploads
	// in progress, and deletions that have not finished, leave such objects.
	Unreferenced      int   `json:"unreferenced"`
	UnreferencedBytes int64 `json:"unreferenced_bytes"`
	// Problems lists what would keep a restore from being complete. Notes are for information.
	Problems []string `json:"problems"`
	Notes    []string `json:"notes"`
	// CorruptBackups counts the problems that are a corrupt backup, which nothing repairs.
	CorruptBackups int `json:"-"`
	// Nameless counts the problems of topics that no backup or manifest names.
	Nameless int `json:"-"`
	// Deleted counts the problems of deleted topics, which have no leaders to repair them.
	Deleted int `json:"-"`
	// Lacking counts the problems that are topics whose records are not being uploaded.
	Lacking int `json:"-"`
}

func (v *Verification) problemf(format string, args ...any) {
	v.Problems = append(v.Problems, fmt.Sprintf(format, args...))
}

func (v *Verification) notef(format string, args ...any) {
	v.Notes = append(v.Notes, fmt.Sprintf(format, args...))
}

func (v *Verification) add(other *Verification) {
	v.Partitions, v.Segments, v.Bytes = v.Partitions+other.Partitions, v.Segments+other.Segments, v.Bytes+other.Bytes
	v.Batches, v.Records = v.Batches+other.Batches, v.Records+other.Records
	v.Unreferenced, v.UnreferencedBytes = v.Unreferenced+other.Unreferenced, v.UnreferencedBytes+other.UnreferencedBytes
	v.Problems, v.Notes = append(v.Problems, other.Problems...), append(v.Notes, other.Notes...)
}

// Verify checks backups and tiered records without a cluster. The clusters may be running. It
// returns an error only if the store fails.
func Verify(ctx context.Context, s store.Store, o VerifyOptions) (*Verification, error) {
	v := &Verification{Problems: []string{}, Notes: []string{}}
	var clusters []string
	for _, series := range o.Series {
		if !slices.Contains(clusters, series.ClusterID) {
			clusters = append(clusters, series.ClusterID)
		}
	}
	for _, cluster := range clusters {
		if err := v.checkCluster(ctx, s, cluster, o); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// checkBackups verifies every backup of a cluster.
func (v *Verification) checkBackups(ctx context.Context, s store.Store, h *Holding) error {
	for _, name := range h.Backups {
		b, corrupt, err := h.Series.FirstIntact(ctx, s, []Name{name})
		if err != nil {
			return err
		}
		for _, err := range corrupt {
			v.problemf("%v", err)
		}
		if v.CorruptBackups += len(corrupt); b != nil {
			v.Backups++
		}
	}
	if h.Backup.Name == "" {
		v.problemf("cluster %s has no intact backup, so only its tiered records can be restored", h.Series)
	}
	for _, gap := range h.Backup.Gaps {
		report := v.problemf
		if gap.AsOfMs != 0 && !gap.LeftOut {
			report = v.notef // the backup has an older copy of that part
		}
		report("the newest backup of %s is incomplete: %s", h.Series, gap)
	}
	return nil
}

// checkCluster verifies the selected clusters that have the given ID.
func (v *Verification) checkCluster(ctx context.Context, s store.Store, cluster string, o VerifyOptions) error {
	inv, err := TakeInventory(ctx, s, cluster, "")
	if err != nil {
		return err
	}
	var topics []Topic
	for _, h := range inv.Holdings {
		if slices.Contains(o.Series, h.Series) || len(h.Backups) == 0 && h.Series.Matches(o.Selector) {
			if err := v.checkBackups(ctx, s, h); err != nil {
				return err
			}
			if lacking := slices.DeleteFunc(h.Backup.Lacking(), o.WithoutRecords.Match); len(lacking) > 0 {
				v.Lacking++
				v.problemf("cluster %s: %s", h.Series, DescribeLacking(lacking))
			}
			topics = append(topics, h.Topics()...)
		}
	}
	for _, id := range inv.Nameless {
		topics = append(topics, Topic{ID: id})
	}
	checked := map[TopicID]bool{}
	for _, t := range topics {
		if checked[t.ID] || !inv.Stored[t.ID] && !slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Active }) {
			continue
		}
		checked[t.ID] = true
		result, err := verifyTopic(ctx, s, cluster, t, o.Records)
		if err != nil {
			return err
		}
		if len(result.Problems) > 0 && t.isPurgeDue(result.Partitions > 0) {
			v.notef("the deleted topic %s (%s) is incomplete, as it is once its purge has started: %s", t.Name, t.ID, result.Problems[0])
			result.Problems = nil
		}
		if len(result.Problems) > 0 && t.Deleted() {
			v.Deleted += len(result.Problems)
			v.notef("the topic %s (%s) is deleted, so no broker repairs it. Its problems end when it is purged", t.Name, t.ID)
		}
		if len(result.Problems) > 0 && slices.Contains(inv.Nameless, t.ID) {
			v.Nameless += len(result.Problems)
			v.notef("no backup or manifest names the topic in %s. If a restore into this cluster has failed or was interrupted, these are the copies of that unfinished restore: "+
				"repeat it until it succeeds, or give it up, keep its source, and delete that directory. "+
				"Otherwise, `odradek restore --topic %s --as NAME --allow-missing` saves the records", t.ID.prefix(cluster), t.ID)
		}
		if v.add(result); o.Progress != nil {
			o.Progress(v)
		}
	}
	return nil
}

// defaultDeletedRetention is the default of remote.log.deleted.topic.retention.ms.
const defaultDeletedRetention = 24 * time.Hour

// isPurgeDue reports whether the cluster may have started to purge the topic. If the backup lacks that
// time, the default holds for as long as the topic has a manifest, which a purge deletes first.
func (t *Topic) isPurgeDue(hasManifest bool) bool {
	dueMs := t.PurgeAtMs
	if dueMs == 0 && hasManifest {
		dueMs = t.DeletedAtMs + defaultDeletedRetention.Milliseconds()
	}
	return t.Deleted() && time.Now().UnixMilli() >= dueMs
}

// verifiers is the number of partitions that are verified concurrently.
const verifiers = 8

func verifyTopic(ctx context.Context, s store.Store, cluster string, t Topic, records bool) (*Verification, error) {
	partitions, err := t.WithStoredPartitions(ctx, s, cluster)
	if err != nil {
		return nil, err
	}
	results := make([]*Verification, len(partitions))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(verifiers)
	for i, saved := range partitions {
		group.Go(func() (err error) {
			results[i], err = VerifyPartition(ctx, s, t.ID.Partition(cluster, i), saved, records)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	total := &Verification{}
	for i, result := range results {
		for j := 0; j < len(result.Problems) && t.Name != ""; j++ {
			result.Problems[j] = fmt.Sprintf("%s-%d: %s", t.Name, i, result.Problems[j])
		}
		total.add(result)
	}
	return total, nil
}
