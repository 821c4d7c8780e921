package services

import (
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/base/testutil"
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
		{"ledger: {command: [psql]}", "ledger:", ":6: sink ledger must have either a command or http"},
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

func TestSimulationRejectsWhatOnlyRealProcessesHave(t *testing.T) {
	const one = "services:\n  a: {package: .}\n"
	const pipeline = "pipelines: [{from: in, to: out, guarantees: [at-least-once]}]\n"
	for _, c := range []struct{ file, arg, want string }{
		{one + "dependencies: {db: {setup: [x]}}", "", "dependencies"},
		{one + pipeline + "sinks: {out: {command: [x]}}", "", "sinks"},
		{one + pipeline + "requests: {in: {service: a, path: /}}", "", "requests"},
		{one, "{port:a}", "{port:a}"},
		{one, "{address:schema-registry}", "{address:schema-registry}"},
		{one + "  schema-registry: {package: .}", "{address:schema-registry}", ""},
	} {
		file, err := readFiles(c.file, "")
		testutil.Must(t, err)
		err = file.CheckSimulation(Overrides{Args: []string{c.arg}})
		if (err == nil) != (c.want == "") || err != nil && !strings.HasSuffix(err.Error(), "does not support "+c.want) {
			t.Errorf("%s: got the error %v, want one about %q", c.file, err, c.want)
		}
	}
}
