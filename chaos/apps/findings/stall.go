package findings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos/apps/traffic"
)

// A stall is what the log shows about the consumers of a record that they neither finished nor
// committed past. It ignores what happens after the program is told to stop.
type stall struct {
	facts []string // sentences
	steps []traffic.Step
	// exited is set if a process exited on its own since the record was last within its reach.
	exited bool
}

// newStall describes some consumers of a record. Unless group is "", it ignores other groups.
func (x *index) newStall(r *stored, consumers map[string]bool, group string) *stall {
	s, since := &stall{}, r.producedAt()
	fetchedAt := s.addLastFetch(x, consumers)
	if len(r.fetches) > 0 {
		fetchedAt = r.fetches[len(r.fetches)-1].Sent
	}
	s.addOwner(x, r.partition, group)
	s.exited = s.addExits(x, consumers) > max(since, fetchedAt)
	return s
}

func (s *stall) advice() string {
	hint := "Look in the program's log for a call that blocks, or a loop that has ended."
	if s.exited {
		hint = "Find out why the program exits."
	}
	return strings.Join(s.facts, " ") + " " + hint
}

// beforeStop reports whether the program had not yet been told to stop at a time.
func beforeStop(log *traffic.Log, at time.Duration) bool { return log.Stopped == 0 || at < log.Stopped }

// consumersOf returns the instances of the services that consume a topic, or else all instances.
func (x *index) consumersOf(t *topic) map[string]bool {
	services, instances := x.readersOf(t), map[string]bool{}
	for _, p := range x.log.Processes {
		instances[p.Instance] = len(services) == 0 || services[p.Service]
	}
	return instances
}

// addLastFetch adds the consumers' last fetch from any partition, and returns its time or 0.
func (s *stall) addLastFetch(x *index, consumers map[string]bool) time.Duration {
	for _, f := range slices.Backward(x.log.Fetches) {
		if consumers[f.Client] && beforeStop(x.log, f.Answered) {
			s.facts = append(s.facts, fmt.Sprintf("The program last fetched records at %s.", formatTime(f.Answered)))
			s.steps = append(s.steps, traffic.Step{At: f.Answered, Machine: f.Client,
				Text: fmt.Sprintf("makes the program's last fetch, from %s", x.partition(f.Partition))})
			return f.Answered
		}
	}
	s.facts = append(s.facts, "The program never fetched a record.")
	return 0
}

// addOwner adds the partition's latest owner. The log does not show that a session expires, so a
// consumer that has stopped its heartbeats still appears as an owner.
func (s *stall) addOwner(x *index, p *partition, group string) {
	var owners []traffic.Assignment // in the order in which they received the partition
	var released *traffic.Assignment
	for _, a := range x.log.Assignments {
		i := slices.IndexFunc(owners, func(o traffic.Assignment) bool { return o.Client == a.Client && o.Group == a.Group })
		switch owns := slices.Contains(a.Partitions, p.Partition); {
		case !beforeStop(x.log, a.At) || group != "" && a.Group != group:
		case owns && i < 0:
			owners = append(owners, a)
		case !owns && i >= 0:
			owners, released = slices.Delete(owners, i, i+1), &a
		}
	}
	switch {
	case len(owners) > 0:
		a := owners[len(owners)-1]
		s.facts = append(s.facts, fmt.Sprintf("%s has owned %s since %s, unless its session has expired.", a.Client, p, formatTime(a.At)))
		s.steps = append(s.steps, traffic.Step{At: a.At, Machine: a.Client, Text: describeAssignment(p, a.Group)})
	case released != nil:
		s.facts = append(s.facts, fmt.Sprintf("%s has had no owner since %s.", p, formatTime(released.At)))
		s.steps = append(s.steps, traffic.Step{At: released.At, Machine: released.Client, Text: fmt.Sprintf("leaves %s without an owner", p)})
	default:
		s.facts = append(s.facts, fmt.Sprintf("No group assigned %s to a consumer.", p))
	}
}

