package simulator

import (
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/chaos/result"
)

// describePlan prints a plan's cluster and clients. Faults are printed separately, after they have
// happened.
func describePlan(out io.Writer, plan *chaos.Plan) {
	phases, faults := plan.Phases, len(plan.Schedule)+result.AppFaults(plan)
	fmt.Fprintf(out, "seed %d: %s, %s; %v calm, %v of faults, %v to heal, %v to read\n",
		plan.Seed, english.Plural(plan.Cluster.Nodes, "node", ""), english.Plural(faults, "fault", ""), phases.Calm, phases.Faults, phases.Heal, phases.Read)
	if plan.App != nil {
		if incident := plan.App.Incident; incident != nil {
			fmt.Fprintf(out, "incident: %s\n", incident.Name)
		}
		for _, s := range plan.App.AllServices() {
			fmt.Fprintf(out, "%s: %s\n", s.Name, english.Plural(s.Instances, "instance", ""))
		}
		for _, t := range plan.App.Topics {
			fmt.Fprintf(out, "topic %s: %s\n", t.Name, english.Plural(t.Partitions, "partition", ""))
		}
		for _, input := range plan.App.Inputs {
			fmt.Fprintf(out, "input to %s: %s\n", input.Topic, english.Plural(input.Len(), "record", ""))
		}
		return
	}
	for _, t := range plan.Cluster.Topics {
		fmt.Fprintf(out, "topic %s: %s of %s, min.insync.replicas %d", t.Name, english.Plural(t.Partitions, "partition", ""),
			english.Plural(t.ReplicationFactor, "replica", ""), plan.Cluster.MinInsyncReplicas(t))
		if plan.Durable(t) {
			fmt.Fprint(out, ", acknowledged when synced")
		}
		fmt.Fprintln(out)
	}
	for _, line := range plan.DescribeExtremes() {
		fmt.Fprintln(out, "extreme setting of", line)
	}
	for i, p := range plan.Producers {
		fmt.Fprintf(out, "producer-%d: %v records/s of %d bytes to %s, acks %s", i+1, p.RecordsPerSecond, p.ValueBytes, strings.Join(p.Topics, " and "), p.Acks)
		for _, word := range []struct {
			is   bool
			text string
		}{
			{p.Idempotent, "idempotent"}, {p.Keys > 0, english.Plural(p.Keys, "key", "")}, {p.Linger > 0, "linger " + p.Linger.String()},
			{p.Compression != "" && p.Compression != "none", p.Compression}, {p.Profile != "", "profile " + string(p.Profile)},
		} {
			if word.is {
				fmt.Fprint(out, ", ", word.text)
			}
		}
		fmt.Fprintln(out)
	}
	for i, c := range plan.Consumers {
		fmt.Fprintf(out, "consumer-%d: %s from the beginning\n", i+1, strings.Join(c.Topics, " and "))
	}
}

// printDropped names the parts that were dropped when a plan was adapted to its runner.
func printDropped(out io.Writer, parts []string) {
	if len(parts) > 0 {
		fmt.Fprintf(out, "parts of the plan that this run omits: %s\n", strings.Join(parts, ", "))
	}
}
