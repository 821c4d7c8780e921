package services

import (
	"bytes"
	"encoding/binary"
	"io"
	"io/fs"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

const example = `x-common: &common
  instances: 2
  args: [-unused]
services:
  billing:
    <<: *common
    package: ./billing
    args: [-fixed, 1.10]
    environment: {LEDGER_URL: "http://ledger:8080", PORT: 8080}
  ledger:
    command: [python3, ledger.py]
    environment:
      - MODE=a=b
topics:
  orders: {partitions: 6, config: {cleanup.policy: compact}}
  audit:
inputs:
  - topic: orders
    count: 200
    key: "order-{n}"
    value: '{"id":"order-{n}"}'
  - {topic: users, file: users.jsonl}
  - topic: audit
pipelines:
  - {from: orders, to: payments, guarantees: [exactly-once, in-order]}
`

const exampleRecords = `{"key":"zoë","value":{"age": 30}}

{"key":7,"value":null}
{"value":"text"}
`

// readFiles reads deploy/services.yaml, with deploy/users.jsonl as the only other file.
func readFiles(services, records string) (*File, error) {
	return read("deploy/services.yaml", func(name string) (io.ReadCloser, error) {
		text, ok := map[string]string{"deploy/services.yaml": services, "deploy/users.jsonl": records}[name]
		if !ok {
			return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
		}
		return io.NopCloser(strings.NewReader(text)), nil
	})
}

func TestFileIsReadInEveryOrdinaryEncoding(t *testing.T) {
	want := &File{
		App: chaos.App{
			Services: []chaos.Service{
				{Name: "billing", Instances: 2, Unmodified: true, Args: []string{"-fixed", "1.10"}, Env: map[string]string{"LEDGER_URL": "http://ledger:8080", "PORT": "8080"}},
				{Name: "ledger", Instances: 1, Unmodified: true, Env: map[string]string{"MODE": "a=b"}},
			},
			Topics: []chaos.AppTopic{
				{Name: "orders", Partitions: 6, Config: map[string]string{"cleanup.policy": "compact"}},
				{Name: "audit", Partitions: 3}, {Name: "users", Partitions: 3}, {Name: "payments", Partitions: 3},
			},
			Inputs: []chaos.Input{
				{Topic: "orders", Count: 200, Key: "order-{n}", Value: `{"id":"order-{n}"}`},
				{Topic: "users", Records: []chaos.InputRecord{{Key: new("zoë"), Value: new(`{"age": 30}`)}, {Key: new("7")}, {Value: new("text")}}},
				chaos.DefaultInput("audit"),
			},
			Pipelines: []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.ExactlyOnce, chaos.InOrder}}},
		},
		Sources: map[string]Source{
			"billing": {Package: "deploy/billing", Dir: "deploy", position: "deploy/services.yaml:5"},
			"ledger":  {Command: []string{"python3", "ledger.py"}, Dir: "deploy", position: "deploy/services.yaml:10"},
		},
	}
	for name, encode := range map[string]func(string) string{
		"UTF-8":           func(s string) string { return s },
		"byte order mark": func(s string) string { return "\ufeff" + s },
		"CRLF":            func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16": func(s string) string {
			var out bytes.Buffer
			testutil.Must(t, binary.Write(&out, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+s))))
			return out.String()
		},
	} {
		if got, err := readFiles(encode(example), encode(exampleRecords)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and the error %v, want %+v", name, got, err, want)
		}
	}
}

