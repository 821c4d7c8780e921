package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
)

// silenceMin is the shortest time without a fetch or a heartbeat after which a consumer is dead.
const silenceMin = 20 * time.Second

// checkMembers finds in each group an instance that once owned partitions, and whose process outlives
// its consumer. No record shows that while another instance takes over.
func (x *index) checkMembers() (found []traffic.Finding) {
	groups, reported := map[string]string{}, map[string]bool{}
	for _, a := range x.log.Assignments {
		if beforeStop(x.log, a.At) {
			groups[a.Client] = a.Group
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		poll, polled := x.log.Polls[name]
		since := x.log.Stopped - max(silenceMin, poll.Session)
		p := x.processAt(name, since)
		if !polled || reported[groups[name]] || poll.At >= since || x.faultsAfter(since) || p == nil || p.To != 0 && beforeStop(x.log, p.To) {
			continue
		}
		reported[groups[name]] = true
		advice := "Its consumer has stopped or hangs, and nothing restarts a process that stays alive. " +
			"Exit when the consumer's loop or thread ends, or create a new consumer."
		if poll.Joining {
			advice = "Its last request was to join the group. Either its consumer has stopped since, or another member keeps blocking the rebalance."
		}
		found = append(found, traffic.Finding{
			Kind: ConsumerDead, At: poll.At, Client: name, Story: x.silenceStory(name, poll.At),
			Text:   fmt.Sprintf("%s kept running, but took no part in group %s after %s", name, groups[name], formatTime(poll.At)),
			Advice: advice,
		})
		x.addExitOfService(&found[len(found)-1], name)
	}
	return found
}

// silenceStory returns an instance's last request, with the fault before it and its last output.
func (x *index) silenceStory(instance string, last time.Duration) (steps []traffic.Step) {
	steps = []traffic.Step{{At: last, Machine: instance, Text: "sends its last fetch, join or heartbeat"}}
	for _, f := range slices.Backward(x.log.Faults) {
		if f.From <= last+workTime && f.To >= last-aftermath && slices.Contains(f.Machines, instance) {
			steps = append(steps, faultStep(f))
			break
		}
	}
	if line := lastLine(x.log, func(l traffic.Line) bool { return l.Instance == instance && beforeStop(x.log, l.At) }); line != nil {
		steps = append(steps, traffic.Step{At: line.At, Machine: instance, Text: "logs: " + printable(line.Text)})
	}
	slices.SortStableFunc(steps, func(a, b traffic.Step) int { return cmp.Compare(a.At, b.At) })
	return append(steps, traffic.Step{At: x.log.Stopped, Machine: "end", Text: instance + " is still running"})
}

// hasSilentMember reports whether a running instance that once owned partitions may have lost its
// consumer. The run must then continue, until the consumer returns or counts as dead.
func hasSilentMember(log *traffic.Log, now time.Duration) bool {
	return slices.ContainsFunc(log.Processes, func(p traffic.Process) bool {
		poll, polled := log.Polls[p.Instance]
		return p.To == 0 && polled && poll.At < now-silenceMin/2 &&
			slices.ContainsFunc(log.Assignments, func(a traffic.Assignment) bool { return a.Client == p.Instance })
	})
}
