package mirror_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// startService returns a migration whose group billing has turned 2 of 10 orders into invoices.
func startService(t *testing.T, startTarget starter) migration {
	m := migration{t, startSide(t, brokertest.Topic("orders", 1), brokertest.Topic("invoices", 1)), startTarget(t)}
	m.source.appendValues("orders", "order", 10)
	m.source.appendValues("invoices", "invoice", 2)
	m.source.commitOffset("billing", "orders", 2)
	m.copyOnce()
	return m
}

func TestPositionsWaitForOutput(t *testing.T) {
	t.Parallel()
	for name, stall := range map[string]func(*side) (resume func()){
		"paused": func(s *side) func() {
			s.check(nil, mirror.Pause(s.t.Context(), s.client, true, "invoices"))
			return func() { s.check(nil, mirror.Pause(s.t.Context(), s.client, false, "invoices")) }
		},
		"slow": func(s *side) func() {
			until := time.Now().Add(40 * time.Second)
			s.Inject(brokertest.Fault{Key: kmsg.Produce, Delay: 40 * time.Second, Match: func(r kmsg.Request) bool {
				first := r.(*kmsg.ProduceRequest).Topics[0].Partitions[0]
				return first.UnknownTags.Len() > 0 && len(first.Records) > 0 && time.Now().Before(until)
			}})
			return func() {}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := startService(t, startSide)
				resume := stall(m.target)
				m.source.appendValues("invoices", "invoice", 5)
				m.source.commitOffset("billing", "orders", 7)
				m.source.commitOffset("new", "orders", 7)
				run(t, m.source, m.target, ".*")
				time.Sleep(7 * time.Second)
				m.target.expectPosition("billing", "orders", 2)
				m.target.expectPosition("new", "orders", 0)

				m.source.commitOffset("billing", "orders", 1) // A rewind does not wait.
				time.Sleep(7 * time.Second)
				m.target.expectPosition("billing", "orders", 1)

				resume()
				time.Sleep(2 * time.Minute)
				m.target.expectPosition("new", "orders", 7)
			})
		})
	}
}

func TestPausedTopicWithoutNewRecordsHoldsNoPositionBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startService(t, startSide)
		testutil.Must(t, mirror.Pause(t.Context(), m.target.client, true, "invoices"))
		m.source.commitOffset("billing", "orders", 7)
		run(t, m.source, m.target, ".*")
		time.Sleep(20 * time.Second)
		m.target.expectPosition("billing", "orders", 7)
	})
}

func TestSwitchCopiesNoCommitWhoseOutputItRejects(t *testing.T) {
	for name, source := range map[string]features{"from odradek": {}, "from Kafka": {kafka: true}} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, source, features{}, func(t *testing.T, m migration) {
				ctx := t.Context()
				m.source.appendValues("orders", "order", 10)
				service := m.source.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
				defer service.Close()
				testutil.Must(t, service.PollFetches(ctx).Err())
				commit := func(next int64) {
					testutil.Must(t, service.CommitRecords(ctx, &kgo.Record{Topic: "orders", Offset: next - 1, LeaderEpoch: -1}))
				}
				commit(2)
				m.source.commitOffset("job", "orders", 3)
				m.source.commitOffset("idle", "orders", 7)
				// The switch would rewind such a commit, unless it arrived just before the promotion.
				m.target.Inject(brokertest.Fault{Key: kmsg.OffsetCommit, Error: kerr.InvalidRequest, Match: func(r kmsg.Request) bool {
					if request := r.(*kmsg.OffsetCommitRequest); request.Group == "billing" && request.Topics[0].Partitions[0].Offset > 2 {
						t.Error("a mirror copied a commit that the source accepted during the switch")
					}
					return false
				}})
				run(t, m.source, m.target, ".*")
				_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
					if step != 3 {
						return
					}
					commit(7)
					service.LeaveGroup()                      // as a service does that exits after an error
					m.source.commitOffset("job", "orders", 7) // which no listing shows with members
					m.source.commitOffset("new", "orders", 7)
					time.Sleep(20 * time.Second)
				})
				testutil.Must(t, err)
				time.Sleep(20 * time.Second)
				m.target.expectPosition("billing", "orders", 2)
				m.target.expectPosition("job", "orders", 3)
				m.target.expectPosition("new", "orders", 0)
				m.target.expectPosition("idle", "orders", 7)
			})
		})
	}
}

// killSwitch runs a switch that calls fenced after its fence, and then stops without undoing anything.
func (m migration) killSwitch(fenced func()) {
	m.t.Helper()
	var fault *brokertest.Injected
	_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
		if step == 3 {
			fenced()
			fault = m.source.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.TopicAuthorizationFailed})
		}
	})
	if !errors.Is(err, mirror.ErrNotUndone) {
		m.t.Fatalf("the switch returned %v, want ErrNotUndone", err)
	}
	fault.Remove()
}

func TestRepeatedSwitchUsesThePositionsFromBeforeTheFirstFence(t *testing.T) {
	for name, source := range map[string]features{"from odradek": {}, "from Kafka": {kafka: true}} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, source, features{}, func(t *testing.T, m migration) {
				m.source.appendValues("orders", "order", 10)
				m.source.commitOffset("billing", "orders", 2)
				m.killSwitch(func() { m.source.commitOffset("billing", "orders", 5) })
				m.killSwitch(func() { m.source.commitOffset("billing", "orders", 7) })

				// This repetition undoes the last one, and fails before it records its own start.
				fault := m.source.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.TopicAuthorizationFailed, Match: journalEntry("stop")})
				if _, err := m.execute(mirror.SwitchOptions{}, nil); err == nil {
					t.Fatal("the switch succeeded without its journal")
				}
				fault.Remove()

				m.source.trimBefore("orders", 7)
				m.wantSwitched("orders")
				m.target.expectPosition("billing", "orders", 2)
				m.target.expectStart("orders", 2)
			})
		})
	}
}

