package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	humanize "github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/reports"
)

func phases(plan *chaos.Plan) []reports.Span {
	p := plan.Phases
	ends := []chaos.Duration{0, p.Calm, p.FaultsEnd(), p.HealEnd(), p.End()}
	var all []reports.Span
	for i, name := range []string{"calm", "faults", "heal", "read"} {
		all = append(all, reports.Span{Name: name, From: at(ends[i].D()), To: at(ends[i+1].D())})
	}
	return all
}

// describePlan summarizes the plan for the report.
func describePlan(plan *chaos.Plan) []reports.Fact {
	p := plan.Phases
	facts := []reports.Fact{
		{Name: "Cluster", Words: describeCluster(&plan.Cluster)},
		{Name: "Topics", Words: each(plan.Cluster.Topics, describeTopic)},
		{Name: "Extreme settings", Words: plan.DescribeExtremes()},
		{Name: "Producers", Words: each(plan.Producers, describeProducer)},
		{Name: "Consumers", Words: each(plan.Consumers, describeConsumer)},
		{Name: "Groups", Words: slices.Concat(each(plan.Groups, describeGroup), each(plan.Shares, describeShareGroup))},
		{Name: "Side clients", Words: each(plan.Side.Each(), func(_ int, c chaos.SideClient) string { return c.String() })},
		{Name: "Moves", Words: slices.Concat(each(plan.Reassignments, describeMove), each(plan.ReplicaMoves, describeReplicaMove))},
		{Name: "Operations on nodes", Words: each(plan.Operations, func(_ int, o chaos.NodeOperation) string { return o.String() })},
		{Name: "Voters", Words: each(plan.VoterChanges, describeVoterChange)},
		{Name: "Migration", Words: plan.Migration.Describe()},
		{Name: "Scripted requests", Words: describeConformance(plan.Conformance)},
		{Name: "Mirrors", Words: each(plan.Mirrors, func(_ int, m chaos.Mirror) string { return m.String() })},
		{Name: "Faults", Words: []string{describeSchedule(plan.Schedule)}},
		{Name: "Core", Words: describeCore(plan)},
		{Name: "Time", Words: []string{fmt.Sprintf(
			"calm until %s, faults until %s, then healing until %s, and the final read until %s", p.Calm, p.FaultsEnd(), p.HealEnd(), p.End())}},
		{Name: "Promised", Words: describeGuarantees(plan)},
	}
	return slices.DeleteFunc(facts, func(f reports.Fact) bool { return len(f.Words) == 0 })
}

func describeCore(plan *chaos.Plan) []string {
	if plan.Core == 0 {
		return nil
	}
	return append([]string{plan.DescribeCore()}, each(plan.Absences(), func(_ int, f chaos.Fault) string { return f.String() })...)
}

func describeCluster(c *chaos.Cluster) []string {
	words := []string{english.Plural(c.Nodes, "node", "")}
	if c.Dirs > 1 {
		words = append(words, fmt.Sprintf("%d log directories each", c.Dirs))
	}
	if settings := describeSettings(c.Config); settings != "" {
		words = append(words, settings)
	}
	return words
}

func each[T any](all []T, words func(int, T) string) []string {
	var found []string
	for i, one := range all {
		found = append(found, words(i+1, one))
	}
	return found
}

func describeMove(_ int, r chaos.Reassignment) string {
	if len(r.Replicas) == 0 {
		return fmt.Sprintf("at %s the reassignment of %s-%d is cancelled", r.At, r.Topic, r.Partition)
	}
	return fmt.Sprintf("at %s %s-%d is reassigned to nodes %v", r.At, r.Topic, r.Partition, r.Replicas)
}

func describeReplicaMove(_ int, m chaos.ReplicaMove) string {
	return fmt.Sprintf("at %s node %d moves %s-%d to its log directory %d", m.At, m.Node, m.Topic, m.Partition, m.Dir)
}

func describeVoterChange(_ int, c chaos.VoterChange) string {
	if c.Remove {
		return fmt.Sprintf("at %s node %d is removed from the voters of the metadata quorum", c.At, c.Node)
	}
	return fmt.Sprintf("at %s node %d is added to the voters of the metadata quorum", c.At, c.Node)
}

