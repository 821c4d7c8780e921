package simulator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/driver"
	"odradek/chaos/proc"
	"odradek/chaos/result"
	"odradek/sim"
	"odradek/sim/page"
)

func (o *chaosOptions) registerControl(command *cobra.Command) {
	command.Flags().StringVar(&o.control, "control", "", "start the nodes with this driver, to test another broker or version; "+
		"it is run as COMMAND prepare | status | start N | disk N JSON (needs Linux)")
	for _, other := range []string{"target", "hosts", "app", "services"} {
		command.MarkFlagsMutuallyExclusive("control", other)
	}
}

// runDriven runs one plan, or a range of seeds, on the nodes of a driver.
func (o *chaosOptions) runDriven(command *cobra.Command) error {
	last, err := o.selectSeeds()
	if err != nil {
		return err
	}
	plan, err := o.plan()
	if err != nil {
		return err
	}
	d, err := driver.Prepare(command.Context(), o.control)
	if err != nil {
		return err
	}
	return o.runSeeds(command, &plan, last, func(one *chaosOptions, out io.Writer) (*result.Result, error) {
		return one.runDrivenOnce(command.Context(), out, d, plan)
	})
}

// runDrivenOnce adapts a generated plan to the driver, and rejects any other plan that the driver
// cannot run. It then runs the plan, and prints its result.
func (o *chaosOptions) runDrivenOnce(ctx context.Context, out io.Writer, d *driver.Driver, plan chaos.Plan) (_ *result.Result, err error) {
	if o.app.seeds != "" {
		if plan, err = o.plan(); err != nil {
			return nil, err
		}
	}
	if o.planFile == "" && o.scenario == "" {
		driven := proc.ForDriver(plan, d)
		plan, o.dropped = driven, chaos.DroppedParts(plan, driven)
	}
	// The files are emptied first, so that a wrong path does not cost a run.
	if err := errors.Join(proc.CheckForDriver(plan, d), writeOptional(o.historyFile, nil), writeOptional(o.app.reportFile, nil)); err != nil {
		return nil, err
	}
	var history bytes.Buffer
	var seen sim.Recording
	options := proc.Options{Plan: plan, Driver: d, History: &history, Told: func(step chaos.Outcome) {
		seen.Steps = append(seen.Steps, step)
		faultPrinter(out)(step)
	}}
	if options.Dir, err = o.makeDir(); err != nil {
		return nil, err
	}
	return o.runClients(ctx, out, options, 0, func(result *proc.Result) error {
		seen.History = history.Bytes()
		return errors.Join(writeOptional(o.historyFile, seen.History), o.explainDriven(out, options, result, &seen))
	})
}

// explainDriven prints a short explanation, and writes the complete one and the page.
func (o *chaosOptions) explainDriven(out io.Writer, options proc.Options, result *proc.Result, seen *sim.Recording) error {
	r := resultOfClients(result)
	r.Plan, r.Virtual, r.Operations, r.Acked = options.Plan, result.Wall, result.Report.Operations, result.Report.Acknowledged
	r.Faults = slices.DeleteFunc(slices.Clone(result.Faults), func(f chaos.Outcome) bool { return len(f.Nodes) == 0 })
	run, err := page.OfClients(r, seen, o.repeatCommand(r.Seed))
	if err != nil {
		return err
	}
	sortBySeverity(run.Violations)
	explainBriefly(out, run, r)
	var details, html bytes.Buffer
	if r.Count() > 0 {
		name := filepath.Join(options.Dir, "violations.txt")
		result.Explain(&details)
		if err := os.WriteFile(name, details.Bytes(), 0o644); err != nil {
			return err
		}
		fmt.Fprintf(out, "the violations with their events: %s\n", name)
	}
	return errors.Join(o.writePage(&html, run, r.Plan), writeOptional(o.app.reportFile, html.Bytes()))
}

// writeOptional writes the file of a flag, unless that is empty.
func writeOptional(name string, data []byte) error {
	if name == "" {
		return nil
	}
	return os.WriteFile(name, data, 0o644)
}
