package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/chaos"
)

const appSecond = chaos.Duration(time.Second)

// shortAppPlan writes a plan of a few seconds, and returns its file. The last phase is long, for a
// busy machine: a run ends as soon as the app has finished. app may be nil.
func shortAppPlan(t *testing.T, nodes int, app *chaos.App, schedule ...chaos.Fault) string {
	t.Helper()
	if testing.Short() {
		t.Skip("runs real processes")
	}
	t.Parallel()
	plan := chaos.Plan{
		Version: chaos.PlanVersion, Seed: 1, Cluster: chaos.Cluster{Nodes: nodes}.ForApp(), App: app, Schedule: schedule,
		Phases: chaos.Phases{Calm: appSecond, Faults: 3 * appSecond, Heal: appSecond, Read: 90 * appSecond},
	}
	if app == nil {
		plan.Phases.Calm, plan.Phases.Faults = 2*appSecond, 0 // no time for generated kills
		plan.Cluster.Topics = []chaos.Topic{{Name: "unused", Partitions: 1, ReplicationFactor: 1}}
	}
	var text strings.Builder
	testutil.Must(t, chaos.WritePlan(&text, plan))
	name := filepath.Join(t.TempDir(), "plan.json")
	testutil.Must(t, os.WriteFile(name, []byte(text.String()), 0o644))
	return name
}

func wantOutput(t *testing.T, r result, code int, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if r.code != code || !strings.Contains(r.stdout+r.stderr, part) {
			t.Fatalf("got exit code %d, want %d and %q in:\n%s%s", r.code, code, part, r.stdout, r.stderr)
		}
	}
}

// Two Go packages, of which one calls the other, pass under faults of instances, links and brokers.
func TestChaosPassesCorrectServices(t *testing.T) {
	plan := shortAppPlan(t, 3, &chaos.App{
		Services: []chaos.Service{
			{Name: "billing", Instances: 1, Args: []string{"-prices", "http://{address:prices}/"}},
			{Name: "prices", Instances: 2, Args: []string{"-listen", "127.0.0.1:{port}"}},
		},
		Topics:    []chaos.AppTopic{{Name: "orders", Partitions: 2}, {Name: "payments", Partitions: 2}},
		Inputs:    []chaos.Input{{Topic: "orders", Count: 20, Key: "key-{n}"}},
		Pipelines: []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}},
		Kills: []chaos.Kill{
			{At: appSecond, For: appSecond / 2, Service: "billing", Instance: 1, PowerLoss: true},
			{At: 2 * appSecond, For: appSecond, Service: "prices", Instance: 1, Graceful: true},
		},
		NetworkFaults: []chaos.NetworkFault{{At: 2 * appSecond, For: appSecond, Kind: chaos.NetworkPartition, Instance: "billing-1", Peer: "prices"}},
		// These wait for the program, so the run has hits however slow the machine is.
		AimedFaults: []chaos.AimedFault{
			{Moment: chaos.WhileProducing, Kind: chaos.AimedRejection, For: appSecond / 2},
			{Moment: chaos.WhileProducing, Kind: chaos.AimedLostResponses, For: appSecond / 2},
			{Moment: chaos.BeforeCommit, Kind: chaos.AimedKill, For: appSecond / 2},
		},
	}, chaos.Fault{At: 3 * appSecond, Kind: chaos.Reset, Target: chaos.Node(1), Params: chaos.Params{Clients: true}})
	source, err := filepath.Abs("testdata/copier")
	testutil.Must(t, err)
	file, page := filepath.Join(t.TempDir(), "services.yaml"), filepath.Join(t.TempDir(), "run.html")
	testutil.Must(t, os.WriteFile(file, fmt.Appendf(nil, "services:\n  billing: {package: %[1]q}\n  prices: {package: %[1]q}\n", source), 0o644))

	r := odradek(t, "", "chaos", "--services", file, "--plan", plan, "--follow", "key-20", "--report", page)
	wantOutput(t, r, 0, "not deterministic", "power losses of instances become kills", "fault 1s kill billing-1", "fault 2s partition billing-1 from prices",
		"story of ", "replicat", "verdict=pass")
	if html, err := os.ReadFile(page); err != nil || !strings.Contains(string(html), "billing-1") {
		t.Errorf("got a report of %d bytes and the error %v, want one that shows billing-1", len(html), err)
	}
}

