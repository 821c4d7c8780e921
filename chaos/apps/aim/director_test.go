package aim

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

const (
	modelRecords = 100
	modelName    = "app-1"
)

// A model is a consumer with one instance, an asynchronous producer and automatic commits. It is also
// the director's target, and its own connection.
type model struct {
	*Director
	handling, commitInterval, session time.Duration
	onlyConsumes, onlyProduces        bool
	transactional                     bool
	config                            external.Config
	onTick                            func()

	now, joins, nextCommit, busyUntil time.Duration
	member                            bool
	available, fetched, rejected      int
	dropping                          bool
	unanswered                        []traffic.EventKind // the requests that arrived, and lost their responses
	sending                           traffic.EventKind
	kills                             []modelKill
	cuts                              []chaos.NetworkFault
	activeCuts                        []chaos.NetworkFaultKind // those of SetCut
	failed                            []time.Duration          // when it sent the batches that failed after their append
	notes                             []string
}

// A modelKill is the state of the model when it was killed.
type modelKill struct{ busy, dropping bool }

func newPlan(seed uint64) *chaos.Plan {
	plan := chaos.WithAppOf(chaos.DrawForApp(seed, chaos.RunDefault), chaos.App{Instances: 1, Unmodified: true, Inputs: []chaos.Input{chaos.DefaultInput("orders")}})
	AddFaults(&plan, false)
	return &plan
}

func newModel(plan *chaos.Plan) *model {
	return &model{
		Director: NewDirector(plan, traffic.NewObserver(traffic.Config{})),
		handling: 100 * time.Millisecond, commitInterval: autoCommitInterval, session: 45 * time.Second, onTick: func() {},
	}
}

func (m *model) Release(share float64)       { m.available = int(math.Round(share * modelRecords)) }
func (m *model) Notify(text string)          { m.notes = append(m.notes, text) }
func (m *model) DropRequests()               { m.dropping = true }
func (m *model) HoldResponses(time.Duration) {}
func (m *model) Reset()                      { m.dropping = false }

func (m *model) DropResponses() { m.dropping, m.unanswered = true, append(m.unanswered, m.sending) }

func (m *model) Cut(f chaos.NetworkFault) {
	if m.cuts = append(m.cuts, f); f.Peer == chaos.PeerBrokers {
		m.leave(f.End().D())
	}
}

func (m *model) Kill(k chaos.Kill) {
	if k.Graceful {
		m.leave(k.End().D() + time.Second)
		return
	}
	m.kills = append(m.kills, modelKill{m.now < m.busyUntil, m.dropping})
	m.leave(m.now + m.session)
}

func (m *model) leave(until time.Duration) {
	m.joins = until
	m.assign()
}

func (m *model) assign(partitions ...traffic.Partition) {
	log := m.observer.Log()
	m.member, log.Assignments = len(partitions) > 0, append(log.Assignments, traffic.Assignment{At: m.now, Client: modelName, Partitions: partitions})
}

func (m *model) send(kind traffic.EventKind) {
	m.sending = kind
	m.observe(traffic.Event{
		At: m.now, Kind: kind, Instance: modelName, Link: m,
		Reject: func() { m.rejected++ }, FailAfterAppend: func() { m.failed = append(m.failed, m.now) },
	})
}

// relay produces the available records, as the relay of an outbox does.
func (m *model) relay() {
	if m.fetched < m.available {
		m.fetched = m.available
		if m.send(traffic.Producing); m.transactional {
			m.send(traffic.Committing)
		}
	}
}

// run plays the plan, and returns the aimed faults that occurred.
func (m *model) run(t *testing.T) []traffic.Fault {
	t.Helper()
	m.observer.Started(0, chaos.AppService, modelName)
	for m.Start(0, m, m.config); !m.Done(); m.now += TickInterval {
		m.onTick()
		switch m.Tick(m.now); {
		case m.now > m.faultsEnd()+Extension(m.plan.App):
			t.Fatalf("the director is not done at %v: %q", m.now, m.notes)
		case m.now < m.joins:
		case m.onlyProduces:
			m.relay()
		case !m.member:
			m.assign(traffic.Partition{Topic: "orders"})
			m.nextCommit = m.now + m.commitInterval
			m.send(traffic.Rebalancing)
			m.send(traffic.Resuming)
		case m.now >= m.nextCommit:
			m.nextCommit += m.commitInterval
			m.send(traffic.Committing)
		case m.fetched < m.available:
			m.busyUntil, m.fetched = max(m.busyUntil, m.now)+time.Duration(m.available-m.fetched)*m.handling, m.available
			m.send(traffic.Fetched)
			if !m.onlyConsumes {
				m.send(traffic.Producing)
			}
		}
	}
	if m.available != modelRecords || m.dropping {
		t.Errorf("got %d released records and dropping=%t at the end, want all records and a working connection", m.available, m.dropping)
	}
	return m.observer.Log().AimedFaults()
}

