package findings

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
)

// addExit names a selected process that has given up in a finding about work that was not done. The
// traffic alone would blame the instance that last handled the record, such as the writer of an outbox.
// committers holds the services that have committed the record, to which a restart does not deliver it.
func (x *index) addExit(f *traffic.Finding, committers serviceSet, selected func(traffic.Process) bool) {
	exits := slices.DeleteFunc(slices.Clone(x.log.Processes), func(p traffic.Process) bool { return !x.gaveUp(p) || !selected(p) })
	if len(exits) == 0 {
		return
	}
	p := exits[max(0, slices.IndexFunc(exits, func(p traffic.Process) bool { return p.Instance == f.Client }))]
	f.Text += fmt.Sprintf("; %s %s at %v, and was not restarted", p.Instance, p.End, p.To.Round(time.Millisecond))
	if p.LastError != "" {
		f.Text += fmt.Sprintf(" (its last error: %q)", printable(p.LastError))
	}
	if committers[p.Service] {
		f.Advice += " A restart does not deliver a committed record again."
		return
	}
	f.Advice = fmt.Sprintf("First check whether the work was left to %s. Exit with another code than 0 after an error, or declare `restart: always` "+
		"for the service %s if its supervisor restarts it anyway. If that is not the cause: %s", p.Instance, p.Service, f.Advice)
}

// addExitOfService is addExit for the services of some instances.
func (x *index) addExitOfService(f *traffic.Finding, instances ...string) {
	services := serviceSet{}
	for _, name := range instances {
		x.addService(services, name)
	}
	x.addExit(f, nil, func(p traffic.Process) bool { return services[p.Service] })
}

// addExitOfCarrier is addExit for the services that had yet to handle a missing input. One without a
// known role counts if the outputs have ended with it.
func (x *index) addExitOfCarrier(finding *traffic.Finding, f *flow, input *stored) {
	last, sends := input, x.sendsOf(f, f.itemOf[input])
	if i := slices.IndexFunc(sends, (*send).isPublished); i >= 0 && input.call != nil {
		last = sends[i].stored
	}
	last, _ = lastHop(f, last, sends)
	committers := serviceSet{}
	if commit := last.commitPast(succeeded); commit != nil {
		x.addService(committers, commit.Client)
	}
	carriers, known := x.carriers(f, last.partition.topic), x.servicesWithRoles()
	x.addExit(finding, committers, func(p traffic.Process) bool {
		return carriers[p.Service] || !known[p.Service] && !slices.ContainsFunc(f.targets[0].records, func(r *stored) bool { return r.producedAt() > p.To })
	})
}

// abandoned reports whether every instance that could write an output of a flow has finished.
func (x *index) abandoned(f *flow) bool {
	if !slices.ContainsFunc(x.log.Processes, func(p traffic.Process) bool { return p.Finished }) {
		return false
	}
	carriers, known := x.carriers(f, f.from), x.servicesWithRoles()
	for _, processes := range x.processes {
		if p := processes[len(processes)-1]; !p.Finished && (carriers[p.Service] || !known[p.Service]) {
			return false
		}
	}
	return true
}

// gaveUp reports whether a process has finished after an error or a fault. Others, such as one that
// only prepares data, have probably completed their work.
func (x *index) gaveUp(p traffic.Process) bool {
	return p.Finished && (p.LastError != "" || slices.ContainsFunc(x.log.Faults, func(f traffic.Fault) bool {
		return f.From <= p.To && f.To >= p.From && slices.Contains(f.Machines, p.Instance)
	}))
}
