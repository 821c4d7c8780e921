package workload

import (
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// expectedSendsMin is the minimum number of sends that a topic must be expected to receive, at the
// plan's rates, for Unwritten to check it.
const expectedSendsMin = 3

// Unwritten returns one description for each topic that did not accept writes in the second half of
// the heal phase: either no send was acknowledged, or some send never completed. It skips topics to
// which the plan sends few records in that period, or only records with acks=0. A producer that has
// used up its quota may leave sends incomplete.
func Unwritten(plan *chaos.Plan, table *history.Table) []string {
	from, to := plan.Phases.FaultsEnd()+plan.Phases.Heal/2, plan.Phases.HealEnd()
	var found []string
	throttled := throttledProducers(plan, table)
	for _, topic := range plan.Cluster.Topics {
		expected := 0.0
		for _, p := range plan.Producers {
			if p.Acks != "0" && p.Records == 0 && slices.Contains(p.Topics, topic.Name) {
				expected += p.RecordsPerSecond / float64(len(p.Topics)) * (to - from).D().Seconds()
			}
		}
		if expected < expectedSendsMin {
			continue
		}
		sent, done, open := 0, 0, 0
		for i := range table.Sends {
			s := &table.Sends[i]
			if s.Asked.Topic != topic.Name || s.Acks == history.AcksNone || s.Invoked < int64(from) || s.Invoked >= int64(to) {
				continue
			}
			sent++
			if s.Acknowledged() {
				done++
			} else if !s.Ended && !throttled[s.Process] {
				open++
			}
		}
		if done == 0 || open > 0 {
			found = append(found, fmt.Sprintf("topic %s: from %v to %v, with every fault undone, %d records were sent, %d were acknowledged, and %d got no response",
				topic.Name, from, to, sent, done, open))
		}
	}
	return found
}

// throttledProducers returns the producers that have written, since the faults ended, all that the
// highest quota allows in the heal phase. The backlog of a long outage can be larger than that.
func throttledProducers(plan *chaos.Plan, table *history.Table) map[string]bool {
	quota := 0.0
	for _, q := range plan.Cluster.Quotas {
		quota = max(quota, q.Limits["producer_byte_rate"])
	}
	records := map[string]int{}
	for i := range table.Sends {
		if s := &table.Sends[i]; s.Acknowledged() && s.Done >= int64(plan.Phases.FaultsEnd()) {
			records[s.Process]++
		}
	}
	throttled := map[string]bool{}
	for i, p := range plan.Producers {
		name := fmt.Sprint("producer-", i+1)
		throttled[name] = quota > 0 && float64(records[name]*p.ValueBytes) >= quota*plan.Phases.Heal.D().Seconds()
	}
	return throttled
}
