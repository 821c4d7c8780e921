package chaos

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// An actionSpec is a row of the table from which the steps of an activity are generated.
type actionSpec struct {
	name Action
	// perMinute is the mean number of its steps, before a seed disables or favours it. A client has
	// instead the number of its steps that run at a time, on average.
	perMinute, clients float64
	needs              stepFields
	// generate sets the fields of a step that already has its time, a topic, a partition and a group.
	generate func(r *rand.Rand, p *Plan, s *ActivityStep)
}

// stepFields is a set of the fields of a step.
type stepFields uint

const (
	needsGroup stepFields = 1 << iota
	needsID
	needsNodes
	needsPause
)

func actionSpecs() []actionSpec {
	none := func(*rand.Rand, *Plan, *ActivityStep) {}
	return []actionSpec{
		{name: ActProduce, clients: 1, needs: needsPause, generate: none},
		{name: ActTransact, clients: 1, needs: needsPause | needsID, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.ID = pick(r, "mt0", "mt1") }},
		{name: ActConsume, clients: 0.7, needs: needsPause, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.Committed = r.IntN(2) == 0 }},
		{name: ActJoin, clients: 2, needs: needsPause | needsGroup, generate: generateJoin},
		{name: ActShare, clients: 0.6, needs: needsPause | needsGroup, generate: func(_ *rand.Rand, _ *Plan, s *ActivityStep) { s.Group, s.Profile = "ms0", "" }},
		{name: ActRecreate, perMinute: 4, generate: func(r *rand.Rand, p *Plan, s *ActivityStep) {
			s.For, s.Config = exponential(r, 300*time.Millisecond, 3*time.Second), randomSetting(r)
		}},
		{name: ActUndo, perMinute: 3, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) {
			s.For = exponential(r, 700*time.Millisecond, 4*time.Second)
		}},
		{name: ActReplace, perMinute: 2, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.For = exponential(r, 2*time.Second, 6*time.Second) }},
		{name: ActAddPartition, perMinute: 3, generate: none},
		{name: ActConfigure, perMinute: 10, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.Config = randomSetting(r) }},
		{name: ActDeleteRecords, perMinute: 6, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.Count = pick(r, 0, 1, 7) }},
		{name: ActReassign, perMinute: 12, needs: needsNodes, generate: generateStepReassignment},
		{name: ActMove, perMinute: 6, needs: needsNodes, generate: func(r *rand.Rand, p *Plan, s *ActivityStep) {
			aimAtAnyTopic(r, p, s)
			s.Nodes, s.Count = []int{pick(r, p.Cluster.Brokers()...)}, between(r, 1, max(p.Cluster.Dirs, 1))
		}},
		{name: ActElect, perMinute: 8, generate: aimAtAnyTopic},
		{name: ActDrain, perMinute: 1.5, needs: needsNodes, generate: aimAtBroker(3*time.Second, 8*time.Second)},
		{name: ActMaintain, perMinute: 3, needs: needsNodes, generate: aimAtBroker(12*time.Second, runMax)},
		{name: ActResetOffset, perMinute: 4, needs: needsGroup, generate: func(r *rand.Rand, _ *Plan, s *ActivityStep) { s.Count = pick(r, 0, 5, 1000) }},
		{name: ActDeleteOffset, perMinute: 4, needs: needsGroup, generate: none},
		{name: ActDeleteGroup, perMinute: 4, needs: needsGroup, generate: none},
	}
}

// aimAtBroker returns a generator of steps that concern a broker for an exponentially distributed time.
func aimAtBroker(mean, cutoff time.Duration) func(*rand.Rand, *Plan, *ActivityStep) {
	return func(r *rand.Rand, p *Plan, s *ActivityStep) {
		s.Nodes, s.For = []int{pick(r, p.Cluster.Brokers()...)}, exponential(r, mean, cutoff)
	}
}

