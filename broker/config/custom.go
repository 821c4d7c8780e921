package config

import (
	"maps"
	"slices"
	"strings"
)

// IsCustom reports whether a name is unknown as a broker key, but may be set by request. Kafka
// stores such keys for its plug-ins; here they have no effect. The prefix "internal." is excluded,
// because commands learn from a rejection that a controller does not support one of the Notes.
func IsCustom(name string) bool {
	return name != "" && !strings.HasPrefix(name, "internal.") && Lookup(ScopeBroker, name) == nil && !IsKnownInert(name)
}

// describeCustom describes the custom keys in the dynamic layers, sorted by name. As in Kafka, they
// are reported as read-only, and as sensitive because their values may be secrets.
func (l Layers) describeCustom() (entries []Entry) {
	synonyms := map[string][]Synonym{}
	for i, layer := range [...]map[string]string{l.Broker, l.Cluster} {
		for name := range layer {
			if IsCustom(name) {
				synonyms[name] = append(synonyms[name], Synonym{Name: name, Null: true, Source: SourceBroker + Source(i)})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(synonyms)) {
		entry := newEntry(&Key{Name: name, hidden: true}, nil)
		entry.Synonyms = synonyms[name]
		entries = append(entries, entry.withSource())
	}
	return entries
}
