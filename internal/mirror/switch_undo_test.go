package mirror_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// failSwitch runs a switch that calls fenced after its fence, and then fails to commit and undoes itself.
func (m migration) failSwitch(fenced func()) error {
	fault := m.source.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.TopicAuthorizationFailed, Match: journalEntry("commit")})
	defer fault.Remove()
	_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
		if step == 3 {
			fenced()
		}
	})
	return err
}

// wantUnsettled expects an error that lists exactly these groups.
func (m migration) wantUnsettled(err error, groups string) {
	m.t.Helper()
	if err == nil || !strings.Contains(err.Error(), "output was rejected: "+groups+".") {
		m.t.Errorf("got the error %v, want one that lists the groups %s", err, groups)
	}
}

func TestSwitchRepeatsInputThatAnUndoneSwitchHasCost(t *testing.T) {
	for name, source := range map[string]features{"failed": {}, "failed on Kafka": {kafka: true}, "killed": {}} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, source, features{}, func(t *testing.T, m migration) {
				m.source.appendValues("orders", "order", 10)
				for _, group := range []string{"billing", "idle"} {
					m.source.commitOffset(group, "orders", 2)
				}
				fenced := func() { m.source.commitOffset("billing", "orders", 5) }
				if name == "killed" {
					m.killSwitch(fenced)
				} else {
					m.wantUnsettled(m.failSwitch(fenced), "billing")
				}
				_, err := m.undo(true)
				m.wantUnsettled(err, "billing")
				m.wantWritable(m.source, "orders", true)
				m.source.commitOffset("billing", "orders", 8)
				m.source.commitOffset("idle", "orders", 8)
				m.wantUnsettled(m.failSwitch(func() {}), "billing")
				m.wantSwitched("orders")
				m.target.expectPosition("billing", "orders", 2)
				m.target.expectPosition("idle", "orders", 8)
			})
		})
	}
}

// A consumer may commit what it has read behind the fence only after the undo.
func TestUndoFindsGroupsThatHaveNotCommittedYet(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.appendValues("orders", "order", 10)
		m.source.commitOffset("member", "orders", 2)
		m.source.commitOffset("assigned", "orders", 2)
		member := m.source.connect(kgo.ConsumerGroup("member"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		defer member.Close()
		m.killSwitch(func() { testutil.Must(t, member.PollFetches(t.Context()).Err()) })
		time.AfterFunc(4*time.Second, func() { m.source.commitOffset("assigned", "orders", 5) })
		_, err := m.undo(true)
		m.wantUnsettled(err, "assigned; member")
		time.Sleep(time.Minute)
	})
}

func (m migration) settle(rewind, accept string) error {
	_, err := mirror.UndoSwitch(m.t.Context(), m.source.options(),
		mirror.UndoOptions{Selection: selection(m.t, ".*"), Wait: time.Second, Execute: true, Rewind: rewind, Accept: accept})
	return err
}

func TestUndoSucceedsOnceGroupsAreRewoundOrAccepted(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.appendValues("orders", "order", 10)
		m.source.trimBefore("orders", 1)
		m.source.commitOffset("billing", "orders", 2)
		m.source.commitOffset("reader", "orders", 2)
		service := m.source.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		defer service.Close()
		m.killSwitch(func() {
			testutil.Must(t, service.CommitRecords(t.Context(), service.PollRecords(t.Context(), 3).Records()...))
			m.source.commitOffset("reader", "orders", 5)
			m.source.commitOffset("new", "orders", 5)
		})
		m.wantUnsettled(m.settle("billing", "reader"), "billing; new")
		service.LeaveGroup()
		testutil.Must(t, m.settle("billing,new", ""))
		m.source.expectPosition("billing", "orders", 2)
		m.source.expectPosition("new", "orders", 1)
		if _, err := m.undo(true); !errors.Is(err, mirror.ErrNothingToUndo) {
			t.Errorf("another undo returned %v, want ErrNothingToUndo", err)
		}
		m.source.commitOffset("billing", "orders", 7)
		m.wantSwitched("orders")
		m.target.expectPosition("billing", "orders", 7)
		m.target.expectPosition("reader", "orders", 5)
	})
}

func TestDeletedInputOfAnUnsettledGroupMustBeAccepted(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.appendValues("orders", "order", 10)
		m.source.commitOffset("billing", "orders", 2)
		m.wantUnsettled(m.failSwitch(func() { m.source.commitOffset("billing", "orders", 5) }), "billing")
		m.source.trimBefore("orders", 5)
		_, kill := run(t, m.source, m.target, ".*")
		time.Sleep(30 * time.Second)
		kill()
		m.target.expectStart("orders", 5)
		m.wantUnsettled(m.settle("billing", ""), "billing")
		if _, err := m.execute(mirror.SwitchOptions{}, nil); err == nil || !strings.Contains(err.Error(), "--accept-skipped-input") {
			t.Fatalf("the switch returned %v, want the advice to accept the skipped input", err)
		}
		testutil.Must(t, m.settle("", "billing"))
		m.wantSwitched("orders")
	})
}

func TestUndoRewindsGroupsThatTheSwitchLeftOut(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.appendValues("orders", "order", 10)
		m.source.commitOffset("billing", "orders", 2)
		m.source.commitOffset("idle", "orders", 2)
		withoutGroups, err := mirror.NewSelection(".*", "", "")
		testutil.Must(t, err)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		link, err := mirror.Open(ctx, mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: withoutGroups})
		testutil.Must(t, err)
		defer link.Close()
		s, err := link.PlanSwitch(ctx, mirror.SwitchOptions{Wait: time.Second})
		testutil.Must(t, err)
		_, err = s.Execute(ctx, func(step int, _ string) {
			if step == 3 {
				m.source.commitOffset("billing", "orders", 5)
				interrupt()
			}
		})
		m.wantUnsettled(err, "billing")
		testutil.Must(t, m.settle(".*", ""))
		m.source.expectPosition("billing", "orders", 2)
	})
}
