package sim

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/linearizability/verdict"
)

// A plan in chaos/corpus that is named after a probe must reach it. Package mutants verifies that the
// others expose their mutants.
func TestStoredPlansPassAndReachTheirProbes(t *testing.T) {
	if testing.Short() {
		t.Skip("campaigns run their variations")
	}
	const seedsMax = 60 // the rarest probe is reached at about one seed in three
	const dir = "../chaos/corpus"
	files, err := os.ReadDir(dir)
	testutil.Must(t, err)
	for _, file := range files {
		name := strings.TrimSuffix(file.Name(), ".json")
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(dir, file.Name()))
			testutil.Must(t, err)
			plan, err := chaos.ReadPlan(bytes.NewReader(text))
			testutil.Must(t, err)
			isProbe := slices.ContainsFunc(chaos.Probes, func(p chaos.Probe) bool { return p.Name == name })
			for plan.Seed = 1; plan.Seed <= seedsMax; plan.Seed++ {
				result := observe(t, plan).execute()
				if result.Verdict != verdict.Pass {
					t.Fatalf("seed %d: got %v %v, want a pass", plan.Seed, result.Verdict, result.Violations)
				}
				if !isProbe || slices.Contains(result.Reached, name) {
					return
				}
			}
			t.Errorf("%d seeds did not reach the probe", seedsMax)
		})
	}
}
