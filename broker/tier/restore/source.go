package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
)

// source is a cluster that can be restored.
type source struct {
	*backup.Holding
	// stored holds the topics that may have objects.
	stored map[backup.TopicID]bool
	// nameless lists the topics that may be this cluster's, and that no backup or intact manifest names.
	nameless []backup.TopicID
}

// manifestOf returns a manifest of a topic that the backup lacks, or nil.
func (s *source) manifestOf(id backup.TopicID) *format.Manifest {
	if i := slices.IndexFunc(s.Unlisted, func(t backup.UnlistedTopic) bool { return t.ID == id }); i >= 0 {
		return s.Unlisted[i].Manifest
	}
	return nil
}

func (s *source) isListed(id backup.TopicID) bool {
	return s.manifestOf(id) == nil && !slices.Contains(s.nameless, id)
}

// uploadedMs returns the time of a manifest of a topic that the backup lacks, or 0.
func (s *source) uploadedMs(id backup.TopicID) int64 {
	if m := s.manifestOf(id); m != nil {
		return m.CreatedMs
	}
	return 0
}

// isUnusedCopy reports whether a restore has copied an unlisted topic, and no broker is known to have
// led it. That restore may have been abandoned before it created the topic.
func (s *source) isUnusedCopy(id backup.TopicID) bool {
	m := s.manifestOf(id)
	return m != nil && m.Version == 1 && m.LeaderEpoch >= epochMargin
}

// matching returns the topics with a name or ID. A nameless topic gets its ID as its name.
func (s *source) matching(selector string) []backup.Topic {
	topics := s.Topics()
	for _, id := range s.nameless {
		topics = append(topics, backup.Topic{ID: id, Name: id.String()})
	}
	return slices.DeleteFunc(topics, func(t backup.Topic) bool { return t.Name != selector && t.ID.String() != selector })
}

func (s *source) isEmpty() bool {
	summary := s.Backup.Summary()
	summary.Settings = 0 // every cluster has some
	return summary == backup.Summary{} && len(s.Unlisted) == 0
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
		return !s.Series.Matches(o.Cluster) ||
			o.Backup != "" && o.Backup != s.Backup.Name ||
			p.wholeCluster() && s.Series == p.Target.Series ||
			slices.ContainsFunc(o.Topics, lacks)
	})
	// Every new cluster that was pointed at the store has left a backup.
	if slices.ContainsFunc(fits, func(s *source) bool { return !s.isEmpty() }) {
		fits = slices.DeleteFunc(fits, (*source).isEmpty)
	}
	// A rerun also finds the target's own copies of the topics, unless it gives them another name.
	// Then a copy is as likely to be meant as its original, and may have newer records.
	if len(fits) > 1 && !p.wholeCluster() && (o.Rename == "" || o.Rename == o.Topics[0]) {
		fits = slices.DeleteFunc(fits, func(s *source) bool { return s.Series == p.Target.Series && p.hasOnlyCopies(s, all) })
	}
	switch {
	case len(fits) == 1:
		return fits[0], nil
	case len(fits) > 1:
		return nil, fmt.Errorf("the store has several clusters; choose one with --cluster:%s", p.listSources(fits))
	case len(all) == 0:
		return nil, backup.ErrEmptyStore
	}
	return nil, fmt.Errorf("the store has no %s; it has:%s", o.describeSource(), p.listSources(all))
}

// hasOnlyCopies reports whether the selected topics of the target are live copies of topics in other
// sources.
func (p *planner) hasOnlyCopies(target *source, all []*source) bool {
	for _, selector := range p.options.Topics {
		for _, t := range target.matching(selector) {
			isOriginal := func(original backup.Topic) bool { return isCopy(t.ID, original.ID, t.Name, p.Target.Series) }
			if p.cluster.topics[t.Name] != t.ID || !slices.ContainsFunc(all, func(s *source) bool { return slices.ContainsFunc(s.Topics(), isOriginal) }) {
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

func (p *planner) listSources(sources []*source) (text string) {
	for _, s := range sources {
		text += "\n  " + s.String()
		if s.Series == p.Target.Series {
			text += ": the target"
		}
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
	for _, series := range slices.CompactFunc(all, func(a, b backup.Series) bool { return a.ClusterID == b.ClusterID }) {
		inv, err := retried(ctx, func() (*backup.Inventory, error) {
			return backup.TakeInventory(ctx, p.from, series.ClusterID, p.options.Backup)
		})
		if err != nil {
			return nil, err
		}
		for _, h := range inv.Holdings {
			sources = append(sources, &source{h, inv.Stored, slices.Clone(inv.Nameless)})
		}
	}
	p.dropTargetTopics(sources)
	return sources, nil
}

// dropTargetTopics removes from the sources' unlisted topics the copies that an interrupted restore
// has left, and from those of other clusters the target's own topics.
func (p *planner) dropTargetTopics(sources []*source) {
	var originals []backup.Topic
	for _, s := range sources {
		originals = append(originals, s.Topics()...)
	}
	inTarget := map[backup.TopicID]bool{}
	for _, id := range slices.Concat(slices.Collect(maps.Values(p.cluster.topics)), p.Target.Deleted) {
		inTarget[id] = true
	}
	for _, s := range sources {
		// name is empty if it is unknown.
		drops := func(id backup.TopicID, name string) bool {
			if inTarget[id] {
				return s.Series != p.Target.Series
			}
			return slices.ContainsFunc(originals, func(t backup.Topic) bool {
				return isCopy(id, t.ID, cmp.Or(name, p.options.Rename, t.Name), p.Target.Series)
			})
		}
		s.Unlisted = slices.DeleteFunc(s.Unlisted, func(t backup.UnlistedTopic) bool {
			return t.Manifest.Topic == metadata.SchemasTopic || drops(t.ID, t.Manifest.Topic)
		})
		s.nameless = slices.DeleteFunc(s.nameless, func(id backup.TopicID) bool { return drops(id, "") })
	}
}
