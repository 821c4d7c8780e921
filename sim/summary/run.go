package summary

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
)

// Run explains a simulation of the built-in clients. The recording must be of the same run. kind
// describes the kind of its plan, and may be empty.
func Run(w io.Writer, r *result.Result, seen *sim.Recording, kind string) {
	switch r.Verdict {
	case verdict.Pass:
		fmt.Fprintf(w, "Seed %d passed: %s in %s of simulated time broke no guarantee.\n", r.Seed, english.Plural(r.FaultCount(), "fault", ""), duration(r.Virtual))
		if lost := len(r.Lost()); lost > 0 {
			fmt.Fprintf(w, "But the cluster LOST %s, which the settings permit.\n", english.Plural(lost, "acknowledged record", ""))
		}
	case verdict.Unknown:
		fmt.Fprintf(w, "Seed %d proves nothing: %s.\n", r.Seed, strings.Join(r.Report.Unknown, "; "))
	default:
		writeFailure(w, r)
	}
	fmt.Fprintln(w)
	if kind != "" {
		Item(w, "Plan", kind)
	}
	Item(w, "Cluster", describeCluster(&r.Plan.Cluster))
	Item(w, "Clients", describeClients(&r.Plan))
	if r.Plan.Core > 0 {
		Item(w, "Core", r.Plan.DescribeCore())
	}
	fmt.Fprintln(w)
	writeTimeline(w, r, seen)
	fmt.Fprintln(w)
	if r.Checks == nil {
		Item(w, "Checks", "The run ended early, so the records were not checked.")
		return
	}
	Item(w, "Durability", durability(r)...)
	writeLosses(w, r.Losses())
	Item(w, "Ordering", ordering(r)...)
	Item(w, "Recovery", recovery(r, seen)...)
	Item(w, "Checks", checks(r.Checks)...)
	fmt.Fprintln(w)
	writePhases(w, r.Served)
}

// lossesMax is how many permitted losses a summary describes.
const lossesMax = 3

func writeLosses(w io.Writer, losses []result.Loss) {
	for _, loss := range losses[:min(len(losses), lossesMax)] {
		Item(w, "Loss", loss.Summary(), loss.Cause())
	}
	if more := len(losses) - lossesMax; more > 0 {
		Item(w, "", fmt.Sprintf("The report shows %d more.", more))
	}
}

func describeCluster(c *chaos.Cluster) string {
	partitions, replicas := 0, 0
	for _, t := range c.Topics {
		partitions += t.Partitions
		replicas += t.Partitions * t.ReplicationFactor
	}
	text := fmt.Sprintf("%s; %s with %s and %s in all", english.Plural(c.Nodes, "node", ""), english.Plural(len(c.Topics), "topic", ""), english.Plural(partitions, "partition", ""), english.Plural(replicas, "replica", ""))
	if c.ObjectStore {
		text += "; an object store"
	}
	return text
}

func describeClients(p *chaos.Plan) string {
	var acks []string
	for _, producer := range p.Producers {
		acks = append(acks, "acks="+producer.Acks)
	}
	slices.Sort(acks)
	side := &p.Side
	others := len(p.Deleters) + len(side.Waiters) + len(side.Keepers) + len(side.Strangers) + len(side.Renewers) + len(side.Monitors) + len(side.Canaries) + len(side.Idlers)
	parts := []string{ifAny(len(acks), "%s (%s)", english.Plural(len(acks), "producer", ""), strings.Join(slices.Compact(acks), ", "))}
	for _, kind := range []struct {
		n    int
		noun string
	}{
		{len(p.Consumers), "consumer"}, {len(p.Groups), "consumer group"}, {len(p.Shares), "share group"},
		{len(p.Copiers) + len(side.Transactors), "transactional client"}, {len(p.Mirrors), "mirror"}, {others, "other client"},
	} {
		parts = append(parts, ifAny(kind.n, "%s", english.Plural(kind.n, kind.noun, "")))
	}
	if a := p.Activity; a != nil {
		parts = append(parts, fmt.Sprintf("an activity of %s on %s", english.Plural(len(a.Steps), "step", ""), english.Plural(len(a.Topics), "more topic", "")))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// writePhases writes the throughput and the latency of acknowledged writes in each phase.
func writePhases(w io.Writer, phases []result.Served) {
	const format = "%8s %8s %8s %8s %8s %8s"
	Row(w, "Phase", fmt.Sprintf(format, "writes/s", "reads/s", "p50", "p99", "longest", "failed"))
	unconfirmed := 0
	for _, s := range phases {
		unconfirmed += s.Unconfirmed
		if s.Length == 0 {
			continue
		}
		rate := func(n int) string { return number(int(float64(n)/s.Length.Seconds() + 0.5)) }
		latency := func(percentile float64) string {
			if s.Sends == 0 {
				return "-"
			}
			return duration(time.Duration(s.Latency.ValueAtQuantile(percentile)) * time.Microsecond)
		}
		Row(w, s.Phase, fmt.Sprintf(format, rate(s.Sends), rate(s.Read), latency(50), latency(99), latency(100), number(s.Failed-s.Unconfirmed)))
	}
	Item(w, "", "The times are the latencies of acknowledged writes. A failed write got an error or timed out, so nothing was promised for it.",
		ifAny(unconfirmed, "Not counted: %s with acks=0, which asks for no acknowledgement.", english.Plural(unconfirmed, "write", "")))
}
