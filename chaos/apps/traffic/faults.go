package traffic

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
)

// AddStep records the start or the end of a fault in a plan's schedule.
func (o *Observer) AddStep(at time.Duration, step chaos.Outcome, plan *chaos.Plan) {
	if len(step.Nodes) == 0 {
		return
	}
	if step.Undo {
		if index, ok := o.scheduled[step.Index]; ok {
			o.EndFault(index, at)
		}
		return
	}
	f := Fault{From: at, Kind: string(step.Fault.Kind)}
	for _, number := range step.Nodes {
		f.Machines = append(f.Machines, o.config.Brokers[number-1])
	}
	f.Text = f.Kind + " " + strings.Join(f.Machines, ", ")
	if step.Fault.Stays {
		f.To = plan.Phases.End().D()
	}
	o.scheduled[step.Index] = o.AddFault(f)
}

// FinishFaults adds the faults of an app, which always occur as planned, up to the end of the run. It
// then sorts the log's faults, so no fault can be ended afterwards. app may be nil.
func (o *Observer) FinishFaults(end time.Duration, app *chaos.App) {
	if app != nil {
		for _, k := range app.Kills {
			kind, name := k.Kind(), k.Target()
			o.AddFault(Fault{From: k.At.D(), To: k.End().D(), Kind: kind, Machines: []string{name}, Text: kind + " " + name})
		}
		for _, f := range app.NetworkFaults {
			o.AddFault(Fault{
				From: f.At.D(), To: f.End().D(), Kind: string(f.Kind), Machines: f.Machines(app), Text: f.Effect(),
				BeyondCluster: f.Peer != chaos.PeerBrokers && !slices.Contains(o.config.Brokers, f.Peer),
			})
		}
	}
	o.log.Faults = slices.DeleteFunc(o.log.Faults, func(f Fault) bool { return f.From > end })
	slices.SortStableFunc(o.log.Faults, func(a, b Fault) int { return cmp.Compare(a.From, b.From) })
}

// AimedFaults returns the aimed faults that have occurred. The log may be nil.
func (l *Log) AimedFaults() []Fault {
	if l == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.Faults), func(f Fault) bool { return !f.Aimed })
}

// A Skip is an aimed fault that did not occur.
type Skip struct {
	Fault        chaos.AimedFault
	Reason       string
	Inapplicable bool // the program does nothing that the fault could hit
}
