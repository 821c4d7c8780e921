package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// endingMin is the shortest wait after the last input. It exceeds graceTime, so every input is judged.
const endingMin = graceTime + QuietTime

// IncidentWait returns how much longer the run of an incident may have to last, or 0 if it is over.
// Every incident ends by this rule: all accepted work must arrive within the deadline, and a run that
// is complete ends early. The first call must follow the last input, and starts the deadline.
// timeouts is how long the clients' own timeouts can block them.
func IncidentWait(log *traffic.Log, pipelines []chaos.Pipeline, timeouts, now time.Duration) time.Duration {
	e := log.Ending
	if e.LastInput == 0 {
		e.LastInput = now
	}
	waited, end := now-e.LastInput, e.LastInput+traffic.Deadline(e.Incident)
	if waited >= endingMin && (len(log.Incomplete) > 0 || isComplete(log, pipelines, waited > timeouts+IdleTime, now)) {
		return 0
	}
	if e.Deadline == 0 { // The default also allows for long timeouts, and for a backlog that shrinks.
		end = max(end, e.LastInput+timeouts+graceTime)
		if now >= end {
			end = min(ExtendDeadline(log, pipelines, end), e.LastInput+traffic.RecoveryMax)
		}
	}
	e.Expired = now >= end
	return max(0, end-now)
}

// isComplete reports whether all work has arrived, and nothing suggests that some will be repeated.
// Once the clients' timeouts are over, the outputs suffice, because a program need not commit.
func isComplete(log *traffic.Log, pipelines []chaos.Pipeline, timeoutsOver bool, now time.Duration) bool {
	if hasSilentMember(log, now) || slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return awaitsOutput(log, p, now) || mayRelayAgain(log, p) }) {
		return false
	}
	return Settled(log, pipelines, now) || Idle(log, log.Ending.From, now) || timeoutsOver && (len(pipelines) > 0 || newIndex(log).groupsCaughtUp())
}

// awaitsOutput reports whether an input of a pipeline lacks a required output. If there are outputs,
// but none has the ID of an input, the declaration is wrong and waiting does not help.
func awaitsOutput(log *traffic.Log, p chaos.Pipeline, now time.Duration) bool {
	// The commit of a transaction may go unobserved. With a source topic, its group shows the outcome.
	fromTopic := sourceNamed(log, p.From) == nil
	inputs, outputs := observeEnds(log, p, now, func(produce *traffic.Produce) bool {
		if produce.Partition.Topic == p.From { // A program that feeds the source always has records in flight.
			return produce.Client == traffic.InputClient || produce.Error == 0 && produce.Sent < now-graceTime && produce.Committed == produce.Transactional
		}
		return fromTopic || produce.Committed == produce.Transactional
	})
	missing, matched := false, len(outputs) == 0
	for _, r := range inputs {
		if id, _ := identify(p.Source(), r); id != "" && !isPoison(log, r) {
			arrived, seen := outputs[id]
			missing, matched = missing || !arrived, matched || seen
		}
	}
	return missing && matched && (p.Has(chaos.AtLeastOnce) || p.Has(chaos.ExactlyOnce))
}

// mayRelayAgain reports whether a restarted program may yet duplicate the output of an HTTP request,
// as an outbox does when a lease expires. No commit shows that it has finished.
func mayRelayAgain(log *traffic.Log, p chaos.Pipeline) bool {
	return p.Has(chaos.ExactlyOnce) && sourceNamed(log, p.From) != nil && slices.ContainsFunc(log.Processes, func(p traffic.Process) bool { return p.To > 0 })
}

// expired reports whether the run of an incident has lasted until its deadline.
func (x *index) expired() bool { return x.log.Ending != nil && x.log.Ending.Expired }

// describeWait states how long the run of an incident has waited for outputs.
func (x *index) describeWait() string {
	waited := (x.log.Stopped - cmp.Or(x.log.Ending.LastInput, x.log.Stopped)).Round(time.Second)
	if !x.expired() {
		return fmt.Sprintf("The run waited %v after the last input, until the program had finished.", waited)
	}
	return fmt.Sprintf("The run waited %v after the last input. %s", waited, adviseOnDeadline(waited))
}

func adviseOnDeadline(waited time.Duration) string {
	return fmt.Sprintf("If the service may take longer, set `checklist: {deadline: %dm}` in its services file.", min(2*max(waited.Round(time.Minute), time.Minute), time.Hour)/time.Minute)
}
