package simulator

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/report"
	"odradek/chaos/result"
	"odradek/reports"
	"odradek/sim"
	"odradek/sim/page"
	"odradek/sim/shrink"
)

// writePage writes the page of a run, with the smallest plan if it was shrunk.
func (o *simOptions) writePage(to io.Writer, result *result.Result, seen *sim.Recording, shrunk *shrink.Outcome) error {
	run, err := page.Of(result, seen, o.replayCommand(result))
	if err != nil {
		return err
	}
	if shrunk != nil {
		run.Smallest = page.Smallest(shrunk, result, o.planCommand(o.shrunkPlanFile))
	}
	if o.follow.set {
		run.Story = report.Story(o.follow.String(), findings.Follow(result.Traffic, o.follow.selector))
	}
	run.Why = o.whyPage(result)
	return o.app.writeWithPlan(to, run, result.Plan, o.planCommand(filepath.Base(o.reportFile)))
}

// writePage writes the page of a run on real processes.
func (o *chaosOptions) writePage(to io.Writer, run reports.Run, plan chaos.Plan) error {
	replay := *o
	replay.planFlag, replay.app.incident = planFlag{planFile: filepath.Base(o.app.reportFile)}, ""
	return o.app.writeWithPlan(to, run, plan, replay.repeatCommand(plan.Seed))
}

// writeWithPlan writes a page that contains its plan, and shows the command that reads it from there.
func (a *appOptions) writeWithPlan(to io.Writer, run reports.Run, plan chaos.Plan, command string) error {
	if a.file != nil { // Pages are shared, and the environment may hold secrets.
		plan = a.file.WithoutOwnEnvironment(plan)
	}
	text, err := json.Marshal(plan)
	if err != nil {
		return err
	}
	run.Replay = &reports.Replay{PlanFile: text, Command: command}
	out := bufio.NewWriter(to)
	return errors.Join(reports.Write(out, run), out.Flush())
}
