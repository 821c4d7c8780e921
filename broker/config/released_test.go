package config

import (
	"reflect"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

// Each key is set in turn, so a field that is not copied, or is copied from the wrong source, differs
// from its embedded twin at least once.
func TestDirectFieldsEqualEmbeddedFields(t *testing.T) {
	nonzero := map[string]bool{}
	check := func(config any) {
		v := reflect.ValueOf(config)
		for outer := range v.Type().Fields() {
			if !outer.Anonymous {
				continue
			}
			for inner := range outer.Type.Fields() {
				if f, _ := v.Type().FieldByName(inner.Name); len(f.Index) > 1 {
					continue // promoted, so there is no copy
				}
				name := v.Type().Name() + "." + inner.Name
				got, want := v.FieldByName(inner.Name), v.FieldByIndex(outer.Index).FieldByIndex(inner.Index)
				if !got.Equal(want) {
					t.Fatalf("%s = %v, want %v as in %s", name, got, want, outer.Name)
				}
				if !got.IsZero() {
					nonzero[name] = true
				}
			}
		}
	}
	for _, keys := range [][]Key{controlKeys, replicaKeys} {
		for i := range keys {
			value := selectorRackAware
			if k := &keys[i]; k.Field != nil {
				value = format(another(t, k))
			}
			static, _, err := Load(settings(keys[i].Name + "=" + value))
			if err == nil { // some values contradict other keys' defaults
				check(static.Node())
			}
		}
	}
	check(Defaults())
	check(Layers{}.ShareGroup(nil))
	check(Layers{}.StreamsGroup(nil))
	if len(nonzero) != 33 {
		t.Errorf("compared %d fields with nonzero values, want the 33 of release 061cb47: %v", len(nonzero), nonzero)
	}
}

func TestStreamsGroupHonorsEitherField(t *testing.T) {
	static, _, err := Load(nil)
	testutil.Must(t, err)
	loaded := func(change func(*StreamsGroup)) StreamsGroup {
		s := static.Layers(nil, nil).StreamsGroup(nil)
		change(&s)
		return s
	}
	const s = time.Second
	for name, test := range map[string]struct {
		group StreamsGroup
		want  ConsumerTimes
	}{
		"literal of 061cb47": {StreamsGroup{SessionTimeout: 3 * s, HeartbeatInterval: 2 * s, AssignmentInterval: s}, ConsumerTimes{3 * s, 2 * s, s}},
		"literal of bb256b8": {StreamsGroup{ConsumerTimes: ConsumerTimes{3 * s, 2 * s, s}}, ConsumerTimes{3 * s, 2 * s, s}},
		"literal with both":  {StreamsGroup{ConsumerTimes: ConsumerTimes{3 * s, 2 * s, s}, SessionTimeout: 9 * s}, ConsumerTimes{9 * s, 2 * s, s}},
		"unchanged":          {loaded(func(*StreamsGroup) {}), ConsumerTimes{45 * s, 5 * s, s}},
		"direct field set":   {loaded(func(g *StreamsGroup) { g.HeartbeatInterval = 2 * s }), ConsumerTimes{45 * s, 2 * s, s}},
		"direct field zero":  {loaded(func(g *StreamsGroup) { g.AssignmentInterval = 0 }), ConsumerTimes{45 * s, 5 * s, 0}},
		"embedded field set": {loaded(func(g *StreamsGroup) { g.ConsumerTimes.SessionTimeout = 9 * s }), ConsumerTimes{9 * s, 5 * s, s}},
	} {
		got := test.group.Reconciled()
		direct := ConsumerTimes{got.SessionTimeout, got.HeartbeatInterval, got.AssignmentInterval}
		if got.ConsumerTimes != test.want || direct != test.want {
			t.Errorf("%s: embedded %+v and direct %+v, want %+v in both", name, got.ConsumerTimes, direct, test.want)
		}
	}
}
