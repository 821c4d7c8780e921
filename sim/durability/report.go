package durability

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim"
	"odradek/sim/incidents"
)

// AdvisedSuffix follows the name of an incident in that of its second run.
const AdvisedSuffix = "-advised"

var errLacksELR = errors.New("only odradek survives; this Kafka has no eligible leader replicas, and may lose all records")

// A Simulator runs a named plan, and fills the recording.
type Simulator func(name string, plan chaos.Plan, seen *sim.Recording) (*result.Result, error)

// A Report is the result of one incident.
type Report struct {
	incidents.Outcome
	OnKafka string
	Rows    []Row // one for each class, if the incident has run
}

// A Row is the result of an incident for one class.
type Row struct {
	Class Class
	Damage
	Err error // why Damage is not known
	// Advice lists the settings that should prevent a loss. Second is the row of the run that has them.
	Advice []string
	Second *Row
}

// Run runs an incident, and then runs it again with the advised settings for the classes that have lost
// records. An error of the simulator becomes the reason why the incident was not reached.
func (in Incident) Run(c *Cluster, seed uint64, simulate Simulator) Report {
	report := Report{Incident: incidents.Incident{Name: in.Name, Event: in.Event}, OnKafka: in.OnKafka}
	if _, err := in.Plan(c, seed); errors.Is(err, incidents.ErrNotApplicable) {
		report.Outcome = report.Judge(nil, err, incidents.Settings{})
		return report
	}
	report.Rows = in.runOnce(in.Name, c, seed, simulate)
	var classes []Class
	var advised []*Row
	for i := range report.Rows {
		row := &report.Rows[i]
		if settings, advice := in.advise(row.Class.Settings); row.Lost > 0 && advice != nil {
			row.Advice = advice
			classes, advised = append(classes, Class{row.Class.Name, settings}), append(advised, row)
		}
	}
	if classes != nil {
		changed := c.with(classes)
		for i, second := range in.runOnce(in.Name+AdvisedSuffix, changed, seed, simulate) {
			advised[i].Second = &second
			if changed.Brokers > c.Brokers {
				advised[i].Advice = append(advised[i].Advice, fmt.Sprintf("on %d brokers", changed.Brokers))
			}
		}
	}
	report.conclude()
	return report
}

func (in Incident) runOnce(name string, c *Cluster, seed uint64, simulate Simulator) []Row {
	var r *result.Result
	var seen sim.Recording
	plan, err := in.Plan(c, seed)
	if err == nil {
		r, err = simulate(name, plan, &seen)
	}
	rows := make([]Row, len(c.Classes))
	for i, class := range c.Classes {
		rows[i] = Row{Class: class, Err: err}
		if err == nil {
			rows[i].Damage, rows[i].Err = measure(r, &seen, plan.Cluster.Topics[i])
		}
		if in.needsELR && c.LacksELR && rows[i].Lost == 0 && rows[i].Err == nil {
			rows[i].Err = errLacksELR
		}
	}
	return rows
}

// conclude derives the outcome from the rows.
func (r *Report) conclude() {
	var losses []string
	r.Status = incidents.Survived
	for _, row := range r.Rows {
		r.Details += row.String() + "\n"
		if row.Lost > 0 {
			losses = append(losses, fmt.Sprintf("%s lost %d", row.Class.Name, row.Lost))
		} else if row.Err != nil {
			r.Status, r.Reason = incidents.NotReached, row.Remark()
		}
	}
	if losses != nil {
		r.Status, r.Reason = incidents.Failed, strings.Join(losses, ", ")
	}
}

// Accept keeps the losses, and the known risk of an older Kafka, from failing the checklist. It does not excuse
// another class without a result.
func (r *Report) Accept() {
	if r.Status != incidents.Failed && r.Status != incidents.NotReached {
		return
	}
	r.Status = incidents.Accepted
	if i := slices.IndexFunc(r.Rows, func(row Row) bool { return row.Err != nil && row.Err != errLacksELR }); i >= 0 {
		r.Status, r.Reason = incidents.NotReached, r.Rows[i].Remark()
	}
}

// Figures returns the records lost, the records duplicated and the time for which writes stopped.
func (r Row) Figures() (lost, duplicated, stopped string) {
	if r.Err != nil {
		return "?", "?", "?"
	}
	stopped = fmt.Sprintf("%.1fs", r.Stopped.Seconds())
	if r.StayedStopped {
		stopped = "over " + stopped
	}
	return fmt.Sprint(r.Lost), fmt.Sprint(r.Duplicated), stopped
}

// Remark returns what prevents the loss, or why there are no figures, in one line.
func (r Row) Remark() string {
	advice := strings.Join(r.Advice, " ")
	switch {
	case r.Err != nil:
		return "not judged: " + strings.ReplaceAll(r.Err.Error(), "\n", "; ")
	case r.Lost == 0:
		return ""
	case r.Second == nil:
		return "no setting is known to prevent it"
	case r.Second.Err != nil:
		return fmt.Sprintf("unproved: the second run, with %s, was %s", advice, r.Second.Remark())
	case r.Second.Lost > 0:
		return fmt.Sprintf("not prevented by %s (second run: %d lost)", advice, r.Second.Lost)
	}
	return fmt.Sprintf("prevented by %s (second run: 0 lost)", advice)
}

// String describes the row in one line.
func (r Row) String() string {
	lost, duplicated, stopped := r.Figures()
	text := fmt.Sprintf("%s (%s): %s lost, %s duplicated, writes stopped for %s; %s", r.Class.Name, r.Class.Settings, lost, duplicated, stopped, r.Remark())
	return strings.TrimSuffix(text, "; ")
}
