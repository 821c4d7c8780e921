package mirror_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
)

func (s *side) expectStart(topic string, want int64) {
	s.t.Helper()
	if log, err := follow.BoundsOf(s.t.Context(), s.client, follow.Partition{Topic: topic}); err != nil || log.Start != want {
		s.t.Errorf("topic %s: expected the log start offset %d, got %d and the error %v", topic, want, log.Start, err)
	}
}

// processOrders has billing turn the orders up to an offset into an invoice, and delete them.
func (m migration) processOrders(next int64) {
	m.source.appendValues("invoices", "invoice", 1)
	m.source.commitOffset("billing", "orders", next)
	m.source.trimBefore("orders", next)
}

func TestDeletionsWaitForPositions(t *testing.T) {
	t.Parallel()
	inject := func(s *side, fault brokertest.Fault) func() { return s.Inject(fault).Remove }
	for name, hold := range map[string]func(migration) (release func()){
		"paused output": func(m migration) func() {
			m.target.check(nil, mirror.Pause(m.t.Context(), m.target.client, true, "invoices"))
			return func() { m.target.check(nil, mirror.Pause(m.t.Context(), m.target.client, false, "invoices")) }
		},
		"rejected commit": func(m migration) func() {
			return inject(m.target, brokertest.Fault{Key: kmsg.OffsetCommit, Error: kerr.GroupAuthorizationFailed})
		},
		"unavailable coordinator": func(m migration) func() {
			return inject(m.source, brokertest.Fault{Key: kmsg.OffsetFetch, Error: kerr.CoordinatorLoadInProgress})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := startService(t, startSide)
				m.source.trimBefore("orders", 2)
				_, kill := run(t, m.source, m.target, ".*")
				time.Sleep(7 * time.Second)
				release := hold(m)
				time.Sleep(7 * time.Second)
				m.processOrders(7)
				for range 2 {
					time.Sleep(40 * time.Second)
					m.target.expectPosition("billing", "orders", 2)
					m.target.expectStart("orders", 2)
					kill()
					_, kill = run(t, m.source, m.target, ".*")
				}
				release()
				time.Sleep(40 * time.Second)
				m.target.expectPosition("billing", "orders", 7)
				m.target.expectStart("orders", 7)
			})
		})
	}
}

func TestNewGroupStartsAtTheTargetsOldestRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startService(t, startSide)
		m.source.trimBefore("orders", 1)
		run(t, m.source, m.target, ".*")
		testutil.Must(t, mirror.Pause(t.Context(), m.target.client, true, "invoices"))
		time.Sleep(12 * time.Second)
		m.source.commitOffset("new", "orders", 7)
		m.processOrders(7)
		time.Sleep(12 * time.Second)
		m.target.expectPosition("new", "orders", 1)
		m.target.expectStart("orders", 1)
	})
}

// A mirror can pass a gap at the end of the source's log only by deleting all of its records.
func TestGapDoesNotDeleteNeededInput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startService(t, startSide)
		testutil.Must(t, mirror.Pause(t.Context(), m.target.client, true, "invoices"))
		m.source.appendValues("orders", "order", 5)
		m.processOrders(15)
		catchUp(t, m.source, m.target, func(link *mirror.Link, err error) {
			if gaps := link.RecordedGaps(); err == nil || mirror.SkippedOffsets(gaps) != 5 {
				t.Errorf("got the gaps %v and the error %v, want 5 offsets and an error for the paused topic", gaps, err)
			}
		})
		m.target.expectPosition("billing", "orders", 2)
		m.target.expectStart("orders", 2)

		testutil.Must(t, mirror.Pause(t.Context(), m.target.client, false, "invoices"))
		m.copyOnce()
		m.target.expectPosition("billing", "orders", 15)
		m.target.expectStart("orders", 15)
	})
}

func TestSwitchKeepsTheInputThatAGroupRepeats(t *testing.T) {
	for name, target := range map[string]features{"to odradek": {}, "to Kafka": {kafka: true}} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{kafka: true}, target, func(t *testing.T, m migration) {
				m.source.appendValues("orders", "order", 10)
				m.source.commitOffset("billing", "orders", 3)
				_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
					if step == 2 {
						m.source.commitOffset("billing", "orders", 7)
						m.source.trimBefore("orders", 7)
					}
				})
				testutil.Must(t, err)
				m.target.expectPosition("billing", "orders", map[bool]int64{false: 3, true: 4}[target.kafka]) // after a marker
				if values := m.target.committedValues(); len(values) != 8 {
					t.Errorf("the target has the records %v, want the last 8", values)
				}
			})
		})
	}
}
