package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"uuid"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"

	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/avro"
)

var languages = map[string]schema.Language{avro.Name: avro.Language{}}

// topic holds the records of a topic and the state that results from them.
type topic struct {
	t       rapid.TB
	state   *State
	records []Record
}

func newTopic(t rapid.TB) *topic { return &topic{t: t, state: New(languages)} }

func (p *topic) write(records []Record) {
	p.t.Helper()
	for _, r := range records {
		if err := p.state.Apply(r.Key, r.Value, 0); err != nil {
			p.t.Fatalf("%s: %v", r.Key, err)
		}
	}
	p.records = append(p.records, records...)
}

// compacted returns the topic after compaction: only the last record of each key remains, and
// deleted keys are gone.
func (p *topic) compacted() *topic {
	last := map[string]int{}
	for i, r := range p.records {
		last[string(r.Key)] = i
	}
	next := newTopic(p.t)
	for i, r := range p.records {
		if last[string(r.Key)] == i && r.Value != nil {
			next.write([]Record{r})
		}
	}
	return next
}

func (p *topic) register(subject string, r Registration) (*Version, error) {
	p.t.Helper()
	v, records, err := p.state.Register(subject, r, false, false)
	p.write(records)
	return v, err
}

func text(s string) Registration { return Registration{Schema: s} }

func number(n int) *int { return &n }

func code(err error) int {
	if storeErr, ok := errors.AsType[*Error](err); ok {
		return storeErr.Code
	}
	return 0
}

