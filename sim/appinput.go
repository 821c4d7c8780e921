package sim

import (
	"fmt"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/aim"
	"odradek/internal/harness/apps/traffic"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// inputGrace returns how long the input client keeps retrying after the plan's end.
func (r *run) inputGrace() time.Duration { return aim.Extension(r.plan.App) + time.Minute }

// addInput adds the machine of the client that produces the app's input records, if there are any.
func (r *run) addInput() (err error) {
	app := r.plan.App
	if len(app.Inputs) == 0 {
		return nil
	}
	task := r.tasks.client(guest.RoleInput, traffic.InputClient, r.plan.Phases.End()+chaos.Duration(r.inputGrace()))
	task.Inputs, task.InputTopics = app.Inputs, app.Topics
	r.apps.input, err = r.add("10.0.1.249", task)
	return err
}

// awaitInput continues the run until the input client has finished or given up.
func (r *run) awaitInput() error {
	if r.apps.input == nil {
		return nil
	}
	deadline := clock.Time(r.plan.Phases.End()).Add(r.inputGrace() + time.Second)
	return r.runWhile(func(now clock.Time) bool { return r.apps.input.Running() && now < deadline })
}

// checkInput reports input records that were never acknowledged. That is a violation if the plan
// promises progress. Otherwise the run proves nothing.
func (r *run) checkInput() {
	if r.apps.input == nil || r.apps.inputDone || !r.progress.topicsCreated {
		return
	}
	text := fmt.Sprintf("the cluster did not accept all input records: %s", r.progress.late)
	if r.plan.Promises().Progress {
		r.violate("no-progress", text)
	} else {
		r.result.Report.Unknown = append(r.result.Report.Unknown, text)
	}
}
