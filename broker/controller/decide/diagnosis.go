package decide

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/internal/base/aging"
	"odradek/internal/protocol/health"
)

const (
	// doublingsMax limits how often the recovery time doubles: to about ten minutes by default.
	doublingsMax = 8
)

// Evidence is the input of [Diagnosis.Next].
type Evidence struct {
	Image *metadata.Image
	// Heartbeats holds the last heartbeat of each registered process that has a session.
	Heartbeats map[int32]HealthReport
	Now        time.Time
	// Confirmation is how long a symptom must last. It lets the reports of all nodes arrive, so that
	// the first node to notice a common problem is not taken for its cause.
	Confirmation time.Duration
	MayDemote    bool
}

// HealthReport is a node's report and the time of its arrival.
type HealthReport struct {
	health.Report
	At time.Time
}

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
}

// Next decides which nodes are demoted. These are all of the rules:
//
//   - A node is sick if it reports so itself, or if its links to most other brokers fail.
//   - If no broker is sick, one end of a cut link counts as sick, with twice the Confirmation.
//     Otherwise a coordinator at one end could never finish a transaction with a leader at the other.
//   - A sick broker is demoted after Confirmation, if it still sends heartbeats. A silent one is
//     fenced instead.
//   - At most half of the brokers are demoted. If more are sick, the cause is probably a common one,
//     and no further node is demoted.
//   - A demotion ends once the node has been well for Confirmation, doubled for each recent demotion
//     before. A restart ends it immediately.
func (d Diagnosis) Next(e Evidence) Diagnosis {
	next := Diagnosis{sickSince: map[int32]time.Time{}, wellSince: map[int32]time.Time{}}
	nodes := nodeSet(slices.Sorted(maps.Keys(e.Image.Brokers)))
	brokers, symptoms := nodes.where(e.Image.Active), map[int32]symptom{}
	for _, node := range nodes {
		symptoms[node] = e.symptomOf(node, brokers)
	}
	sick := brokers.where(func(node int32) bool { return symptoms[node].reason != "" })
	confirmation := e.Confirmation
	if len(sick) == 0 {
		if node, peers := e.endOfCutLinks(brokers, d.Verdicts); len(peers) > 0 {
			sick, symptoms[node], confirmation = nodeSet{node}, cutFrom(peers), 2*e.Confirmation
		}
	}
	recovering := nodeSet(d.Verdicts.Demoted()).where(brokers.has).minus(sick)
	widespread, crowded := 2*len(sick) > len(brokers), 2*(len(sick)+len(recovering)) > len(brokers)
	since := func(times map[int32]time.Time, node int32) time.Time {
		if at, ok := times[node]; ok {
			return at
		}
		return e.Now
	}
	for _, node := range nodes {
		v, s, heardAt := d.Verdicts.Of(node), symptoms[node], e.Heartbeats[node].At
		if epoch := e.Image.Brokers[node].Epoch; v.Epoch != epoch {
			v = health.Verdict{Node: node, Epoch: epoch}
		}
		demotable := e.MayDemote && brokers.has(node)
		v.Demoted = v.Demoted && demotable
		switch {
		case s.reason != "" && widespread:
			v.Reason, v.Detail = s.reason, s.detail
		case s.reason != "":
			from := since(d.sickSince, node)
			next.sickSince[node] = from
			if e.Now.Sub(from) < confirmation || heardAt.Before(from) {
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
		if e.Heartbeats[node].SlowSync {
			next.slowSync = append(next.slowSync, node)
		}
		if s.reason == "" {
			next.undialable = append(next.undialable, e.Heartbeats[node].Undialable...)
		}
		if s.holdsUpAll {
			next.unfit = append(next.unfit, node)
		}
		if brokers.has(node) && s.reason == "" && !v.Demoted && e.heardRecently(node) {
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
}

func (e Evidence) symptomOf(node int32, brokers nodeSet) symptom {
	own := e.Heartbeats[node]
	if own.StalledDir != "" {
		return symptom{health.DiskStalled, fmt.Sprintf("the disk of %s does not respond", own.StalledDir), own.DiskHangs()}
	}
	if !brokers.has(node) {
		return symptom{}
	}
	cut := e.cutPeers(node, brokers)
	impaired := brokers.where(func(peer int32) bool { return cut.has(peer) || slices.Contains(e.Heartbeats[peer].Slow, node) })
	areMost := func(peers nodeSet) bool { return len(peers) >= 2 && 2*len(peers) > len(brokers)-1 }
	switch {
	case areMost(cut):
		return cutFrom(cut)
	case areMost(impaired):
		return symptom{health.Slow, fmt.Sprintf("it keeps responding late or not at all to nodes %v", impaired), false}
	case own.StaleMetadata:
		return symptom{health.StaleMetadata, "it receives no metadata changes from the active controller", false}
	}
	return symptom{}
}

func cutFrom(peers nodeSet) symptom {
	return symptom{health.Unreachable, fmt.Sprintf("inter-broker connections between it and nodes %v fail", peers), true}
}

func (e Evidence) heardRecently(node int32) bool {
	return e.Now.Sub(e.Heartbeats[node].At) <= 2*e.Confirmation
}

// cutPeers returns the brokers whose link with a node fails in either direction.
func (e Evidence) cutPeers(node int32, brokers nodeSet) nodeSet {
	return brokers.where(func(peer int32) bool {
		return slices.Contains(e.Heartbeats[peer].Unreachable, node) || slices.Contains(e.Heartbeats[node].Unreachable, peer)
	})
}

// endOfCutLinks returns the broker that all cut links have in common, and their other ends. It returns
// no peers without such a broker, or with fewer than three that send heartbeats. Of a single link's
// ends, it prefers one that is demoted, then one that can't be reached, then the higher ID.
func (e Evidence) endOfCutLinks(brokers nodeSet, verdicts health.Verdicts) (end int32, peers nodeSet) {
	if brokers = brokers.where(e.heardRecently); len(brokers) < 3 {
		return 0, nil
	}
	ends := 0
	for _, node := range brokers {
		cut := e.cutPeers(node, brokers)
		if ends += len(cut); len(cut) >= len(peers) {
			end, peers = node, cut
		}
	}
	if ends != 2*len(peers) {
		return 0, nil
	}
	if len(peers) == 1 && !verdicts.Of(end).Demoted {
		if other := peers[0]; verdicts.Of(other).Demoted || !slices.Contains(e.Heartbeats[other].Unreachable, end) {
			return other, nodeSet{end}
		}
	}
	return end, peers
}