// withField returns a record schema with one field. An optional field keeps it compatible.
func withField(name string, optional bool) string {
	kind := `"int"`
	if optional {
		kind = `["null","int"],"default":null`
	}
	return fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"%s","type":%s}]}`, name, kind)
}

func TestIDsAndVersionsAreAssigned(t *testing.T) {
	p := newTopic(t)
	expect := func(subject, schema string, id, version int) {
		t.Helper()
		if v, err := p.register(subject, text(schema)); err != nil || v.ID != id || v.Number != version {
			t.Fatalf("got %+v and error %v, want ID %d and version %d", v, err, id, version)
		}
	}
	expect("a-value", withField("x", true), 1, 1)
	expect("a-value", " "+withField("x", true), 1, 1)
	expect("a-value", withField("y", true), 2, 2)
	expect("b-value", withField("y", true), 2, 1)
	expect(":.c:a-value", withField("z", true), 1, 1)
	if _, err := p.register("a-value", text(withField("z", false))); code(err) != CodeIncompatible {
		t.Errorf("got error %v, want code %d", err, CodeIncompatible)
	}
	if got := p.state.Contexts(); !slices.Equal(got, []string{".", ".c"}) {
		t.Errorf("got contexts %q, want . and .c", got)
	}
	if got := p.state.Subjects(anyContext, Active); !slices.Equal(got, []string{":.c:a-value", "a-value", "b-value"}) {
		t.Errorf("got subjects %q, want :.c:a-value, a-value and b-value", got)
	}
	// An ID stays readable after a soft deletion, and is not reused after a permanent one.
	for _, permanent := range []bool{false, true} {
		for _, subject := range []string{"a-value", "b-value"} {
			_, records, err := p.state.DeleteSubject(subject, permanent)
			if err != nil {
				t.Fatal(err)
			}
			p.write(records)
		}
		if _, err := p.state.ByID(2, ""); (err != nil) != permanent {
			t.Errorf("reading the ID after a deletion with permanent=%t returned error %v, want an error only if permanent", permanent, err)
		}
	}
	p = p.compacted()
	expect("a-value", withField("x", true), 3, 1)
}

func TestSoftAndPermanentDeletion(t *testing.T) {
	p := newTopic(t)
	for _, name := range []string{"x", "y"} {
		if _, err := p.register("s", text(withField(name, true))); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(version int, permanent bool, want int) {
		t.Helper()
		_, records, err := p.state.DeleteVersion("s", version, permanent)
		if code(err) != want {
			t.Errorf("deleting version %d with permanent=%t returned %v, want code %d", version, permanent, err, want)
		}
		p.write(records)
	}
	remove(3, false, CodeVersionNotFound)
	remove(1, true, CodeVersionNotDeleted)
	remove(1, false, 0)
	remove(1, false, CodeVersionDeleted)
	remove(latest, false, 0)
	if _, _, err := p.state.DeleteSubject("s", false); code(err) != CodeSubjectDeleted {
		t.Errorf("got error %v, want code %d", err, CodeSubjectDeleted)
	}
	if v, err := p.register("s", text(withField("x", true))); err != nil || v.ID != 1 || v.Number != 3 {
		t.Errorf("registering again returned %+v and error %v, want ID 1 and version 3", v, err)
	}
	if _, _, err := p.state.DeleteSubject("s", true); code(err) != CodeSubjectNotDeleted {
		t.Errorf("got error %v, want code %d", err, CodeSubjectNotDeleted)
	}
	if _, _, err := p.state.DeleteSubject("none", false); code(err) != CodeSubjectNotFound {
		t.Errorf("got error %v, want code %d", err, CodeSubjectNotFound)
	}
}

func TestReferencedVersionsAreResolvedAndProtected(t *testing.T) {
	p := newTopic(t)
	if _, err := p.register("user", text(`{"type":"record","name":"a.User","fields":[]}`)); err != nil {
		t.Fatal(err)
	}
	order := `{"type":"record","name":"a.Order","fields":[{"name":"by","type":"a.User"}]}`
	if _, err := p.register("order", text(order)); code(err) != CodeInvalidSchema {
		t.Errorf("without the reference: got %v, want an invalid schema", err)
	}
	v, err := p.register("order", Registration{Schema: order, References: []Reference{{"a.User", "user", latest}}})
	if err != nil || v.References[0].Version != 1 {
		t.Fatalf("got %+v and error %v, want a reference to version 1", v, err)
	}
	if referrers := p.state.ReferencedBy(p.state.Latest("user"), Active); len(referrers) != 1 || referrers[0].ID != 2 {
		t.Errorf("the referrers are %v, want one with ID 2", referrers)
	}
	if _, _, err := p.state.DeleteVersion("user", 1, false); code(err) != CodeReferenceExists {
		t.Errorf("got error %v, want code %d", err, CodeReferenceExists)
	}
	whole := `{"type":"record","name":"a.Order","fields":[{"name":"by","type":{"type":"record","name":"User","fields":[]}}]}`
	if found, err := p.state.LookUp("order", text(whole), false, Active); err != nil || found.ID != v.ID {
		t.Errorf("looking up the inlined schema returned %+v and error %v, want ID %d", found, err, v.ID)
	}
}

func TestInlinedSchemaIsFoundWithPropertiesInAnyOrder(t *testing.T) {
	p := newTopic(t)
	part := withField("x", true)
	p.expectID("part", text(part), 1)
	p.expectID("whole", Registration{Schema: `{"type":"array","items":"R","p":{"a":1,"b":2}}`, References: []Reference{{"R", "part", 1}}}, 2)
	p.expectID("whole", text(`{"type":"array","items":`+part+`,"p":{"b":2,"a":1}}`), 2)
}

func TestModesAndConfigsGovernRegistration(t *testing.T) {
	p := newTopic(t)
	mode := func(subject, mode string, force bool, want int) {
		t.Helper()
		records, err := p.state.SetMode(subject, mode, force)
		if code(err) != want {
			t.Errorf("setting subject %q to mode %s returned %v, want code %d", subject, mode, err, want)
		}
		p.write(records)
	}
	config := func(subject, request string) {
		t.Helper()
		_, records, err := p.state.SetConfig(subject, []byte(request))
		if err != nil {
			t.Fatal(err)
		}
		p.write(records)
	}
	if _, err := p.register("s", text(`"int"`)); err != nil {
		t.Fatal(err)
	}
	mode("", "WRITEONLY", false, CodeInvalidMode)
	mode("", "readonly", false, 0)
	if _, err := p.register("s", text(`"long"`)); code(err) != CodeNotPermitted {
		t.Errorf("got error %v, want code %d", err, CodeNotPermitted)
	}
	if v, err := p.register("s", text(`"int"`)); err != nil || v.ID != 1 {
		t.Errorf("registering an existing schema in read-only mode returned error %v, want ID 1", err)
	}
	mode("s", "IMPORT", false, CodeNotPermitted)
	mode("i", "IMPORT", false, 0)
	if v, err := p.register("i", Registration{Schema: `"string"`, ID: number(17), Version: 5}); err != nil || v.ID != 17 || v.Number != 5 {
		t.Errorf("importing returned %+v and error %v, want ID 17 and version 5", v, err)
	}
	if _, err := p.register("i", Registration{Schema: `"bytes"`, ID: number(17)}); code(err) != CodeNotPermitted {
		t.Errorf("importing another schema with the same ID returned %v, want it not to be permitted", err)
	}
	mode("", "READWRITE", false, 0)
	if _, err := p.register("s", text(`"boolean"`)); code(err) != CodeIncompatible {
		t.Errorf("got error %v, want code %d", err, CodeIncompatible)
	}
	config("s", `{"compatibility":"none","normalize":true}`)
	if v, err := p.register("s", text(`"boolean"`)); err != nil || v.ID != 18 {
		t.Errorf("got %+v and error %v, want ID 18", v, err)
	}
	config("s", `{"compatibility":null}`)
	if c := p.state.ConfigInScope("s"); c.Level != schema.Backward || c.Normalize == nil {
		t.Errorf("got config %+v, want level BACKWARD with normalize still set", c)
	}
	if _, _, err := p.state.SetConfig("s", []byte(`{"compatibility":"some"}`)); code(err) != CodeInvalidLevel {
		t.Errorf("got error %v, want code %d", err, CodeInvalidLevel)
	}
}

// TestKeysOfOlderRegistriesAreOverridden applies keys as older versions of Confluent's registry
// write them, and checks that later deletions survive compaction.
func TestKeysOfOlderRegistriesAreOverridden(t *testing.T) {
	p := newTopic(t)
	p.write([]Record{
		{[]byte(`{"keytype":"CONFIG","subject":null,"magic":0}`), []byte(`{"compatibilityLevel":"FULL"}`)},
		{[]byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":0}`), []byte(`{"subject":"s","version":1,"id":7,"schema":"\"int\""}`)},
		{[]byte(`{"magic":0,"keytype":"NOOP"}`), nil},
		{[]byte(`{"keytype":"ASSOC","subject":"s","magic":0}`), []byte(`{}`)},
	})
	if c, _ := p.state.Config(""); c.Level != schema.Full {
		t.Errorf("got config %+v, want level FULL", c)
	}
	_, records, err := p.state.DeleteConfig("")
	if err != nil {
		t.Fatal(err)
	}
	p.write(records)
	for _, permanent := range []bool{false, true} {
		if _, records, err = p.state.DeleteSubject("s", permanent); err != nil {
			t.Fatal(err)
		}
		p.write(records)
	}
	p = p.compacted()
	if c, _ := p.state.Config(""); c.Level != schema.Backward || p.state.Has("s", WithDeleted) {
		t.Errorf("after compaction, got config %+v and versions %v, want the default level and no versions", c, p.state.versionsInScope(""))
	}
}

