package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Inventory assigns the topics in a cluster ID's directory to the clusters that have had that ID.
// Each of them has its own series, and topic IDs are never reused, so they share no object.
type Inventory struct {
	Holdings []*Holding
	// Stored holds the topics that may have objects.
	Stored map[TopicID]bool
	// Nameless lists the topics that have objects, but no intact manifest and no entry in a backup.
	Nameless []TopicID
}

// Holding is the part of a store that belongs to one cluster.
type Holding struct {
	Series Series
	// Backups lists the series' backups, newest first.
	Backups []Name
	// Backup is the newest intact one. If there is none, it is empty and has no name.
	Backup *Backup
	// Corrupt has the errors of newer backups.
	Corrupt []error
	// Unlisted holds the topics that are in no cluster's Backup. One whose manifest names no series
	// may be in several holdings.
	Unlisted []UnlistedTopic
}

// UnlistedTopic is a topic that is known only from one of its manifests.
type UnlistedTopic struct {
	ID       TopicID
	Manifest *format.Manifest
}

// unknownSeries stands for the series of an earlier cluster whose backups are gone, and whose
// manifests do not name it.
const unknownSeries = "unknown"

// TakeInventory reads a backup of each series of a cluster ID, and a manifest of each topic that they
// don't list. It uses the backup named chosen, if a series has it, instead of that series' newest.
func TakeInventory(ctx context.Context, s store.Store, clusterID string, chosen Name) (*Inventory, error) {
	ids, err := s.Prefixes(ctx, format.ClusterPrefix(clusterID)+directory)
	if err != nil {
		return nil, fmt.Errorf("list the backups of cluster %s: %w", clusterID, err)
	}
	inv, listed := &Inventory{Stored: map[TopicID]bool{}}, map[TopicID]bool{}
	for _, id := range ids {
		h, err := loadHolding(ctx, s, Series{clusterID, id}, chosen)
		if err != nil {
			return nil, err
		}
		inv.Holdings = append(inv.Holdings, h)
		for _, t := range h.Backup.Topics {
			listed[t.ID] = true
		}
	}
	stored, err := StoredTopics(ctx, s, clusterID)
	if err != nil {
		return nil, err
	}
	var named, unnamed []UnlistedTopic // by whether the manifest names a series
	for _, id := range stored {
		if inv.Stored[id] = true; listed[id] {
			continue
		}
		switch m, err := AnyManifest(ctx, s, clusterID, id); {
		case err != nil:
			return nil, err
		case m == nil:
			if err := inv.addNameless(ctx, s, clusterID, id); err != nil {
				return nil, err
			}
		case m.Series != "":
			named = append(named, UnlistedTopic{id, m})
		default:
			unnamed = append(unnamed, UnlistedTopic{id, m})
		}
	}
	// Named topics come first, so that a holding without a series never gets one of them.
	for _, t := range slices.Concat(named, unnamed) {
		inv.assign(clusterID, t)
	}
	if len(inv.Holdings) == 0 {
		inv.Holdings = []*Holding{{Series: Series{ClusterID: clusterID}, Backup: &Backup{}}}
	}
	return inv, nil
}

func loadHolding(ctx context.Context, s store.Store, series Series, chosen Name) (h *Holding, err error) {
	h = &Holding{Series: series}
	if h.Backups, err = series.List(ctx, s); err != nil {
		return nil, err
	}
	if chosen != "" {
		// The listing may be stale.
		if h.Backup, err = series.Load(ctx, s, chosen); !errors.Is(err, store.ErrNotFound) {
			return h, err
		}
	}
	if h.Backup, h.Corrupt, err = series.FirstIntact(ctx, s, h.Backups); h.Backup == nil {
		h.Backup = &Backup{}
	}
	return h, err
}

func (inv *Inventory) addNameless(ctx context.Context, s store.Store, clusterID string, id TopicID) error {
	for object, err := range s.List(ctx, id.prefix(clusterID)) {
		if err != nil {
			return fmt.Errorf("list the objects of topic %s: %w", id, err)
		}
		_, name, _ := strings.Cut(strings.TrimPrefix(object.Key, id.prefix(clusterID)), "/") // after the partition
		if _, ours := format.ParseName(name); ours {
			inv.Nameless = append(inv.Nameless, id)
			break
		}
	}
	return nil
}

func (id TopicID) prefix(clusterID string) string { return format.TopicPrefix(clusterID, [16]byte(id)) }

// assign adds t to each holding that may own it, or else to a new one without backups.
func (inv *Inventory) assign(clusterID string, t UnlistedTopic) {
	owned := false
	for _, h := range inv.Holdings {
		if h.mayOwn(t.Manifest) {
			h.Unlisted, owned = append(h.Unlisted, t), true
		}
	}
	if !owned {
		series := Series{clusterID, t.Manifest.Series}
		if series.ID == "" && len(inv.Holdings) > 0 {
			series.ID = unknownSeries
		}
		inv.Holdings = append(inv.Holdings, &Holding{Series: series, Backup: &Backup{}, Unlisted: []UnlistedTopic{t}})
	}
}

// mayOwn reports whether the cluster can have written a manifest of a topic that its backup lacks.
func (h *Holding) mayOwn(m *format.Manifest) bool {
	if m.Series != "" {
		return m.Series == h.Series.ID
	}
	// If the topic were this cluster's and older than its backups, they would list it.
	return len(h.Backups) == 0 || m.CreatedMs >= h.Backups[len(h.Backups)-1].TimeMs()
}

// Topics returns the topics of the backup, followed by the unlisted ones, of which only the ID and
// the name are set.
func (h *Holding) Topics() []Topic {
	topics := slices.Clone(h.Backup.Topics)
	for _, t := range h.Unlisted {
		topics = append(topics, Topic{ID: t.ID, Name: t.Manifest.Topic})
	}
	return topics
}

func (h *Holding) String() string {
	if h.Backup.Name == "" {
		return fmt.Sprintf("%s (no backup, %d tiered topics)", h.Series, len(h.Unlisted))
	}
	return fmt.Sprintf("%s (backup of %s, %d topics)", h.Series, FormatTime(h.Backup.Name.TimeMs()), h.Backup.Summary().Topics+len(h.Unlisted))
}
