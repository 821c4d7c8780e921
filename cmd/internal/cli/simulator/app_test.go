package simulator

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/chaos/scenarios"
	"odradek/linearizability/verdict"
	"odradek/sim/campaign"
)

// withAppFlags returns the options for seed 2 and the given app flags.
func withAppFlags(t *testing.T, args ...string) *simOptions {
	t.Helper()
	o := &simOptions{seed: 2, length: chaos.RunDefault}
	flags := pflag.NewFlagSet("sim", pflag.ContinueOnError)
	o.app.register(flags)
	testutil.Must(t, flags.Parse(args))
	testutil.Must(t, o.app.parse(flags))
	return o
}

// savePlan writes the plan of the options to a file.
func savePlan(t *testing.T, o *simOptions) (chaos.Plan, string) {
	t.Helper()
	plan, err := o.plan()
	testutil.Must(t, err)
	var text bytes.Buffer
	testutil.Must(t, chaos.WritePlan(&text, plan))
	name := filepath.Join(t.TempDir(), "plan.json")
	testutil.Must(t, os.WriteFile(name, text.Bytes(), 0o644))
	return plan, name
}

func TestSavedPlanKeepsItsAppUnlessFlagsOverrideIt(t *testing.T) {
	saved, name := savePlan(t, withAppFlags(t, "--app", ".", "--instances", "5", "--app-arg", "old", "--app-env", "A=1", "--app-topic", "orders:6"))
	replay := func(args ...string) *chaos.App {
		o := withAppFlags(t, args...)
		o.planFile = name
		testutil.Must(t, o.read(&pflag.FlagSet{}))
		plan, err := o.plan()
		testutil.Must(t, err)
		return plan.App
	}
	if got := replay("--app", "."); !reflect.DeepEqual(got, saved.App) {
		t.Errorf("got %+v, want the saved %+v", got, saved.App)
	}
	want := *saved.App
	want.Args, want.Env = []string{"new"}, map[string]string{"A": "1", "B": "x=y"}
	if got := replay("--app", ".", "--app-arg", "new", "--app-env", "B=x=y"); !reflect.DeepEqual(got, &want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := replay("--app", ".", "--instances", "2"); got.Instances != 2 {
		t.Errorf("got %d instances, want 2", got.Instances)
	}
}

func TestAppRunsWithTheSettingsOfAPlanFile(t *testing.T) {
	o := withAppFlags(t, "--app", ".", "--app-topic", "orders")
	o.planFile = filepath.Join(t.TempDir(), "plan.json")
	testutil.Must(t, os.WriteFile(o.planFile, []byte(`{"odradek_plan": 1, "seed": 1, "phases": {"calm": "4s", "faults": "9s", "heal": "6s", "read": "4s"},
		"cluster": {"nodes": 3, "topics": [{"name": "t", "partitions": 1, "replication_factor": 3}], "config": {"min.insync.replicas": "1",
		"default.replication.factor": "2", "offsets.topic.replication.factor": "1", "group.max.size": "5"}}}`), 0o644))
	testutil.Must(t, o.read(&pflag.FlagSet{}))
	described, err := o.basePlan()
	testutil.Must(t, err)
	plan, err := o.plan()
	testutil.Must(t, err)
	for key, want := range described.Cluster.Config {
		if got := plan.Cluster.Config[key]; got != want {
			t.Errorf("got %s=%s, want the plan's %s", key, got, want)
		}
	}
	if orders := plan.ClusterWithAppTopics().Topics[0]; orders.ReplicationFactor != 2 || plan.Durable(orders) {
		t.Errorf("got %+v and the settings %v, want two replicas that are not synced", orders, plan.Cluster.Config)
	}
}

func TestEveryScenarioWithOneClusterAcceptsAnApp(t *testing.T) {
	for _, scenario := range scenarios.All {
		o := withAppFlags(t, "--app", ".")
		o.scenario, o.scenarioPlan = scenario.Name, scenario
		plan, err := o.plan()
		switch {
		case (err != nil) != (scenario.Name == "migration" || scenario.Name == "restore-cluster"):
			t.Errorf("%s: got the error %v, want one only for scenarios with two clusters", scenario.Name, err)
		case err == nil && (plan.App == nil || len(plan.Producers) > 0 || len(plan.Schedule) != len(scenario.Plan(2).Schedule)):
			t.Errorf("%s: got %+v, want the scenario's faults with the app in place of its clients", scenario.Name, plan)
		}
	}
}

// The mistakes are reported before anything is built, and flags that fit together get that far.
func TestAppFlagErrors(t *testing.T) {
	_, plan := savePlan(t, withAppFlags(t, "--app", "."))
	for want, args := range map[string][]string{
		"pass the program with --app":    {"--plan", plan},
		"--app missing: stat":            {"--plan", plan, "--app", "missing"},
		"--app absent: stat":             {"--scenario", "bridge", "--app", "absent"},
		"directory of a main package":    {"--app", "app.go"},
		"need --app":                     {"--app-topic", "orders"},
		"TOPIC or TOPIC:COUNT":           {"--app", ".", "--app-input", "orders:many"},
		"number of records must be":      {"--app", ".", "--app-input", "orders:0"},
		"combined with --app or --inst":  {"--services", "services.yaml", "--instances", "2"},
		"open missing.yaml":              {"--services", "missing.yaml"},
		"must be NAME=VALUE":             {"--app", ".", "--app-env", "DEBUG"},
		"NAME or NAME:PARTITIONS":        {"--app", ".", "--app-topic", "orders:many"},
		"partitions must be between":     {"--app", ".", "--app-topic", "orders:0"},
		`already has a topic named "a"`:  {"--app", ".", "--app-topic", "a", "--app-topic", "a"},
		"instances must be between 1 an": {"--app", ".", "--instances", "2000000000"},
	} {
		command := simCommand(nil, nil)
		command.SetArgs(args)
		command.SetOut(io.Discard)
		command.SetErr(io.Discard)
		if err := command.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got the error %v, want one with %q", args, err, want)
		}
	}
}

