package aim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

var killBeforeCommit = chaos.AimedFault{Moment: chaos.BeforeCommit, Kind: chaos.AimedKill, For: 1, Service: chaos.AppService}

func TestIncidentWaitsForARareCommit(t *testing.T) {
	m := newIncident(killBeforeCommit)
	m.commitInterval = 5 * time.Minute
	if faults := m.run(t); len(m.kills) != 3 || faults[0].From < m.commitInterval {
		t.Errorf("got the faults %v, want a kill at a commit, and two around a send", faults)
	}
}

func TestFreshInputsWaitForTheRestartedMember(t *testing.T) {
	m, before := newIncident(killBeforeCommit), 0
	m.session = 20 * time.Second
	m.onTick = func() {
		if m.now <= m.joins {
			before = m.available
		}
	}
	if m.run(t); before != modelRecords-freshPercent {
		t.Errorf("%d records were released before the member had rejoined, want %d", before, modelRecords-freshPercent)
	}
}

func TestRequestsContinueUntilOneIsAcceptedOrTheDeadline(t *testing.T) {
	for outage, want := range map[time.Duration]time.Duration{0: 0, time.Minute: 90 * time.Second, time.Hour: 6 * time.Minute} {
		m, sent := newIncident(killBeforeCommit), 0
		log, requests := m.observer.Log(), external.Requests{Service: chaos.AppService, Templates: chaos.Input{Count: modelRecords}}
		m.config.Requests = []external.Requests{requests}
		m.onTick = func() {
			for ; sent < m.available; sent++ {
				call := traffic.Call{Instance: modelName, Sent: m.now, Status: http.StatusOK}
				if log.Ending != nil && m.now < log.Ending.From+outage {
					call.Status = http.StatusServiceUnavailable
				}
				requests.Record(m.observer, call)
			}
		}
		m.run(t)
		if got := m.now - log.Ending.From; got < want || got > want+2*time.Second {
			t.Errorf("with rejections for %v, the last request was sent after %v, want %v", outage, got, want)
		}
	}
}

func TestDeadLettersHoldBackFreshInputsUntilTheDeadline(t *testing.T) {
	for target, want := range map[string]time.Duration{"payments": 0, "dead": 6 * time.Minute} {
		m, sent := newIncident(killBeforeCommit), 0
		m.plan.App.Pipelines = []chaos.Pipeline{{From: "orders", To: "payments", Or: []chaos.End{{Topic: "dead"}}}}
		log := m.observer.Log()
		m.onTick = func() {
			for ; sent < m.available; sent++ {
				records, orders := []traffic.Record{{Key: fmt.Append(nil, sent)}}, traffic.Partition{Topic: "orders"}
				output := traffic.Produce{Client: modelName, Sent: m.now, Answered: m.now, Partition: traffic.Partition{Topic: "payments"}, Records: records}
				if log.Ending != nil {
					output.Partition.Topic = target
				}
				log.Produces = append(log.Produces, traffic.Produce{Client: traffic.InputClient, Sent: m.now, Partition: orders, Records: records}, output)
				log.Fetches = append(log.Fetches, traffic.Fetch{Client: modelName, Answered: m.now, Partition: orders, Records: records})
			}
		}
		m.run(t)
		if got := m.now - log.Ending.From; got < want || got > want+3*time.Second {
			t.Errorf("with outputs in %s, the last input was sent after %v, want %v", target, got, want)
		}
	}
}

func TestFaultOfASendDoesNotApplyWithoutADeadLetter(t *testing.T) {
	m := newIncident(chaos.AimedFault{Moment: chaos.WhileProducing, Kind: chaos.AimedRejection, For: 1, Service: chaos.AppService})
	m.plan.App.Topics = append(m.plan.App.Topics, chaos.AppTopic{Name: "dead"})
	m.plan.App.Pipelines = []chaos.Pipeline{{From: "orders", To: "provider", Or: []chaos.End{{Topic: "dead"}}}}
	m.onTick = func() { m.onlyConsumes = m.fetched > 0 }
	m.run(t)
	if log := m.observer.Log(); len(log.Skips) != 1 || !log.Skips[0].Inapplicable || len(log.Weaknesses) != 1 {
		t.Errorf("got the skips %v and the weaknesses %q, want one inapplicable fault and its weakness", log.Skips, log.Weaknesses)
	}
}
