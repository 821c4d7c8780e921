package check

import (
	"encoding/json"
	"slices"
	"testing"

	"odradek/chaos"
	"odradek/chaos/migrate"
	"odradek/chaos/result"
)

type violationKinds []string

func (k *violationKinds) Violate(v result.Violation) { *k = append(*k, v.Kind) }

func TestMigrationGuarantee(t *testing.T) {
	const plain, compacted = chaos.MigratedPrefix + "t", chaos.MigratedCompactedPrefix + "t"
	topics := func(shift int64, writeError string) map[string]*migrate.Topic {
		all := map[string]*migrate.Topic{}
		for _, name := range []string{plain, compacted} {
			all[name] = &migrate.Topic{Settings: map[string]string{"retention.ms": "5"}, Partitions: []migrate.Partition{{
				Records:   []migrate.Record{{Offset: shift, Key: "a", ID: "1"}, {Offset: shift + 1, Key: "a", ID: "2"}, {Offset: shift + 2, Key: "b", ID: "3"}},
				Positions: map[string]int64{"g": shift + 1}, WriteError: writeError,
			}}}
		}
		return all
	}
	type report = migrate.Report
	source := func(r *report, name string) *migrate.Partition { return &r.Source[name].Partitions[0] }
	target := func(r *report, name string) *migrate.Partition { return &r.Target[name].Partitions[0] }
	committed := func(r *report, from, to int64) {
		source(r, plain).Earlier, source(r, plain).Positions = map[string]int64{"g": from}, map[string]int64{"g": to}
	}
	dropFirst := func(p *migrate.Partition) { p.Records = p.Records[1:] }
	for _, test := range []struct {
		name, want string
		change     func(*report)
	}{
		{"translated offsets", "", func(*report) {}},
		{"the source was trimmed", "", func(r *report) { dropFirst(source(r, plain)) }},
		{"the target was compacted", "", func(r *report) { dropFirst(target(r, compacted)) }},
		{"other offsets at odradek", "switch-loses-records", func(r *report) { r.SameOffsets = true }},
		{"a record is missing", "switch-loses-records", func(r *report) { dropFirst(target(r, plain)) }},
		{"a key has an old value", "switch-loses-records", func(r *report) { target(r, compacted).Records[1].ID = "0" }},
		{"a topic is missing", "switch-loses-topic", func(r *report) { delete(r.Target, plain) }},
		{"a topic is read-only", "switch-loses-topic", func(r *report) { target(r, plain).WriteError = "rejected" }},
		{"a setting differs", "switch-loses-setting", func(r *report) { r.Target[plain].Settings["retention.ms"] = "1" }},
		{"a group skips a record", "switch-loses-position", func(r *report) { target(r, plain).Positions["g"]++ }},
		{"a group repeats a record", "switch-loses-position", func(r *report) { target(r, plain).Positions["g"]-- }},
		{"a group repeats what it committed during the switch", "", func(r *report) { committed(r, 1, 2) }},
		{"a group repeats more than that", "switch-loses-position", func(r *report) { committed(r, 2, 3) }},
		{"a group that committed during the switch skips a record", "switch-loses-position", func(r *report) { committed(r, 0, 0) }},
		{"a group is missing", "switch-loses-position", func(r *report) { target(r, plain).Positions = nil }},
		{"a deleted group remains", "switch-loses-position", func(r *report) { source(r, plain).Positions = nil }},
		{"the source is writable", "both-writable", func(r *report) { source(r, plain).WriteError = "" }},
		{"readers are locked out", "source-locked", func(r *report) { source(r, plain).ReadError = "denied" }},
		{"a gap", "gap-unreported", func(r *report) { r.Lost = []string{"t-0"} }},
		{"a failure leaves the fence", "source-locked", func(r *report) { r.Outcome = migrate.Reverted }},
		{"a failure promotes", "both-writable", func(r *report) { r.Outcome, r.Source, r.SameOffsets = migrate.Reverted, topics(0, ""), true }},
	} {
		r := report{Move: 1, Outcome: migrate.Switched, Source: topics(0, "rejected"), Target: topics(10, "")}
		test.change(&r)
		line, _ := json.Marshal(r)
		var got violationKinds
		if err := NewMigration(&chaos.Migration{}, &got).Take(0, line); err != nil {
			t.Fatal(err)
		}
		if want := slices.DeleteFunc([]string{test.want}, func(kind string) bool { return kind == "" }); !slices.Equal(slices.Compact(got), want) {
			t.Errorf("%s: got the violations %v, want %v", test.name, got, want)
		}
	}
}
