package simulator

import (
	"bytes"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/shrink"
)

// --shrink explains why a passing run is not shrunk. The last line and the exit code are unchanged.
func TestShrinkExplainsPassingRun(t *testing.T) {
	for _, o := range []simOptions{{shrink: true}, {shrink: true, writePlan: "least.json"}, {}} {
		var out bytes.Buffer
		if err := o.conclude(&out, &result.Result{Seed: 3, Verdict: verdict.Pass}, nil); err != nil {
			t.Error(err)
		}
		text := out.String()
		if strings.Contains(text, "nothing to shrink: the verdict is pass") != o.shrink || strings.Contains(text, "least.json was not written") != (o.writePlan != "") {
			t.Errorf("%+v: got %q, want an explanation only with --shrink, which names the file of --write-plan", o, text)
		}
		if lines := strings.Split(strings.TrimSpace(text), "\n"); !strings.HasPrefix(lines[len(lines)-1], "seed=3 verdict=pass ") {
			t.Errorf("the last line is %q", lines[len(lines)-1])
		}
	}
}

func TestShrinkReportsProgressWithoutATerminal(t *testing.T) {
	var out bytes.Buffer
	_, done := shrinkProgress(&out, shrink.Goal{Kind: "unseen"}, 40)
	for runs := 1; runs <= 6; runs++ {
		done(runs, chaos.Plan{Schedule: make(chaos.Schedule, 3)})
	}
	want := "the run fails with unseen; shrinking its plan with up to 40 simulations\nshrinking: 5 simulations done, faults left: 3\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
