package config

import "slices"

// Entry is the current state of one key, as DescribeConfigs reports it.
type Entry struct {
	Key *Key
	// Value is the effective value as text. Null is set if there is none, or if it is sensitive.
	Value    string
	Null     bool
	Source   Source
	ReadOnly bool
	// Synonyms are all settings that could supply the value, in order of precedence. The first is
	// in effect.
	Synonyms []Synonym
}

// Synonym is one layer's setting of a key or of one of its fallbacks.
type Synonym struct {
	Name   string
	Value  string
	Null   bool // the value is sensitive
	Source Source
}

// DescribeTopic describes all keys of a topic, sorted by name, given its settings.
func (l Layers) DescribeTopic(topic map[string]string) []Entry {
	return l.describe(ScopeTopic, SourceTopic, topic)
}

// describe describes all keys of a topic, a group, or a client metrics subscription.
func (l Layers) describe(scope Scope, source Source, own map[string]string) []Entry {
	keys := Keys(scope)
	entries := make([]Entry, 0, len(keys))
	for _, k := range keys {
		if k.Internal {
			continue
		}
		_, set := own[k.Name]
		if k.WhenSet && !set {
			continue
		}
		entry := newEntry(k, l.topicValue(k, own))
		entry.ReadOnly = false
		if set {
			entry.Synonyms = append(entry.Synonyms, Synonym{Name: k.Name, Value: entry.Value, Null: entry.Null, Source: source})
		}
		// As in Kafka, only the first fallback contributes synonyms; see Layers.synonyms.
		if len(k.Fallbacks) > 0 {
			entry.Synonyms = append(entry.Synonyms, l.synonyms(k.Fallbacks[0].Name)...)
		} else if scope == ScopeGroup {
			entry.Synonyms = append(entry.Synonyms, Synonym{Name: k.Name, Value: k.Default, Source: SourceDefault})
		}
		entries = append(entries, entry.withSource())
	}
	return entries
}

// DescribeBroker describes all keys of this broker, sorted by name, with the custom keys last.
func (l Layers) DescribeBroker() []Entry {
	keys := append(Keys(ScopeBroker), l.setForListeners()...)
	entries := make([]Entry, 0, len(keys))
	for _, k := range keys {
		if k.Internal {
			continue
		}
		entry := newEntry(l.describedKey(k), l.brokerValue(k))
		entry.Synonyms = l.synonyms(k.Name)
		if k.WhenSet && !slices.ContainsFunc(entry.Synonyms, func(s Synonym) bool { return s.Source != SourceDefault }) {
			continue
		}
		entries = append(entries, entry.withSource())
	}
	return append(entries, l.describeCustom()...)
}

// DescribeCluster describes the keys that are set for all brokers, sorted by name, with the custom
// keys last.
func (l Layers) DescribeCluster() []Entry {
	var entries []Entry
	for _, k := range Keys(ScopeBroker) {
		text, set := l.Cluster[k.Name]
		if !set {
			continue
		}
		value, err := k.parse(text)
		if err != nil {
			continue
		}
		entry := newEntry(k, value)
		entry.Synonyms = []Synonym{{Name: k.Name, Value: entry.Value, Null: entry.Null, Source: SourceCluster}}
		entries = append(entries, entry.withSource())
	}
	return append(entries, Layers{Cluster: l.Cluster}.describeCustom()...)
}

func newEntry(k *Key, value any) Entry {
	entry := Entry{Key: k, Null: true, ReadOnly: !k.Dynamic}
	if value != nil && !k.Sensitive() {
		entry.Value, entry.Null = format(value), false
	}
	return entry
}

func (e Entry) withSource() Entry {
	e.Source = SourceDefault
	if len(e.Synonyms) > 0 {
		e.Source = e.Synonyms[0].Source
	}
	return e
}

// synonyms returns the settings of a broker key and of the other keys in its family (see familyOf),
// in order of precedence. Like Kafka, it omits all entries before the first one that has the
// requested name. For example, log.roll.ms has no synonyms if only log.roll.hours is set, and its
// value is then reported as a default. This matches Kafka because tools compare the responses.
func (l Layers) synonyms(name string) []Synonym {
	var all []Synonym
	add := func(source Source, name, value string) {
		s := Synonym{Name: name, Value: value, Source: source}
		if l.describedKey(Lookup(ScopeBroker, name)).Sensitive() {
			s.Value, s.Null = "", true
		}
		all = append(all, s)
	}
	family := familyOf(name)
	for i, layer := range [...]map[string]string{l.Broker, l.Cluster, l.Static} {
		for _, member := range family {
			if value, set := layer[member]; set && l.applies(Lookup(ScopeBroker, member), SourceBroker+Source(i)) {
				add(SourceBroker+Source(i), member, value)
			}
		}
	}
	for _, member := range family {
		if k := Lookup(ScopeBroker, member); !k.Null {
			add(SourceDefault, member, format(k.defaultValue()))
		}
	}
	for len(all) > 0 && all[0].Name != name {
		all = all[1:]
	}
	return all
}

// familyOf returns the broker keys that set the same value in different units, in order of
// precedence.
func familyOf(name string) []string {
	for i := range topicKeys {
		fallbacks := topicKeys[i].Fallbacks
		for _, member := range fallbacks {
			if member.Name == name {
				names := make([]string, len(fallbacks))
				for j := range fallbacks {
					names[j] = fallbacks[j].Name
				}
				return names
			}
		}
	}
	return []string{name}
}