func TestEverySeedHitsEveryMoment(t *testing.T) {
	for seed := range uint64(10) {
		m := newModel(newPlan(seed))
		testutil.Must(t, m.plan.Validate())
		faults := m.run(t)
		for name, moment := range moments {
			if name == chaos.WhileCommitting || name == chaos.WhileWorking || name == afterOutput { // only incidents and other programs have these
				continue
			}
			if !slices.ContainsFunc(faults, func(f traffic.Fault) bool { return strings.Contains(f.Text, moment.text) }) {
				t.Errorf("seed %d has no fault %s: %q", seed, moment.text, m.notes)
			}
		}
		if !strings.HasSuffix(faults[0].Text, ")") || m.rejected != 2 {
			t.Errorf("seed %d: got %q with %d rejections, want several requests in flight and 2 rejections", seed, faults[0].Text, m.rejected)
		}
		if end, last := m.Phases().FaultsEnd().D(), faults[len(faults)-1]; end < last.To {
			t.Errorf("seed %d: the fault phase ends at %v, before the fault %s", seed, end, last)
		}
	}
}

func TestKillsMeetAutomaticCommits(t *testing.T) {
	for _, interval := range []time.Duration{time.Second, 3 * time.Second, 5 * time.Second} {
		for _, start := range []time.Duration{0, 1300 * time.Millisecond, 70 * time.Second} {
			m := newModel(newPlan(2))
			m.commitInterval, m.joins = interval, start
			if m.run(t); len(m.kills) != 3 || m.kills[1] != (modelKill{busy: true}) || !m.kills[2].dropping {
				t.Errorf("commits every %v from %v on: got the kills %+v, want that of the stall, one of a busy handler, and one that loses its commit", interval, start, m.kills)
			}
		}
	}
}

func TestProgramWithoutCommitsIsKilledWhileProducing(t *testing.T) {
	m := newModel(newPlan(2))
	m.commitInterval = time.Hour
	if m.run(t); len(m.kills) != 3 || !m.kills[1].dropping || !m.kills[2].dropping {
		t.Errorf("got the kills %+v, want that of the stall, and two with requests in flight: %q", m.kills, m.notes)
	}
}

// One process may both consume, and relay an outbox.
func TestConsumerThatProducesIsAlsoKilledAroundItsOutput(t *testing.T) {
	plan := newPlan(1)
	plan.App.AimedFaults = []chaos.AimedFault{{Moment: chaos.BeforeCommit, Kind: chaos.AimedKill, For: chaos.Duration(time.Second), Service: plan.App.AllServices()[0].Name}}
	m := newModel(plan)
	if m.run(t); len(m.kills) != 3 || !slices.Equal(m.unanswered, []traffic.EventKind{traffic.Producing}) {
		t.Errorf("got the kills %+v and lost responses to %v, want three, of which one loses the response to a send: %q", m.kills, m.unanswered, m.notes)
	}
}

func TestRelayIsKilledBeforeAndAfterItsOutputTakesEffect(t *testing.T) {
	for transactional, want := range map[bool]traffic.EventKind{false: traffic.Producing, true: traffic.Committing} {
		plan := newPlan(1)
		plan.App.AimedFaults = []chaos.AimedFault{{Moment: chaos.BeforeCommit, Kind: chaos.AimedKill, For: chaos.Duration(time.Second)}}
		m := newModel(plan)
		m.onlyProduces, m.transactional, m.session = true, transactional, time.Second
		if m.run(t); len(m.kills) != 2 || !m.kills[0].dropping || !m.kills[1].dropping || !slices.Equal(m.unanswered, []traffic.EventKind{want}) {
			t.Errorf("transactional=%t: got the kills %+v and lost responses to %v, want a kill that loses a request, and one that loses the response to %v: %q",
				transactional, m.kills, m.unanswered, want, m.notes)
		}
	}
}

