package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/metadata"
	"odradek/internal/tier/backup"
	"odradek/internal/tier/store"
)

// source is a cluster that can be restored.
type source struct {
	series backup.Series
	// backup is empty, and has no name, if the series has no intact backup.
	backup *backup.Backup
	// corrupt has the errors of newer backups.
	corrupt []error
	// unlisted holds the topics that have manifests but are in no backup of the cluster ID. Only
	// their IDs and names are set.
	unlisted []backup.Topic
	// uploadedMs holds the time of a manifest of each unlisted topic.
	uploadedMs map[backup.TopicID]int64
	// unusedCopies holds the unlisted topics that a restore has copied, and that no broker is known to
	// have led. That restore may have been abandoned before it created them.
	unusedCopies map[backup.TopicID]bool
	// stored holds the topics that may have objects.
	stored map[backup.TopicID]bool
}

// topics returns the listed topics, followed by the unlisted ones.
func (s *source) topics() []backup.Topic { return slices.Concat(s.backup.Topics, s.unlisted) }

func (s *source) isListed(id backup.TopicID) bool {
	_, unlisted := s.uploadedMs[id]
	return !unlisted
}

// matching returns the topics with a name or ID.
func (s *source) matching(selector string) []backup.Topic {
	return slices.DeleteFunc(s.topics(), func(t backup.Topic) bool { return t.Name != selector && t.ID.String() != selector })
}

func (s *source) isEmpty() bool {
	summary := s.backup.Summary()
	summary.Settings = 0 // every cluster has some
	return summary == backup.Summary{} && len(s.unlisted) == 0
}

func (s *source) String() string {
	if s.backup.Name == "" {
		return fmt.Sprintf("%s (no backup, %d tiered topics)", s.series, len(s.unlisted))
	}
	return fmt.Sprintf("%s (backup of %s, %d topics)", s.series, backup.FormatTime(s.backup.Name.TimeMs()), s.backup.Summary().Topics+len(s.unlisted))
}

// findSource returns the one cluster in the store that fits the options.
func (p *planner) findSource(ctx context.Context) (*source, error) {
	all, err := p.loadSources(ctx)
	if err != nil {
		return nil, err
	}
	o := &p.options
	fits := slices.DeleteFunc(slices.Clone(all), func(s *source) bool {
		lacks := func(selector string) bool { return len(s.matching(selector)) == 0 }
		return !s.series.Matches(o.Cluster) ||
			o.Backup != "" && o.Backup != s.backup.Name ||
			p.wholeCluster() && s.series == p.Target.Series ||
			slices.ContainsFunc(o.Topics, lacks)
	})
	// Every new cluster that was pointed at the store has left a backup.
	if slices.ContainsFunc(fits, func(s *source) bool { return !s.isEmpty() }) {
		fits = slices.DeleteFunc(fits, (*source).isEmpty)
	}
	// A rerun also finds the target's own copies of the topics.
	if len(fits) > 1 && !p.wholeCluster() {
		fits = slices.DeleteFunc(fits, func(s *source) bool { return s.series == p.Target.Series && p.hasOnlyCopies(s, all) })
	}
	switch {
	case len(fits) == 1:
		return fits[0], nil
	case len(fits) > 1:
		return nil, fmt.Errorf("the store has several clusters; choose one with --cluster:%s", listSources(fits))
	case len(all) == 0:
		return nil, backup.ErrEmptyStore
	}
	return nil, fmt.Errorf("the store has no %s; it has:%s", o.describeSource(), listSources(all))
}

// hasOnlyCopies reports whether the selected topics of the target are live copies of topics in other
// sources.
func (p *planner) hasOnlyCopies(target *source, all []*source) bool {
	for _, selector := range p.options.Topics {
		for _, t := range target.matching(selector) {
			isOriginal := func(original backup.Topic) bool { return isCopy(t.ID, original.ID, t.Name, p.Target.Series) }
			if p.cluster.topics[t.Name] != t.ID || !slices.ContainsFunc(all, func(s *source) bool { return slices.ContainsFunc(s.topics(), isOriginal) }) {
				return false
			}
		}
	}
	return true
}

