package simulator

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/result"
	"odradek/sim/incidents"
)

// isOutcome reports whether an error gives an incident its status, and so is no error of the command.
func isOutcome(err error) bool {
	return errors.Is(err, incidents.ErrNotApplicable) || errors.Is(err, incidents.ErrSkipped) || errors.Is(err, supervision.ErrOverloaded)
}

// printIncident prints the outcome of a single run, if its plan is that of an incident.
func (a *appOptions) printIncident(out io.Writer, r *result.Result) {
	if r.Plan.App == nil || r.Plan.App.Incident == nil {
		return
	}
	incident, err := incidents.Find(r.Plan.App.Incident.Name)
	if err != nil { // A saved plan may have any name.
		return
	}
	var settings incidents.Settings
	if a.incident != "" {
		settings = a.file.Checklist
	}
	o := incident.Judge(r, nil, settings)
	findings.PrintWrapped(out, "usual remedy:", o.Advice)
	if o.Status == incidents.Accepted {
		findings.PrintWrapped(out, "accepted:", o.Reason)
	} else if slices.Contains(o.Warnings, incidents.StaleAcceptance) {
		fmt.Fprintln(out, "warning:", incidents.StaleAcceptance)
	}
	fmt.Fprintf(out, "incident %s: %s\n", o.Name, o.Status)
}

// exitStatus returns the error with which a command exits after its only run, or after the error that
// left it without a result. With --incident, that and the JUnit case are the same as in a checklist.
func (a *appOptions) exitStatus(out io.Writer, report *junitReport, seed uint64, r *result.Result, err error) error {
	incident, findErr := incidents.Find(a.incident)
	switch {
	case err != nil && (findErr != nil || !isOutcome(err)):
		return err
	case findErr != nil:
		return verdictError(r.Verdict)
	}
	o := incident.Judge(r, err, a.file.Checklist)
	if err != nil {
		text := o.Reason + "\n"
		if o.Ran() {
			text = o.Details
		}
		fmt.Fprintf(out, "%sincident %s: %s\n", text, o.Name, o.Status)
	}
	if o.Status == incidents.Failed || o.Status == incidents.NotReached {
		return verdictError(o.Status.Verdict())
	}
	var wall time.Duration
	if r != nil {
		wall = r.Wall
	}
	o.Name = fmt.Sprint("seed ", seed) // as for any other run
	report.addIncident(seed, o, wall)
	return nil
}
