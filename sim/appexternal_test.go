package sim

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/findings"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/host"
)

// shopOptions runs the mode shop of testdata/service with every part of a services file.
func shopOptions(t *testing.T, service *host.Program) Options {
	run := func(args ...string) []string { return append([]string{"go", "run", "./service", "-mode"}, args...) }
	plan := servicePlan("shop", 1)
	plan.App.Args = append(plan.App.Args, "kafka:9092", "broker:29092", "localhost:29092", "events.example:9093")
	plan.App.Env["HANDSHAKE"] = hex.EncodeToString(requestFrame(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}))
	plan.App.Env["AUTHENTICATE"] = hex.EncodeToString(requestFrame(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00shop\x00secret")}))
	for _, sink := range []string{"ledger", "copy", "rows", "provider"} {
		plan.App.Pipelines = append(plan.App.Pipelines, chaos.Pipeline{From: "checkouts", To: sink, Guarantees: []chaos.Guarantee{chaos.ExactlyOnce}})
	}
	return Options{Plan: plan, Program: program(t), App: service, Services: map[string]*host.Program{"./service": service}, External: External{
		NewRegistry: func(func() time.Time) (http.Handler, error) {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Path) }), nil
		},
		Config: external.Config{
			Addresses: []string{"events.example:9093"}, Login: &external.Login{User: "shop", Password: "secret"},
			Files:       map[string][]external.File{chaos.AppService: {{Name: "conf/shop.txt", Content: "http://127.0.0.1:{port:db} https://{address:provider} {ca}"}}},
			WorkingDirs: map[string]string{chaos.AppService: "conf"},
			Dependencies: []external.Dependency{
				{Name: "db", Command: run("store"), Ready: run("ask", "http://127.0.0.1:{port}/ping"), Setup: run("ask", "http://{address:db}/create")},
			},
			Sinks: []external.Sink{
				{Name: "ledger", File: "ledger"}, {Name: "copy", Command: run("cat", "{dir}/app-1/ledger")},
				{Name: "rows", Command: run("ask", "http://{address:db}/rows")}, {Name: "provider", Endpoint: &external.Endpoint{IdempotencyKey: "value", Response: "up", Status: 204, Port: 7000}},
			},
			Requests: []external.Requests{{Name: "checkouts", Service: chaos.AppService, Method: "PUT", Templates: chaos.Input{Count: 20, Key: "/order-{n}"}}},
		},
	}}
}

// testExternalParts is a part of TestUnmodifiedProgram, which builds the program.
func testExternalParts(t *testing.T, service *host.Program) {
	simulate := func(options Options) (*result.Result, string) {
		var log bytes.Buffer
		options.Log = &log
		result, err := Run(options)
		testutil.Must(t, err)
		result.Explain(&log)
		return result, log.String() + strings.Join(findings.SummarizeCalls(result.Traffic), "\n")
	}
	result, log := simulate(shopOptions(t, service))
	if result.Verdict != verdict.Pass || result.App.Total.Produced != 4 {
		t.Errorf("got verdict %s and %v, want a pass with a record through each of 4 addresses", result.Verdict, result.App)
	}
	for _, want := range []string{"original: http://127.0.0.1:{port:db}", "registry: /a /b", "fixed port: up up", "has a CA: true", "checkouts: 20 requests, 20 accepted", " 20 executed, "} {
		if !strings.Contains(log, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if t.Failed() {
		t.Fatal(log)
	}
	if again, _ := simulate(shopOptions(t, service)); again.Hash != result.Hash {
		t.Errorf("the second run has the hash %x, want %x", again.Hash, result.Hash)
	}

	options := shopOptions(t, service)
	options.External.Sinks[3].Endpoint.IdempotencyKey = ""
	if result, log := simulate(options); !slices.Equal(result.Kinds(), []string{findings.PipelineDuplicate}) || !strings.Contains(log, "the response is lost") {
		t.Errorf("got the kinds %v without an idempotency key, want a duplicate after a lost response\n%s", result.Kinds(), log)
	}

	options = shopOptions(t, service)
	options.External.Dependencies[0].Ready = nil
	if _, err := Run(options); err == nil || !strings.Contains(err.Error(), "the setup of dependency db exited with code 1") {
		t.Errorf("got the error %v without a readiness check, want a failed setup", err)
	}
}

// flakyDependencyLosesResponses is a part of TestUnmodifiedProgram, which builds the program.
func flakyDependencyLosesResponses(t *testing.T, service *host.Program) {
	options := shopOptions(t, service)
	options.Plan.Phases.Faults = seconds(20)
	options.Plan.App.Incident = &chaos.Incident{FlakyEndpoints: true, Deadline: seconds(30)}
	result, err := Run(options)
	testutil.Must(t, err)
	var text strings.Builder
	result.Explain(&text)
	// The shop exits if a call of its store fails, and the plan has no other fault of that link.
	if !strings.Contains(text.String(), "hits: app lost a response of db") || result.App.ErrorExits == 0 {
		t.Errorf("got %v, want a lost response of db that makes the shop exit:\n%s", result.App, &text)
	}
}
