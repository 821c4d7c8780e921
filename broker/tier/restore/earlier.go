package restore

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// An interrupted run leaves copies in the target's store. The next run continues with the same topic
// ID, and the partition's leader then deletes every copy that the new manifest does not list. If the
// source has lost a segment meanwhile, its copy is the last one, so the plan must include it.

// earlierRun holds what an interrupted run has copied of one topic.
type earlierRun struct {
	store     store.Store
	clusterID string
	id        backup.TopicID
	sizes     map[string]int64 // by key
}

// earlierRuns returns the interrupted runs that have copied objects of t. stored lists the target's
// topics in its store s.
func (p *Plan) earlierRuns(ctx context.Context, s store.Store, t *Topic, series backup.Series, stored []backup.TopicID) (runs []earlierRun, err error) {
	for _, id := range stored {
		if !t.hasCopyID(id, series) || slices.Contains(p.Target.Deleted, id) {
			continue
		}
		sizes, err := retried(ctx, func() (map[string]int64, error) {
			return store.Sizes(ctx, s, format.TopicPrefix(series.ClusterID, metadata.UUID(id)))
		})
		if err != nil {
			return nil, err
		}
		// An empty prefix may be that of a topic that was restored, deleted and purged.
		if len(sizes) > 0 {
			runs = append(runs, earlierRun{s, series.ClusterID, id, sizes})
		}
	}
	return runs, nil
}

// listTarget finds the topics in the target's store. A plan is still made without access to it.
func (p *planner) listTarget(ctx context.Context) {
	if p.Target.StoreURL == "" {
		return
	}
	var err error
	if p.options.TargetStore != nil {
		p.to, err = p.options.TargetStore(p.Target.StoreURL)
	}
	if p.to == nil {
		p.to = p.from
	} else {
		p.to = store.WithBackoff(p.to)
	}
	if err == nil {
		p.targetTopics, err = retried(ctx, func() ([]backup.TopicID, error) { return backup.StoredTopics(ctx, p.to, p.Target.Series.ClusterID) })
	}
	if err != nil {
		p.warnf("The target's store was not searched for the copies of an interrupted restore: %v.", err)
	}
}

// segments returns the stems and names of the copies of p's segments. It omits the segments of
// markers that the run has generated, whose names have a far higher epoch than the source's.
func (r earlierRun) segments(p *Partition) (stems []string, names []format.Name) {
	allStems, allNames := segmentNames(r.sizes, r.partition(p), format.LogSuffix)
	for i, name := range allNames {
		if name.LeaderEpoch < p.restoredEpoch()-epochMargin/2 {
			stems, names = append(stems, allStems[i]), append(names, name)
		}
	}
	return stems, names
}

func (r earlierRun) partition(p *Partition) format.Partition {
	return r.id.Partition(r.clusterID, int(p.source.Index))
}

// partitions returns the number of partitions up to the last one that has copies.
func (r earlierRun) partitions() (count int) {
	prefix := format.TopicPrefix(r.clusterID, metadata.UUID(r.id))
	for key := range r.sizes {
		directory, _, _ := strings.Cut(strings.TrimPrefix(key, prefix), "/")
		if index, err := strconv.Atoi(directory); err == nil && index < backup.PartitionsMax {
			count = max(count, index+1)
		}
	}
	return count
}

// sourceEpoch returns the leader epoch that a partition had according to the run's manifest, or 0.
// That manifest would outrank those of the restored partition if the next run assumed a lower one.
func (r earlierRun) sourceEpoch(index int32) int32 {
	names := format.ManifestsAmong(r.sizes, r.id.Partition(r.clusterID, int(index)))
	if len(names) == 0 {
		return 0
	}
	newest, _ := format.ParseName(names[0])
	return newest.LeaderEpoch - epochMargin
}

// exceeds reports whether the run has copied segments after the end of p.
func (r earlierRun) exceeds(p *Partition) bool {
	_, names := r.segments(p)
	return len(names) > 0 && names[len(names)-1].Number >= p.End
}

// withCopies is the source's store, with some objects taken from the copies of an earlier run.
type withCopies struct {
	store.Store
	run earlierRun
	// copies maps the source's keys to those of the copies.
	copies map[string]string
}