func (o *Options) describeSource() string {
	text := "cluster other than the target"
	if len(o.Topics) > 0 {
		text = "cluster with the topics " + strings.Join(o.Topics, ", ")
	}
	if o.Cluster != "" {
		text += ", with the ID " + o.Cluster
	}
	if o.Backup != "" {
		text += ", with the backup " + string(o.Backup)
	}
	return text
}

func listSources(sources []*source) (text string) {
	for _, s := range sources {
		text += "\n  " + s.String()
	}
	return text
}

// loadSources reads the backup of every series in the store. With Options.Cluster, it reads only
// those of that cluster ID, if there are any.
func (p *planner) loadSources(ctx context.Context) ([]*source, error) {
	all, err := retried(ctx, func() ([]backup.Series, error) { return backup.FindSeries(ctx, p.from) })
	if err != nil {
		return nil, err
	}
	chosen, _, _ := strings.Cut(p.options.Cluster, "/")
	if slices.ContainsFunc(all, func(s backup.Series) bool { return s.ClusterID == chosen }) {
		all = slices.DeleteFunc(all, func(s backup.Series) bool { return s.ClusterID != chosen })
	}
	var sources []*source
	for _, series := range all {
		s, err := retried(ctx, func() (*source, error) { return p.loadSource(ctx, series) })
		if err != nil {
			return nil, err
		}
		sources = append(sources, s)
	}
	for _, s := range sources {
		if err := retry(ctx, func() error { return p.findUnlisted(ctx, s, sources) }); err != nil {
			return nil, err
		}
	}
	return sources, nil
}

func (p *planner) loadSource(ctx context.Context, series backup.Series) (*source, error) {
	names, err := series.List(ctx, p.from)
	if err != nil {
		return nil, err
	}
	s := &source{series: series}
	if chosen := p.options.Backup; chosen != "" && series.ID != "" {
		// The listing may be stale.
		if s.backup, err = series.Load(ctx, p.from, chosen); !errors.Is(err, store.ErrNotFound) {
			return s, err
		}
	}
	s.backup, s.corrupt, err = series.FirstIntact(ctx, p.from, names)
	s.backup = cmp.Or(s.backup, &backup.Backup{})
	return s, err
}

// findUnlisted finds the topics that were created after the backup. Manifests do not name their
// series, so it excludes the topics of other series with the same cluster ID, and the copies that an
// interrupted restore has left.
func (p *planner) findUnlisted(ctx context.Context, s *source, all []*source) error {
	ids, err := backup.StoredTopics(ctx, p.from, s.series.ClusterID)
	if err != nil {
		return err
	}
	known := map[backup.TopicID]bool{}
	for _, other := range all {
		for _, t := range other.backup.Topics {
			known[t.ID] = true
		}
	}
	if s.series != p.Target.Series {
		for _, id := range p.cluster.topics {
			known[id] = true
		}
		for _, id := range p.Target.Deleted {
			known[id] = true
		}
	}
	s.unlisted, s.uploadedMs, s.stored = nil, map[backup.TopicID]int64{}, map[backup.TopicID]bool{}
	s.unusedCopies = map[backup.TopicID]bool{}
	for _, id := range ids {
		if s.stored[id] = true; known[id] {
			continue
		}
		m, err := backup.AnyManifest(ctx, p.from, s.series.ClusterID, id)
		if err != nil {
			return err
		}
		if m != nil && m.Topic != metadata.SchemasTopic {
			s.unlisted, s.uploadedMs[id] = append(s.unlisted, backup.Topic{ID: id, Name: m.Topic}), m.CreatedMs
			s.unusedCopies[id] = m.Version == 1 && m.LeaderEpoch >= epochMargin
		}
	}
	var originals []backup.TopicID
	for _, other := range all {
		for _, t := range other.topics() {
			originals = append(originals, t.ID)
		}
	}
	s.unlisted = slices.DeleteFunc(s.unlisted, func(t backup.Topic) bool {
		exists := p.cluster.topics[t.Name] == t.ID || slices.Contains(p.Target.Deleted, t.ID)
		return !exists && slices.ContainsFunc(originals, func(id backup.TopicID) bool { return isCopy(t.ID, id, t.Name, p.Target.Series) })
	})
	return nil
}