func TestSwitchAfterAnUndoUsesCurrentPositions(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.commitOffset("billing", "orders", 0)
		m.killSwitch(func() {})
		m.source.check(m.undo(true))
		m.source.commitOffset("billing", "orders", 1)
		m.wantSwitched("orders")
		m.target.expectPosition("billing", "orders", 1)
	})
}

func TestRefusedOutputHoldsPositionsBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := migration{t, withACLs.start(t, brokertest.Set("super.users", "User:ANONYMOUS"), brokertest.Topic("orders", 1), brokertest.Topic("invoices", 1)), startSide(t)}
		m.source.grant(kadm.NewACLs().Allow("User:*").AllowHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral).Topics("orders"))
		m.source.grant(kadm.NewACLs().Allow("User:ann").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral).Topics("invoices"))
		m.source.appendValues("orders", "order", 10)
		m.source.appendValues("invoices", "invoice", 7)
		m.source.commitOffset("billing", "orders", 7)
		_, kill := run(t, m.source, m.target, ".*")
		time.Sleep(20 * time.Second)
		kill()
		m.target.expectPosition("billing", "orders", 0)

		m.target.acceptsOpen = true
		run(t, m.source, m.target, ".*")
		time.Sleep(20 * time.Second)
		m.target.expectPosition("billing", "orders", 7)
	})
}

func TestRecreatedOutputHoldsPositionsBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startService(t, startSide)
		_, err := m.source.admin.DeleteTopic(t.Context(), "invoices")
		testutil.Must(t, err)
		testutil.Must(t, m.source.CreateTopic("invoices", 1))
		time.Sleep(10 * time.Second)
		producer := m.source.connect()
		defer producer.Close()
		testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "invoices"}).FirstErr())
		m.source.commitOffset("billing", "orders", 7)
		run(t, m.source, m.target, ".*")
		time.Sleep(20 * time.Second)
		m.target.expectPosition("billing", "orders", 2)
	})
}

func TestSwitchKeepsTheOffsetsOfTransactions(t *testing.T) {
	for name, source := range map[string]features{"from odradek": {}, "from Kafka": {kafka: true}, "repeated": {}} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, source, features{}, func(t *testing.T, m migration) {
				ctx := t.Context()
				m.source.appendValues("orders", "order", 10)
				service, err := kgo.NewGroupTransactSession(append(m.source.client.Opts(),
					kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.TransactionalID("billing"))...)
				testutil.Must(t, err)
				defer service.Close()
				process := func() {
					testutil.Must(t, service.PollRecords(ctx, 3).Err())
					testutil.Must(t, service.Begin())
					_, err := service.End(ctx, kgo.TryCommit)
					testutil.Must(t, err)
				}
				process()
				if name == "repeated" {
					m.killSwitch(process)
				}
				_, err = m.execute(mirror.SwitchOptions{}, func(step int) {
					if step == 3 && name != "repeated" {
						process()
					}
				})
				testutil.Must(t, err)
				m.target.expectPosition("billing", "orders", 6)
			})
		})
	}
}

func TestPromotionFindsUncopiedTopicsAndOffsets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, m := t.Context(), startService(t, startSide)
		link, kill := run(t, m.source, m.target, "orders,refunds?")
		testutil.Must(t, link.CatchUp(ctx))
		link.ReportOnce(ctx)
		kill()
		sources, err := mirror.Mirrors(ctx, m.target.client, selection(t, "orders"))
		testutil.Must(t, err)
		expect := func(promoted, want string) {
			t.Helper()
			_, got := mirror.SourcesAhead(ctx, m.target.client, selection(t, promoted), sources, func(string) bool { return false }, kgo.Dialer(m.source.Dial))
			if strings.Join(got, "; ") != want {
				t.Errorf("promoting %s: got the uncopied items %q, want %q", promoted, got, want)
			}
		}
		testutil.Must(t, m.source.CreateTopic("unselected", 1))
		expect(".*", "")
		testutil.Must(t, m.source.CreateTopic("refunds", 1))
		expect(".*", "topic refunds")
		expect("orders", "")
		for _, offset := range []int64{1, 3} {
			m.source.commitOffset("billing", "orders", offset)
			expect("orders", "the offsets of group billing")
		}

		testutil.Must(t, mirror.Promote(ctx, m.target.client, "orders"))
		if got, err := mirror.Promotable(ctx, m.target.client, selection(t, "orders")); err != nil || len(got) != 1 {
			t.Errorf("got the promotable topics %v and error %v, want orders, so that the command can be repeated", got, err)
		}
	})
}

func TestDeletionProtectionIsCopied(t *testing.T) {
	const key = "deletion.protection.enable"
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.setConfig("orders", key, "true")
		m.copyOnce()
		m.target.expectSetting("orders", key, "true")

		m.source.setConfig("orders", key, "false")
		m.copyOnce()
		m.target.expectSetting("orders", key, "true")
		m.source.setConfig("orders", "retention.ms", "3600000")
		m.source.trimBefore("orders", 1)
		m.source.setConfig("orders", key, "true")
		m.wantSwitched("orders")
		m.target.expectSetting("orders", key, "true")
		m.target.expectSetting("orders", "retention.ms", "3600000")
		m.target.expectStart("orders", 1)

		m.reversed().wantSwitched("orders")
		m.source.expectSetting("orders", key, "true")
	})
}
