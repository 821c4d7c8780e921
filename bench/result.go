package bench

import (
	"fmt"
	"io"
	"time"
)

// Result holds the measurements of a run.
type Result struct {
	Workload Workload  `json:"workload"`
	Began    time.Time `json:"began"`
	Produce  Part      `json:"produce"`
	Consume  Part      `json:"consume"`
	// RateMissed is set if the producers stayed more than 2 % below the workload's rate.
	RateMissed bool `json:"rate_missed,omitempty"`
	// Disconnected is set if a broker closed a connection after the producers had started.
	Disconnected bool `json:"disconnected,omitempty"`
	// Expired counts the records that were deleted because of the workload's retention settings.
	Expired int64 `json:"expired,omitempty"`
	// Broker is the brokers' usage over the whole run.
	Broker Usage `json:"broker"`
	// ProduceMs is the latency from a record's intended send time to its acknowledgement.
	// EndToEndMs is the latency to its delivery to a concurrent consumer.
	ProduceMs  Percentiles `json:"produce_ms"`
	EndToEndMs Percentiles `json:"end_to_end_ms"`
	Series     []Second    `json:"series"`
	// Produced and EndToEnd are the full histograms of those latencies.
	Produced Histogram `json:"produce_hdr"`
	EndToEnd Histogram `json:"end_to_end_hdr"`
	// CommitMs is the latency of transaction commits, if there were any.
	CommitMs Percentiles `json:"commit_ms"`
	// Backlog is the number of records that were written before the consumers started (see
	// Workload.BacklogSeconds). CatchUpSeconds is how long the consumers took to get within half a
	// second of the producers.
	Backlog        int64   `json:"backlog,omitempty"`
	CatchUpSeconds float64 `json:"catch_up_s,omitempty"`
	// Faults lists the injected faults, if any. Phases has the client statistics before, during and
	// after them.
	Faults []Struck `json:"faults,omitempty"`
	Phases []Phase  `json:"phases,omitempty"`
	// Repeated counts records that a group read again, for example after a rebalance. They are
	// excluded from all other figures.
	Repeated int64   `json:"repeated,omitempty"`
	Machine  Machine `json:"machine"`
	// Replicas is the number of replicas that each partition had.
	Replicas int `json:"replicas,omitempty"`
	// Leftover is why the run's topics or groups could not be erased, if they could not.
	Leftover string `json:"leftover,omitempty"`
	// Command reproduces the result. The caller of Run sets it.
	Command string `json:"command,omitempty"`
}

func (r *Result) latencies(produced, consumed *recorder) {
	r.Produced, r.ProduceMs = produced.total, produced.total.Percentiles()
	if r.Workload.Read == readConcurrently { // end-to-end latency is meaningless when reading afterwards
		r.EndToEnd, r.EndToEndMs = consumed.total, consumed.total.Percentiles()
	}
}

// Line formats the result as one line for scripts.
func (r *Result) Line() string {
	line := fmt.Sprintf("produced_per_s=%.0f produced_mib_per_s=%.1f consumed_mib_per_s=%.1f p50_ms=%.1f p99_ms=%.1f p999_ms=%.1f",
		r.Produce.PerSecond(), r.Produce.MiBPerSecond(), r.Consume.MiBPerSecond(), r.ProduceMs.P50, r.ProduceMs.P99, r.ProduceMs.P999)
	if r.Broker.RSSBytes > 0 {
		line += fmt.Sprintf(" broker_cpu_s_per_gib=%.2f broker_rss_mib=%.0f",
			ratio(r.Broker.CPUSeconds, float64(r.Produce.Bytes)/gib), float64(r.Broker.RSSBytes)/mib)
	}
	return line
}

// Text formats the result for people.
func (r *Result) Text() string {
	text := ""
	part := func(name string, p *Part) {
		if p.Records == 0 {
			return
		}
		text += fmt.Sprintf("%s: %d records in %.2f s, %.0f/s, %.1f MiB/s; cores %.0f %% busy, client %.1f s of CPU; limit: %s\n",
			name, p.Records, p.Seconds, p.PerSecond(), p.MiBPerSecond(), 100*p.Busy, p.Client, p.Bound)
		if b := p.Broker; b.RSSBytes > 0 {
			text += fmt.Sprintf("  broker: %.2f s of CPU per GiB, %.1f µs per record, %d reads, %d writes, %d waits, %.0f MiB to disk\n",
				p.BrokerCPUPerGiB(), ratio(1e6*b.CPUSeconds, float64(p.Records)), b.ReadCalls, b.WriteCalls, b.Switches, float64(b.WrittenBytes)/mib)
		}
	}
	part("produce", &r.Produce)
	part("consume", &r.Consume)
	latency := func(name string, p Percentiles) {
		if p.Count > 0 {
			text += fmt.Sprintf("%s ms: p50 %.2f, p90 %.2f, p99 %.2f, p99.9 %.2f, p99.99 %.2f, max %.2f\n", name, p.P50, p.P90, p.P99, p.P999, p.P9999, p.Max)
		}
	}
	latency("produce", r.ProduceMs)
	latency("end to end", r.EndToEndMs)
	latency("commit", r.CommitMs)
	for _, f := range r.Faults {
		text += fmt.Sprintf("from %.1f s to %.1f s: %s\n", f.From, f.To, f.Words)
	}
	for _, p := range r.Phases {
		text += fmt.Sprintf("%s (%.1f s): longest write gap %.0f ms, longest read gap %.0f ms; produce p50 %.2f, p99 %.2f, max %.0f ms; end to end p99 %.2f ms\n",
			p.Name, p.Seconds, p.WriteGapMs, p.ReadGapMs, p.Produce.P50, p.Produce.P99, p.Produce.Max, p.EndToEnd.P99)
	}
	if r.Backlog > 0 {
		text += fmt.Sprintf("backlog: %d records, caught up with after %.1f s\n", r.Backlog, r.CatchUpSeconds)
	}
	if r.Expired > 0 {
		text += fmt.Sprintf("retention: %d records deleted\n", r.Expired)
	}
	if r.RateMissed {
		text += fmt.Sprintf("missed the rate: %.0f of %d records per second\n", r.Produce.PerSecond(), r.Workload.Rate)
	}
	return text
}

// Histograms writes each non-empty latency histogram in HdrHistogram's text format, in
// milliseconds. It calls create with the histogram's name to open the output.
func (r *Result) Histograms(create func(name string) (io.WriteCloser, error)) error {
	for _, each := range []struct {
		name      string
		latencies Histogram
	}{{"produce", r.Produced}, {"end-to-end", r.EndToEnd}} {
		if each.latencies.Count() == 0 {
			continue
		}
		w, err := create(each.name)
		if err != nil {
			return err
		}
		err = each.latencies.print(w)
		if closeErr := w.Close(); err == nil {
			err = closeErr
		}
		if err != nil {
			return fmt.Errorf("histogram %s: %w", each.name, err)
		}
	}
	return nil
}
