package decide

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/protocol/health"
)

// doublingsMax limits how often the recovery time doubles: to about ten minutes by default.
const doublingsMax = 8

// Diagnosis is the active controller's view of the nodes that run, but make no progress. It is soft
// state: every node receives the verdicts, and a new controller starts from its copy.
type Diagnosis struct {
	Verdicts health.Verdicts
	// sickSince holds the nodes that have a symptom, and wellSince the others that have a verdict.
	sickSince, wellSince map[int32]time.Time
	// healthy lists the brokers that can take over, and newlyDemoted those that the last step demoted.
	healthy, newlyDemoted []int32
	// unfit lists the nodes whose current symptom holds up every partition that they lead.
	unfit []int32
	// slowSync lists the nodes that need long to apply a change of a partition.
	slowSync []int32
	// undialable lists the nodes whose new connections fail, according to any node without a symptom.
	undialable []int32
	// living lists the brokers that count, and cuts holds the failed links between them.
	living nodeSet
	cuts   cuts
	// handovers holds the tails of the demoted brokers that hand over, and newHandovers lists those that
	// reported them for the first time in the last step.
	handovers    map[int32]Tails
	newHandovers []int32
}

// Next decides which brokers are demoted:
//
//   - The largest set of living brokers that can do the work and all reach each other is kept.
//   - Any other is demoted once its symptom has lasted for Confirmation, and every living broker has
//     reported since it started. Brokers that have vanished together therefore can't outvote the rest.
//   - At least half of the living brokers are kept. Otherwise the cause is probably a common one, and no
//     further node is demoted for it.
//   - A demotion ends once the node has been well for Confirmation, doubled for each recent demotion
//     before. A restart ends it immediately.
func (d Diagnosis) Next(e Evidence) Diagnosis {
	living := e.living()
	next := Diagnosis{sickSince: map[int32]time.Time{}, wellSince: map[int32]time.Time{}, handovers: map[int32]Tails{}, living: living, cuts: e.cutsAmong(living)}
	symptoms, demoted := e.symptoms(living, next.cuts, d.Verdicts), nodeSet(d.Verdicts.Demoted())
	crowded := most(living.where(func(node int32) bool { return symptoms[node].reason != "" || demoted.has(node) }), living)
	since := func(times map[int32]time.Time, node int32) time.Time {
		if at, ok := times[node]; ok {
			return at
		}
		return e.Now
	}
	for _, node := range e.nodes() {
		v, s, heardAt := d.Verdicts.Of(node), symptoms[node], e.Heartbeats[node].At
		if epoch := e.Image.Brokers[node].Epoch; v.Epoch != epoch {
			v = health.Verdict{Node: node, Epoch: epoch}
		}
		demotable := e.MayDemote && e.Image.Active(node)
		v.Demoted = v.Demoted && demotable
		switch {
		case s.common:
			v.Reason, v.Detail = s.reason, s.detail
		case s.reason != "":
			from := since(d.sickSince, node)
			next.sickSince[node] = from
			confirmation := e.Confirmation
			if s.partial {
				confirmation *= 2
			}
			if e.Now.Sub(from) < confirmation || heardAt.Before(from) || len(e.heardSince(from)) < len(living) {
				break
			}
			if v.Reason, v.Detail = s.reason, s.detail; demotable && !v.Demoted {
				v.Demoted, v.Leads, v.Demotions = true, true, min(v.Demotions, doublingsMax)+1
				next.newlyDemoted = append(next.newlyDemoted, node)
			}
		case v.Reason != "" || v.Demotions > 0:
			from := since(d.wellSince, node)
			next.wellSince[node] = from
			if !v.Demoted || crowded || heardAt.Sub(from) >= e.Confirmation<<min(v.Demotions-1, doublingsMax) {
				v = health.Verdict{Node: node, Epoch: v.Epoch, Demotions: v.Demotions}
			}
			if aging.DemotionMemory.ReachedBy(e.Now.Sub(from)) && !v.Demoted {
				v.Demotions = 0
			}
		}
		if v.Reason != "" || v.Demotions > 0 {
			next.Verdicts = append(next.Verdicts, v)
		}
		if handover := e.Heartbeats[node].Handover; handover != nil && v.Demoted {
			next.handovers[node] = TailsOf(handover)
			if d.handovers[node] == nil {
				next.newHandovers = append(next.newHandovers, node)
			}
		}
		if e.Heartbeats[node].SlowSync {
			next.slowSync = append(next.slowSync, node)
		}
		if s.reason == "" {
			next.undialable = append(next.undialable, e.Heartbeats[node].Undialable...)
		}
		if s.holdsUpAll {
			next.unfit = append(next.unfit, node)
		}
		if living.has(node) && (s.reason == "" || s.common && s.reason == health.Unreachable) && !v.Demoted {
			next.healthy = append(next.healthy, node)
		}
	}
	return next
}

