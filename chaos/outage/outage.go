// Package outage measures, from the clients' history, how a lasting fault has interrupted service.
// Simulations and runs on real processes share it.
package outage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// An Activity is a kind of operation that must keep succeeding.
type Activity string

// The activities.
const (
	Writes       Activity = "writes"
	Reads        Activity = "reads"
	Commits      Activity = "commits"
	Transactions Activity = "transactions"
)

var activities = []Activity{Writes, Reads, Commits, Transactions}

// An Outage describes one stream of operations during the fault.
type Outage struct {
	Activity Activity
	Subject  string        // the partition or client
	Longest  time.Duration // without a success
	Resumed  bool          // it had a success after the plan's resume_within
	// Tail is the stream's partition if that may wait for its leader (see [tails]), and otherwise nil.
	Tail *history.Partition
}

// String describes an outage that has not ended.
func (o Outage) String() string {
	return fmt.Sprintf("%s %s did not resume while the fault lasted: none succeeded for %v", o.Activity, o.Subject, o.Longest.Round(time.Millisecond))
}

// Measure returns an outage for each stream with a success at any time of the run: the acks=all writes
// to each partition of a canary, each consumer's reads of those, each group's commits and each client's
// transactions. It returns nil for a plan without a lasting fault.
func Measure(plan *chaos.Plan, table *history.Table) (all []Outage) {
	from, ok := plan.LastingFrom()
	due, end := int64(from+plan.ResumeWithin), int64(plan.Phases.FaultsEnd())
	if !ok || due >= end {
		return nil
	}
	streams, partitions := successes(plan, table)
	waiting := tails(plan, table)
	for _, activity := range activities {
		for _, subject := range slices.Sorted(maps.Keys(streams[activity])) {
			last, longest := int64(from), int64(0)
			for _, at := range slices.Sorted(slices.Values(streams[activity][subject])) {
				if at > last && at < end {
					last, longest = at, max(longest, at-last)
				}
			}
			o := Outage{Activity: activity, Subject: subject, Longest: time.Duration(max(longest, end-last)), Resumed: last >= due}
			if p, ok := partitions[subject]; ok && waiting[p] {
				o.Tail = &p
			}
			all = append(all, o)
		}
	}
	return all
}

// Summary returns the longest outage of each activity, as in "writes=9.1s reads=never".
func Summary(all []Outage) string {
	var parts []string
	for _, activity := range activities {
		own := slices.DeleteFunc(slices.Clone(all), func(o Outage) bool { return o.Activity != activity })
		if slices.ContainsFunc(own, func(o Outage) bool { return !o.Resumed }) {
			parts = append(parts, fmt.Sprintf("%s=never", activity))
		} else if len(own) > 0 {
			worst := slices.MaxFunc(own, func(a, b Outage) int { return cmp.Compare(a.Longest, b.Longest) })
			parts = append(parts, fmt.Sprintf("%s=%.1fs", activity, worst.Longest.Seconds()))
		}
	}
	return strings.Join(parts, " ")
}

// ShortestWriteGap returns the outage of the least affected partition, unless none has resumed. If the
// fault has spared its leader, that is the cluster's own delay, without the timeouts of clients.
func ShortestWriteGap(all []Outage) (gap time.Duration, ok bool) {
	for _, o := range all {
		if o.Activity == Writes && o.Resumed && (!ok || o.Longest < gap) {
			gap, ok = o.Longest, true
		}
	}
	return gap, ok
}

// successes returns the times at which operations succeeded, by activity and subject, and the partition
// of each subject that has one.
func successes(plan *chaos.Plan, table *history.Table) (map[Activity]map[string][]int64, map[string]history.Partition) {
	streams := map[Activity]map[string][]int64{Writes: {}, Reads: {}, Commits: {}, Transactions: {}}
	partitions := map[string]history.Partition{}
	add := func(a Activity, subject string, at int64) { streams[a][subject] = append(streams[a][subject], at) }
	hasCanary := func(p history.Partition) bool {
		return slices.ContainsFunc(plan.Side.Canaries, func(c chaos.Canary) bool { return slices.Contains(c.Topics, p.Topic) })
	}
	for _, s := range table.Sends {
		if p, _ := s.Place(); s.Acknowledged() && s.Acks == history.AcksAll && hasCanary(p) {
			subject := "to " + p.String()
			partitions[subject] = p
			add(Writes, subject, s.Done)
		}
	}
	for i := range plan.Consumers {
		name := fmt.Sprint("consumer-", i+1)
		for _, r := range table.Reads {
			if r.Process == name && len(r.Values) > 0 && hasCanary(r.Partition) {
				subject := fmt.Sprintf("of %s by %s", r.Partition, name)
				partitions[subject] = r.Partition
				add(Reads, subject, r.Done)
			}
		}
	}
	for _, c := range table.Commits {
		if c.Outcome == history.OK {
			add(Commits, "of group "+c.Group, c.Done)
		}
	}
	for _, x := range table.Txns {
		if x.Committed() {
			client, _, _ := strings.Cut(x.Process, ".") // without the number of its incarnation
			add(Transactions, "of "+client, x.Done)
		}
	}
	return streams, partitions
}
