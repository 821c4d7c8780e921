package chaos

import (
	"slices"
	"strings"
	"testing"
)

func TestActivitiesHaveEveryShapeAndFaultsOfZones(t *testing.T) {
	t.Parallel()
	seen, zoneFaults := map[shape]bool{}, 0
	for seed := range seedsOf("activity", 400) {
		p := Draw(seed)
		if promises := p.Promises(); p.Validate() != nil || !promises.Progress || len(lossyTopics(p)) > 0 {
			t.Fatalf("seed %d: got the error %v and the promises %+v, want progress and no loss", seed, p.Validate(), promises)
		}
		c := p.Cluster
		c.Quorum.Bootstrap = false
		seen[shape{c.Nodes, c.Racks, c.Quorum}] = true
		if c.Nodes == 6 && c.Racks == 3 && slices.ContainsFunc(p.Schedule, func(f Fault) bool {
			return slices.Contains([]Selector{"nodes/1,4", "nodes/2,5", "nodes/3,6"}, f.Target)
		}) {
			zoneFaults++
		}
	}
	if len(seen) != len(shapes) || zoneFaults < 3 {
		t.Errorf("got the shapes %v, and %d plans with a fault of one of three zones; want all shapes, and at least 3 plans", seen, zoneFaults)
	}
}

func TestFinalSettingsDecideAboutCleanup(t *testing.T) {
	p := emptyActivity(Stream(1, ""), 1, RunDefault)
	for policy, want := range map[string]bool{"compact": true, "delete": false} {
		if _, got := p.WithSettings("m0", map[string]string{"cleanup.policy": policy}).Cleans("m0"); got != want {
			t.Errorf("with the final policy %s, compaction is required: %t, want %t", policy, got, want)
		}
	}
}

func TestInvalidStepsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*ActivityStep){
		"do must be one of produce":   func(s *ActivityStep) { s.Do = "Produce" },
		"within the fault phase":      func(s *ActivityStep) { s.At = 0 },
		"topics must not be empty":    func(s *ActivityStep) { s.Topics = nil },
		`has no topic "t0"`:           func(s *ActivityStep) { s.Do, s.Topics = ActUndo, []string{"t0"} },
		"must not be negative":        func(s *ActivityStep) { s.Partition = -1 },
		"delete-group needs a group":  func(s *ActivityStep) { s.Do = ActDeleteGroup },
		"produce needs a pause":       func(s *ActivityStep) { s.Do = ActProduce },
		"nodes must be between 1 and": func(s *ActivityStep) { s.Do, s.Nodes = ActReassign, []int{99} },
		"an initial value for flush":  func(s *ActivityStep) { s.Config = map[string]string{"flush.ms": "1"} },
	} {
		p := emptyActivity(Stream(1, ""), 1, RunDefault)
		p.Activity.Steps = []ActivityStep{{At: p.Phases.Calm, Do: ActElect, Topics: []string{"m0"}}}
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		change(&p.Activity.Steps[0])
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}

func TestPromisesCoverEverySettingOfAStep(t *testing.T) {
	p := emptyActivity(Stream(1, ""), 1, RunDefault)
	p.Activity.Topics[0].Config["cleanup.policy"], p.Activity.Steps = "delete", nil
	if p.Promises().Vanish(Renewed("m0", 1)).Compacted {
		t.Error("the topic counts as compacted without a step")
	}
	p.Activity.Steps = []ActivityStep{{At: p.Phases.Calm, Do: ActRecreate, Topics: []string{"m0"}, Config: map[string]string{"cleanup.policy": "compact"}}}
	if !p.Promises().Vanish(Renewed("m0", 2)).Compacted {
		t.Error("the second incarnation does not count as compacted")
	}
}

func TestActivitiesInterruptStarts(t *testing.T) {
	t.Parallel()
	type interruption struct {
		down, kind Kind
		full       bool
	}
	seen := map[interruption]bool{}
	for seed := range seedsOf("activity", 400) {
		s := Draw(seed).Schedule
		for _, f := range s {
			down := slices.IndexFunc(s, func(g Fault) bool { return g.Kind.KeepsDown() && g.Target == f.Target && g.End() == f.At })
			if down < 0 || f.Params.Point != AnyPoint {
				continue
			}
			full := slices.ContainsFunc(s, func(g Fault) bool {
				return g.Kind == FullDisk && g.Target == f.Target && g.At <= f.At && f.End() <= g.End()
			})
			seen[interruption{s[down].Kind, f.Kind, full}] = true
		}
	}
	if len(seen) < 3*2*2 {
		t.Errorf("got %v, want a crash and a power loss in the start after a crash, a stop and a power loss, with and without a full disk", seen)
	}
}
