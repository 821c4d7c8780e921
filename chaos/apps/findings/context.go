package findings

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// addContext adds what happened to the machines and partitions between the records' events.
func (s *story) addContext() {
	ended := append(s.addProcessEnds(), s.addPowerLosses()...)
	for _, p := range s.partitions {
		s.addLeaders(p)
	}
	s.addAssignments()
	s.addFaults(ended)
	s.addOutput()
}

// addProcessEnds adds the end of each process that worked on the records, if the story continues
// afterwards or the process left no output. It returns those processes.
func (s *story) addProcessEnds() (ended []*traffic.Process) {
	last := s.to
	for i := range s.x.log.Processes {
		p := &s.x.log.Processes[i]
		work, involved := s.processes[p]
		if !involved || p.To == 0 || p.To > last && (work.produced || p.To > work.last+aftermath && !(work.dropped() && p.End == traffic.LostPower)) {
			continue
		}
		importance := detail
		if work.interrupted() {
			importance = essential
		}
		s.addStep(importance, endStep(p))
		ended = append(ended, p)
	}
	return ended
}

func endStep(p *traffic.Process) traffic.Step {
	return traffic.Step{At: p.To, Machine: p.Instance, Text: "process ends: " + p.End, Fault: true}
}

// addLeaders adds a partition's changes of leader. The first new leader after an acknowledgement
// explains why the record was lost.
func (s *story) addLeaders(p *partition) {
	inPartition := func(a *send) bool { return a.partition == p }
	importance, last := detail, s.to
	if slices.ContainsFunc(s.troubled, inPartition) {
		importance = helpful
	}
	var lost *send
	if i := slices.IndexFunc(s.troubled, func(a *send) bool { return inPartition(a) && a.lost() }); i >= 0 {
		lost = s.troubled[i]
	}
	for _, l := range p.leaders {
		switch {
		case lost != nil && l.At >= lost.Sent && l.At <= max(last, lost.Sent+aftermath) && l.Broker != "" && l.Broker != lost.Broker:
			s.add(essential, l.At, l.Broker, "becomes the leader of %s in epoch %d, without %s", p, l.Epoch, lost.content)
			lost = nil
		case l.At < s.from || l.At > last:
		case l.Broker == "":
			s.add(detail, l.At, "cluster", "%s has no leader", p)
		default:
			s.add(importance, l.At, l.Broker, "becomes the leader of %s in epoch %d", p, l.Epoch)
		}
	}
}

// addAssignments adds the rebalances that give one of the partitions to a consumer.
func (s *story) addAssignments() {
	type member struct{ client, group string }
	owned := map[member][]traffic.Partition{}
	last := s.to
	for _, a := range s.x.log.Assignments {
		who := member{a.Client, a.Group}
		for _, p := range s.partitions {
			if a.At >= s.from && a.At <= last && slices.Contains(a.Partitions, p.Partition) && !slices.Contains(owned[who], p.Partition) {
				importance := detail
				if _, involved := s.processes[s.x.processAt(a.Client, a.At)]; involved {
					importance = helpful
				}
				s.add(importance, a.At, a.Client, "%s", describeAssignment(p, a.Group))
			}
		}
		owned[who] = a.Partitions
	}
}

func describeAssignment(p *partition, group string) string {
	return fmt.Sprintf("is assigned %s in group %s", p, group)
}

// sameInstant is the tolerance within which a fault and the end of a process are one event.
const sameInstant = 50 * time.Millisecond

// addFaults adds the faults that affect the machines of the story. A condensed story shows the latest
// of those that were active when an attempt went wrong.
func (s *story) addFaults(ended []*traffic.Process) {
	named := 0
	for _, f := range slices.Backward(s.x.log.Faults) {
		isProcessEnd := slices.ContainsFunc(ended, func(p *traffic.Process) bool {
			return slices.Equal(f.Machines, []string{p.Instance}) && (p.To-f.From).Abs() < sameInstant
		})
		if f.From > s.to || max(f.From, f.To) < s.from || isProcessEnd {
			continue
		}
		suspected := s.hitsDependency(f)
		if !suspected && !slices.ContainsFunc(f.Machines, func(machine string) bool { return s.machines[machine] }) {
			continue
		}
		importance := detail
		if kind := chaos.AimedKind(f.Kind); f.Aimed && (kind == chaos.AimedStop || kind == chaos.AimedPause || kind == chaos.AimedOutage) {
			importance = helpful
		}
		explains := func(a *send) bool {
			// A leader times out because of a fault of its followers.
			timedOut := a.Error == kerr.RequestTimedOut.Code && f.From <= a.Answered && f.To >= a.Sent
			return a.Client != traffic.InputClient && (timedOut || a.affectedBy(f))
		}
		if named < briefFaultsMax && (suspected || slices.ContainsFunc(s.troubled, explains)) {
			importance, named = essential, named+1
		}
		s.steps = append(s.steps, rankedStep{faultStep(f), importance})
	}
}

func faultStep(f traffic.Fault) traffic.Step {
	text := f.Text
	if f.To > f.From {
		text += fmt.Sprintf(" (until %s)", formatTime(f.To))
	}
	return traffic.Step{At: f.From, Text: text, Fault: true}
}

// withoutFaultsAfter removes the faults that started when the damage was already done. The end of a
// process stays, because it explains why another one continues.
func withoutFaultsAfter(story []traffic.Step, at time.Duration) []traffic.Step {
	return slices.DeleteFunc(story, func(s traffic.Step) bool { return s.Fault && s.Machine == "" && s.At > at })
}
