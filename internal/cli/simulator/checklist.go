package simulator

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"odradek/chaos/proc"
	"odradek/internal/harness/apps/findings"
	"odradek/internal/harness/apps/incidents"
	"odradek/sim"
	"odradek/sim/host"
	"odradek/sim/result"
)

// registerIncidents adds --checklist and --incident to a command that has all of its other flags.
func (a *appOptions) registerIncidents(command *cobra.Command) {
	flags := command.Flags()
	flags.BoolVar(&a.checklist, "checklist", false, "run --app or --services through a fixed list of incidents, such as an outage or a deployment, each with its own verdict")
	flags.StringVar(&a.incident, "incident", "", "run one incident of --checklist, such as dependency-down, instead of the seed's faults")
	exclude := func(name string, others ...string) {
		for _, other := range slices.Concat(others, []string{"plan", "scenario", "for", "nodes", "old-guest", "merge", "results", "distribute", "crew"}) {
			if flags.Lookup(other) != nil {
				command.MarkFlagsMutuallyExclusive(name, other)
			}
		}
	}
	exclude("incident")
	exclude("checklist", "incident", "seeds", "shard", "rerun", "write-plan", "shrink", "trace", "requests", "history", "log", "log-level", "follow", "coverage", "why", "branch", "at")
}

// A checklistRun runs all incidents, in simulations or on real processes.
type checklistRun struct {
	subject, checks string // see [incidents.Checklist.WritePage]
	jobs            int
	junit           *junitReport
	reportFile      string
	// play runs an incident, and returns the command that does the same. It is called concurrently.
	play func(incident string) (r *sim.Result, command string, err error)
}

func (c checklistRun) run(command *cobra.Command) error {
	if err := writeOptional(c.reportFile, nil); err != nil {
		return err
	}
	ctx, out, began := command.Context(), command.OutOrStdout(), time.Now()
	fmt.Fprintf(out, "running %d incidents, %d at a time\n", len(incidents.All), min(c.jobs, len(incidents.All)))
	list := make(incidents.Checklist, len(incidents.All))
	var finishing sync.Mutex
	var runs errgroup.Group
	runs.SetLimit(c.jobs)
	for i, incident := range incidents.All {
		runs.Go(func() error {
			if ctx.Err() != nil {
				return errInterrupted
			}
			started := time.Now()
			r, alone, err := c.play(incident.Name)
			finishing.Lock()
			defer finishing.Unlock()
			list[i] = incident.Judge(r, err)
			list[i].Command = alone
			fmt.Fprintf(command.ErrOrStderr(), "%s: %s after %v\n", incident.Name, list[i].Status, time.Since(started).Round(time.Second))
			c.junit.addIncident(i, list[i], time.Since(started))
			if errors.Is(err, incidents.ErrNotApplicable) {
				err = nil
			}
			return cmp.Or(err, c.junit.write(errUnfinished))
		})
	}
	err := runs.Wait()
	if ctx.Err() != nil {
		return errInterrupted
	}
	c.print(out, list, time.Since(began))
	var page bytes.Buffer
	return cmp.Or(list.WritePage(&page, c.subject, c.checks), writeOptional(c.reportFile, page.Bytes()), err, verdictError(list.Verdict()))
}

func (c checklistRun) print(out io.Writer, list incidents.Checklist, wall time.Duration) {
	for _, o := range list {
		if o.Status == incidents.Failed || o.Status == incidents.NotReached {
			fmt.Fprintf(out, "\n%s", o.Explanation())
		}
	}
	fmt.Fprintf(out, "\n%s\n\n", c.checks)
	for _, o := range list {
		fmt.Fprintln(out, o.Row())
	}
	fmt.Fprintf(out, "\n%s %s\n%s wall=%.1fs\n", c.subject, list.Summary(), list.Line(), wall.Seconds())
}

// printIncident prints the outcome of a single run, if its plan is that of an incident.
func printIncident(out io.Writer, r *sim.Result) {
	if r.Plan.App == nil || r.Plan.App.Incident == nil {
		return
	}
	if incident, err := incidents.Find(r.Plan.App.Incident.Name); err == nil { // A saved plan may have any name.
		o := incident.Judge(r, nil)
		findings.PrintWrapped(out, "usual remedy:", o.Advice)
		fmt.Fprintf(out, "incident %s: %s\n", o.Name, o.Status)
	}
}

func (o *simOptions) runChecklist(command *cobra.Command, program *host.Program) error {
	if !o.app.file.App.AllUnmodified() {
		return incidents.ErrAssertions
	}
	base := *o // o.junit changes during the runs
	return checklistRun{
		subject: o.app.source, checks: result.AppChecks(o.pipelines()), jobs: max(1, o.jobs), junit: &o.junit, reportFile: o.reportFile,
		play: func(incident string) (r *sim.Result, _ string, _ error) {
			one := base
			one.app.incident = incident
			plan, err := one.plan()
			if err == nil {
				r, err = runInterruptibly(command.Context(), sim.Options{Plan: plan, Program: program, Services: one.app.programs, External: one.app.external})
			}
			return r, one.runCommand(&sim.Result{Seed: one.seed}), err
		},
	}.run(command)
}

// checklistJobsMin is the number of parallel incidents on a small machine. They mostly wait.
const checklistJobsMin = 4

func (o *chaosOptions) runChecklist(command *cobra.Command, options proc.AppOptions) error {
	out, jobs := command.OutOrStdout(), o.jobs
	if !command.Flags().Changed("jobs") {
		if shared := o.sharedResource(); shared != "" {
			fmt.Fprintf(out, "the incidents cannot run in parallel, because they would share %s\n", shared)
		} else {
			jobs = max(checklistJobsMin, runtime.NumCPU()/2)
			fmt.Fprintln(out, "if the programs use ports, files or databases other than those of placeholders, add --jobs 1")
		}
	}
	return checklistRun{
		subject: o.app.name(), checks: result.ProcessChecks(options.Plan.App.Pipelines), jobs: jobs, junit: &o.results.junit, reportFile: o.app.reportFile,
		play: func(incident string) (*sim.Result, string, error) {
			one := *o
			one.app.incident, one.app.reportFile = incident, ""
			if o.dir != "" {
				one.dir = filepath.Join(o.dir, incident)
			}
			r, err := one.runAppOnce(command.Context(), io.Discard, options)
			if err == nil && one.keptDir != "" {
				r.Report.Notes = append(r.Report.Notes, "logs and data: "+one.keptDir)
			}
			return r, one.repeatCommand(o.seed), err
		},
	}.run(command)
}

// sharedResource names something that parallel runs would probably share, or returns "".
func (o *chaosOptions) sharedResource() string {
	if o.checkParallel() != nil {
		return "a fixed port"
	}
	return o.app.file.External.SharedState()
}
