package proc

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/chaos"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

func TestProgramIsNotBlamedForANodeThatStaysDown(t *testing.T) {
	for _, c := range []struct {
		name        string
		stays       bool
		leader      int32
		inputErr    error
		diedEarly   bool
		want        verdict.Verdict
		unavailable bool
	}{
		{"no leader", true, -1, nil, false, verdict.Unknown, true},
		{"stale leader", true, 1, nil, false, verdict.Unknown, true},
		{"input rejected", true, 2, errors.New("timeout"), false, verdict.Unknown, true},
		{"earlier crash", true, -1, nil, true, verdict.Fail, true},
		{"available", true, 2, nil, false, verdict.Fail, false},
		{"all nodes back", false, -1, errors.New("timeout"), false, verdict.Fail, false},
	} {
		plan := chaos.WithAppOf(chaos.DrawForApp(3, chaos.RunDefault), chaos.App{Instances: 1, Unmodified: true})
		plan.Schedule = chaos.Schedule{{At: plan.Phases.Calm, Kind: chaos.Crash, Target: chaos.Node(1), Stays: c.stays}}
		metadata := kadm.Metadata{Topics: kadm.TopicDetails{"__consumer_offsets": {Partitions: kadm.PartitionDetails{0: {Leader: c.leader}}}}}
		a := &appRun{run: &run{plan: plan, watch: &watch{metadata: metadata}}, tap: newTap(&plan, false), inputErr: c.inputErr}
		died := result.Violation{Kind: supervision.Died, At: plan.Phases.End().D()}
		if c.diedEarly {
			died.At = plan.Phases.Calm.D()
		}
		a.outcome.Violations, a.tap.connected = []result.Violation{died}, true
		a.unavailable = a.endsUnavailable()
		a.check()
		unknown := a.outcome.Report.Unknown
		named := slices.ContainsFunc(unknown, func(s string) bool { return strings.Contains(s, "leaves node-1 down") })
		if a.outcome.Verdict != c.want || named != c.unavailable || named && len(unknown) > 1 {
			t.Errorf("%s: got %s with the reasons %q, want %s, and the node as the only reason: %t", c.name, a.outcome.Verdict, unknown, c.want, c.unavailable)
		}
	}
}

func TestOnlyASetupMayCommitFromOutside(t *testing.T) {
	for sent, want := range map[time.Duration]bool{beforeStart: false, time.Second: true} {
		plan := chaos.WithAppOf(chaos.DrawForApp(1, chaos.RunDefault), chaos.App{Instances: 1, Unmodified: true})
		a := &appRun{run: &run{plan: plan}, tap: newTap(&plan, false)}
		a.tap.observer.Log().Commits = []traffic.Commit{{Client: unidentified, Sent: sent}}
		a.check()
		if unknown := a.outcome.Report.Unknown; strings.Contains(unknown[0], "does not descend") != want {
			t.Errorf("with a commit at %v, got the reasons %q", sent, unknown)
		}
	}
}
