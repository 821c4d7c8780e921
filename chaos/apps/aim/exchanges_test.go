package aim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
)

// newFlakyModel returns a model whose faults last from 20 to 40 seconds.
func newFlakyModel() *model {
	m := newModel(&chaos.Plan{
		App: &chaos.App{
			Services: []chaos.Service{{Name: "ledger", Instances: 1}, {Name: "audit", Instances: 1}},
			Incident: &chaos.Incident{FlakyEndpoints: true},
		},
		Phases: chaos.Phases{Calm: chaos.Duration(20 * time.Second)},
	})
	m.target, m.recovery.since = m, 40*time.Second
	return m
}

// transact runs transactions as a service that reconnects after each error. It returns the requests
// whose responses were lost.
func (m *model) transact(instance string, now time.Duration) (lost []string) {
	var e *Exchange
	for n := range 30 {
		values := strings.Repeat(" ", 70+n)
		requests := []string{"BEGIN", "SELECT" + values, "commit", "BEGIN", "UPDATE" + values, "INSERT" + values, "COMMIT"}
		if e == nil {
			e, requests = m.NewExchange(instance, "db"), slices.Insert(requests, 0, "login as user")
		}
		for _, request := range requests {
			e.Sent(len(request))
			if e.LosesResponse(now, 10) || e.LosesResponse(now, 6) { // The response has two parts.
				lost, e = append(lost, strings.TrimSpace(request)), nil
				break
			}
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

func TestEachCallerLosesAResponseAtEachPosition(t *testing.T) {
	m := newFlakyModel()
	for _, instance := range []string{"ledger-1", "audit-1"} {
		if lost := m.transact(instance, 10*time.Second); len(lost) > 0 {
			t.Errorf("%s lost the responses to %q before the faults", instance, lost)
		}
		// Both transactions start alike, so SELECT and UPDATE are one position. Their commits are two.
		if got, want := m.transact(instance, 30*time.Second), []string{"BEGIN", "COMMIT", "INSERT", "SELECT", "commit", "login as user"}; !slices.Equal(got, want) {
			t.Errorf("%s lost the responses to %q, want %q", instance, got, want)
		}
	}
	if lines, spared := m.Hits(); len(lines) != 2 || len(spared) > 0 {
		t.Errorf("got the hits %q and the spared services %q, want two that were hit", lines, spared)
	}
}

func TestCallerThatMissesTheFaultsIsSpared(t *testing.T) {
	m := newFlakyModel()
	m.transact("audit-1", 10*time.Second) // only at its start
	if lost := m.transact("ledger-1", 40*time.Second); len(lost) > 0 {
		t.Errorf("the responses to %q were lost after the faults", lost)
	}
	if _, spared := m.Hits(); len(spared) != 1 || !strings.Contains(spared[0], "ledger to db") {
		t.Errorf("got the spared services %q, want only ledger", spared)
	}
}

func TestCallerThatAFaultHasStoppedIsNotCalledIdle(t *testing.T) {
	m := newFlakyModel()
	m.plan.App.NetworkFaults = []chaos.NetworkFault{{At: chaos.Duration(22 * time.Second), Kind: chaos.NetworkReset, Instance: "ledger-1", Peer: "db"}}
	m.observer.Started(1, "ledger", "ledger-1")
	m.transact("ledger-1", 10*time.Second)
	m.observer.Ended(23*time.Second, "ledger-1", "exited with code 0")
	const want = "a fault reset its connections at 22s, and ledger-1 exited with code 0 at 23s"
	if lines, _ := m.Hits(); len(lines) != 1 || !strings.Contains(lines[0], want) || strings.Contains(lines[0], "did not call") {
		t.Errorf("got the hits %q, want %q", lines, want)
	}
	m.transact("ledger-1", 50*time.Second)
	if _, spared := m.Hits(); len(spared) != 1 || !strings.Contains(spared[0], want) || strings.Contains(spared[0], "more inputs") {
		t.Errorf("got the spared services %q, want %q and no advice on inputs", spared, want)
	}
}
