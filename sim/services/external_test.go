package services

import (
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

const withExternals = `services:
  shop: {package: .}
dependencies:
  db: {command: [postgres], ready: [pg_isready], setup: [psql]}
sinks:
  ledger: {command: [psql]}
  provider:
    http:
requests:
  checkouts: {service: shop, path: /orders}
pipelines:
  - {from: {topic: checkouts, id: header.Order-ID}, to: {topic: orders, id: header.Order-ID}, guarantees: [at-least-once]}
  - {from: orders, to: ledger, or: [{topic: provider, where: {header.Mode: Live}}], guarantees: [exactly-once]}
`

func TestSinksAndRequestsAreNoTopics(t *testing.T) {
	file, err := readFiles(withExternals, "")
	testutil.Must(t, err)
	plan, err := file.Plan(chaos.DrawForApp(1, chaos.RunDefault), Overrides{})
	testutil.Must(t, err)
	if app := plan.App; len(app.Topics) != 1 || app.Topics[0].Name != "orders" || len(app.AllInstances()) != 1 {
		t.Errorf("got the topics %v and the instances %v, want only orders and shop-1", app.Topics, app.AllInstances())
	}
	// Only HTTP headers ignore case.
	if a, b := plan.App.Pipelines[0], plan.App.Pipelines[1]; a.FromID != "header.order-id" || a.ToID != "header.Order-ID" || b.Or[0].Where["header.mode"] != "Live" {
		t.Errorf("got the pipelines %v, want the names of HTTP headers in lower case", plan.App.Pipelines)
	}
	_, err = file.Plan(chaos.DrawForApp(1, chaos.RunDefault), Overrides{Topics: []chaos.AppTopic{{Name: "ledger", Partitions: 1}}})
	if err == nil || !strings.Contains(err.Error(), "a topic has the name ledger too") {
		t.Errorf("got the error %v, want one about the topic of the flag", err)
	}
}

func TestExternalErrorsNameTheLine(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"db: {", "shop: {", `:4: duplicate name "shop"`},
		{"db: {", "node-1: {", `:4: the name "node-1" has the form of an instance`},
		{"{command: [postgres], ready: [pg_isready], setup: [psql]}", "", ":4: dependency db must have a command"},
		{"ledger: {command: [psql]}", "ledger:", ":6: sink ledger must have either a command, a file or http"},
		{"ledger: {command: [psql]}", "ledger: {file: ../x}", ":6: file must be a path within"},
		{"{package: .}", "{package: ., files: [../x]}", ":2: each item of files must be a path within"},
		{"requests:", "cluster: {addresses: [kafka]}\nrequests:", ":9: an address must be a host name"},
		{"requests:", "cluster: {addresses: ['db:9092']}\nrequests:", ":9: the address db:9092 has the name of another machine"},
		{"requests:", "cluster: {sasl: {user: a, password: 'x,y'}}\nrequests:", ":9: the password of a must"},
		{"ledger: {command: [psql]}", `ledger: {command: [psql, "{port}"]}`, ":6: a sink has no {port}"},
		{"to: ledger", "to: leger", ":6: no pipeline ends in sink ledger"},
		{"http:", "http: {idempotency_key: Idempotency-Key}", ":7: a field must be"},
		{"service: shop", "service: db", ":10: service must be the name of a service"},
		{"path: /orders", "path: '@example.com/'", ":10: path must be"},
		{"path: /orders", "path: /, count: 0", ":10: count must be"},
		{"path: /orders", "path: /, headers: {a b: c}", `:10: "a b" with the value "c" is not`},
		{"topic: checkouts", "topic: other", ":10: no pipeline starts at the requests checkouts"},
		{"from: orders, to: ledger", "from: orders, to: [ledger, checkouts]", ":13: a pipeline cannot end in the requests"},
		{"[exactly-once]}", "[exactly-once]}\n  - {from: ledger, to: t, guarantees: [exactly-once]}", ":14: a pipeline cannot start at the sink"},
		{"[exactly-once]", "[in-order]", ":13: in-order can be checked only between topics"},
	} {
		if _, err := readFiles(strings.Replace(withExternals, c.old, c.new, 1), ""); err == nil || !strings.HasPrefix(err.Error(), "deploy/services.yaml"+c.want) {
			t.Errorf("%s: got the error %v, want deploy/services.yaml%s", c.new, err, c.want)
		}
	}
}

func TestRequestsTakeTheirBodiesFromAFile(t *testing.T) {
	text := strings.Replace(withExternals, "path: /orders", `path: "/orders/{n}", file: users.jsonl, headers: {A: "a{n}", B: b}`, 1)
	file, err := readFiles(text, `{"value":{"id":1}}`+"\n"+`{"value_base64":"AP8=","headers":{"B":"own"}}`)
	testutil.Must(t, err)
	requests := file.External.Requests[0]
	var got []string
	for i := range requests.Templates.Len() {
		request, call, err := requests.New(i, "shop-1", "shop-1:80")
		testutil.Must(t, err)
		got = append(got, strings.Join([]string{call.Path, request.Header.Get("A"), request.Header.Get("B"), string(call.Record.Value)}, " "))
	}
	if want := []string{`/orders/1 a1 b {"id":1}`, "/orders/2 a2 own \x00\xff"}; !slices.Equal(got, want) {
		t.Errorf("got the requests %q, want %q", got, want)
	}
	for line, want := range map[string]string{
		`{"key":"k","value":1}`:             "a request has no key",
		`{"value_base64":"?"}`:              "value_base64 must be valid",
		`{"value":1,"value_base64":"AP8="}`: "cannot be combined with value",
		`{"value":1,"headers":{"a b":"c"}}`: "not a valid HTTP header",
	} {
		if _, err := readFiles(text, line); err == nil || !strings.Contains(err.Error(), ":10: record 1 of the file: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q for record 1", line, err, want)
		}
	}
	if _, err := readFiles(strings.Replace(text, "file:", "count: 1, file:", 1), `{"value":1}`); err == nil || !strings.Contains(err.Error(), "cannot have a count") {
		t.Errorf("got the error %v, want one about the count", err)
	}
}

func TestSimulationRunsOnlyGoCommands(t *testing.T) {
	for command, want := range map[string]string{"[go, run, ./redis, x]": "", "[redis-server]": "dependency db: a simulation runs only", "[go, run, main.go]": "not go"} {
		file, err := readFiles("services:\n  a: {package: .}\ndependencies: {db: {command: "+command+"}}", "")
		testutil.Must(t, err)
		if err := file.CheckSimulation(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", command, err, want)
		}
	}
}

func TestPlanStoresFaultsOfLinksToAddressedDependencies(t *testing.T) {
	file, err := readFiles(`services:
  a: {package: ., args: ["{port:db}"]}
  b: {package: .}
dependencies: {db: {command: [x]}, unused: {command: [x]}}`, "")
	testutil.Must(t, err)
	plan, err := file.Plan(chaos.DrawForApp(1, chaos.RunDefault), Overrides{})
	testutil.Must(t, err)
	replayed, err := file.Plan(plan, Overrides{})
	testutil.Must(t, err)
	links := map[string]bool{}
	for _, f := range replayed.App.NetworkFaults {
		if slices.Contains(plan.App.Peers, f.Peer) {
			links[f.Instance+" "+f.Peer] = true
		}
	}
	if len(links) != 1 || !links["a-1 db"] || !slices.Equal(replayed.App.NetworkFaults, plan.App.NetworkFaults) {
		t.Errorf("got faults of the links %v, want only a-1 to db, and the same faults in a replay", links)
	}
}
