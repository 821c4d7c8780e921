package config

import (
	"slices"
	"testing"
)

func TestCustomKeysAreDescribedWithoutValues(t *testing.T) {
	const name = "plugin.setting"
	layers := Layers{Broker: map[string]string{name: "one"}, Cluster: map[string]string{name: "all"}}
	for source, entries := range map[Source][]Entry{SourceBroker: layers.DescribeBroker(), SourceCluster: layers.DescribeCluster()} {
		e := entries[len(entries)-1]
		if e.Key.Name != name || e.Source != source || !e.Key.Sensitive() || !e.Null || !e.Synonyms[0].Null {
			t.Errorf("got %+v, want %s as a sensitive key of source %d", e, name, source)
		}
	}
	if !HasNoEffect(ScopeBroker, name) {
		t.Errorf("%s is accepted without a warning", name)
	}
}

func TestInternalSegmentBytesIsDescribedOnlyIfSet(t *testing.T) {
	const name = "internal.segment.bytes"
	for want, topic := range map[bool]map[string]string{false: nil, true: {name: "1000"}} {
		if got := slices.ContainsFunc(Layers{}.DescribeTopic(topic), func(e Entry) bool { return e.Key.Name == name }); got != want {
			t.Errorf("settings %v: described = %t, want %t", topic, got, want)
		}
	}
}
