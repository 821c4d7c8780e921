package outage

import (
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// stopsReplication reports whether a fault can keep followers from copying a leader whose session continues.
func stopsReplication(f chaos.Fault) bool {
	return slices.Contains([]chaos.Kind{chaos.HungDisk, chaos.StallDisk, chaos.CloggedDir, chaos.BlockPort, chaos.Bridge, chaos.NoConnects}, f.Kind)
}

// tails returns the partitions that may wait for as long as the fault lasts, because another leader would
// lose records that Kafka keeps. The last record that each has acknowledged by then had acks=1, and no
// consumer has received it.
func tails(plan *chaos.Plan, table *history.Table) map[history.Partition]bool {
	if !slices.ContainsFunc(plan.Schedule, stopsReplication) {
		return nil
	}
	end := int64(plan.Phases.FaultsEnd())
	committed := map[history.Partition]int64{} // the offset below which records are known to be replicated
	for _, r := range table.Reads {
		if r.Done < end && len(r.Values) > 0 {
			committed[r.Partition] = max(committed[r.Partition], r.Offset+int64(len(r.Values)))
		}
	}
	for _, s := range table.Sends {
		if p, _ := s.Place(); s.Acknowledged() && s.Done < end && s.Acks == history.AcksAll {
			committed[p] = max(committed[p], s.Offset+1)
		}
	}
	waiting := map[history.Partition]bool{}
	for _, s := range table.Sends {
		if p, _ := s.Place(); s.Acknowledged() && s.Done < end && s.Offset >= committed[p] {
			waiting[p] = true
		}
	}
	return waiting
}
