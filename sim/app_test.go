package sim

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/appbuild"
	"odradek/sim/host"
)

// example compiles one of the example programs of package app.
func example(t *testing.T, name string) *host.Program {
	t.Helper()
	return built(t, "odradek/sim/app/examples/"+name, true)
}

// built builds a guest from a package. usesApp is true if it uses package app.
func built(t *testing.T, pkg string, usesApp bool) *host.Program {
	t.Helper()
	guest := filepath.Join(t.TempDir(), "app.wasm")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-buildvcs=false", "-o", guest, pkg)
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", pkg, err, out)
	}
	if wasm, err := os.ReadFile(guest); err != nil || appbuild.ExpectsTask(wasm) != usesApp {
		t.Fatalf("%s: ExpectsTask is not %t (error: %v)", pkg, usesApp, err)
	}
	program, err := LoadProgram(t.Context(), guest)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return program
}

// appPlan kills two workers alternately. The kills are further apart than the workers' session
// timeout and a rebalance, so that their group works in between. Their links are slow, so that a kill
// is likely to come between two requests that belong together.
func appPlan(args ...string) chaos.Plan {
	plan := smallPlan()
	plan.Phases = chaos.Phases{Calm: seconds(4), Faults: seconds(20), Heal: seconds(6), Read: seconds(3)}
	plan = chaos.WithApp(plan, 3, args)
	plan.App.Kills, plan.App.NetworkFaults = nil, nil
	for _, worker := range plan.App.AllInstances()[1:] {
		plan.App.NetworkFaults = append(plan.App.NetworkFaults, chaos.NetworkFault{
			At: seconds(5), For: seconds(18), Kind: chaos.NetworkDelay, Instance: worker.Name, Peer: chaos.PeerBrokers, Delay: seconds(0.05),
		})
	}
	for i := range 5 {
		plan.App.Kills = append(plan.App.Kills, chaos.Kill{At: seconds(6.03 + 4.17*float64(i)), For: seconds(0.4), Instance: 2 + i%2})
	}
	return plan
}

// firstFailing runs a plan with several seeds until one fails, because timing bugs do not show in
// every run.
func firstFailing(t *testing.T, options Options) (result *result.Result) {
	t.Helper()
	for range 5 {
		var err error
		if result, err = Run(options); err != nil {
			t.Fatal(err)
		}
		if result.Verdict != verdict.Pass {
			break
		}
		options.Plan.Seed++
	}
	return result
}

// Each example fails with its bug, and passes without it.
func TestExamplesFailOnlyWithTheirBug(t *testing.T) {
	if testing.Short() {
		t.Skip("builds two programs and runs four simulations")
	}
	for name, kind := range map[string]string{"orders": "eventually", "transform": "always"} {
		t.Run(name, func(t *testing.T) {
			program, app := program(t), example(t, name)
			for _, args := range [][]string{nil, {"fixed"}} {
				result := firstFailing(t, Options{Plan: appPlan(args...), Program: program, App: app})
				var words bytes.Buffer
				result.Explain(&words)
				t.Logf("%v: %s\n%v\n%s", args, result.Line(), result.Assertions, &words)
				if args != nil && result.Verdict != verdict.Pass {
					t.Errorf("without the bug, the verdict is %s, want pass", result.Verdict)
				}
				if args == nil && (result.Verdict != verdict.Fail || !slices.Equal(result.Kinds(), []string{kind})) {
					t.Errorf("the bug is not found: %s %v", result.Verdict, result.Kinds())
				}
			}
		})
	}
}

// This covers an app that dies, a missing app, and output other than assertions.
func TestFailingAppsAreReported(t *testing.T) {
	if _, err := Run(Options{Plan: appPlan(), Program: program(t)}); err == nil || !strings.Contains(err.Error(), "--app") {
		t.Errorf("a plan with an app and a run without: %v", err)
	}
	if testing.Short() {
		return
	}
	// The broker's guest does not know the app role, and reports that on its standard error.
	o, err := newRun(Options{Plan: appPlan(), Program: program(t), App: program(t)})
	if err != nil {
		t.Fatal(err)
	}
	result, err := o.execute()
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict != verdict.Fail || !slices.Equal(result.Kinds(), []string{"app-died"}) || !strings.Contains(result.Violations[0].Words, "unknown role") {
		t.Errorf("got verdict %s with %v, want only app-died for an unknown role", result.Verdict, result.Violations)
	}
}

// A guest that never blocks ends the run with a violation, since time would hardly advance.
func TestSpinningAppFailsTheRun(t *testing.T) {
	if testing.Short() {
		t.Skip("takes ten million host calls")
	}
	result, err := Run(Options{Plan: appPlan(), Program: program(t), App: built(t, "./testdata/spins", false)})
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict != verdict.Fail || !slices.Contains(result.Kinds(), "spins") || !strings.Contains(result.Violations[0].Words, "app-") {
		t.Fatalf("got verdict %s with %v, want a spins violation of the app", result.Verdict, result.Violations)
	}
	if words := result.Violations[0].Words; !strings.Contains(words, "in main.main") || !strings.Contains(words, "without sleeping") {
		t.Errorf("got %s, want the stack and a hint", words)
	}
}
