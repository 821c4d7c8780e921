package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Suffix ends the name of a backup object.
const Suffix = ".backup"

// Name is the name of a backup object. Later backups of a series have greater names.
type Name string

var namePattern = regexp.MustCompile(`^\d{20}-\d{15}-[0-9a-f]{16}(?:-manual)?(?:-partial)?\.backup$`)

func newName(version uint64, timeMs int64, manual, partial bool) Name {
	name := fmt.Sprintf("%020d-%015d-%016x", version, timeMs, rand.Uint64())
	if manual {
		name += "-manual"
	}
	if partial {
		name += "-partial"
	}
	return Name(name + Suffix)
}

// version returns the first part of the name, or 0 if the name is empty.
func (n Name) version() uint64 {
	digits, _, _ := strings.Cut(string(n), "-")
	version, _ := strconv.ParseUint(digits, 10, 64)
	return version
}

// TimeMs returns the time of the backup, in Unix milliseconds.
func (n Name) TimeMs() int64 {
	_, rest, _ := strings.Cut(string(n), "-")
	digits, _, _ := strings.Cut(rest, "-")
	ms, _ := strconv.ParseInt(digits, 10, 64) // 0 if the name is empty
	return ms
}

// Manual reports whether `odradek backup now` made the backup.
func (n Name) Manual() bool { return strings.Contains(string(n), "-manual") }

// Partial reports whether the backup has gaps.
func (n Name) Partial() bool { return strings.Contains(string(n), "-partial") }

// expired returns the backups to delete from a series whose names are given newest first. The
// newest complete backup of each kind is always kept. Periodic backups do not displace manual ones,
// whose group offsets match the uploaded records.
func expired(names []Name, periodicKept, manualKept int32) (old []Name) {
	left := map[bool]int32{false: periodicKept, true: manualKept}
	hasComplete := map[bool]bool{}
	for _, name := range names {
		kind := name.Manual()
		if left[kind] <= 0 && (name.Partial() || hasComplete[kind]) {
			old = append(old, name)
		}
		left[kind]--
		hasComplete[kind] = hasComplete[kind] || !name.Partial()
	}
	return old
}

// Series identifies the backups of one cluster. ID is empty for a cluster that has none.
type Series struct {
	ClusterID string `json:"cluster_id"`
	ID        string `json:"series"`
}

func (s Series) String() string { return strings.TrimSuffix(s.ClusterID+"/"+s.ID, "/") }

const directory = "backups/"

// Prefix returns the prefix of the keys of the series' backups.
func (s Series) Prefix() string {
	return format.ClusterPrefix(s.ClusterID) + directory + url.PathEscape(s.ID) + "/"
}

// FindSeries returns all series in a store, sorted. A cluster that has tiered records but no backup
// is returned with an empty series ID.
func FindSeries(ctx context.Context, s store.Store) ([]Series, error) {
	clusters, err := s.Prefixes(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list the clusters in the store: %w", err)
	}
	var all []Series
	for _, escaped := range clusters {
		cluster, err := url.PathUnescape(escaped)
		if err != nil || format.ClusterPrefix(cluster) != escaped+"/" {
			continue // not written by a cluster
		}
		ids, err := s.Prefixes(ctx, format.ClusterPrefix(cluster)+directory)
		if err != nil {
			return nil, fmt.Errorf("list the backups of cluster %s: %w", cluster, err)
		}
		for _, id := range ids {
			all = append(all, Series{cluster, id})
		}
		if len(ids) > 0 {
			continue
		}
		if tiered, err := hasPartitions(ctx, s, cluster); err != nil {
			return nil, err
		} else if tiered {
			all = append(all, Series{ClusterID: cluster})
		}
	}
	return all, nil
}

// hasPartitions reports whether a store has a partition of a cluster. Topics alone don't show that a
// directory is a cluster's: it may be the root of another store, because cluster IDs look like topic IDs.
func hasPartitions(ctx context.Context, s store.Store, clusterID string) (bool, error) {
	topics, err := StoredTopics(ctx, s, clusterID)
	for _, id := range topics {
		if partitions, err := StoredPartitions(ctx, s, clusterID, id); err != nil || len(partitions) > 0 {
			return err == nil, err
		}
	}
	return false, err
}

// List returns the names of the series' backups, newest first.
func (s Series) List(ctx context.Context, from store.Store) ([]Name, error) {
	if s.ID == "" {
		return nil, nil
	}
	sizes, err := store.Sizes(ctx, from, s.Prefix())
	if err != nil {
		return nil, err
	}
	var names []Name
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(sizes))) {
		if name := strings.TrimPrefix(key, s.Prefix()); namePattern.MatchString(name) {
			names = append(names, Name(name))
		}
	}
	return names, nil
}

// Load downloads and verifies a backup of the series.
func (s Series) Load(ctx context.Context, from store.Store, name Name) (*Backup, error) {
	key := s.Prefix() + string(name)
	content, err := store.GetBytes(ctx, from, key, format.DocumentBytesMax)
	if err != nil {
		return nil, err
	}
	b, err := Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	b.Name = name
	return b, nil
}

// FirstIntact returns the first of the named backups that exists and is not corrupt, or nil.
// corrupt has the errors of the corrupt ones before it.
func (s Series) FirstIntact(ctx context.Context, from store.Store, names []Name) (b *Backup, corrupt []error, err error) {
	for _, name := range names {
		b, err := s.Load(ctx, from, name)
		if errors.Is(err, format.ErrCorrupt) {
			b, err = s.Load(ctx, from, name) // only the download may have been corrupt
		}
		if errors.Is(err, format.ErrCorrupt) {
			corrupt = append(corrupt, err)
		} else if !errors.Is(err, store.ErrNotFound) {
			return b, corrupt, err
		}
	}
	return nil, corrupt, nil
}

// Matches reports whether selector is empty, the series' cluster ID, or its String.
func (s Series) Matches(selector string) bool {
	return selector == "" || selector == s.ClusterID || selector == s.String()
}

// SelectSeries returns the series in a store that match selector. It fails if there are none.
func SelectSeries(ctx context.Context, s store.Store, selector string) ([]Series, error) {
	all, err := FindSeries(ctx, s)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, ErrEmptyStore
	}
	if selected := slices.DeleteFunc(slices.Clone(all), func(s Series) bool { return !s.Matches(selector) }); len(selected) > 0 {
		return selected, nil
	}
	if clusterID, _, hasSeries := strings.Cut(selector, "/"); hasSeries {
		// Only manifests show a series that has lost its backups.
		inv, err := TakeInventory(ctx, s, clusterID, "")
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(inv.Holdings, func(h *Holding) bool { return h.Series.Matches(selector) }); i >= 0 {
			return []Series{inv.Holdings[i].Series}, nil
		}
	}
	return nil, fmt.Errorf("the store has no cluster %s; it has %v", selector, all)
}

// ErrEmptyStore means that no cluster has written to a store.
var ErrEmptyStore = errors.New("the store has no backups and no tiered records; its URL must be a cluster's remote.log.storage.url, including any prefix")
