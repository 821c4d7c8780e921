package decide

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// replaceWithKept gives a topic its name back, whether it is kept or was restored under another one.
// A newer topic with the name is displaced in the same batch, so no client can take it in between.
func (p *Plan) replaceWithKept(t kept.Topic, name string, validateOnly bool) *failure {
	live, newer := p.Image().TopicByID(t.ID), p.Image().Topic(name)
	if live != nil && live.Name == name {
		return nil // a retry
	}
	if f := p.checkReplaceable(t, name, live, newer); f != nil || validateOnly {
		return f
	}
	// Clients that ignore topic IDs discard metadata with a lower leader epoch than they have seen.
	var epochMin int32
	if newer != nil {
		for _, partition := range newer.Partitions {
			epochMin = max(epochMin, partition.LeaderEpoch+1)
		}
		p.renameTopic(newer, p.displacedName(newer), 0)
		displaced := kept.Find(p.Image(), newer.ID)
		p.addAll(append(displaced.DisplacedRecords(name), displaced.DisplacedByRecord(t.ID)))
	}
	if live != nil {
		p.renameTopic(live, name, epochMin)
	} else {
		p.addKept(t, name, epochMin)
	}
	return nil
}

func (p *Plan) checkReplaceable(t kept.Topic, name string, live, newer *metadata.Topic) *failure {
	f := p.requireLevel(metadata.Level46, "Replacements of topics")
	if live == nil {
		f = cmp.Or(f, p.checkKept(t))
	}
	switch {
	case f != nil:
		return f
	case name != t.Name() || t.IsRenamed():
		return failf(kerr.InvalidRequest, "The topic was not deleted under the name %s.", name)
	case p.isNamedInBatch(live) || p.isNamedInBatch(newer):
		return failf(kerr.LeaderNotAvailable, "Topic %s is just being created or restored.", name)
	case newer == nil:
		return p.checkCollision(name)
	case config.IsProtected(p.Image().TopicConfig(name)):
		return protectedAgainst(name, "replacement")
	}
	displaced := p.displacedName(newer)
	if p.Image().Topic(displaced) != nil {
		return failf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", displaced)
	}
	return p.checkCollision(displaced)
}

func (p *Plan) displacedName(topic *metadata.Topic) string {
	return kept.DisplacedName(kept.DisplacedBase(topic.Name), topic.ID)
}

// isNamedInBatch reports whether a topic, which may be nil, got its name in this batch. Its replicas
// then have no logs under that name to rename.
func (p *Plan) isNamedInBatch(topic *metadata.Topic) bool {
	if topic == nil {
		return false
	}
	before := p.base.TopicByID(topic.ID)
	return before == nil || before.Name != topic.Name
}

func (p *Plan) renameTopic(topic *metadata.Topic, name string, epochMin int32) {
	trace := p.trace
	p.trace = nil // the history shows neither the deletion nor the restore
	p.removeTopic(topic, true)
	t := kept.Find(p.Image(), topic.ID)
	p.addKept(t, name, epochMin)
	p.add(t.RenamedRecord())
	p.trace = trace
	if trace != nil {
		c := trace.add(changes.Topic, name, changes.Item{Key: "name", Old: new(topic.Name), New: &name})
		c.Action, c.TopicID = changes.Rename, metadata.FormatID(topic.ID)
	}
}
