package findings

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
)

// QuietTime is how long nothing must have happened before a program counts as settled. It is also a
// suitable interval between calls of Settled.
const QuietTime = 5 * time.Second

// Settled reports whether a run can stop without waiting for the clients' timeouts: all pipelines are
// complete, every group has committed all records and has its partitions assigned, and the program
// has been idle for QuietTime. It does not need log.Final. The caller must know that the input and
// the faults are over.
//
// An exactly-once pipeline settles only if its output is transactional. Otherwise nothing fences a
// stalled instance, which may still write a duplicate when its timeout expires.
func Settled(log *traffic.Log, pipelines []chaos.Pipeline, now time.Duration) bool {
	since := now - QuietTime
	if len(pipelines) == 0 || len(log.Incomplete) > 0 || len(log.Produces) == 0 || log.Produces[len(log.Produces)-1].Sent > since ||
		len(log.Assignments) > 0 && log.Assignments[len(log.Assignments)-1].At > since ||
		slices.ContainsFunc(log.Processes, func(p traffic.Process) bool { return max(p.From, p.To) > since }) {
		return false
	}
	// A program that lost a record or has no transactions is polled until its timeouts expire, so
	// these cases are decided without the index, which is expensive to build.
	if slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return !mayBeComplete(log, p) }) {
		return false
	}
	x := newIndex(log)
	return !slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return !x.complete(p) }) && x.groupsCaughtUp()
}

// mayBeComplete reports whether an output was sent for every key of a pipeline's source, and whether
// the outputs are transactional if the pipeline is exactly-once.
func mayBeComplete(log *traffic.Log, p chaos.Pipeline) bool {
	sent := map[string]bool{}
	for _, produce := range log.Produces {
		if produce.Partition.Topic != p.To {
			continue
		}
		if p.Has(chaos.ExactlyOnce) && !produce.Transactional {
			return false
		}
		for _, r := range produce.Records {
			sent[string(r.Key)] = true
		}
	}
	return !slices.ContainsFunc(log.Produces, func(produce traffic.Produce) bool {
		return produce.Partition.Topic == p.From && slices.ContainsFunc(produce.Records, func(r traffic.Record) bool { return !sent[string(r.Key)] })
	})
}

// complete reports whether every input that may have been appended has an accepted output.
func (x *index) complete(p chaos.Pipeline) bool {
	from, to := x.topics[p.From], x.topics[p.To]
	if from == nil || to == nil || len(from.sends) == 0 {
		return false
	}
	needed := map[string]int{}
	for _, s := range from.sends {
		if s == s.content.sends[0] || s.content.deliberate && s.first == s {
			needed[string(s.content.key)]++
		}
	}
	for _, s := range to.sends {
		key := string(s.content.key)
		if !s.accepted() || s.retry != nil {
			continue
		}
		if needed[key]--; needed[key] <= 0 || !p.Has(chaos.ExactlyOnce) && !p.Has(chaos.InOrder) {
			delete(needed, key)
		}
	}
	return len(needed) == 0
}

// groupsCaughtUp reports whether no group has a record left to process, or a rebalance in progress.
func (x *index) groupsCaughtUp() bool {
	type group struct {
		partitions map[traffic.Partition]bool     // all that it has ever had
		members    map[string][]traffic.Partition // the current assignments
	}
	groups := map[string]*group{}
	for _, a := range x.log.Assignments {
		if groups[a.Group] == nil {
			groups[a.Group] = &group{map[traffic.Partition]bool{}, map[string][]traffic.Partition{}}
		}
		groups[a.Group].members[a.Client] = a.Partitions
		for _, p := range a.Partitions {
			groups[a.Group].partitions[p] = true
		}
	}
	ends := map[traffic.Partition]int64{}
	for _, t := range x.sortedTopics {
		for _, s := range t.sends {
			ends[s.Partition] = max(ends[s.Partition], s.offset+1)
		}
	}
	for _, f := range x.log.Fetches {
		if len(f.Records) > 0 {
			ends[f.Partition] = max(ends[f.Partition], f.Records[len(f.Records)-1].Offset+1)
		}
	}
	for name, g := range groups {
		owned, owners, idle := 0, 0, false
		for client, partitions := range g.members {
			if owned += len(partitions); len(partitions) > 0 {
				owners++
			} else if p := x.processAt(client, x.end); p != nil && p.To == 0 {
				idle = true
			}
		}
		// A running instance without partitions is waiting to join, unless there are too few.
		if owned != len(g.partitions) || idle && owners < owned {
			return false
		}
		for id := range g.partitions {
			if x.partition(id).committedBy(name) < ends[id] {
				return false
			}
		}
	}
	return true
}
