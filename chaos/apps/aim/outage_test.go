package aim

import (
	"slices"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func (m *model) SetCut(f chaos.NetworkFault, active bool) {
	if m.activeCuts = slices.DeleteFunc(m.activeCuts, func(k chaos.NetworkFaultKind) bool { return k == f.Kind }); active {
		m.activeCuts = append(m.activeCuts, f.Kind)
	}
	m.dropping = len(m.activeCuts) > 0
}

func (m *model) Pause(_ string, length time.Duration) { m.leave(m.now + length) }

func newIncident(f chaos.AimedFault) *model {
	plan := newPlan(1)
	plan.Phases.Faults, plan.App.Incident, plan.App.AimedFaults = 0, &chaos.Incident{}, []chaos.AimedFault{f}
	m := newModel(plan)
	m.observer.Log().Polls[modelName] = traffic.Poll{}
	return m
}

func TestOutageLastsUntilTheProgramGivesUp(t *testing.T) {
	const limit = 150 * time.Second
	commit := func(offset int64, code int16) func(*model) {
		return func(m *model) {
			log := m.observer.Log()
			log.Commits = append(log.Commits, traffic.Commit{Client: modelName, Sent: m.now, Answered: m.now, Offset: offset, Error: code})
		}
	}
	for name, c := range map[string]struct {
		react       func(*model)
		after, want time.Duration
	}{
		"it exits":                          {func(m *model) { m.observer.Ended(m.now, modelName, "exited") }, 20 * time.Second, 20 * time.Second},
		"it skips a record":                 {commit(6, 0), 30 * time.Second, 30 * time.Second},
		"it repeats an earlier commit":      {commit(5, 0), 30 * time.Second, limit},
		"its commit fails":                  {commit(6, 22), 30 * time.Second, limit},
		"one record needs no call":          {commit(6, 0), time.Second, limit},
		"it commits everything immediately": {commit(7, 0), time.Second, backgroundTime},
	} {
		m := newIncident(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, Peer: "db", For: chaos.Duration(limit)})
		m.onTick = func() {
			if log := m.observer.Log(); m.dropping && m.now == log.Faults[0].From+c.after {
				log.Fetches = []traffic.Fetch{{Client: modelName, Answered: log.Faults[0].From, Records: []traffic.Record{{Offset: 5}, {Offset: 6}}}}
				c.react(m)
			}
		}
		if faults := m.run(t); len(faults) != 1 || (faults[0].To-faults[0].From-c.want).Abs() > time.Second {
			t.Errorf("%s: got the faults %v, want an outage of %v", name, faults, c.want)
		}
	}
}

func TestBrokerOutageDeliversItsFetchResponse(t *testing.T) {
	m := newIncident(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, Peer: chaos.PeerBrokers, For: chaos.Duration(time.Minute)})
	var stages []chaos.NetworkFaultKind
	m.onTick = func() { stages = slices.Compact(append(stages, m.activeCuts...)) }
	m.run(t)
	if want := []chaos.NetworkFaultKind{chaos.NetworkCutOut, chaos.NetworkRefuse}; !slices.Equal(stages, want) || len(m.activeCuts) > 0 {
		t.Errorf("got the cuts %v, of which %v remain; want %v, and then none", stages, m.activeCuts, want)
	}
}

func TestLateMomentIsNotInapplicable(t *testing.T) {
	m := newIncident(chaos.AimedFault{Moment: chaos.AfterCommit, Kind: chaos.AimedKill, For: 1, Service: chaos.AppService})
	m.commitInterval = time.Hour
	m.run(t)
	for _, want := range []bool{true, false} {
		if skips := m.observer.Log().Skips; len(skips) != 1 || skips[0].Inapplicable != want {
			t.Errorf("got the skips %v, want one with Inapplicable=%t", skips, want)
		}
		m.send(traffic.Committing)
	}
}

func TestSeedDoesNotRefuseDeadLetters(t *testing.T) {
	m := newModel(newPlan(1))
	m.plan.App.Topics = []chaos.AppTopic{{Name: "rejected"}}
	m.plan.App.Pipelines = []chaos.Pipeline{{From: "orders", To: "payments", Or: []chaos.End{{Topic: "rejected"}}}}
	for topic, want := range map[string]bool{"payments": true, "rejected": false} {
		m.observer.Log().Produces = []traffic.Produce{{Client: modelName, Sent: 1, Partition: traffic.Partition{Topic: topic}}}
		if got := m.canRefuse(traffic.Event{At: 1, Kind: traffic.Producing, Instance: modelName, Refuse: func() {}}); got != want {
			t.Errorf("a request for %s can be refused: got %t, want %t", topic, got, want)
		}
	}
}

func TestPureConsumerIsHitInTheFaultPhase(t *testing.T) {
	m := newModel(newPlan(1))
	m.onlyConsumes = true
	if first := m.run(t)[0]; first.From >= m.faultsEnd() {
		t.Errorf("the first fault is %q, want one before %v", first, m.faultsEnd())
	}
}

func TestEachFallbackIsRefusedInTurn(t *testing.T) {
	m := newIncident(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, Peer: "db", For: chaos.Duration(time.Hour), RefuseFallbacks: true})
	m.plan.App.Pipelines = []chaos.Pipeline{{From: "orders", To: "payments", Or: []chaos.End{{Topic: "retry"}, {Topic: "dead"}}}}
	m.plan.App.AddImpliedTopics()
	refused := map[string]time.Duration{}
	passes := func(topic string) bool {
		before := refused[topic]
		m.observer.Log().Produces = []traffic.Produce{{Client: modelName, Sent: m.now, Partition: traffic.Partition{Topic: topic}}}
		m.observe(traffic.Event{At: m.now, Kind: traffic.Producing, Instance: modelName, Link: m, Refuse: func() { refused[topic] += TickInterval }})
		m.observer.Log().Produces = nil
		return refused[topic] == before
	}
	m.onTick = func() {
		if m.dropping && passes("payments") && passes("retry") {
			passes("dead")
		}
	}
	outage := m.run(t)[0]
	if refused["retry"] != fallbackRefusalTime || refused["dead"] != fallbackRefusalTime || outage.To-outage.From > time.Minute {
		t.Errorf("got the refusals %v in the outage %q, want %v for each fallback, and then its end", refused, outage, fallbackRefusalTime)
	}
}
