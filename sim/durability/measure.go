package durability

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/guest"
)

// Damage is what an incident did to one topic.
type Damage struct {
	// Lost counts the records that the producer was told were sent, and that the topic lacks at the end.
	// Unlike result.Result.Lost, it includes those with acks=0.
	Lost       int
	Duplicated int // additional copies
	// Stopped is the longest time for which a partition accepted no record that was waiting.
	Stopped time.Duration
	// StayedStopped is set if writes had not resumed by the end of the heal phase. Stopped is then too low.
	StayedStopped bool
}

// measure returns the damage to a topic, or the reason why the run does not show it.
func measure(r *result.Result, seen *sim.Recording, topic chaos.Topic) (Damage, error) {
	copies, complete := readAtEnd(seen.Table, topic)
	if !complete {
		return Damage{}, errors.Join(unsound(r), errors.New("the topic could not be read to its end"))
	}
	var d Damage
	var sends []history.SendOp
	for _, s := range seen.Table.Sends {
		if s.Asked.Topic != topic.Name {
			continue
		}
		sends = append(sends, s)
		d.Duplicated += max(copies[s.Value]-1, 0)
		if s.Outcome == history.OK && copies[s.Value] == 0 {
			d.Lost++
		}
	}
	d.Stopped, d.StayedStopped = longestStop(sends, r.Plan.Phases)
	first := r.Plan.Schedule[0].At
	switch {
	case d.Lost > 0: // A loss needs no other evidence.
		return d, nil
	case !slices.ContainsFunc(sends, func(s history.SendOp) bool { return s.Outcome == history.OK && s.Done < int64(first) }):
		return d, errors.New("no record was written before the incident")
	case !leadsInSync(seen, topic, r.Plan.Cluster.Nodes, first.D()):
		return d, errors.New("the broker that the incident hits led no partition with all replicas in sync")
	}
	return d, unsound(r)
}

// unsound returns the reason why a run does not prove that nothing is lost, or nil.
func unsound(r *result.Result) error {
	if i := slices.IndexFunc(r.Faults, func(o chaos.Outcome) bool { return len(o.Nodes) == 0 }); i >= 0 {
		return fmt.Errorf("the fault %q had no effect: %s", r.Faults[i].Fault, r.Faults[i].Note)
	}
	if r.Verdict != verdict.Pass {
		return fmt.Errorf("the simulation has the verdict %s: %s", r.Verdict, strings.Join(slices.Concat(r.Kinds(), r.Report.Unknown), ", "))
	}
	return nil
}

// readAtEnd counts the offsets at which the final read has found each record of a topic. complete reports
// whether it has reached the end of each partition.
func readAtEnd(table *history.Table, topic chaos.Topic) (copies map[history.ValueID]int, complete bool) {
	if table == nil {
		return nil, false
	}
	copies = map[history.ValueID]int{}
	for index := range topic.Partitions {
		p, end, values := history.Partition{Topic: topic.Name, Index: int32(index)}, int64(-1), map[int64]history.ValueID{}
		for _, listed := range table.Ends {
			if listed.Process == clients.FinalReaderName && listed.Partition == p {
				end = listed.End
			}
		}
		for _, step := range table.Reads {
			if step.Process == clients.FinalReaderName && step.Partition == p {
				for i, value := range step.Values {
					values[step.Offset+int64(i)] = value
				}
			}
		}
		if _, hasLast := values[end-1]; end != 0 && !hasLast {
			return nil, false
		}
		for _, value := range values {
			copies[value]++
		}
	}
	return copies, true
}

// longestStop returns the longest time from a send to the next acknowledgement in its partition. The gap
// between two acknowledgements would also count the time in which nothing was sent.
func longestStop(sends []history.SendOp, phases chaos.Phases) (longest time.Duration, stayedStopped bool) {
	acks, partitions := map[int32][]int64{}, map[string]int32{} // A failed send has only its key.
	for _, s := range sends {
		if s.Outcome == history.OK {
			acks[s.Partition], partitions[s.Key] = append(acks[s.Partition], s.Done), s.Partition
		}
	}
	for _, times := range acks {
		slices.Sort(times)
	}
	end := int64(phases.HealEnd())
	for _, s := range sends {
		p, known := partitions[s.Key]
		if !known || s.Invoked < int64(phases.Calm) || s.Invoked > int64(phases.FaultsEnd()) {
			continue
		}
		resumed := end
		if next, _ := slices.BinarySearch(acks[p], s.Invoked); next < len(acks[p]) {
			resumed = min(acks[p][next], end)
		}
		longest, stayedStopped = max(longest, time.Duration(resumed-s.Invoked)), stayedStopped || resumed == end
	}
	return longest, stayedStopped
}

// leadsInSync reports whether a node leads a partition of a topic at some time, with a complete ISR.
func leadsInSync(seen *sim.Recording, topic chaos.Topic, node int, at time.Duration) bool {
	partitions := map[int32]guest.Line{}
	for _, a := range seen.Accounts {
		if a.At < at && a.Line.Event == guest.EventPartition && a.Line.Topic == topic.Name {
			partitions[a.Line.Partition] = a.Line
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(partitions)), func(p guest.Line) bool {
		return int(p.Leader) == node && len(p.ISR) == topic.ReplicationFactor && int(slices.Min(p.Replicas)) == node-topic.ReplicationFactor+1
	})
}
