package findings

import (
	"net/http"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
)

// workTime is how long an instance counts as working after it has handled a record. By default, it
// takes that long to commit one.
const workTime = 5 * time.Second

// A work is a sign that an instance handles records. broker is empty if none is known.
type work struct {
	at               time.Duration
	instance, broker string
}

// CountHits returns the number of faults that hit the program while it worked: those of a running
// instance that had just handled a record or did so during the fault, and those of the broker involved.
// The failed calls to one endpoint count as one fault.
func CountHits(log *traffic.Log) (hits int) {
	for _, sink := range log.Sinks {
		if sink.Lookups[0]+sink.Lookups[http.StatusServiceUnavailable] > 0 ||
			slices.ContainsFunc(sink.Calls, func(c traffic.Call) bool { return c.Status != http.StatusOK }) {
			hits++
		}
	}
	all := listWork(log)
	for _, f := range log.Faults {
		if f.Aimed || slices.ContainsFunc(all, func(w work) bool { return w.hitBy(f, log.Processes) }) {
			hits++
		}
	}
	return hits
}

func (w work) hitBy(f traffic.Fault, processes []traffic.Process) bool {
	return f.From-workTime <= w.at && w.at <= max(f.From, f.To) &&
		(slices.Contains(f.Machines, w.instance) || slices.Contains(f.Machines, w.broker)) &&
		slices.ContainsFunc(processes, func(p traffic.Process) bool {
			return p.Instance == w.instance && p.From <= w.at && (p.To == 0 || p.To >= f.From)
		})
}

func listWork(log *traffic.Log) (all []work) {
	for _, p := range log.Produces {
		all = append(all, work{p.Sent, p.Client, p.Broker})
	}
	for _, f := range log.Fetches {
		all = append(all, work{f.Answered, f.Client, f.Broker})
	}
	type position struct {
		group     string
		partition traffic.Partition
	}
	committed := map[position]int64{}
	for _, c := range log.Commits {
		if key := (position{c.Group, c.Partition}); c.Offset > committed[key] { // idle clients repeat their commits
			committed[key], all = c.Offset, append(all, work{at: c.Sent, instance: c.Client})
		}
	}
	for _, source := range log.Sources {
		for _, c := range source.Calls {
			if c.Effective {
				all = append(all, work{at: c.Answered, instance: c.Instance})
			}
		}
	}
	return all
}
