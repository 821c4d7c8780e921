package shrink

import (
	"fmt"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/chaos/result"
)

// Words describes the result of the search, one sentence per element.
func (o *Outcome) Words(before *chaos.Plan) []string {
	var words []string
	if o.Plan.App == nil { // Sealed covers only the schedule, and not the faults of an app.
		words = append(words, o.Sealed.String())
	}
	words = append(words, fmt.Sprintf("shrunk in %s from %s to %s; still %s", english.Plural(o.Runs, "run", ""), size(before), size(&o.Plan), o.Symptom()))
	for _, f := range o.Plan.Schedule {
		words = append(words, "needed: "+f.String())
	}
	for _, line := range o.Plan.DescribeExtremes() {
		words = append(words, "needed: "+line)
	}
	if o.Plan.App != nil {
		for _, k := range o.Plan.App.Kills {
			words = append(words, "needed: "+k.String())
		}
		for _, f := range o.Plan.App.NetworkFaults {
			words = append(words, "needed: "+f.String())
		}
		for _, f := range o.Plan.App.AimedFaults {
			words = append(words, "needed: "+f.String())
		}
	}
	if !o.Whole {
		words = append(words, "the search reached its limit of runs, so the plan may not be minimal")
	}
	return words
}

// size describes the size of a plan.
func size(p *chaos.Plan) string {
	faults, nodes := english.Plural(len(p.Schedule)+result.AppFaults(p), "fault", ""), english.Plural(p.Cluster.Nodes, "node", "")
	if p.App != nil {
		return fmt.Sprintf("%s, %s, %s", faults, nodes, p.Phases.End())
	}
	clients := len(p.Producers) + len(p.Consumers) + len(p.Deleters) + len(p.Copiers) + len(p.Side.Each())
	for _, g := range p.Groups {
		clients += g.Members
	}
	return fmt.Sprintf("%s, %s, %s, %s", faults, english.Plural(clients, "client", ""), nodes, p.Phases.End())
}