func describeSettings(config map[string]string) string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(config)) {
		words = append(words, key+"="+config[key])
	}
	return strings.Join(words, ", ")
}

func describeTopic(_ int, t chaos.Topic) string {
	words := fmt.Sprintf("%s: %s of %s", t.Name, english.Plural(t.Partitions, "partition", ""), english.Plural(t.ReplicationFactor, "replica", ""))
	if settings := describeSettings(t.Config); settings != "" {
		words += ", " + settings
	}
	return words
}

func describeProducer(number int, p chaos.Producer) string {
	words := []string{fmt.Sprintf("%g records a second of %s", p.RecordsPerSecond, english.Plural(p.ValueBytes, "byte", "")), "acks=" + p.Acks}
	if p.Idempotent {
		words = append(words, "idempotent")
	}
	if p.Linger > 0 {
		words = append(words, "linger "+p.Linger.String())
	}
	words = append(words, "batches to "+humanize.IBytes(uint64(p.BatchBytes)), fmt.Sprintf("%d in flight", p.MaxInFlight))
	if p.Compression != "" && p.Compression != "none" {
		words = append(words, p.Compression)
	}
	if p.Keys > 0 {
		words = append(words, english.Plural(p.Keys, "key", ""))
	}
	return fmt.Sprintf("producer-%d to %s: %s", number, strings.Join(p.Topics, ", "), strings.Join(words, ", "))
}

func describeConsumer(number int, c chaos.Consumer) string {
	return fmt.Sprintf("consumer-%d of %s: fetches of %s at most, waiting %s at most",
		number, strings.Join(c.Topics, ", "), humanize.IBytes(uint64(c.MaxBytes)), c.MaxWait)
}

func describeGroup(_ int, g chaos.Group) string {
	words := []string{fmt.Sprintf("%s of %s", english.Plural(g.Members, "member", ""), strings.Join(g.Topics, ", "))}
	switch g.Protocol {
	case chaos.ConsumerProtocol:
		words = append(words, "assigned by the coordinator (KIP-848)")
	case chaos.StreamsProtocol:
		words = append(words, "the threads of an application (KIP-1071)")
	}
	if words = append(words, g.Balancer, "session "+g.Session.String()); g.Static {
		words = append(words, "static")
	}
	if g.Stay > 0 {
		words = append(words, fmt.Sprintf("staying %s, away %s, %g of the departures without a leave request", g.Stay, g.Away, g.Vanish))
	}
	return fmt.Sprintf("%s: %s", g.Name, strings.Join(words, ", "))
}

func describeShareGroup(_ int, g chaos.ShareGroup) string {
	return fmt.Sprintf("%s: share group, %s of %s, %g of the records released, %g rejected, %g forgotten",
		g.Name, english.Plural(g.Members, "member", ""), strings.Join(g.Topics, ", "), g.Release, g.Reject, g.Forget)
}

// describeSchedule counts the planned faults by kind.
func describeSchedule(s chaos.Schedule) string {
	counts := map[chaos.Kind]int{}
	for _, f := range s {
		counts[f.Kind]++
	}
	var words []string
	for _, kind := range chaos.Kinds() {
		if counts[kind] > 0 {
			words = append(words, fmt.Sprintf("%d × %s", counts[kind], kind))
		}
	}
	if words == nil {
		return "none"
	}
	return english.Plural(len(s), "fault", "") + ": " + strings.Join(words, ", ")
}

// describeGuarantees lists the guarantees that were checked.
func describeGuarantees(plan *chaos.Plan) []string {
	promises := plan.Promises()
	words := []string{"order, no duplicates, no loss of records acknowledged with acks=all"}
	if promises.Progress {
		words = append(words, "after healing, everything works again and replicas are equal byte for byte")
	}
	return append(words, describeExceptions(promises)...)
}

func describeConformance(part int) []string {
	if part == 0 {
		return nil
	}
	return []string{fmt.Sprintf("part %d of %d, on a separate single-node cluster", part, chaos.ConformanceParts)}
}
