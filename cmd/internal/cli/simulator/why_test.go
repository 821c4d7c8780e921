package simulator

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

func TestWhyFlagsAreRejectedBeforeAnythingRuns(t *testing.T) {
	o := &simOptions{seed: 2, length: chaos.RunDefault, why: whyOptions{branch: &chaos.Branch{Number: 1}}}
	_, saved := savePlan(t, o)
	for args, want := range map[string]string{
		"--why --seeds 1..2":            "[seeds why] were all set",
		"--why --branch 1s/1":           "[branch why] were all set",
		"--why-runs 50":                 "--why-runs needs --why",
		"--why --why-runs 5":            "--why-runs must be between 20 and",
		"--branch 12.5":                 "TIME/NUMBER",
		"--why --plan " + saved:         "already the branch 0s/1",
		"--branch 1s/1 --plan " + saved: "already the branch 0s/1",
	} {
		command := simCommand(nil, nil)
		command.SetArgs(strings.Fields(args))
		command.SetOut(io.Discard)
		command.SetErr(io.Discard)
		if err := command.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("sim %s: got the error %v, want one with %q", args, err, want)
		}
	}
}

func TestBranchIsPartOfSavedPlanAndReplayCommand(t *testing.T) {
	branch, err := chaos.ParseBranch("12.5s/3")
	testutil.Must(t, err)
	o := &simOptions{seed: 2, length: chaos.RunDefault, why: whyOptions{branch: &branch}}
	if got := o.replayCommand(&result.Result{Seed: 2}); !strings.Contains(got, " --seed 2 --branch 12.5s/3 ") {
		t.Errorf("got the replay command %q, want one with the branch", got)
	}
	_, name := savePlan(t, o)
	plan, err := planOfFile(name)
	if err != nil || plan.Branch == nil || *plan.Branch != branch {
		t.Errorf("the saved plan has the branch %v and the error %v, want %v", plan.Branch, err, branch)
	}
}

func TestWhyExplainsPassingRun(t *testing.T) {
	var out bytes.Buffer
	(&simOptions{why: whyOptions{enabled: true}}).printWhy(&out, &result.Result{Verdict: verdict.Pass})
	if want := "nothing to explain: the verdict is pass"; !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %q, want %q", &out, want)
	}
}