func TestStallOutlastsACommitAndDiscardsTheOutputs(t *testing.T) {
	plan := newPlan(1)
	plan.App.Peers = []string{"db"}
	plan.App.AimedFaults = []chaos.AimedFault{{Moment: chaos.AfterFetch, Kind: chaos.AimedStall, For: chaos.Duration(time.Second)}}
	m := newModel(plan)
	faults := m.run(t)
	if len(faults) != 2 || len(m.cuts) != 2 || len(m.kills) != 1 || !m.kills[0].dropping {
		t.Fatalf("got the faults %v, the cuts %v and the kills %+v, want a stall of db and of produce requests, and a kill", faults, m.cuts, m.kills)
	}
	cut, kill, reset := m.cuts[0], faults[1], m.cuts[1]
	if !slices.IsSorted([]time.Duration{cut.At.D() + autoCommitInterval, kill.From, reset.At.D(), cut.End().D(), kill.To}) {
		t.Errorf("got %q, %q and %q, want a commit interval, the kill, the reset, the end of the cut and the restart in this order", cut, kill, reset)
	}
}

func TestStallAndOutageWaitForARestartedMember(t *testing.T) {
	for _, f := range []chaos.AimedFault{{Moment: chaos.AfterFetch, Kind: chaos.AimedStall, For: 1}, {Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, For: 1}} {
		plan := newPlan(1)
		plan.App.Instances = 2
		plan.App.AimedFaults = []chaos.AimedFault{f}
		m := newModel(plan)
		m.observer.Started(0, chaos.AppService, "app-2")
		m.observer.Ended(m.faultsEnd(), "app-2", "killed")
		if faults, want := m.run(t), m.faultsEnd()+joinWait; len(faults) == 0 || faults[0].From < want {
			t.Errorf("got the faults %v, want the %s after %v", faults, f.Kind, want)
		}
	}
}

func TestRecordsSucceedAfterAppendedBatchesHaveFailed(t *testing.T) {
	m := newModel(newPlan(2))
	faults := m.run(t)
	shrink, next := faults[1], faults[2]
	if len(m.failed) < 2 || slices.Max(m.failed) >= shrink.To || next.From < shrink.To+recoveryTime {
		t.Errorf("got failures at %v and then %q, want several during %q, and then %v without a fault", m.failed, next, shrink, recoveryTime)
	}
}

func TestWaitForProgressIsLimited(t *testing.T) {
	m := newModel(newPlan(1))
	m.joins = time.Hour
	if faults := m.run(t); len(faults) > 0 || m.now > m.faultsEnd()+progressWait+time.Second || len(m.notes) != 1 {
		t.Errorf("got the faults %v and the notes %q after %v, want only a note, %v after the fault phase", faults, m.notes, m.now, progressWait)
	}
}

func TestBranchKeepsOnlyEarlierFaults(t *testing.T) {
	all, plan := newModel(newPlan(1)).run(t), newPlan(1)
	plan.Branch = &chaos.Branch{At: chaos.Duration(all[2].From), Number: 1}
	if got := newModel(plan).run(t); len(got) != 2 || got[1].String() != all[1].String() {
		t.Errorf("got the faults %v, want %v", got, all[:2])
	}
}

func TestInputsWithoutAimedFaultsFillTheFaultPhase(t *testing.T) {
	plan := newPlan(1)
	plan.App.AimedFaults = nil
	m := newModel(plan)
	if m.run(t); (m.now-m.faultsEnd()).Abs() > time.Second || m.Phases() != plan.Phases {
		t.Errorf("got the last input at %v and the phases %v, want the planned %v", m.now, m.Phases(), plan.Phases)
	}
}

func TestInvalidFaultsAreRejected(t *testing.T) {
	for want, f := range map[string]chaos.AimedFault{
		"moment must": {Moment: "commit", Kind: chaos.AimedKill, For: 1},
		"kind must":   {Moment: chaos.AfterCommit, Kind: chaos.AimedLostRequests, For: 1},
		"for must":    {Moment: chaos.AfterCommit, Kind: chaos.AimedKill},
	} {
		plan := newPlan(1)
		plan.App.AimedFaults[0] = f
		if err := plan.Validate(); err == nil || !strings.Contains(err.Error(), "aimed_faults[0]: "+want) {
			t.Errorf("%s: got the error %v, want %q", f, err, want)
		}
	}
}