type symptom struct {
	reason health.Reason // empty for none
	detail string
	// holdsUpAll is false if the node may still serve some of its partitions.
	holdsUpAll bool
	// partial means that the node reaches at least half of its peers. It may only be the first to report
	// the fault of another.
	partial bool
	// common means that too few brokers would remain without those that have such a symptom.
	common bool
}

// symptoms returns why each node is outside the set of brokers that is kept.
func (e Evidence) symptoms(living nodeSet, cut cuts, verdicts health.Verdicts) map[int32]symptom {
	symptoms := map[int32]symptom{}
	for _, node := range e.nodes() {
		if s := e.ownSymptom(node, living, cut[node]); s.reason != "" {
			symptoms[node] = s
		}
	}
	able := living.where(func(node int32) bool { return symptoms[node].reason == "" })
	for node, s := range symptoms {
		s.common = most(living.minus(able), living)
		symptoms[node] = s
	}
	// A demotion stays where it is. Otherwise the end of a link that can't be reached is left out, since
	// it can still follow the other end.
	kept := cut.largestConnected(able, func(set nodeSet) (cost int) {
		cost = len(set.where(nodeSet(verdicts.Demoted()).has)) * len(living) * len(living)
		for _, peer := range able.minus(set) {
			cost += len(set.where(nodeSet(e.Heartbeats[peer].Unreachable).has))
		}
		return cost
	})
	common := len(kept) < 2 || most(living.minus(kept), living) // A single broker reaches no other.
	for _, node := range able {
		if peers := cut[node].where(able.has); len(peers) > 0 && (common || !kept.has(node)) {
			symptoms[node] = symptom{
				reason: health.Unreachable, detail: fmt.Sprintf("inter-broker connections between it and nodes %v fail", cut[node]),
				holdsUpAll: !common, partial: !most(cut[node], living.minus(nodeSet{node})), common: common,
			}
		}
	}
	return symptoms
}

// ownSymptom returns why a node can't do the work even with the peers that it reaches.
func (e Evidence) ownSymptom(node int32, living, cut nodeSet) symptom {
	own, peers := e.Heartbeats[node], living.minus(nodeSet{node})
	impaired := peers.where(func(peer int32) bool { return cut.has(peer) || slices.Contains(e.Heartbeats[peer].Slow, node) })
	switch {
	case own.StalledDir != "":
		return symptom{reason: health.DiskStalled, detail: fmt.Sprintf("the disk of %s does not respond", own.StalledDir), holdsUpAll: own.DiskHangs()}
	case !living.has(node) || most(cut, peers): // Its links explain any other symptom.
	case len(impaired) >= 2 && most(impaired, peers):
		return symptom{reason: health.Slow, detail: fmt.Sprintf("it keeps responding late or not at all to nodes %v", impaired)}
	case own.StaleMetadata:
		return symptom{reason: health.StaleMetadata, detail: "it receives no metadata changes from the active controller"}
	}
	return symptom{}
}