const shopServices = `services:
  shop: {package: %q, files: [provider.txt]}
cluster:
  sasl: {user: shop, password: secret}
  addresses: ["localhost:%s"]
dependencies:
  disk: {command: [sleep, "600"], setup: [touch, "{dir}/ledger"]}
sinks:
  ledger: {command: [cat, "{dir}/disk/ledger"]}
  journal: {file: journal}
  provider: {http: {idempotency_key: header.Order-ID}}
requests:
  checkouts: {service: shop, method: PUT, path: "/orders/order-{n}", count: 20}
pipelines:
  - {from: checkouts, to: [orders, {topic: provider, id: header.Order-ID}, ledger, journal], guarantees: [at-least-once]}
`

// Each request passes through a topic and an endpoint into files, with SASL and TLS.
func TestChaosFollowsRequestsIntoSinks(t *testing.T) {
	plan := shortAppPlan(t, 1, &chaos.App{
		Services: []chaos.Service{{Name: "shop", Instances: 1, Env: map[string]string{
			"LISTEN": "127.0.0.1:{port}", "LEDGER": "{dir}/../disk/ledger", "DIR": "{dir}", "SSL_CERT_FILE": "{ca}",
			"REGISTRY": "http://shop:secret@schema-registry:8081",
		}}},
		NetworkFaults: []chaos.NetworkFault{{At: appSecond, For: appSecond, Kind: chaos.NetworkDelay, Delay: appSecond / 100, Instance: "shop-1", Peer: chaos.PeerAll}},
		AimedFaults:   []chaos.AimedFault{{Moment: chaos.WhileProducing, Kind: chaos.AimedLostRequests, For: appSecond / 2}},
	})
	source, err := filepath.Abs("testdata/shop")
	testutil.Must(t, err)
	file := filepath.Join(t.TempDir(), "services.yaml")
	port := strconv.Itoa(ports.Block(t))
	testutil.Must(t, os.WriteFile(file, fmt.Appendf(nil, shopServices, source, port), 0o644))
	testutil.Must(t, os.WriteFile(filepath.Join(filepath.Dir(file), "provider.txt"), []byte("https://127.0.0.1:{port:provider}"), 0o644))

	r := odradek(t, "", "chaos", "--services", file, "--plan", plan, "--port", port, "--app-env", "BROKER=127.0.0.1:"+port,
		"--expect", "{from: checkouts, to: [orders, {topic: provider, id: header.Order-ID}, ledger, journal], guarantees: [at-least-once]}")
	wantOutput(t, r, 0, "checkouts: 20 requests", "provider: ", "inputs of pipeline checkouts:ledger:at-least-once",
		"inputs of pipeline checkouts:journal:at-least-once", "verdict=pass")

	wantOutput(t, odradek(t, "", "sim", "--services", file), 2, "dependency disk: a simulation runs only", " chaos --services "+file)
}

// The program is a child of the command, so its connections are found through the process tree.
func TestChaosFindsDuplicateOfACommand(t *testing.T) {
	plan := shortAppPlan(t, 1, nil)
	program := filepath.Join(t.TempDir(), "copier")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", program, "./testdata/copier").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	r := odradek(t, "", "chaos", "--plan", plan, "--dir", t.TempDir(), "--app", "--instances", "1", "--app-input", "orders:5",
		"--expect", "orders:payments:exactly-once", "--", "sh", "-c", program+" -count 5 -twice key-3; exit")
	wantOutput(t, r, 1, "pipeline-duplicate", "key-3", "app-1", "-- sh -c '"+program, "verdict=fail")

	// The plan has no faults, so a correct program proves nothing.
	r = odradek(t, "", "chaos", "--plan", plan, "--dir", t.TempDir(), "--app", "--instances", "1", "--app-input", "orders:5",
		"--expect", "orders:payments:exactly-once", "--", program, "-count", "5")
	wantOutput(t, r, 3, "judged 5 of 5 inputs", "no fault reached the program", "verdict=unknown", "hits=0")
}

func TestChaosQuotesACommandThatCannotStart(t *testing.T) {
	r := odradek(t, "", "chaos", "--plan", shortAppPlan(t, 1, nil), "--dir", t.TempDir(), "--app", "--instances", "1", "--",
		"sh", "-c", "echo {instance} lacks a module; exit 7")
	wantOutput(t, r, 1, "exited with code 7", "\n    app-1 lacks a module\n", "app-died", "no instance connected")
}

func TestChaosRunsSeveralSeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes")
	}
	t.Parallel()
	dir := t.TempDir()
	r := odradek(t, "", "chaos", "--seeds", "2..3", "--dir", dir, "--app", "--instances", "1", "--", "true")
	wantOutput(t, r, 3, "seed=2 verdict=unknown", filepath.Join(dir, "seed-3"), "unknown: seeds [2 3]", "seeds=2 passed=0 failed=0 unknown=2 hits=0\n")
}

// Each seed's instance waits for that of the other seed, so they must run at the same time.
func TestChaosRunsSeedsInParallel(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes")
	}
	t.Parallel()
	dir, results, report := t.TempDir(), filepath.Join(t.TempDir(), "results"), filepath.Join(t.TempDir(), "report")
	r := odradek(t, "", "chaos", "--seeds", "2..3", "--jobs", "2", "--dir", dir, "--results", results, "--junit", report, "--app", "--instances", "1", "--",
		"sh", "-c", `cd {dir}/..; touch up; until [ -e ../seed-2/up -a -e ../seed-3/up ]; do sleep 0.1; done; exit 7`)
	wantOutput(t, r, 1, "fail: seeds [2 3]", "seeds=2 passed=0 failed=2 unknown=0 hits=0\n")
	if first, _, _ := strings.Cut(r.stdout, "verdict="); strings.Count(first, "not deterministic") != 1 {
		t.Errorf("want the start of only one seed before the first verdict, got:\n%s", r.stdout)
	}
	wantOutput(t, odradek(t, "", "sim", "--merge", results), 1, "app-died: 2 seeds", " chaos --seed 2", "seeds=2 passed=0 failed=2 unknown=0")
	if text, err := os.ReadFile(report); err != nil || !strings.Contains(string(text), `tests="2" failures="2" errors="0"`) {
		t.Errorf("got the report %s and error %v, want two failures", text, err)
	}
}

// Neither brokers, nor instances, nor their children outlive the command. The watchdog learns of a
// process just after its start, and before its first request is relayed.
func TestChaosLeavesNoProcess(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		t.Run(signal.String(), func(t *testing.T) {
			plan, dir := shortAppPlan(t, 1, nil), t.TempDir()
			command := exec.Command(os.Args[0], "chaos", "--plan", plan, "--dir", dir, "--app", "--instances", "1", "--",
				"sh", "-c", `"$0" topic --list --bootstrap-server {bootstrap} || exit
				trap '' INT TERM; sleep 600 & echo $$ $! >{dir}/new; mv {dir}/new {dir}/pids; wait`, os.Args[0])
			command.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
			testutil.Must(t, command.Start())
			defer command.Process.Kill()
			var pids []byte
			testutil.Retry(t, "the instance", func() (err error) {
				pids, err = os.ReadFile(filepath.Join(dir, "app-1", "pids"))
				return err
			})
			lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", command.Process.Pid))
			for _, list := range lists {
				children, _ := os.ReadFile(list)
				pids = append(pids, children...)
			}
			testutil.Must(t, command.Process.Signal(signal))
			if err := command.Wait(); err == nil {
				t.Error("got exit code 0, want a failure")
			}
			for pid := range strings.FieldsSeq(string(pids)) {
				testutil.Eventually(t, "the exit of process "+pid, func() bool {
					stat, err := os.ReadFile("/proc/" + pid + "/stat")
					return err != nil || strings.Contains(string(stat), ") Z ")
				})
			}
		})
	}
}

func TestChaosRejectsWhatItCannotRun(t *testing.T) {
	used := t.TempDir()
	testutil.Must(t, os.Mkdir(filepath.Join(used, "1"), 0o755))
	for flags, want := range map[string]string{
		"--app":                               "needs a command after --",
		"--app ./billing":                     "needs a command after --",
		"-- true":                             "needs --app",
		"--report run.html":                   "--report needs --app or --services",
		"--port 9092":                         "--port needs --app or --services",
		"--seeds 1..2":                        "--seeds needs --app or --services",
		"--app --seeds 2 -- true":             "--seeds must be a range",
		"--app --hosts -- true":               "hosts",
		"--app -- ./no-such-program":          "no-such-program",
		"--app -- true {address:stock}":       "no service or instance has this name",
		"--app -- true http://app-2:8080/":    "write {address:app-2}",
		"--app --dir " + used + " -- true":    "is not empty",
		"--app --scenario power-loss -- true": "do not support",
	} {
		wantOutput(t, odradek(t, "", append([]string{"chaos"}, strings.Fields(flags)...)...), 2, want)
	}
}
