package summary

import (
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/guest"
)

// durability reports what became of the acknowledged records. It claims that none was lost only if
// the final read has reached the end of every partition.
func durability(r *result.Result) []string {
	lost, acksOne, acksAll := r.Report.Counts[verdict.LostWrite], 0, 0
	for _, record := range r.Lost() {
		if record.Acks == history.AcksAll {
			acksAll++
		} else {
			acksOne++
		}
	}
	removed := 0
	for _, n := range r.Checks.CleanedUp {
		removed += n
	}
	sentences := []string{
		"The cluster acknowledged " + english.Plural(r.Acked, "record", "") + ".",
		ifAny(lost, "It LOST %s that it had to keep.", number(lost)),
		ifAny(acksOne, "It lost %s with acks=1, which permits that.", number(acksOne)),
		ifAny(acksAll, "It lost %s to faults or settings that the guarantees exclude, such as an unclean election.", number(acksAll)),
	}
	switch {
	case !slices.Contains(r.Checks.Passed, string(verdict.Unseen)):
		sentences = append(sentences, "No complete final read has verified the rest.")
	case lost+acksOne+acksAll == 0:
		sentences = append(sentences, "None was lost.")
	}
	return append(sentences, ifAny(removed, "Retention, compaction or a delete request removed %s, as configured.", english.Plural(removed, "record", "")))
}

func ordering(r *result.Result) []string {
	read := 0
	for _, s := range r.Served {
		read += s.Read
	}
	violations, permitted := r.Report.Counts, r.Report.Exceptions
	reordered, duplicated, skipped := violations[verdict.Reordered]+violations[verdict.NonMonotonicPoll], violations[verdict.Duplicate], violations[verdict.PollSkip]
	retried := permitted[verdict.Duplicate][validate.Retried]
	excused := permitted[verdict.Duplicate][validate.Retained]
	for _, kind := range []verdict.Kind{verdict.Reordered, verdict.NonMonotonicPoll, verdict.Duplicate, verdict.PollSkip} {
		excused += permitted[kind][validate.Forgotten]
	}
	sentences := []string{
		"Consumers read " + english.Plural(read, "record", "") + ".",
		ifAny(reordered+duplicated+skipped, "They got %s OUT OF ORDER and %s TWICE, and SKIPPED %s.", number(reordered), number(duplicated), number(skipped)),
		ifAny(retried, "Retries without idempotence duplicated %s, which Kafka permits.", number(retried)),
		ifAny(excused, "Permitted losses or deletions duplicated, reordered or skipped %s.", number(excused)),
	}
	if reordered+duplicated+skipped+retried+excused == 0 {
		sentences = append(sentences, "None was out of order, duplicated or skipped.")
	}
	return sentences
}

func recovery(r *result.Result, seen *sim.Recording) []string {
	sentences := []string{fmt.Sprintf("The run had %s and %s.", english.Plural(restarts(seen), "node restart", ""), english.Plural(leaderChanges(seen), "leader change", ""))}
	acks := acknowledgements(seen.Table)
	if len(acks) > 1 {
		sentences = append(sentences, "The longest time without any successful write was "+duration(longestGap(acks))+".")
	}
	end := r.Plan.Phases.FaultsEnd().D()
	if i, _ := slices.BinarySearch(acks, end); i < len(acks) {
		sentences = append(sentences, "After the faults, the first write succeeded within "+duration(acks[i]-end)+".")
	} else if len(acks) > 0 {
		sentences = append(sentences, "After the faults, no write succeeded.")
	}
	if slices.Contains(r.Checks.Passed, "isr-not-full") {
		sentences = append(sentences, "At the end, all running replicas were in sync.")
	}
	return sentences
}

func checks(c *oracle.Report) []string {
	return []string{
		fmt.Sprintf("%d passed and %d failed.", len(c.Passed)+len(c.Excused), len(c.Failed)),
		ifAny(len(c.Excused), "A documented exception applied to %d.", len(c.Excused)),
		fmt.Sprintf("Another %d cover features that this run did not use.", len(c.NotApplicable)),
	}
}

// acknowledgements returns the times of all acknowledged sends, in ascending order.
func acknowledgements(table *history.Table) (times []time.Duration) {
	for i := range table.Sends {
		if s := &table.Sends[i]; s.Acknowledged() {
			times = append(times, time.Duration(s.Done))
		}
	}
	slices.Sort(times)
	return times
}

func longestGap(times []time.Duration) (longest time.Duration) {
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i]-times[i-1])
	}
	return longest
}

func restarts(seen *sim.Recording) (n int) {
	started := map[string]bool{}
	for _, life := range seen.Lives {
		if started[life.Node] && result.IsNode(life.Node) {
			n++
		}
		started[life.Node] = true
	}
	return n
}

// leaderChanges counts how often another node became the leader of a partition.
func leaderChanges(seen *sim.Recording) (n int) {
	leaders := map[history.Partition]int32{}
	for _, a := range seen.Accounts {
		if a.Line.Event != guest.EventPartition || a.Line.Leader < 0 {
			continue
		}
		p := history.Partition{Topic: a.Line.Topic, Index: a.Line.Partition}
		if before, known := leaders[p]; known && before != a.Line.Leader {
			n++
		}
		leaders[p] = a.Line.Leader
	}
	return n
}