// TestKeysMatchConfluent checks that keys have exactly the bytes that Confluent's registry writes,
// because compaction compares them.
func TestKeysMatchConfluent(t *testing.T) {
	for want, k := range map[string]key{
		`{"keytype":"SCHEMA","subject":"é\"<","version":2,"magic":1}`:       schemaKey("é\"<", 2),
		`{"keytype":"CONFIG","magic":0}`:                                    settingKey(kindConfig, ""),
		`{"keytype":"MODE","subject":"s","magic":0}`:                        settingKey(kindMode, "s"),
		`{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}`:              settingKey(kindDeleteSubject, "s"),
		`{"keytype":"NOOP","magic":0}`:                                      {Kind: kindNoop},
		`{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}`: {Kind: kindContext, Context: ".c"},
	} {
		if got := string(k.encode()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestGUIDMatchesConfluent compares a GUID with the one that Confluent's registry computes for the
// same content. IDs in topics from that registry are looked up by it.
func TestGUIDMatchesConfluent(t *testing.T) {
	c := Content{
		Text: `"int"`, References: []Reference{{"n", "s", 1}},
		Metadata: &Metadata{Tags: map[string][]string{"b": {"x"}, "a": {"y", "z"}}, Properties: map[string]string{"p": "q"}, Sensitive: []string{"p"}},
		RuleSet: &RuleSet{DomainRules: []Rule{{
			Name: "r", Kind: "CONDITION", Mode: "WRITE", Type: "CEL", Tags: []string{"t"}, Params: map[string]string{"k": "v"}, Expr: "e", Disabled: true,
		}}},
	}
	if got, want := c.GUID().String(), "742f3686-a2c7-82d9-007f-fc4ebc43153d"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestIDsStayUniqueInRandomHistories applies random changes. After each one, it checks that no ID
// was ever assigned to two schemas, and that the compacted topic yields the same state.
func TestIDsStayUniqueInRandomHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newTopic(t)
		subjects := rapid.SampledFrom([]string{"a", "b", ":.c:a", ":.c:d"})
		given := map[ContextID]uuid.UUID{}
		for range rapid.IntRange(1, 30).Draw(t, "changes") {
			subject := subjects.Draw(t, "subject")
			permanent := rapid.Bool().Draw(t, "permanent")
			switch rapid.IntRange(0, 6).Draw(t, "change") {
			case 0:
				_, records, _ := p.state.DeleteSubject(subject, permanent)
				p.write(records)
			case 1:
				_, records, _ := p.state.DeleteVersion(subject, rapid.SampledFrom([]int{-1, 1, 2, 3}).Draw(t, "version"), permanent)
				p.write(records)
			case 2:
				level := rapid.SampledFrom([]schema.Level{schema.None, schema.Backward, schema.FullTransitive}).Draw(t, "level")
				_, records, _ := p.state.SetConfig(subject, fmt.Appendf(nil, `{"compatibility":"%s"}`, level))
				p.write(records)
			case 3:
				p = p.compacted()
			default:
				schema := withField(rapid.SampledFrom([]string{"u", "v", "w", "x"}).Draw(t, "field"), rapid.IntRange(0, 3).Draw(t, "kind") > 0)
				v, err := p.register(subject, text(schema))
				if err != nil {
					continue
				}
				at := ContextID{ParseSubject(subject).Context, v.ID}
				if before, ok := given[at]; ok && before != v.GUID {
					t.Fatalf("ID %v was assigned to two schemas", at)
				}
				given[at] = v.GUID
				if found, err := p.state.ByID(v.ID, subject); err != nil || found[0].Text != v.Text {
					t.Fatalf("ByID(%d) returned %v and error %v, want the schema %s", v.ID, found, err, v.Text)
				}
			}
			if now, then := summary(p.state), summary(p.compacted().state); !reflect.DeepEqual(now, then) {
				t.Fatalf("compaction changed the state:\nbefore %v\nafter %v", now, then)
			}
		}
	})
}

// summary returns a comparable description of a state.
func summary(s *State) (all []string) {
	for _, v := range s.versionsInScope("") {
		all = append(all, fmt.Sprint(v.Subject, v.Number, v.ID, v.Deleted, v.GUID))
	}
	for _, name := range s.Contexts() {
		all = append(all, fmt.Sprint(name, s.MaxID(Subject{Context: name}.String())))
	}
	settings, err := json.Marshal([]any{s.configs.Keys(), s.configs.Values(), s.modes.Keys(), s.modes.Values()})
	if err != nil {
		panic(err)
	}
	return append(all, string(settings))
}

// FuzzApply checks that no record causes a panic, either when it is applied or in later queries.
func FuzzApply(f *testing.F) {
	f.Add([]byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`), []byte(`{"subject":"s","version":1,"id":1,"schema":"\"int\"","references":[{"name":"n","subject":"s","version":1}]}`))
	f.Add([]byte(`{"keytype":"CONFIG","subject":"s","magic":0}`), []byte(`{"compatibilityLevel":"FULL","alias":"s"}`))
	f.Add([]byte(`{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}`), []byte(`{"subject":"s","version":3}`))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s := New(languages)
		first, _, err := s.Register("s", text(`"int"`), false, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range s.registrationRecords(first) {
			if err := s.Apply(r.Key, r.Value, 0); err != nil {
				t.Fatal(err)
			}
		}
		if s.Apply(key, value, 0) != nil {
			return
		}
		for _, v := range s.versionsInScope("") {
			_, _ = s.Format(v, "resolved")
			_, _, _ = s.DeleteVersion(v.Subject, v.Number, true)
			_, _, _ = s.Register(s.Aliased(v.Subject), text(`"long"`), true, false)
		}
	})
}

func TestInheritedMetadataAndRulesAreLimited(t *testing.T) {
	large := strings.Repeat("x", inheritedBytesMax)
	metadata := &Metadata{Properties: map[string]string{"p": large}}
	rules := &RuleSet{DomainRules: []Rule{{Name: "r", Kind: "CONDITION", Mode: "WRITE", Type: "CEL", Expr: large}}}
	for _, config := range []Config{{DefaultMetadata: metadata}, {OverrideMetadata: metadata}, {DefaultRuleSet: rules}, {OverrideRuleSet: rules}} {
		if _, _, err := New(languages).evaluate("s", text(`"int"`), config, false, false); code(err) != CodeSchemaTooLarge {
			t.Errorf("expected inheritance from %+v to be rejected, got %v", config, err)
		}
	}
	for _, first := range []Registration{{Schema: `"int"`, Metadata: metadata}, {Schema: `"int"`, RuleSet: rules}} {
		p := newTopic(t)
		for _, r := range []Registration{first, text(`"int"`)} {
			if _, err := p.register("s", r); err != nil {
				t.Fatalf("expected a large version to be stored and found again, got %v", err)
			}
		}
		retagged, _ := p.state.Retagged("s", p.state.Latest("s"), TagChange{RulesToRemove: []string{"other"}})
		if _, err := p.register("s", retagged); code(err) != CodeSchemaTooLarge {
			t.Errorf("expected inheritance by a tag change to be rejected, got %v", err)
		}
		if _, err := p.compacted().register("s", text(`"long"`)); code(err) != CodeSchemaTooLarge {
			t.Errorf("expected inheritance from the previous version to be rejected, got %v", err)
		}
	}
}
