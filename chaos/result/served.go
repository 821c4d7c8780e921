package result

import (
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// Served holds the clients' throughput and latency in one phase of a run, in simulated time. The
// same seed gives exactly the same figures.
type Served struct {
	Phase  string
	Length time.Duration
	Sends  int // sends that were acknowledged in this phase
	Failed int // sends that finished in this phase without an acknowledgement
	Read   int // records returned by polls that finished in this phase
	// Unconfirmed counts the sends in Failed that completed with acks=0, which requests no acknowledgement.
	Unconfirmed int
	// Latency holds the latencies of acknowledged sends, in microseconds, to three significant
	// digits.
	Latency *hdrhistogram.Histogram
}

// latencyMax is the histogram's upper limit, in microseconds. It exceeds the longest possible run.
const latencyMax = int64(24 * time.Hour / time.Microsecond)

// String formats the figures as one line.
func (s Served) String() string {
	words := fmt.Sprintf("%s: %d sends acknowledged and %d not, %d records read in %v", s.Phase, s.Sends, s.Failed, s.Read, s.Length)
	if s.Sends == 0 {
		return words
	}
	at := func(q float64) time.Duration { return time.Duration(s.Latency.ValueAtQuantile(q)) * time.Microsecond }
	return fmt.Sprintf("%s; latency p50 %v, p99 %v, p99.9 %v, longest %v", words, at(50), at(99), at(99.9), time.Duration(s.Latency.Max())*time.Microsecond)
}

// ServedBy summarizes a history for each phase of its plan.
func ServedBy(phases chaos.Phases, table *history.Table) []Served {
	ends := []chaos.Duration{phases.Calm, phases.FaultsEnd(), phases.HealEnd(), phases.End()}
	all := make([]Served, len(ends))
	from := chaos.Duration(0)
	for i, name := range []string{"calm", "faults", "heal", "read"} {
		all[i] = Served{Phase: name, Length: (ends[i] - from).D(), Latency: hdrhistogram.New(1, latencyMax, 3)}
		from = ends[i]
	}
	of := func(at int64) *Served {
		for i, end := range ends {
			if at < int64(end) {
				return &all[i]
			}
		}
		return &all[len(all)-1]
	}
	for i := range table.Sends {
		send := &table.Sends[i]
		switch {
		case send.Acknowledged():
			s := of(send.Done)
			s.Sends++
			_ = s.Latency.RecordValue(max(1, (send.Done-send.Invoked)/1000)) // within latencyMax
		case send.Ended:
			s := of(send.Done)
			s.Failed++
			if send.Outcome == history.OK {
				s.Unconfirmed++
			}
		}
	}
	for i := range table.Reads {
		of(table.Reads[i].Done).Read += len(table.Reads[i].Values)
	}
	return all
}
