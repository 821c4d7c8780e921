package sim

import (
	"bytes"
	"testing"

	"odradek/linearizability/verdict"
	"odradek/sim/regressions"
)

// regressionsInShort is how many of the newest regressions run with -short.
const regressionsInShort = 1

// Every plan that once exposed a bug must pass.
func TestRegressions(t *testing.T) {
	bugs := regressions.Bugs
	if testing.Short() && len(bugs) > regressionsInShort {
		bugs = bugs[len(bugs)-regressionsInShort:]
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			t.Parallel()
			plan, err := bug.Plan()
			if err != nil {
				t.Fatal(err)
			}
			result, err := Run(Options{Plan: plan, Program: program(t)})
			if err != nil {
				t.Fatalf("%v; it was seen before as: %s", err, bug.Seen)
			}
			t.Logf("%s\n%s (%s)", result.Line(), bug.Seen, bug.Fixed)
			if result.Verdict != verdict.Pass {
				var words bytes.Buffer
				result.Explain(&words)
				file := "plans/" + bug.Name + ".json"
				if _, paired := bug.Mutant(); paired {
					file = "bugs/" + bug.Name + "/plan.json"
				}
				t.Errorf("%s\nreplay with: bin/odradek sim --plan sim/regressions/%s\nit was seen before as: %s", &words, file, bug.Seen)
			}
		})
	}
}
