package group

import (
	"fmt"
	"slices"

	"odradek/broker/base/pattern"
	"odradek/broker/group/streams"
	"odradek/broker/metadata"
)

// This file checks that groups react to changes of topics and ACLs. A notification may lag behind
// the metadata, so a group is checked only at its first heartbeat after one, and only if the image
// is still that of the notification.

// notification describes the changes that a group has yet to process.
type notification struct {
	image  *metadata.Image
	topics []string
	acls   bool
}

// noteChanges records a notification for the assertions.
func (m *Machine) noteChanges(topics []string, acls bool) {
	if m.audit == nil {
		return
	}
	clear(m.audit.notified)
	for id, g := range m.groups {
		if g.isHeartbeatGroup() {
			m.audit.notified[id] = notification{m.cfg.Image(), topics, acls}
		}
	}
}

// takeNotification removes a group's notification. It returns the zero value if there is none for img.
func (m *Machine) takeNotification(id string, img *metadata.Image) notification {
	n := m.audit.notified[id]
	if delete(m.audit.notified, id); n.image != img || m.cfg.Image() != img {
		return notification{}
	}
	return n
}

// hashOf returns the hash that a group with the subscribed topics must have. ok is false if none of
// them has changed.
func (n notification) hashOf(subscribed []string) (hash int64, ok bool) {
	if !slices.ContainsFunc(subscribed, func(name string) bool { return slices.Contains(n.topics, name) }) {
		return 0, false
	}
	return hashTopics(existingTopics(n.image, subscribed)), true
}

func (b *beat) checkNotified() error {
	if b.classic != nil {
		return nil // it does not resolve regular expressions
	}
	n := b.m.takeNotification(b.g.id, b.img)
	if want, ok := n.hashOf(b.topics.keys()); ok && b.hash != want {
		return fmt.Errorf("its topic hash is %d after %v changed, want %d", b.hash, n.topics, want)
	}
	if n.image == nil || b.member.regex == "" {
		return nil
	}
	re, _, err := pattern.CompileWhole(b.member.regex)
	if err != nil {
		return nil
	}
	resolved, _ := b.resolved(b.member.regex)
	names := slices.DeleteFunc(slices.Clone(n.topics), func(name string) bool { return !re.MatchString(name) })
	if n.acls {
		names = resolved.topics
	}
	for _, name := range names {
		visible := b.authorized == nil || b.authorized(name)
		if listed := slices.Contains(resolved.topics, name); listed != (visible && (n.acls || b.img.Topic(name) != nil)) {
			return fmt.Errorf("%q matches %v after topic %s or its ACLs changed", b.member.regex, resolved.topics, name)
		}
	}
	return nil
}

func (b *shareBeat) checkNotified() error {
	n := b.m.takeNotification(b.g.id, b.img)
	if want, ok := n.hashOf(b.topics.keys()); ok && b.s.hash != want && b.epoch == b.s.epoch {
		return fmt.Errorf("it stays at epoch %d after %v changed", b.epoch, n.topics)
	}
	return nil
}

func (b *streamsBeat) checkNotified() error {
	n := b.m.takeNotification(b.g.id, b.img)
	want, ok := n.hashOf(b.topology.Topics())
	if ok && b.hash != want {
		return fmt.Errorf("its topic hash is %d after %v changed, want %d", b.hash, n.topics, want)
	}
	if ok || b.s.topology != b.topology {
		return checkConfiguration(b.topology, b.configured, b.img)
	}
	return nil
}

// checkConfiguration validates what streams.Configure has derived from a topology and img.
func checkConfiguration(t *streams.Topology, c *streams.Configuration, img *metadata.Image) error {
	size := partitionCounts(img)
	absent := slices.DeleteFunc(t.Topics(), func(name string) bool { return size(name) > 0 })
	valid := len(absent) == 0 && c.Status != streams.MissingInternalTopics
	if !c.Ready {
		valid = len(absent) > 0 || c.Status == streams.IncorrectlyPartitionedTopics
	}
	for _, topic := range c.Missing {
		valid = valid && slices.Contains(absent, topic.Name) && topic.Partitions == c.Partitions[topic.Name]
	}
	// The task counts are unambiguous only if no subtopology ID or internal topic is repeated.
	var names []string
	for _, s := range t.Subtopologies {
		names = append(names, "subtopology "+s.ID)
		for _, topic := range slices.Concat(s.Changelogs, s.Repartitioned) {
			names = append(names, topic.Name)
		}
	}
	for _, s := range t.Subtopologies {
		if !c.Ready || len(sortedTopics(names)) < len(names) {
			break
		}
		tasks := int32(0)
		for _, name := range s.Reads() {
			tasks = max(tasks, size(name))
		}
		valid = valid && c.Tasks[s.ID] == tasks && c.Stateful[s.ID] == (len(s.Changelogs) > 0)
		for _, topic := range s.Changelogs {
			valid = valid && (size(topic.Name) == tasks || slices.Contains(s.Sources, topic.Name))
		}
	}
	if !valid {
		return fmt.Errorf("the topology %+v lacks the topics %v, and is configured as %+v", *t, absent, *c)
	}
	return nil
}
