package store

import (
	"encoding/json"
	"fmt"
	"strings"

	"odradek/broker/protocol/changes"
)

// Describe describes records that have not been applied to s for the cluster's history, as one change
// for each subject. It omits schemas, metadata and rules, which may hold secrets.
func (s *State) Describe(records []Record) (described []changes.Change) {
	for _, r := range records {
		k, _ := decodeKey(r.Key) // this package has just encoded it
		subject := k.Context
		if k.Subject != nil {
			subject = *k.Subject
		}
		item, ok := s.describe(k, subject, r.Value)
		if !ok {
			continue
		}
		if n := len(described); n == 0 || described[n-1].Name != subject {
			described = append(described, changes.Change{Kind: changes.Subject, Name: subject})
		}
		last := &described[len(described)-1]
		last.Items = append(last.Items, item)
	}
	return described
}

func (s *State) describe(k key, subject string, value []byte) (item changes.Item, ok bool) {
	var next struct {
		Config
		ID      int
		Deleted bool
		Mode    string
	}
	_ = json.Unmarshal(value, &next) // a tombstone has no value
	switch k.Kind {
	case kindSchema:
		item = changes.Item{Key: fmt.Sprint("version ", k.Version), New: describeVersion(next.ID, next.Deleted)}
		if v := s.version(subject, k.Version); v != nil {
			item.Old = describeVersion(v.ID, v.Deleted)
		}
	case kindConfig:
		item = changes.Item{Key: "config", New: describeConfig(next.Config)}
		if old, has := s.configs.Get(subject); has {
			item.Old = describeConfig(*old)
		}
	case kindMode:
		item = changes.Item{Key: "mode", New: &next.Mode}
		if old, has := s.modes.Get(subject); has {
			item.Old = &old
		}
	case kindDeleteSubject, kindClearSubject:
		return changes.Item{Key: "versions", Old: new("all")}, value != nil
	case kindContext:
		item = changes.Item{Key: "context", Old: &subject}
		return item, value == nil
	}
	if value == nil {
		item.New = nil
	}
	return item, item.Old != nil || item.New != nil
}

func describeVersion(id int, deleted bool) *string {
	if deleted {
		return new(fmt.Sprintf("schema %d (soft-deleted)", id))
	}
	return new(fmt.Sprint("schema ", id))
}

func describeConfig(c Config) *string {
	c.DefaultMetadata, c.OverrideMetadata, c.DefaultRuleSet, c.OverrideRuleSet = nil, nil, nil, nil
	return new(strings.ReplaceAll(string(changes.Encode(c)), `"`, ""))
}
