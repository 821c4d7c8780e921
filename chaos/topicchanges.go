package chaos

import (
	"fmt"
	"maps"
	"slices"

	"odradek/linearizability/history"
)

// A TopicChange is an operator's request to reconfigure a topic in use, or to add partitions to it.
type TopicChange struct {
	At         Duration          `json:"at"`
	Topic      string            `json:"topic"`
	Config     map[string]string `json:"config,omitempty"`     // Kafka's topic keys
	Partitions int               `json:"partitions,omitempty"` // new total; 0 for no change
}

// topicChangesMax is the maximum number of topic changes in a plan.
const topicChangesMax = 100

func (p *Plan) checkTopicChanges() error {
	if n := len(p.Side.TopicChanges); n > topicChangesMax {
		return fmt.Errorf("side.topic_changes: too many changes: got %d, the maximum is %d", n, topicChangesMax)
	}
	for i, change := range p.Side.TopicChanges {
		t := p.Cluster.topic(change.Topic)
		var err error
		switch {
		case t == nil:
			err = p.Cluster.checkTopics([]string{change.Topic})
		case change.At < p.Phases.Calm || change.At > p.Phases.FaultsEnd():
			err = fmt.Errorf("at must be within the fault phase, from %s to %s, got %s", p.Phases.Calm, p.Phases.FaultsEnd(), change.At)
		case change.Partitions != 0 && change.Partitions <= t.Partitions:
			err = fmt.Errorf("partitions must be 0 or greater than the current %d, got %d", t.Partitions, change.Partitions)
		}
		if err != nil {
			return fmt.Errorf("side.topic_changes[%d]: %w", i, err)
		}
	}
	for _, t := range p.Cluster.Topics {
		for _, version := range p.versions(t)[1:] {
			if err := p.checkVersion(version); err != nil {
				return fmt.Errorf("side.topic_changes: %w", err)
			}
		}
	}
	return nil
}

// checkVersion validates a topic as it is after a change.
func (p *Plan) checkVersion(t Topic) error {
	if err := p.Cluster.checkTopic(t); err != nil {
		return fmt.Errorf("topic %s: %w", t.Name, err)
	}
	for _, producer := range p.Producers {
		if producer.Keys == 0 && slices.Contains(producer.Topics, t.Name) && p.Cluster.compacts(t) {
			return fmt.Errorf("topic %s would be compacted, but a producer sends it records without a key", t.Name)
		}
	}
	return nil
}

// versions returns a topic's initial state, followed by its state after each change.
func (p *Plan) versions(t Topic) []Topic {
	all := []Topic{t}
	for _, change := range p.Side.TopicChanges {
		if change.Topic != t.Name {
			continue
		}
		if t.Partitions = max(t.Partitions, change.Partitions); change.Config != nil {
			t.Config = maps.Clone(t.Config)
			if t.Config == nil {
				t.Config = map[string]string{}
			}
			maps.Copy(t.Config, change.Config)
		}
		all = append(all, t)
	}
	return all
}

// AtEnd returns the cluster with all topic changes applied.
func (p *Plan) AtEnd() Cluster {
	c := p.Cluster
	c.Topics = slices.Clone(c.Topics)
	for i, t := range c.Topics {
		versions := p.versions(t)
		c.Topics[i] = versions[len(versions)-1]
	}
	return c
}

// WithSettings returns the plan as if a topic whose settings it changes always had the given ones.
func (p *Plan) WithSettings(topic string, config map[string]string) *Plan {
	if len(p.versionsOf(topic)) < 2 && p.Activity.topic(topic) == nil {
		return p
	}
	settled := *p
	settled.Cluster.Topics, settled.Side.TopicChanges = []Topic{{Name: topic, Config: config}}, nil
	return &settled
}

// Added reports whether a partition was added by a topic change.
func (p *Plan) Added(at history.Partition) bool {
	t := p.Cluster.topic(at.Topic)
	return t != nil && int(at.Index) >= t.Partitions
}

// vanishing returns what retention and compaction may remove from a topic, under the most
// aggressive settings that it ever has.
func (p *Plan) vanishing(t Topic, clockAhead int64) history.Vanishing {
	out := history.Vanishing{Topic: t.Name}
	for _, version := range p.versions(t) {
		v := p.Cluster.vanishing(version, clockAhead)
		if v.Head {
			out.HeadAfter = least(out.Head, out.HeadAfter, v.HeadAfter)
		}
		if v.Compacted {
			out.CompactedAfter = least(out.Compacted, out.CompactedAfter, v.CompactedAfter)
			out.TombstonesFor = least(out.Compacted, out.TombstonesFor, v.TombstonesFor)
		}
		out.Head, out.Compacted = out.Head || v.Head, out.Compacted || v.Compacted
	}
	return out
}

// least returns min(a, b), or b if a is not known.
func least(known bool, a, b int64) int64 {
	if !known {
		return b
	}
	return min(a, b)
}

// Successors returns the cluster as used in the succession phase, in which each replica becomes
// leader in turn at the end of a run. It contains only the topics that this phase may write to.
// Mirrors and their sources are excluded, because the clients that copy between them have stopped.
func (p *Plan) Successors() Cluster {
	c := p.AtEnd()
	c.Topics = slices.DeleteFunc(slices.Clone(c.Topics), func(t Topic) bool {
		return slices.ContainsFunc(p.Mirrors, func(m Mirror) bool { return m.From == t.Name || m.To == t.Name })
	})
	return c
}
