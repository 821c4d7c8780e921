package simulator

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"odradek/broker/base/testutil"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

func TestExpectIsStoredInThePlanAndInReplayCommands(t *testing.T) {
	const want = "orders:payments:exactly-once,in-order"
	o := withAppFlags(t, "--app", ".", "--expect", want)
	if got := o.app.flags(); !strings.HasSuffix(got, " --expect "+want) {
		t.Errorf("got the replay flags %q, want --expect %s", got, want)
	}
	_, name := savePlan(t, o)
	replay := withAppFlags(t, "--app", ".")
	replay.planFile = name
	testutil.Must(t, replay.read(&pflag.FlagSet{}))
	if got := replay.pipelines(); len(got) != 1 || got[0].String() != want {
		t.Errorf("the saved plan has the pipelines %v, want %s", got, want)
	}
}

func TestExpectAcceptsAnEntryOfAServicesFile(t *testing.T) {
	const want = "{from: {topic: orders, id: value.id}, to: payments, or: [rejected], guarantees: [at-least-once]}"
	if got := withAppFlags(t, "--app", ".", "--expect", want).app.flags(); !strings.HasSuffix(got, " --expect '"+want+"'") {
		t.Errorf("got the replay flags %q, want --expect '%s'", got, want)
	}
}

func TestExpectAndFollowRejectMistakes(t *testing.T) {
	for want, args := range map[string][]string{
		"need --app":         {"--expect", "a:b:in-order"},
		"FROM:TO:GUARANTEE":  {"--app", ".", "--expect", "a:b"},
		"got an empty":       {"--follow", ""},
		"[follow seeds] wer": {"--follow", "k1", "--seeds", "1..2"},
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

func TestFollowReportsAMissingRecord(t *testing.T) {
	var follow followFlag
	testutil.Must(t, follow.Set("t0/1@5"))
	var out strings.Builder
	follow.print(&out, &traffic.Log{Incomplete: []string{"too large"}})
	if want := "story of t0/1@5: the run has no such record\nthe story may be incomplete: too large\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestFirstBadRecordIsAnAcknowledgedSend(t *testing.T) {
	report := verdict.Report{Violations: []verdict.Violation{{
		Partition: history.Partition{Topic: "t0", Index: 1},
		Events:    []history.Event{{Op: history.Send, Type: history.Invoke}, {Op: history.Send, Type: history.OK, Partition: 1, Offset: 17}},
	}}}
	if got, want := firstBadRecord(report), "t0/1@17"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCampaignShowsEachKindOfFindingOnce(t *testing.T) {
	examples := findingExamples{}
	examples.add(nil)
	for _, seed := range []uint64{5, 3} {
		retry := traffic.Finding{Kind: "retry-duplicate", Warning: true, Text: "it retried", Advice: "Use idempotence."}
		examples.add(&result.Result{Seed: seed, Findings: []traffic.Finding{retry, retry}})
	}
	var out strings.Builder
	examples.print(&out)
	if want := "warning: retry-duplicate: 2 seeds; in seed 3, it retried\n    advice: Use idempotence.\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
