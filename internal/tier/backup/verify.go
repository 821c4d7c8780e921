package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"odradek/internal/tier/store"
)

// VerifyOptions select what Verify checks.
type VerifyOptions struct {
	// Series limits the check to these series and their clusters' topics.
	Series []Series
	// Records makes it download all records, and check their CRCs, offsets and leader epochs.
	Records bool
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
	saved := map[string][]Topic{} // the topics in the newest backups, by cluster ID
	for _, series := range o.Series {
		newest, err := v.checkSeries(ctx, s, series)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(clusters, series.ClusterID) {
			clusters = append(clusters, series.ClusterID)
		}
		if newest != nil {
			saved[series.ClusterID] = append(saved[series.ClusterID], newest.Topics...)
		}
	}
	for _, cluster := range clusters {
		if err := v.checkCluster(ctx, s, cluster, saved[cluster], o); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// checkSeries verifies every backup of a series, and returns the newest intact one, or nil.
func (v *Verification) checkSeries(ctx context.Context, s store.Store, series Series) (newest *Backup, err error) {
	names, err := series.List(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		b, corrupt, err := series.FirstIntact(ctx, s, []Name{name})
		if err != nil {
			return nil, err
		}
		for _, err := range corrupt {
			v.problemf("%v", err)
		}
		if b != nil {
			v.Backups++
			newest = cmp.Or(newest, b)
		}
	}
	if newest == nil {
		v.problemf("cluster %s has no intact backup, so only its tiered records can be restored", series)
		return nil, nil
	}
	for _, gap := range newest.Gaps {
		v.notef("the newest backup of %s is incomplete: %s", series, gap)
	}
	return newest, nil
}

func (v *Verification) checkCluster(ctx context.Context, s store.Store, cluster string, topics []Topic, o VerifyOptions) error {
	stored, err := StoredTopics(ctx, s, cluster)
	if err != nil {
		return err
	}
	hasObjects, listed := map[TopicID]bool{}, (&Backup{Topics: topics}).topicsByID()
	for _, id := range stored {
		if hasObjects[id] = true; listed[id] == nil {
			topics = append(topics, Topic{ID: id})
		}
	}
	for _, t := range topics {
		if !hasObjects[t.ID] && !slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Active }) {
			continue
		}
		result, err := verifyTopic(ctx, s, cluster, t, o.Records)
		if err != nil {
			return err
		}
		if t.Deleted() && len(result.Problems) > 0 {
			v.notef("the deleted topic %s (%s) is incomplete, as it is once its purge has started: %s", t.Name, t.ID, result.Problems[0])
			result.Problems = nil
		}
		if v.add(result); o.Progress != nil {
			o.Progress(v)
		}
	}
	return nil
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