// addExits adds how often the consumers exited on their own, and returns the last such time or 0.
func (s *stall) addExits(x *index, consumers map[string]bool) time.Duration {
	var exits []traffic.Process
	for _, p := range x.log.Processes {
		if consumers[p.Instance] && exitedOnItsOwn(x.log, p) {
			exits = append(exits, p)
		}
	}
	if len(exits) == 0 {
		return 0
	}
	p := slices.MaxFunc(exits, func(a, b traffic.Process) int { return cmp.Compare(a.To, b.To) })
	fact := fmt.Sprintf("The program exited %s; at %s, %s %s", formatTimes(len(exits)), formatTime(p.To), p.Instance, p.End)
	if line := lastLine(x.log, func(l traffic.Line) bool { return l.Instance == p.Instance && l.At >= p.From && l.At <= p.To }); line != nil {
		fact += fmt.Sprintf(" after it had logged %q", printable(line.Text))
		s.steps = append(s.steps, traffic.Step{At: line.At, Machine: p.Instance, Text: "logs: " + printable(line.Text)})
	}
	s.facts = append(s.facts, fact+".")
	s.steps = append(s.steps, traffic.Step{At: p.To, Machine: p.Instance, Text: "process ends: " + p.End, Fault: true})
	return p.To
}

// describeDead describes the last exit of a service that had no instance left when the run ended, or
// returns "". A service that does not consume the topic may finish without an error.
func (x *index) describeDead(t *topic) string {
	consumers, running := x.consumersOf(t), map[string]bool{}
	for _, p := range x.log.Processes {
		running[p.Service] = running[p.Service] || p.To == 0 || !beforeStop(x.log, p.To)
	}
	var last traffic.Process
	for _, p := range x.log.Processes {
		if !running[p.Service] && p.To > last.To && (consumers[p.Instance] || p.End != "exited with code 0") {
			last = p
		}
	}
	if last.To == 0 {
		return ""
	}
	return fmt.Sprintf("the process of %s ended at %s (%s), and no instance of its service ran afterwards", last.Instance, formatTime(last.To), last.End)
}

// exitedOnItsOwn reports whether a process exited without having been killed or sent SIGTERM.
func exitedOnItsOwn(log *traffic.Log, p traffic.Process) bool {
	return strings.HasPrefix(p.End, "exited") && beforeStop(log, p.To) && !slices.ContainsFunc(log.Faults, func(f traffic.Fault) bool {
		return f.Kind == "stop" && slices.Contains(f.Machines, p.Instance) && f.From <= p.To && p.To <= f.To
	})
}

// lastLine returns the last of the selected output lines, or nil. It skips stack traces, which
// follow a panic in Go and are indented in other languages.
func lastLine(log *traffic.Log, selected func(traffic.Line) bool) (last *traffic.Line) {
	for i, line := range log.Lines {
		switch {
		case !selected(line) || line.Text == "" || line.Text[0] == ' ' || line.Text[0] == '\t':
		case strings.HasPrefix(line.Text, "panic: ") || strings.HasPrefix(line.Text, "fatal error: "):
			return &log.Lines[i]
		default:
			last = &log.Lines[i]
		}
	}
	return last
}

// Unconnected reports whether instances ran, and none of them sent a request to the cluster. If so,
// it also describes the program's last output, which usually names the address that it tried.
func Unconnected(log *traffic.Log) (output string, unconnected bool) {
	if len(log.Processes) == 0 || len(log.Incomplete) > 0 || slices.ContainsFunc(log.Processes, func(p traffic.Process) bool {
		_, requested := log.Software[p.Instance]
		return requested
	}) {
		return "", false
	}
	if line := lastLine(log, func(l traffic.Line) bool { return beforeStop(log, l.At) }); line != nil {
		return fmt.Sprintf("%s last logged %q", line.Instance, printable(line.Text)), true
	}
	return "it logged nothing before it was stopped", true
}