func (s withCopies) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	copied, ok := s.copies[key]
	if !ok {
		return s.Store.Get(ctx, key, offset, length)
	} else if !strings.HasSuffix(key, format.IndexSuffix) {
		return s.run.store.Get(ctx, copied, offset, length)
	}
	// The index names the copy's partition and segment, and would be rejected under this key.
	content, err := store.GetBytes(ctx, s.run.store, copied, format.DocumentBytesMax)
	if err != nil {
		return nil, err
	}
	index, err := format.DecodeIndex(content)
	if err != nil {
		return nil, err
	}
	content, err = format.EncodeDocument("index", format.Index{Chunks: index.Chunks, Aborted: index.Aborted})
	return io.NopCloser(bytes.NewReader(content)), err
}

// fillIn returns the source's store and listing, with the copies that may have offsets which p
// lacks. The listing is nil if there are none.
func (r earlierRun) fillIn(ctx context.Context, p *Partition, from store.Store, sizes map[string]int64) (store.Store, map[string]int64, error) {
	result, copied := withCopies{from, r, map[string]string{}}, r.partition(p)
	stems, names := r.segments(p)
	for i, stem := range stems {
		needed, intact, err := r.checkCopy(ctx, p, from, format.Segment{Stem: stem, Base: names[i].Number})
		if err != nil {
			return nil, nil, fmt.Errorf("read the copies of an interrupted restore: %w", err)
		} else if !needed {
			continue
		}
		// If both objects are damaged, each may have batches that the other has lost.
		alias := stem
		if _, inSource := sizes[p.source.Prefix()+stem+format.LogSuffix]; inSource && !intact {
			alias = format.NewStem(names[i].Number, names[i].LeaderEpoch)
		}
		for _, suffix := range []string{format.LogSuffix, format.IndexSuffix} {
			if _, exists := r.sizes[copied.Prefix()+stem+suffix]; exists {
				result.copies[p.source.Prefix()+alias+suffix] = copied.Prefix() + stem + suffix
			}
		}
	}
	if len(result.copies) == 0 {
		return nil, nil, nil
	}
	sizes = maps.Clone(sizes)
	for key, copyKey := range result.copies {
		sizes[key] = r.sizes[copyKey]
	}
	return result, sizes, nil
}

// checkCopy reports whether the copy of a segment may have offsets that p lacks, and if so, whether
// it matches its index.
func (r earlierRun) checkCopy(ctx context.Context, p *Partition, from store.Store, s format.Segment) (needed, intact bool, err error) {
	index, err := unlessDamaged(ctx, func() (*format.Index, error) {
		index, err := format.LoadAnyIndex(ctx, r.store, r.partition(p), s.Stem)
		if format.IsDamage(err) { // the run may have stopped before it copied the index
			return format.LoadAnyIndex(ctx, from, p.source, s.Stem)
		}
		return index, err
	})
	if index == nil {
		return true, false, err
	}
	end := index.End()
	if end <= p.End && !slices.ContainsFunc(p.gaps, func(g gap) bool { return s.Base < g.end && g.from < end }) {
		return false, false, nil
	}
	intact, err = unlessDamaged(ctx, func() (bool, error) {
		_, err := format.VerifyChunks(ctx, r.store, r.partition(p), s, index.Chunks)
		return err == nil, err
	})
	return true, intact, err
}

// chooseID returns the ID with which an interrupted run has copied some of a topic's objects, and the
// sizes of those, or else a new ID. It leaves copies alone that the plan has not seen, and may lack.
func (p *Plan) chooseID(ctx context.Context, s store.Store, t *Topic, series backup.Series, stored []backup.TopicID, result *Result) (id backup.TopicID, existing map[string]int64, err error) {
	runs, err := p.earlierRuns(ctx, s, t, series, stored)
	for _, run := range runs {
		mayLack := false
		for i, each := range t.Partitions {
			each.source.Index = int32(i) // it is not set for a partition without objects
			mayLack = mayLack || len(each.gaps) > 0 || run.exceeds(&each)
		}
		if run.id == t.earlier.id || !mayLack {
			return run.id, run.sizes, nil
		}
		directory := strings.TrimSuffix(format.TopicPrefix(series.ClusterID, metadata.UUID(run.id)), "/")
		result.notef("The copies of an interrupted restore of %s stay in %s, because they may have records that the source has lost.", t.Name, directory)
	}
	return t.newCopyID(series), nil, err
}
