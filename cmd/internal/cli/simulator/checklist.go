package simulator

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"odradek/chaos/apps/supervision"
	"odradek/chaos/proc"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/host"
	"odradek/sim/incidents"
	"odradek/sim/page"
)

// registerIncidents adds --checklist and --incident to a command that has all of its other flags.
func (a *appOptions) registerIncidents(command *cobra.Command) {
	flags := command.Flags()
	flags.BoolVar(&a.checklist, "checklist", false, "run --app or --services through a fixed list of incidents, such as an outage or a deployment, each with its own verdict")
	flags.StringVar(&a.incident, "incident", "", "run one incident of --checklist, such as dependency-down, instead of the seed's faults")
	exclude := func(name string, others ...string) {
		for _, other := range slices.Concat(others, []string{"plan", "scenario", "for", "nodes", "old-guest", "merge", "results", "distribute"}) {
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
	settings        incidents.Settings
	jobs            int
	junit           *junitReport
	reportFile      string
	// play runs an incident, and returns the command that does the same. It is called concurrently.
	play func(incident string) (r *result.Result, command string, err error)
}

func (c checklistRun) run(command *cobra.Command) (err error) {
	if err := writeOptional(c.reportFile, nil); err != nil {
		return err
	}
	ctx, out, began := command.Context(), command.OutOrStdout(), time.Now()
	var list incidents.Checklist
	for _, incident := range c.settings.List() {
		list = append(list, incidents.Outcome{Incident: incident})
	}
	jobs := min(c.jobs, len(list))
	fmt.Fprintf(out, "running %d incidents, %d at a time\n", len(list), jobs)
	for ctx.Err() == nil {
		overloaded, playErr := c.playRemaining(command, list, jobs)
		if err = cmp.Or(err, playErr); !overloaded {
			break
		}
		jobs /= 2
		fmt.Fprintf(out, "the machine is overloaded: running the remaining incidents %d at a time\n", jobs)
	}
	if ctx.Err() != nil {
		return errInterrupted
	}
	c.print(out, list, time.Since(began))
	var report bytes.Buffer
	return cmp.Or(list.WritePage(&report, c.subject, c.checks), writeOptional(c.reportFile, report.Bytes()), err, verdictError(list.Verdict()))
}

// playRemaining runs the incidents that have no status yet. If one of several jobs finds the machine
// overloaded, its incident gets none, and no further one starts.
func (c checklistRun) playRemaining(command *cobra.Command, list incidents.Checklist, jobs int) (bool, error) {
	var overloaded atomic.Bool
	var finishing sync.Mutex
	var runs errgroup.Group
	runs.SetLimit(jobs)
	for i := range list {
		runs.Go(func() error {
			o := &list[i]
			if o.Status != "" || overloaded.Load() || command.Context().Err() != nil {
				return nil
			}
			started := time.Now()
			r, alone, err := c.play(o.Name)
			if jobs > 1 && errors.Is(err, supervision.ErrOverloaded) {
				overloaded.Store(true)
				return nil
			}
			finishing.Lock()
			defer finishing.Unlock()
			*o = o.Judge(r, err, c.settings)
			o.Command = alone
			fmt.Fprintf(command.ErrOrStderr(), "%s: %s after %v\n", o.Name, o.Status, time.Since(started).Round(time.Second))
			c.junit.addIncident(uint64(i), *o, time.Since(started))
			if isOutcome(err) {
				err = nil
			} else if err == nil && r.Verdict == verdict.Fail && r.Traffic != nil && c.reportFile != "" {
				err = o.SetTimeline(page.OfProcesses(r, alone))
			}
			return cmp.Or(err, c.junit.write(errUnfinished))
		})
	}
	err := runs.Wait()
	return overloaded.Load(), err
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

func (o *simOptions) runChecklist(command *cobra.Command, program *host.Program) error {
	if !o.app.file.App.AllUnmodified() {
		return incidents.ErrAssertions
	}
	base := *o // o.junit changes during the runs
	return checklistRun{
		subject: o.app.source, checks: result.AppChecks(o.pipelines()), jobs: max(1, o.jobs), junit: &o.junit, reportFile: o.reportFile,
		settings: o.app.file.Checklist,
		play: func(incident string) (r *result.Result, _ string, _ error) {
			one := base
			one.app.incident = incident
			plan, err := one.plan()
			if err == nil {
				r, err = runInterruptibly(command.Context(), sim.Options{Plan: plan, Program: program, Services: one.app.programs, External: one.app.external})
			}
			return r, one.runCommand(&result.Result{Seed: one.seed}), err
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
		settings: o.app.file.Checklist,
		play: func(incident string) (*result.Result, string, error) {
			one := *o
			one.app.incident, one.app.reportFile = incident, ""
			if o.dir != "" {
				one.dir = filepath.Join(o.dir, incident)
				if err := os.RemoveAll(one.dir); err != nil { // An overloaded attempt may have left it.
					return nil, "", err
				}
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