// generateSteps fills a plan's activity. It leaves out the actions that the rest of the plan rules out.
func generateSteps(p *Plan) {
	for _, row := range actionSpecs() {
		candidate, steps := *p, slices.Concat(p.Activity.Steps, row.steps(Stream(p.Seed, "activity/action/"+string(row.name)), p))
		slices.SortStableFunc(steps, func(a, b ActivityStep) int { return cmp.Compare(a.At, b.At) })
		candidate.Activity = &Activity{Topics: p.Activity.Topics, Steps: steps}
		if len(steps) > len(p.Activity.Steps) {
			p.adopt(candidate)
		}
	}
}

// steps generates the steps of one action. As in swarm testing, a seed disables some actions and
// favours others.
func (row actionSpec) steps(r *rand.Rand, p *Plan) (steps []ActivityStep) {
	lifetime := pick(r, 2*time.Second, 6*time.Second)
	perSecond := row.perMinute / 60 * pick(r, 0, 1, 1, 3.0)
	if row.clients > 0 {
		perSecond = row.clients / lifetime.Seconds() * pick(r, 0, 0.5, 1, 1.5)
	}
	if perSecond == 0 {
		return nil
	}
	topics, end := p.Activity.Topics, p.Phases.FaultsEnd()
	for at := p.Phases.Calm; ; {
		if at += exponential(r, time.Duration(float64(time.Second)/perSecond), runMax); at >= end {
			return steps
		}
		s := ActivityStep{At: at, Do: row.name}
		for _, i := range r.Perm(len(topics))[:between(r, 1, len(topics))] {
			s.Topics = append(s.Topics, topics[i].Name)
		}
		if row.needs&needsGroup != 0 {
			s.Group = pick(r, "mg0", "mg1")
		}
		if row.clients > 0 {
			s.For, s.Pause, s.Vanishes = millis(20)+exponential(r, lifetime, runMax), millis(pick(r, 100, 400)), r.IntN(2) == 0
			s.Profile = pick(r, "", "", Java4Profile, Java3Profile, LibrdkafkaProfile, SaramaProfile)
		} else {
			s.Topics, s.Partition = s.Topics[:1], pick(r, 0, 0, 1, 2)
		}
		row.generate(r, p, &s)
		s.For = min(s.For, end-at)
		steps = append(steps, s)
	}
}

// generateJoin mixes classic members and those of KIP-848 in the same groups, which converts them.
func generateJoin(r *rand.Rand, _ *Plan, s *ActivityStep) {
	s.Protocol, s.ID = pick(r, "", "", "", ConsumerProtocol, ConsumerProtocol, StreamsProtocol), pick(r, "", "", "i0", "i1")
	if s.Protocol != "" {
		s.Profile = ""
	}
	if s.Protocol == StreamsProtocol { // All members of such a group have the same topology.
		s.Group, s.Topics, s.ID = "mw0", []string{"m0"}, ""
	}
}

// generateStepReassignment also changes the replication factor of the shared topics.
func generateStepReassignment(r *rand.Rand, p *Plan, s *ActivityStep) {
	aimAtAnyTopic(r, p, s)
	brokers, factor := p.Cluster.Brokers(), p.Cluster.Topics[0].ReplicationFactor
	if p.Activity.topic(s.Topics[0]) != nil {
		factor = min(max(factor+pick(r, -1, 0, 0, 1), 2), len(brokers)) // The durability limits assume a second copy.
	}
	for _, index := range r.Perm(len(brokers))[:factor] {
		s.Nodes = append(s.Nodes, brokers[index])
	}
	s.For = millis(pick(r, 0, 0, 1, 100))
}

// aimAtAnyTopic makes half of the steps concern a topic of the coordinators, or the cluster's first one.
func aimAtAnyTopic(r *rand.Rand, p *Plan, s *ActivityStep) {
	if r.IntN(2) == 0 {
		t := pick(r, append(p.Cluster.Internal(), p.Cluster.Topics[0])...)
		s.Topics, s.Partition = []string{t.Name}, r.IntN(t.Partitions)
	}
}

func randomSetting(r *rand.Rand) map[string]string {
	setting := pick(r, stepSettings...)
	return map[string]string{setting.key: pick(r, setting.values...)}
}
