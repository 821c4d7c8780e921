package operate

import (
	"maps"
	"testing"
)

func TestUndoPreservesOperatorChanges(t *testing.T) {
	text := func(value *string) string {
		if value == nil {
			return "unset"
		}
		return *value
	}
	for _, c := range []struct {
		name, key string
		entry     undoEntry
		current   *string
		want      string
	}{
		{"a new rate", leaderRate, undoEntry{Set: "5"}, new("5"), "unset"},
		{"a replaced rate", leaderRate, undoEntry{Before: new("9"), Set: "5"}, new("5"), "9"},
		{"a rate that the operator has changed since", leaderRate, undoEntry{Before: new("9"), Set: "5"}, new("7"), "7"},
		{"a rate that the operator has deleted since", leaderRate, undoEntry{Before: new("9"), Set: "5"}, nil, "unset"},
		{"an extended list", leaderReplicas, undoEntry{Before: new("0:1"), Set: "0:1,1:2"}, new("0:1,1:2"), "0:1"},
		{"a list that the operator has extended since", leaderReplicas, undoEntry{Before: new("0:1"), Set: "0:1,1:2"}, new("0:1,1:2,3:3"), "0:1,3:3"},
		{"a list that the operator has shortened since", leaderReplicas, undoEntry{Set: "0:1,1:2"}, new("1:2"), "unset"},
		{"all replicas", leaderReplicas, undoEntry{Before: new("*"), Set: "*"}, new("*"), "*"},
	} {
		if got := text(undoRecord{c.key: c.entry}.restored(c.key, c.current)); got != c.want {
			t.Errorf("%s: restored to %s, want %s", c.name, got, c.want)
		}
	}
}

func FuzzParseUndo(f *testing.F) {
	f.Add(`{"leader.replication.throttled.rate":{"before":"9","set":"5"},"retention.ms":{"set":"1"}}`)
	f.Add(`null`)
	f.Fuzz(func(t *testing.T, text string) {
		record := parseUndo(text)
		if _, found := record["retention.ms"]; found {
			t.Fatalf("%q: the record holds a key that is no throttle", text)
		}
		if stored := record.change().Value; stored != nil && !maps.EqualFunc(parseUndo(*stored), record, func(a, b undoEntry) bool { return a.Set == b.Set }) {
			t.Fatalf("%q: stored as %q, which decodes to another record", text, *stored)
		}
	})
}
