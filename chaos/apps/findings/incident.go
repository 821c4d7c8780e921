package findings

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// checkEnding adds what only an incident shows: whether each instance works after the faults, and what
// makes a pass weak.
func (x *index) checkEnding(pipelines []chaos.Pipeline, o *Outcome) {
	for i, f := range o.Findings {
		if f.Kind == PipelineMissing || f.Kind == ConsumerStuck || f.Kind == ConsumerDead {
			o.Findings[i].Advice += " " + x.describeWait()
		}
	}
	for _, source := range x.log.Sources {
		x.checkFreshRequests(source, o)
	}
	for _, p := range pipelines {
		x.checkDivertedWork(p, o)
	}
	if len(o.Unknown) > 0 || slices.ContainsFunc(o.Findings, func(f traffic.Finding) bool { return !f.Warning }) {
		return
	}
	if len(pipelines) == 0 {
		o.Unknown = append(o.Unknown, "no pipeline is declared, so missing and duplicated outputs go unnoticed; "+
			"name the topic or sink that each input must reach under `pipelines`, or with --expect FROM:TO:at-least-once")
		return
	}
	if x.log.Ending.RepeatsInputs && !slices.ContainsFunc(pipelines, x.judgesRepeat) {
		o.Unknown = append(o.Unknown, "no exactly-once pipeline has a repeated input; check that `duplicates` names a topic that feeds one")
		return
	}
	for _, text := range x.weaknesses(pipelines) {
		o.Findings = append(o.Findings, traffic.Finding{Kind: WeakPass, Warning: true, Text: text})
	}
}

// checkFreshRequests finds the first instance that has accepted no request of a source after the faults.
func (x *index) checkFreshRequests(source traffic.Source, o *Outcome) {
	e := x.log.Ending
	for _, name := range slices.Sorted(maps.Keys(x.processes)) {
		calls, accepted := source.CallsSince(name, e.From)
		if accepted || len(calls) == 0 || !source.HasAccepted() {
			continue
		}
		first, last := calls[0], calls[len(calls)-1]
		waited := (last.Sent - e.From).Round(time.Second)
		text := fmt.Sprintf("%s accepted none of its %d requests of %s in the %v after the incident", name, len(calls), source.Name, waited)
		switch {
		case waited < traffic.Deadline(e.Incident):
			o.Unknown = append(o.Unknown, text+", and none was left for the deadline; raise their count")
			continue
		case last.Status/100 == 4 && last.Status != http.StatusTooManyRequests && last.Status != http.StatusRequestTimeout:
			o.Unknown = append(o.Unknown, fmt.Sprintf("%s, but status %d suggests that they are invalid", text, last.Status))
			continue
		}
		story := x.faultsOf(name)
		for _, c := range []traffic.Call{first, last} {
			story = append(story, traffic.Step{At: c.Answered, Machine: name, Text: fmt.Sprintf("gets %s %s, and %s", c.Method, printable(c.Path), describeResponse(&c))})
		}
		o.Findings = append(o.Findings, traffic.Finding{
			Kind: InstanceDead, At: first.Sent, Client: name, Text: text, Story: story,
			Advice: "Look in its log for a producer, thread or connection that has failed permanently. Replace it, or exit: " +
				"nothing restarts a process that stays alive. " + adviseOnDeadline(waited),
		})
		x.addExitOfService(&o.Findings[len(o.Findings)-1], name)
		return
	}
}

// faultsOf returns the first faults that affected an instance.
func (x *index) faultsOf(instance string) (story []traffic.Step) {
	for _, f := range x.log.Faults {
		if slices.Contains(f.Machines, instance) && len(story) < briefFaultsMax {
			story = append(story, faultStep(f))
		}
	}
	return story
}

// weaknesses returns the reasons why a pass proves less than it seems to.
func (x *index) weaknesses(pipelines []chaos.Pipeline) []string {
	all := slices.Clone(x.log.Weaknesses)
	if idle := x.idleInstances(); len(idle) > 0 && !x.log.Ending.Backlog {
		all = append(all, strings.Join(idle, ", ")+" got no work after the incident; use more inputs or partitions")
	}
	for _, p := range pipelines {
		if diverted, total := x.countDiverted(p); diverted > 0 {
			all = append(all, fmt.Sprintf("%d of the %d inputs of %s that no fault affected reached only an alternative, and not %s; unless they are invalid, the service rejects work that it could do",
				diverted, total, p.From, p.To))
		}
		if x.expired() && awaitsOutput(x.log, p, x.log.Stopped) {
			all = append(all, fmt.Sprintf("some outputs were seen in %s only after the final SIGTERM. %s", p.To, x.describeWait()))
		}
	}
	return all
}

// idleInstances returns those that have handled no fresh input, although their service handles inputs.
func (x *index) idleInstances() (idle []string) {
	services, fresh := map[string]bool{}, map[string]bool{}
	for _, w := range listWork(x.log) {
		if p := x.processAt(w.instance, w.at); p != nil {
			services[p.Service], fresh[w.instance] = true, fresh[w.instance] || w.at >= x.log.Ending.From
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.processes)) {
		if services[x.processes[name][0].Service] && !fresh[name] {
			idle = append(idle, name)
		}
	}
	return idle
}

func hasPoison(log *traffic.Log) bool { return log.Ending != nil && log.Ending.Poison != nil }

// isPoison reports whether a record is the one that cannot be processed, or a copy of it.
func isPoison(log *traffic.Log, r traffic.Record) bool {
	if !hasPoison(log) {
		return false
	}
	key, value := chaos.Input{Records: []chaos.InputRecord{*log.Ending.Poison}}.Record(0)
	return bytes.Equal(key, r.Key) && bytes.Equal(value, r.Value)
}

// isRepeat reports whether a record of a source is the second copy of an item's input, or results from it.
func (x *index) isRepeat(it *item, r *stored) bool {
	return x.log.Ending != nil && x.log.Ending.RepeatsInputs && it != nil && !r.aborted &&
		slices.ContainsFunc(it.inputs, func(first *stored) bool { return first.content == r.content || !r.isGiven() })
}

// judgesRepeat reports whether a pipeline would fail if one of the repeated inputs had two outputs.
func (x *index) judgesRepeat(p chaos.Pipeline) bool {
	f, _ := x.newFlow(p)
	return p.Has(chaos.ExactlyOnce) && slices.ContainsFunc(f.items, func(it *item) bool { return it.repeated })
}

// explainRepeat describes an input that was sent twice, and has two outputs.
func (x *index) explainRepeat(f *flow, it *item) traffic.Finding {
	return traffic.Finding{
		At:     it.outputs[1].producedAt(),
		Text:   fmt.Sprintf("%s was repeated in %s, and is %s in %s", f.describe(it), f.From, formatTimes(len(it.outputs)), f.targetNames()),
		Advice: "The copies have different offsets, so neither a transaction nor a key that is derived from the offset detects them.",
		Story:  x.briefStory(x.sendsOf(f, it), nil, x.externalEvidence(f, it, nil)...),
	}
}
