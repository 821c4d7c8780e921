package findings

import (
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// progressTime is how long a program with a backlog may go without an output before its run ends.
// It exceeds graceTime, so that a backlog that has stopped moving counts as missing.
const progressTime = 30 * time.Second

// ExtendDeadline returns until when a run that was due to end at deadline should continue, because
// the program is still making progress on a pipeline. Call it again, with the original deadline,
// once that time has come.
//
// Neither a duplicate nor the output of a late input is progress. Otherwise a program that repeats
// itself, or that feeds its own source, would never finish.
func ExtendDeadline(log *traffic.Log, pipelines []chaos.Pipeline, deadline time.Duration) time.Duration {
	extended := deadline
	for _, p := range pipelines {
		needed, targets := inputsByID(log, p.Source(), deadline-graceTime), p.Targets()
		var last time.Duration
		for _, produce := range log.Produces {
			if !(&send{Produce: &produce}).accepted() {
				continue
			}
			for _, r := range produce.Records {
				for _, id := range outputIDs(targets, produce.Partition.Topic, r) {
					if needed[id] > 0 {
						last = produce.Sent
					}
					if needed[id]--; needed[id] <= 0 {
						delete(needed, id)
					}
				}
			}
		}
		switch {
		case last == 0:
		case len(needed) > 0:
			extended = max(extended, last+progressTime)
		default:
			extended = max(extended, last+QuietTime) // the last transaction may still be open
		}
	}
	return extended
}

// inputsByID counts the distinct records of each ID that were sent to a source up to a time.
func inputsByID(log *traffic.Log, source chaos.End, until time.Duration) map[string]int {
	counts, seen := map[string]int{}, map[[2]string]bool{}
	for _, produce := range log.Produces {
		if produce.Partition.Topic != source.Topic || produce.Sent > until && produce.Client != traffic.InputClient {
			continue
		}
		for _, r := range produce.Records {
			id, _ := identify(source, r)
			if input := [2]string{id, string(r.Value)}; id != "" && !seen[input] {
				seen[input] = true
				counts[id]++
			}
		}
	}
	return counts
}
