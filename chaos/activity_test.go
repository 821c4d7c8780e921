package chaos

import (
	"slices"
	"strings"
	"testing"
)

func TestHundredSeedsHaveEveryAction(t *testing.T) {
	var plans []Plan
	for seed := range uint64(100) {
		if p := Draw(1000 + seed); p.Activity != nil {
			plans = append(plans, p)
		}
	}
	for _, row := range actionSpecs() {
		if !slices.ContainsFunc(plans, func(p Plan) bool { return p.Activity.Has(row.name) }) {
			t.Errorf("no plan has a step %s", row.name)
		}
	}
}

func TestInvalidStepsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*ActivityStep){
		"do must be one of produce":   func(s *ActivityStep) { s.Do = "Produce" },
		"within the fault phase":      func(s *ActivityStep) { s.At = 0 },
		"topics must not be empty":    func(s *ActivityStep) { s.Topics = nil },
		`has no topic "t0"`:           func(s *ActivityStep) { s.Topics = []string{"t0"} },
		"must not be negative":        func(s *ActivityStep) { s.Partition = -1 },
		"delete-group needs a group":  func(s *ActivityStep) { s.Do = ActDeleteGroup },
		"produce needs a pause":       func(s *ActivityStep) { s.Do = ActProduce },
		"nodes must be between 1 and": func(s *ActivityStep) { s.Do, s.Nodes = ActReassign, []int{99} },
		"an initial value for flush":  func(s *ActivityStep) { s.Config = map[string]string{"flush.ms": "1"} },
	} {
		p := generateActivity(1, RunDefault)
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
	p := generateActivity(1, RunDefault)
	p.Activity.Topics[0].Config["cleanup.policy"], p.Activity.Steps = "delete", nil
	if p.Promises().Vanish(Renewed("m0", 1)).Compacted {
		t.Error("the topic counts as compacted without a step")
	}
	p.Activity.Steps = []ActivityStep{{At: p.Phases.Calm, Do: ActRecreate, Topics: []string{"m0"}, Config: map[string]string{"cleanup.policy": "compact"}}}
	if !p.Promises().Vanish(Renewed("m0", 2)).Compacted {
		t.Error("the second incarnation does not count as compacted")
	}
}
