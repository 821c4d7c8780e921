package outage

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// ResumedLatencies returns, in ascending order, the durations of the acknowledged acks=all writes that
// started between the plan's resume_within and the repair. Unlike gaps, they show a slow node's effect.
func ResumedLatencies(plan *chaos.Plan, table *history.Table) (all []time.Duration) {
	from, ok := plan.LastingFrom()
	if !ok {
		return nil
	}
	for _, s := range table.Sends {
		if s.Acknowledged() && s.Acks == history.AcksAll && s.Invoked >= int64(from+plan.ResumeWithin) && s.Invoked < int64(plan.Phases.FaultsEnd()) {
			all = append(all, time.Duration(s.Done-s.Invoked))
		}
	}
	slices.Sort(all)
	return all
}
