package backup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// StoredTopics returns the IDs of a cluster's topics that have, or recently had, objects in a store.
func StoredTopics(ctx context.Context, s store.Store, clusterID string) ([]TopicID, error) {
	names, err := s.Prefixes(ctx, format.ClusterPrefix(clusterID))
	if err != nil {
		return nil, fmt.Errorf("list the topics of cluster %s: %w", clusterID, err)
	}
	var ids []TopicID
	for _, name := range names {
		if id, err := metadata.ParseID(name); err == nil && metadata.FormatID(id) == name {
			ids = append(ids, TopicID(id))
		}
	}
	return ids, nil
}

// PartitionsMax bounds the partition indexes that are recognized in keys, so that a foreign key
// can't make a restore allocate without limit.
const PartitionsMax = 1 << 20

// StoredPartitions returns the partitions of a topic that have, or recently had, objects in a
// store, by increasing index.
func StoredPartitions(ctx context.Context, s store.Store, clusterID string, topic TopicID) ([]format.Partition, error) {
	names, err := s.Prefixes(ctx, format.TopicPrefix(clusterID, metadata.UUID(topic)))
	if err != nil {
		return nil, fmt.Errorf("list the partitions of topic %s: %w", topic, err)
	}
	var partitions []format.Partition
	for _, name := range names {
		if index, err := strconv.Atoi(name); err == nil && index >= 0 && index < PartitionsMax && strconv.Itoa(index) == name {
			partitions = append(partitions, topic.Partition(clusterID, index))
		}
	}
	slices.SortFunc(partitions, func(a, b format.Partition) int { return int(a.Index - b.Index) })
	return partitions, nil
}

// Partition identifies one of the topic's partitions in a store.
func (id TopicID) Partition(clusterID string, index int) format.Partition {
	return format.Partition{ClusterID: clusterID, TopicID: metadata.UUID(id), Index: int32(index)}
}

// WithStoredPartitions returns the topic's partitions, followed by a zero value for each one that was
// added after the backup, as far as the store shows.
func (t *Topic) WithStoredPartitions(ctx context.Context, s store.Store, clusterID string) ([]Partition, error) {
	stored, err := StoredPartitions(ctx, s, clusterID, t.ID)
	if n := len(stored); n > 0 && int(stored[n-1].Index) >= len(t.Partitions) {
		return slices.Concat(t.Partitions, make([]Partition, int(stored[n-1].Index)+1-len(t.Partitions))), nil
	}
	return t.Partitions, err
}

// IsLeftover reports whether a manifest's version is from before tiering was last disabled for the
// partition. Its records may have been deleted since.
func (p Partition) IsLeftover(version int64) bool { return p.Manifest == "" && version <= p.Version }

// Manifests returns the names of the manifests in a listing of the partition, the latest first,
// without leftovers.
func (p Partition) Manifests(sizes map[string]int64, of format.Partition) []string {
	return slices.DeleteFunc(format.ManifestsAmong(sizes, of), func(name string) bool {
		parsed, _ := format.ParseName(name)
		return p.IsLeftover(parsed.Number)
	})
}

// Displacement describes it if the partition's newest manifest is from a history that a rollback of the
// cluster's disks has abandoned, and otherwise returns "". Such a manifest outranks the backup's own,
// although it was written earlier. A true successor can seem older too if clocks differ, but it
// normally still has the last segment.
func (p Partition) Displacement(ctx context.Context, s store.Store, of format.Partition, sizes map[string]int64, newest *format.Manifest) (string, error) {
	if _, listed := sizes[of.Prefix()+p.Manifest]; !listed || newest.Name == "" || newest.Name == p.Manifest {
		return "", nil
	}
	own, err := format.Load(ctx, s, of, p.Manifest)
	if format.IsDamage(err) {
		return "", nil // it is being deleted
	}
	if err != nil || own.CreatedMs <= newest.CreatedMs || len(own.Segments) == 0 || slices.Contains(newest.Segments, own.Segments[len(own.Segments)-1]) {
		return "", err
	}
	if names := p.Manifests(sizes, of); slices.Index(names, p.Manifest) < slices.Index(names, newest.Name) {
		return "", nil // the caller has passed over the backup's
	}
	return fmt.Sprintf("%s%s outranks the backup's manifest but is older, as after a rollback of the cluster's disks. "+
		"A restore returns the records from before the rollback; to get those of the backup, move that object away", of.Prefix(), newest.Name), nil
}

// UnlistedSegments counts the segments in a listing of the partition that start at or after end, up
// to which its manifest or the backup reaches. An index counts for its segment, because it is written
// last. Those that disabling tiering has left don't count.
func (p Partition) UnlistedSegments(sizes map[string]int64, of format.Partition, hasManifest bool, end int64) (count int) {
	if !hasManifest && p.Version > 0 && !p.Active {
		return 0
	}
	for key := range sizes {
		name, ok := format.ParseName(strings.TrimPrefix(key, of.Prefix()))
		if !ok || name.Number < end {
			continue
		}
		_, hasLog := sizes[strings.TrimSuffix(key, name.Suffix)+format.LogSuffix]
		if name.Suffix == format.LogSuffix || name.Suffix == format.IndexSuffix && !hasLog {
			count++
		}
	}
	return count
}

// AnyManifest returns one of a topic's manifests, or nil if it has none that is intact.
func AnyManifest(ctx context.Context, s store.Store, clusterID string, id TopicID) (*format.Manifest, error) {
	partitions, err := StoredPartitions(ctx, s, clusterID, id)
	if err != nil {
		return nil, err
	}
	for _, partition := range partitions {
		sizes, err := store.Sizes(ctx, s, partition.Prefix())
		if err != nil {
			return nil, err
		}
		for _, name := range format.ManifestsAmong(sizes, partition) {
			if m, err := format.Load(ctx, s, partition, name); !format.IsDamage(err) {
				return m, err
			}
		}
	}
	return nil, nil
}
