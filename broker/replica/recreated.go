package replica

import (
	"odradek/broker/base/aging"
	"odradek/broker/metadata"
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
