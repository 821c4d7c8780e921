package schemas

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/simregistry"
	"odradek/chaos/apps/traffic"
	"odradek/sim/services"
)

// load reads and encodes a services file with the given inputs.
func load(t *testing.T, inputs string) (*services.File, error) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"s.yaml":   "services: {app: {package: .}}\ninputs:\n" + inputs,
		"a.avsc":   `{"type":"record","name":"A","fields":[{"name":"order_id","type":["null","string"]}]}`,
		"b.proto":  `syntax = "proto3"; message B { string order_id = 1; }`,
		"c.json":   `{"type":"object","properties":{"order_id":{"type":"string"}}}`,
		"bad.avsc": `{"type":"record"}`,
		"r.jsonl":  `{"key_base64":"/w==","value":{"order_id":"o-1"},"headers":{"h":"x"}}` + "\n" + `{"key":"k","value":null}`,
	} {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	file, err := services.Read(filepath.Join(dir, "s.yaml"))
	if err != nil {
		return nil, err
	}
	return file, file.EncodeInputs(Serde{})
}

func newRegistry(t *testing.T) external.Transport {
	registry, err := simregistry.New(time.Now)
	testutil.Must(t, err)
	return external.HandlerTransport(registry)
}

func TestEncodedInputsDecodeOnceTheirSchemasAreRegistered(t *testing.T) {
	file, err := load(t, `- {topic: a, schema: a.avsc, value: &v '{"order_id":"o-{n}"}'}
- {topic: b, schema: b.proto, value: *v}
- {topic: c, schema: c.json, value: *v}
- {topic: d, schema: a.avsc, file: r.jsonl}`)
	testutil.Must(t, err)
	var log traffic.Log
	for _, in := range file.App.Inputs {
		_, value := in.Record(0)
		r := traffic.Record{Key: value, Value: value}
		r.MarkEncoded()
		log.Produces = append(log.Produces, traffic.Produce{Partition: traffic.Partition{Topic: in.Topic}, Records: []traffic.Record{r}})
	}
	registry := newRegistry(t)
	Serde{}.Decode(t.Context(), registry, log.Undecoded())
	if left := log.Undecoded(); len(left) != 4 || !strings.Contains(left[0].Decoded.Value.Err.Error(), "404") {
		t.Fatalf("got the undecoded records %v, want 4 whose schema was not found", left)
	}
	testutil.Must(t, Serde{}.Register(t.Context(), registry, file.External.Schemas))
	Serde{}.Decode(t.Context(), registry, log.Undecoded())
	for _, p := range log.Produces {
		for _, field := range []chaos.Field{"key.order_id", "value.order_id"} {
			if got := findings.FieldText(field, p.Records[0]); got != "o-1" {
				t.Errorf("%s of %s is %q, want o-1", field, p.Partition, got)
			}
		}
	}
	if left := log.Undecoded(); len(left) > 0 {
		t.Errorf("%d records would be decoded again", len(left))
	}

	listed := file.App.Inputs[3]
	key, _ := listed.Record(0)
	if _, tombstone := listed.Record(1); string(key) != "\xff" || listed.RecordHeaders(0)["h"] != "x" || tombstone != nil {
		t.Errorf("got %+v, want the file's key, header and tombstone", listed)
	}
	if err := (Serde{}).Register(t.Context(), newRegistry(t), file.External.Schemas[1:]); err == nil || !strings.Contains(err.Error(), "encoded with ID 2") {
		t.Errorf("got %v, want an error about a different ID", err)
	}
}

func TestInputErrors(t *testing.T) {
	for input, want := range map[string][]string{
		`schema: a.avsc, value: '{"order_id":{n}}'`:  {"s.yaml:3: input orders: the value of record 1", "order_id"},
		`schema: b.proto, value: '{"order_id":{n}}'`: {"input orders", "order"},
		`schema: c.json, value: '{"order_id":{n}}'`:  {"input orders", "order_id"},
		`schema: bad.avsc`:                           {"input orders", "orders-value"},
		`schema: r.jsonl`:                            {"s.yaml:3", ".avsc, .proto or .json"},
		`schema: missing.avsc`:                       {"s.yaml:3", "missing.avsc"},
	} {
		_, err := load(t, "- {topic: orders, "+input+"}")
		t.Log(err)
		for _, part := range want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got %v, want an error with %q", input, err, part)
			}
		}
	}
}

func TestSchemaIDInHeader(t *testing.T) {
	registry := newRegistry(t)
	schema := external.Schema{Topic: "a", Text: `{"type":"record","name":"A","fields":[{"name":"n","type":"int"}]}`, ID: 1}
	testutil.Must(t, Serde{}.Register(t.Context(), registry, []external.Schema{schema}))
	r := traffic.Record{Value: []byte{14}, Headers: kbin.AppendVarintString(kbin.AppendVarintString(nil, "__value_schema_id"), "\x00\x00\x00\x00\x01")}
	r.MarkEncoded()
	Serde{}.Decode(t.Context(), registry, []traffic.TopicRecord{{Topic: "a", Record: r}})
	if got := findings.FieldText("value.n", r); got != "7" {
		t.Errorf("value.n is %q, want 7", got)
	}
}
