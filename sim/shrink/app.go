package shrink

import (
	"slices"

	"odradek/chaos"
)

// The reductions of an app. Its services, their instances and its topics stay, because the program
// may depend on them.

// ownApp gives the plan a copy of its app that no other plan shares, and returns it.
func ownApp(p *chaos.Plan) *chaos.App {
	app := *p.App
	p.App = &app
	return &app
}

// dropAppEntries is dropEntries for a list of the plan's app.
func dropAppEntries[E any](list func(*chaos.App) *[]E) reduction {
	return func(plan chaos.Plan) []chaos.Plan {
		if plan.App == nil {
			return nil
		}
		return dropEntries(func(p *chaos.Plan) *[]E { return list(ownApp(p)) })(plan)
	}
}

// plainKills turns a power loss into a kill, so that one remains only if the failure needs it.
func plainKills(plan chaos.Plan) (all []chaos.Plan) {
	if plan.App == nil {
		return nil
	}
	for i, k := range plan.App.Kills {
		if k.PowerLoss {
			p := plan
			ownApp(&p).Kills = slices.Clone(plan.App.Kills)
			p.App.Kills[i].PowerLoss = false
			all = append(all, p)
		}
	}
	return all
}

// fewerInputs keeps the first half of an input's records. It skips programs with assertions, which
// may expect all records, and would then fail for another reason.
func fewerInputs(plan chaos.Plan) (all []chaos.Plan) {
	if plan.App == nil || !plan.App.AllUnmodified() {
		return nil
	}
	for i, input := range plan.App.Inputs {
		if input.Len() > 1 {
			p := plan
			ownApp(&p).Inputs = slices.Clone(plan.App.Inputs)
			p.App.Inputs[i].Count, p.App.Inputs[i].Records = input.Count/2, input.Records[:len(input.Records)/2]
			all = append(all, p)
		}
	}
	return all
}
