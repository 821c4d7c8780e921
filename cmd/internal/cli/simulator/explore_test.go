package simulator

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/explore"
)

// Plans that failed or reached something new are saved in the format of sim --plan, and a non-empty
// directory is rejected.
func TestExplorationSavesInterestingPlans(t *testing.T) {
	name := filepath.Join(t.TempDir(), "explored")
	dir, err := openExplored(name)
	if err != nil {
		t.Fatal(err)
	}
	pass, fail := &result.Result{Verdict: verdict.Pass}, &result.Result{Verdict: verdict.Fail, Violations: []result.Violation{{Kind: "two-leaders"}}}
	outcomes := []explore.Outcome{
		{Universe: explore.Universe{Number: 1, Plan: chaos.Draw(1)}, Result: pass, News: []string{"probe truncated x1", "controllers x1"}},
		{Universe: explore.Universe{Number: 2, Plan: chaos.Draw(2)}, Result: pass},
		{Universe: explore.Universe{Number: 3, Plan: chaos.Draw(3), Parent: 1}, Result: fail},
		{Universe: explore.Universe{Number: 4, Plan: chaos.Draw(4)}, Err: errors.New("spun out")},
	}
	var out bytes.Buffer
	o := simOptions{guestFile: "g.wasm"}
	for i := range outcomes {
		if err := dir.save(&outcomes[i]); err != nil {
			t.Fatal(err)
		}
		o.printExplored(&out, dir, &outcomes[i])
	}
	if err := dir.close(); err != nil {
		t.Fatal(err)
	}
	for file, seed := range map[string]uint64{"corpus-1.json": 1, "failing-3.json": 3, "failing-4.json": 4} {
		text, err := os.ReadFile(filepath.Join(name, file))
		if err != nil {
			t.Error(err)
			continue
		}
		if plan, err := chaos.ReadPlan(bytes.NewReader(text)); err != nil || !reflect.DeepEqual(plan, chaos.Draw(seed)) {
			t.Errorf("%s: got %+v and error %v, want the plan of seed %d", file, plan, err, seed)
		}
	}
	if _, err := os.Stat(filepath.Join(name, "corpus-2.json")); err == nil {
		t.Error("a plan that reached nothing new was saved")
	}
	if text, err := os.ReadFile(filepath.Join(name, "states.txt")); err != nil || string(text) != "1 probe truncated x1\n1 controllers x1\n" {
		t.Errorf("states.txt: got %q and error %v, want the two features of simulation 1", text, err)
	}
	want := "universe=3 verdict=fail two-leaders (drawn from seed 3, with faults of 1); replay with: bin/odradek sim --plan " + name + "/failing-3.json --guest g.wasm\n"
	if text := out.String(); !strings.HasPrefix(text, want) || !strings.Contains(text, "universe=4 has no outcome (drawn from seed 4): spun out") {
		t.Errorf("got %q, want the prefix %q and %q", text, want, "universe=4 has no outcome (drawn from seed 4): spun out")
	}
	if _, err := openExplored(name); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a directory of another exploration: got error %v, want an error and %q", err, "is not empty")
	}
}