func TestErrorsNameTheFileAndLine(t *testing.T) {
	const one = "services:\n  a: {package: .}\n"
	const listed = one + "inputs:\n  - {topic: t, file: users.jsonl}\n"
	for _, c := range []struct{ services, records, want string }{
		{"# nothing\n", "", ": the file is empty"},
		{"topics: {}", "", ":1: the file must define at least one service"},
		{"services:\n\ta: 1", "", ":2: invalid YAML"},
		{one + "---\n" + one, "", ":3: the file must have only one YAML document"},
		{one + "# caf\xe9", "", ":3: some characters are in a legacy code page"},
		{one + "#" + strings.Repeat("x", fileBytesMax), "", ": the file is larger than"},
		{one + "Topics: {}", "", `:3: unknown key "Topics" in the file; the keys are services, topics`},
		{one + "  b:\n    replicas: 2", "", `:4: unknown key "replicas" in service b`},
		{one + "  b:\n    image: redis\n    ports: [80]", "", `:5: the key "ports" belongs to a Compose file, but --services needs`},
		{one + "x-a: !fill-in a\ninputs: [!fill-in b]", "", ":3: replace !fill-in \"a\"\ndeploy/services.yaml:4: replace"},
		{one + "  b: {package: ., image: b}", "", ":3: service b must have either"},
		{one + "  b: {package: ., port: 80}", "", ":3: b can have the key port only with an image"},
		{one + "  b: {image: b, volumes: ['./data:/data']}", "", ":3: each item of volumes must be read-only"},
		{one + "  b: {image: b, working_dir: app}", "", ":3: the working_dir of an image must be"},
		{one + "  b: {package: ., working_dir: absent}", "", ":3: working_dir must be"},
		{one + "  b: {package: ., env_file: users.jsonl}", "A='1\n2'\nB=\"open", ":3: deploy/users.jsonl:3: a line must be NAME=VALUE"},
		{one + "dependencies: {db: {command: [db], faults: [kill]}}", "", ":3: db can have the key faults only with an image"},
		{one + "dependencies: {db: {image: db, faults: [stop]}}", "", ":3: faults may list only pause and kill"},
		{one + "sinks: {s: {http: {}, container: a}}", "", ":3: container must be the name of a dependency with an image"},
		{one + "sinks: {s: {http: {status: 404}}}", "", ":3: status must be between 200 and 299"},
		{one + "sinks: {s: {http: {port: 9092}}}", "", ":3: the port 9092 reaches the cluster"},
		{one + "sinks: {s: {http: {port: 80}}, t: {http: {port: 80}}}", "", ":3: sink s has the port 80 too"},
		{one + "pipelines: [{from: t, to: {topic: u, id: query.id}, guarantees: [in-order]}]", "", ":3: only HTTP requests have the field query.id"},
		{"version: '3'\n" + one, "", `:1: the key "version" belongs to a Compose file`},
		{one + "inputs:\n  - {topic: t, value: !!binary '%'}", "", ":4: record 1: the binary value: illegal base64"},
		{one + "inputs:\n  - {topic: t, headers: {h: !!binary AA==}}", "", ":4: h must be text"},
		{one + "pipelines:\n  - {from: {topic: t, id: body.id}, to: u, guarantees: [in-order]}", "", ":4: a field must be key, value, header.NAME"},
		{one + "pipelines:\n  - {from: t, to: {id: key}, guarantees: [in-order]}", "", ":4: to must have a topic"},
		{one + "pipelines:\n  - {from: t, to: u, or: t, guarantees: [in-order]}", "", ":4: from and to must be different"},
		{listed, `{"value":"a","value_base64":"AA=="}`, ":4: record 1: value cannot be combined with value_base64"},
		{listed, `{"value":"a","headers":{"n":1}}`, ":4: deploy/users.jsonl:1: key_base64 and value_base64 must be strings, and headers"},
		{one + "  a: {package: .}", "", `:3: services has the key "a" twice`},
		{one + "  b:", "", ":3: service b must have either a package or a command"},
		{one + "  b: {package: ., command: [x]}", "", ":3: service b must have either"},
		{one + "  b: {command: python3 b.py}", "", ":3: command must be a list"},
		{one + "  b: {package: ., instances: 1.5}", "", `:3: instances must be an integer, got "1.5"`},
		{one + "  b: {package: ., instances: 0}", "", ":3: instances must be between 1 and 32"},
		{one + "  b: {package: ., instances: 32}", "", ":3: all services together may have at most 32 instances"},
		{one + "  b: {package: ., environment: [HOME]}", "", ":3: each item of environment must be NAME=VALUE"},
		{one + "  b: {package: ., environment: {HOME: }}", "", ":3: HOME in environment has no value"},
		{one + "  B: {package: .}", "", ":3: a service name must be 1 to 60 characters"},
		{one + "  node: {package: .}", "", ":3: a service name must not be one of"},
		{one + "  a-1: {package: .}", "", `:3: the name "a-1" has the form of an instance of a`},
		{one + "  b: &b {<<: *b}", "", ":3: the file has more than 100000 values"},
		{one + "topics:\n  t: {partitions: 0}", "", ":4: partitions must be between"},
		{one + "inputs:\n  - {count: 1}", "", ":4: an input must have a topic"},
		{one + "inputs:\n  - {topic: a b}", "", ":4: name must be 1 to 249 characters"},
		{one + "inputs:\n  - {topic: t, count: 1000000000}", "", ":4: the number of records must be between"},
		{one + "inputs:\n  - topic: t\n    value: {id: 1}", "", ":5: value must be a single value; put text"},
		{one + "inputs:\n  - {topic: t, count: 1, file: users.jsonl}", "", ":4: an input with a file cannot have"},
		{one + "inputs:\n  - {topic: t, file: absent}", "", ":4: open deploy/absent"},
		{one + "pipelines:\n  - {from: t}", "", ":4: a pipeline must have from, to and guarantees"},
		{listed, "", ":4: deploy/users.jsonl: the file has no records"},
		{listed, "{\"value\":1}\n{\"id\":1}", `:4: deploy/users.jsonl:2: unknown field "id"`},
		{listed, `{"value":1`, ":4: deploy/users.jsonl:1: unexpected end"},
		{listed, `[1]`, ":4: deploy/users.jsonl:1: each line must have the form"},
		{listed + "topics:\n  t: {config: {cleanup.policy: compact}}", `{"value":1}`, ":4: record 1 has no key, but topic t is compacted"},
	} {
		if _, err := readFiles(c.services, c.records); err == nil || !strings.HasPrefix(err.Error(), "deploy/services.yaml"+c.want) {
			t.Errorf("%.100q: got the error %v, want deploy/services.yaml%s", c.services, err, c.want)
		}
	}
}

// Every file is either rejected, or gives a valid plan.
func FuzzRead(f *testing.F) {
	f.Add(example, exampleRecords)
	f.Add(example+checklistExample, exampleRecords)
	f.Add(withExternals, "")
	f.Add(identified, identifiedRecords)
	f.Add("services: {a: &a {<<: [*a]}}", "")
	base := chaos.DrawUnfocused(1, chaos.RunDefault)
	f.Fuzz(func(t *testing.T, services, records string) {
		if file, err := readFiles(services, records); err == nil {
			_, err := file.Plan(base, Overrides{})
			testutil.Must(t, err)
		}
	})
}
