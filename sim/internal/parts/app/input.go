package app

import (
	"fmt"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/internal/parts"
)

// inputGrace returns how long the input client keeps retrying after the plan's end.
func (a *apps) inputGrace() time.Duration { return aim.Extension(a.Plan.App) + time.Minute }

// addInput adds the machine of the client that produces the app's input records, if there are any.
func (a *apps) addInput() (err error) {
	app := a.Plan.App
	if len(app.Inputs) == 0 {
		return nil
	}
	task := a.Tasks.Client(guest.RoleInput, traffic.InputClient, a.Plan.Phases.End()+chaos.Duration(a.inputGrace()))
	task.Inputs, task.InputTopics = app.Inputs, app.Topics
	a.input, err = a.Add("10.0.1.249", task, parts.Handlers{Succeeded: func() { a.inputDone = true }})
	return err
}

// awaitInput continues the run until the input client has finished or given up.
func (a *apps) awaitInput() error {
	if a.input == nil {
		return nil
	}
	deadline := clock.Time(a.Plan.Phases.End()).Add(a.inputGrace() + time.Second)
	return a.runWhile(func(now clock.Time) bool { return a.input.Running() && now < deadline })
}

// checkInput reports input records that were never acknowledged. That is a violation if the plan
// promises progress. Otherwise the run proves nothing.
func (a *apps) checkInput() {
	if a.input == nil || a.inputDone || !a.Progress.TopicsCreated {
		return
	}
	text := fmt.Sprintf("the cluster did not accept all input records: %s", a.Progress.Late)
	if a.Plan.Promises().Progress {
		a.Report("no-progress", text)
	} else {
		a.Result.Report.Unknown = append(a.Result.Report.Unknown, text)
	}
}
