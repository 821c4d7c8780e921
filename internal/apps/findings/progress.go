package findings

import (
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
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
		needed := inputsByKey(log, p.From, deadline-graceTime)
		var last time.Duration
		for _, produce := range log.Produces {
			if produce.Partition.Topic != p.To || !(&send{Produce: &produce}).accepted() {
				continue
			}
			for _, r := range produce.Records {
				if key := string(r.Key); needed[key] > 0 {
					last = produce.Sent
					if needed[key]--; needed[key] == 0 {
						delete(needed, key)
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

// inputsByKey counts the distinct records of each key that were sent to a topic up to a time.
func inputsByKey(log *traffic.Log, topic string, until time.Duration) map[string]int {
	counts, seen := map[string]int{}, map[[2]string]bool{}
	for _, produce := range log.Produces {
		if produce.Partition.Topic != topic || produce.Sent > until && produce.Client != traffic.InputClient {
			continue
		}
		for _, r := range produce.Records {
			if id := [2]string{string(r.Key), string(r.Value)}; len(r.Key) > 0 && !seen[id] {
				seen[id] = true
				counts[id[0]]++
			}
		}
	}
	return counts
}
