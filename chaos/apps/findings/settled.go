package findings

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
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
	if len(pipelines) == 0 || len(log.Incomplete) > 0 || len(log.Produces) == 0 || activeSince(log, since) || awaitsDecoding(log, pipelines) || hasSilentMember(log, now) {
		return false
	}
	isExternal := func(p chaos.Pipeline) bool { return endsInSink(log, p) || sourceNamed(log, p.From) != nil }
	if slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return isExternal(p) && !completeExternally(log, p, since) }) {
		return false
	}
	pipelines = slices.DeleteFunc(slices.Clone(pipelines), isExternal)
	// A program that lost a record or has no transactions is polled until its timeouts expire, so
	// these cases are decided without the index, which is expensive to build.
	if slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return !mayBeComplete(log, p) }) {
		return false
	}
	x := newIndex(log)
	return !slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return !x.complete(p) }) && x.groupsCaughtUp()
}

// IdleTime is how long nothing must have happened before a program counts as idle.
const IdleTime = progressTime

// Idle reports whether a run on real processes, where waiting is expensive, can stop although it is not
// Settled: every group has committed all records and has its partitions assigned, and nothing has
// happened for IdleTime since the faults ended. An output that the program holds back for longer
// is missed.
func Idle(log *traffic.Log, faultsEnd, now time.Duration) bool {
	since := now - IdleTime
	if since < faultsEnd || len(log.Assignments) == 0 || len(log.Incomplete) > 0 || activeSince(log, since) || hasSilentMember(log, now) {
		return false
	}
	for _, sink := range log.Sinks {
		if slices.ContainsFunc(sink.Rows, func(r traffic.Row) bool { return r.By > since }) || len(sink.Calls) > 0 && sink.Calls[len(sink.Calls)-1].Sent > since {
			return false
		}
	}
	return newIndex(log).groupsCaughtUp()
}

// activeSince reports whether a record was produced, a partition assigned, or a process started or
// ended after a time.
func activeSince(log *traffic.Log, since time.Duration) bool {
	return len(log.Produces) > 0 && log.Produces[len(log.Produces)-1].Sent > since ||
		len(log.Assignments) > 0 && log.Assignments[len(log.Assignments)-1].At > since ||
		slices.ContainsFunc(log.Processes, func(p traffic.Process) bool { return max(p.From, p.To) > since })
}

// outputIDs returns the IDs of a record if it is an output of a pipeline.
func outputIDs(targets []chaos.End, topic string, r traffic.Record) []string {
	for _, end := range targets {
		if end.Topic != topic {
			continue
		}
		if ids, selected := batchIDs(end, r); selected {
			return ids
		}
	}
	return nil
}

// mayBeComplete reports whether an output was sent for every ID of a pipeline's source, and whether
// the outputs are transactional if the pipeline is exactly-once.
func mayBeComplete(log *traffic.Log, p chaos.Pipeline) bool {
	sent, targets := map[string]bool{}, p.Targets()
	for _, produce := range log.Produces {
		for _, r := range produce.Records {
			for _, id := range outputIDs(targets, produce.Partition.Topic, r) {
				if sent[id] = true; id != "" && p.Has(chaos.ExactlyOnce) && !produce.Transactional {
					return false
				}
			}
		}
	}
	return !slices.ContainsFunc(log.Produces, func(produce traffic.Produce) bool {
		return produce.Partition.Topic == p.From && slices.ContainsFunc(produce.Records, func(r traffic.Record) bool {
			id, _ := identify(p.Source(), r)
			return id != "" && !sent[id]
		})
	})
}

// complete reports whether every input that may have been appended has an accepted output. An input
// without an ID is not awaited, because it cannot be judged.
func (x *index) complete(p chaos.Pipeline) bool {
	from := x.topics[p.From]
	if from == nil {
		return false
	}
	needed, targets, consumers := map[string]int{}, p.Targets(), x.consumersOf(from)
	for _, s := range from.sends {
		if s.isOwnTombstone(consumers) {
			continue
		}
		if id, _ := identify(p.Source(), s.record()); id != "" && (needed[id] == 0 || s == s.content.sends[0] || s.content.deliberate && s.first == s) {
			needed[id]++
		}
	}
	if len(needed) == 0 {
		return false
	}
	for _, t := range x.sortedTopics {
		for _, s := range t.sends {
			if !s.accepted() || s.retry != nil {
				continue
			}
			for _, id := range outputIDs(targets, t.name, s.record()) {
				if needed[id]--; needed[id] <= 0 || !p.Has(chaos.ExactlyOnce) && !p.Has(chaos.InOrder) {
					delete(needed, id)
				}
			}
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
		if slices.ContainsFunc(x.log.Acknowledgements, func(a traffic.Acknowledgement) bool { return a.Group == name }) {
			for id := range g.partitions {
				if !x.isAcknowledged(name, id, ends[id]) {
					return false
				}
			}
			continue
		}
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

// isAcknowledged reports whether a share group has finished the last record before an offset, and
// each that was delivered.
func (x *index) isAcknowledged(group string, id traffic.Partition, end int64) bool {
	open := map[int64]bool{}
	if end > 0 {
		open[end-1] = true
	}
	for _, f := range x.partition(id).fetches {
		if f.Share {
			for _, r := range f.Records {
				open[r.Offset] = true
			}
		}
	}
	for _, a := range x.log.Acknowledgements {
		if a.Group == group && a.Partition == id {
			for offset := max(a.First, 0); offset <= min(a.Last, end); offset++ {
				delete(open, offset)
			}
		}
	}
	return len(open) == 0
}
