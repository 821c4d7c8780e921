package desired

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/internal/admin/acls"
	"odradek/internal/admin/serde"
)

import _ "odradek/broker/base/steady"

const sample = `x-compacted: &compacted {cleanup.policy: [compact, delete]}
topics:
  orders: {partitions: "010", config: *compacted}
  plain:
acls:
  - {principal: "User:zoë", cluster: true, allow: DescribeConfigs}
quotas:
  - {user: <default>, config: {producer_byte_rate: 1e6}}
schemas:
  a: {schema: '"int"', references: [{name: n, subject: b}]}
`

func parseText(text string) (*State, error) {
	return parse("f", func(name string) ([]byte, error) {
		if name != "f" {
			return nil, os.ErrNotExist
		}
		return []byte(text), nil
	})
}

func TestValuesAreReadAsPeopleMeanThem(t *testing.T) {
	s, err := parseText(sample)
	if err != nil {
		t.Fatal(err)
	}
	var file strings.Builder
	if err := s.Write(&file); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"partitions: 10\n", "cleanup.policy: compact,delete\n", "plain: {}\n", "allow: [describe_configs]\n", "producer_byte_rate: 1000000\n", "type: AVRO\n"} {
		if !strings.Contains(file.String(), want) {
			t.Errorf("got\n%s\nwant %q in it", &file, want)
		}
	}
}

func TestMistakesAreReportedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"topics:":                                        "f:1: the file must have one of the sections",
		"\ntopic: {}":                                    `f:2: unknown key "topic"`,
		"topics:\n\ta: {}":                               "f:2: invalid YAML: found character that cannot start any token; indent with spaces",
		"```yaml\ntopics:":                               "f:1: invalid YAML",
		"topics:\n a:\u00a01\n b: 2":                     "f:2: invalid YAML: mapping values are not allowed in this context; replace the non-breaking",
		"topics:\n a:\n a:":                              `f:3: topics has the key "a" twice`,
		"topics:\n a:\n partitions: 3":                   "f:3: topic partitions must be a mapping",
		"topics:\n a:\n  partitions:":                    "f:3: partitions in topic a has no value",
		"topics:\n a: {partitions: 0}":                   "f:2: partitions must be an integer between",
		"topics:\n _schemas:":                            "f:2: topic _schemas is internal",
		"topics:\n a: {config: {k: x,y}}":                "f:2: y has no value",
		"topics:\n a: {config: {mirror.source: x}}":      "f:2: mirror.source is set by the cluster",
		"acls:\n- {topic: a, group: b}":                  "f:2: an ACL must have exactly one of the keys cluster",
		"acls:\n- {cluster: false}":                      "f:2: cluster must be true",
		"acls:\n- topic: a\n  host:":                     "f:3: host in an ACL has no value",
		"acls:\n- topic: a\n  principal: ann":            "f:3: principal must be TYPE:NAME",
		"acls:\n- {topic: a, principal: U:a, deny: any}": "f:2: an operation must be",
		"quotas:\n- {user: a, config: {k: 1MB}}":         "f:2: k must be a number",
		"quotas:\n- &q {user: a, config: {k: 1}}\n- *q":  `f:3: quota user="a" is already defined at f:2`,
		"schemas:\n a:\n  file: gone":                    "f:3: file does not exist",
		"schemas:\n a: {schema: ' '}":                    "f:2: the schema is empty",
	} {
		if _, err := parseText(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got error %v, want %q", text, err, want)
		}
	}
}

func TestAWrittenStateIsReadBackUnchanged(t *testing.T) {
	name := rapid.OneOf(rapid.StringN(1, 20, -1), rapid.SampledFrom([]string{"null", "~", "*", "<<", "010", "no", "a: b", " a", "#a"}))
	rapid.Check(t, func(t *rapid.T) {
		q := quota{map[string]string{"client-id": name.Draw(t, "client")}, map[string]string{"k": formatNumber(rapid.Float64().Draw(t, "rate"))}}
		want := &State{
			topics:  map[string]topic{rapid.StringMatching(`null|[a-z0-9][a-z0-9._-]{0,5}`).Draw(t, "topic"): {partitions: 1, config: map[string]string{"k": strings.TrimSpace(name.Draw(t, "value"))}}},
			acls:    map[acls.Binding]bool{},
			quotas:  map[string]quota{q.name(): q},
			schemas: map[string]subject{name.Draw(t, "subject"): {Definition: serde.Definition{Type: "PROTOBUF", Schema: "/*\n" + name.Draw(t, "comment") + "\n*/\n"}}},
		}
		group := name.Draw(t, "group")
		for range 6 {
			want.acls[acls.Binding{
				ResourceType: kmsg.ACLResourceTypeGroup, ResourceName: group, Principal: "User:a", Host: rapid.SampledFrom([]string{"*", "::1"}).Draw(t, "host"),
				PatternType: kmsg.ACLResourcePatternTypeLiteral + kmsg.ACLResourcePatternType(rapid.IntRange(0, 1).Draw(t, "pattern")),
				Permission:  kmsg.ACLPermissionTypeDeny + kmsg.ACLPermissionType(rapid.IntRange(0, 1).Draw(t, "permission")),
				Operation:   kmsg.ACLOperationAll + kmsg.ACLOperation(rapid.IntRange(0, 12).Draw(t, "operation")),
			}] = true
		}
		var file strings.Builder
		if err := want.Write(&file); err != nil {
			t.Fatal(err)
		}
		got, err := parseText(file.String())
		if got.positions = nil; err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v and error %v, want %+v from\n%s", got, err, want, &file)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseText(text); err != nil && !strings.HasPrefix(err.Error(), "f:") {
			t.Errorf("the error %q does not name the file", err)
		}
	})
}
