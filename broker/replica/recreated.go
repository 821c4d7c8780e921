package replica

import (
	"odradek/broker/base/aging"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// deletedTopics holds the names of recently deleted topics. Their producers may still run, and
// continue their sequence numbers in a new topic of that name (see commitlog.Options.Recreated).
// Only Apply uses it.
type deletedTopics struct{ newer, older map[string]bool }

func (d *deletedTopics) add(delta *metadata.Delta) {
	for _, topic := range delta.Topics {
		if !topic.Deleted {
			continue
		}
		if d.newer == nil || aging.DeletedNamesMax.ReachedBy(len(d.newer)) {
			d.newer, d.older = map[string]bool{}, d.newer
		}
		d.newer[topic.Name] = true
	}
}

func (d *deletedTopics) contains(name string) bool { return d.newer[name] || d.older[name] }

// resumedEpoch returns commitlog.Options.ResumedEpoch. It is set if an undo has put the topic in the place
// of a newer one, in which the producers have continued their sequence numbers.
func (p *Partition) resumedEpoch() int32 {
	if topic := kept.Find(p.manager.image.Load(), p.topicID); topic.IsMerged() && p.index < topic.Partitions() {
		return topic.Partition(p.index).LeaderEpoch + 1
	}
	return 0
}