func TestAppCampaignShowsAssertionsInsteadOfProbes(t *testing.T) {
	var out bytes.Buffer
	(&simOptions{}).printSimulation(&out, 2, &result.Result{
		Plan: chaos.Plan{App: &chaos.App{}}, Verdict: verdict.Fail, Violations: []result.Violation{{Kind: "always", Words: `"paid once" is false`}},
	}, nil)
	o := withAppFlags(t, "--app", "my app", "--app-arg", "it's")
	if err := o.summarize(&out, &campaign.Tally{Passed: result.RequiredSeeds}, false); err != nil {
		t.Errorf("got %v, want no failure for probes that the app does not reach", err)
	}
	if want := "seed=2 verdict=fail always\n  always: \"paid once\" is false\nseeds="; !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %q, want the prefix %q", &out, want)
	}
	if got, want := o.app.flags(), ` --app 'my app' --app-arg 'it'\''s'`; got != want {
		t.Errorf("got the replay flags %s, want %s", got, want)
	}
}

func TestReplayCommandsNameTheInvokedProgram(t *testing.T) {
	for invoked, want := range map[string]string{
		"odradek":                               "odradek",
		"bin/odradek":                           "bin/odradek",
		"/opt/my tools/odradek":                 "'/opt/my tools/odradek'",
		"/tmp/go-build123/b001/exe/odradek-sim": "bin/odradek-sim",
	} {
		if got := replayProgram(invoked); got != want {
			t.Errorf("%s: got %s, want %s", invoked, got, want)
		}
	}
}

func TestFailedBuildPrintsTheChaosCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the runtime for wasip1")
	}
	t.Setenv("GOWORK", "off")
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":        "module example.com/shop\n\ngo 1.27\n",
		"main.go":       "package main\nimport \"syscall\"\nfunc main() { _ = syscall.Mmap }\n",
		"services.yaml": "services: {shop: {package: .}}\n",
	} {
		testutil.Must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	for flags, want := range map[string]string{
		"--services services.yaml --app-env A=1": " chaos --services services.yaml --app-env A=1",
		"--app . --app-input orders":             " chaos --app --app-input orders -- go run -C . .",
	} {
		if err := withAppFlags(t, strings.Fields(flags)...).app.load(t.Context(), io.Discard); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one that ends with %q", flags, err, want)
		}
	}
}
