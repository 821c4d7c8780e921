package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	"odradek/internal/mirror/follow"
)

// migration is a source with the topic orders, and a target that has caught up with it.
type migration struct {
	t              *testing.T
	source, target *side
}

// features describe a cluster of a migration. One that stands in for Kafka has no mirror topics.
type features struct{ kafka, authorizer bool }

func (f features) start(t *testing.T, options ...brokertest.Option) *side {
	if f.authorizer {
		options = append(options, brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
			brokertest.Set("allow.everyone.if.no.acl.found", "true"))
	}
	s := startSide(t, options...)
	if f.kafka {
		s.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.InvalidConfig, Match: func(r kmsg.Request) bool {
			return slices.ContainsFunc(r.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == "mirror.source" })
		}})
	}
	return s
}

func inMigration(t *testing.T, source, target features, test func(*testing.T, migration)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := migration{t, source.start(t, brokertest.Topic("orders", 2)), target.start(t)}
		m.wantWritable(m.source, "orders", true)
		m.copyOnce()
		test(t, m)
	})
}

func (m migration) reversed() migration { return migration{m.t, m.target, m.source} }

func (m migration) copyOnce() {
	m.t.Helper()
	link, kill := run(m.t, m.source, m.target, ".*")
	defer kill()
	testutil.Must(m.t, link.CatchUp(m.t.Context()))
}

// wantOrdinary mirrors a topic, and expects a failure because it is not a mirror on the target.
func (m migration) wantOrdinary(topic string) {
	m.t.Helper()
	link, kill := run(m.t, m.source, m.target, topic)
	defer kill()
	if err, want := link.CatchUp(m.t.Context()), "topic "+topic+": the target has an ordinary topic of this name"; err == nil || err.Error() != want {
		m.t.Errorf("the mirror returned %v, want %q", err, want)
	}
}

// execute runs a switch, and calls atStep at the start of each step.
func (m migration) execute(o mirror.SwitchOptions, atStep func(int)) (*mirror.SwitchResult, error) {
	link, err := mirror.Open(m.t.Context(), mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: selection(m.t, ".*"), AcceptOpenTarget: m.target.acceptsOpen})
	testutil.Must(m.t, err)
	defer link.Close()
	o.Wait = 2 * time.Second
	s, err := link.PlanSwitch(m.t.Context(), o)
	if err != nil {
		return nil, err
	}
	return s.Execute(m.t.Context(), func(step int, _ string) {
		if atStep != nil {
			atStep(step)
		}
	})
}

func (m migration) wantSwitched(topics ...string) {
	m.t.Helper()
	result, err := m.execute(mirror.SwitchOptions{}, nil)
	if err != nil || !slices.Equal(result.Topics, topics) {
		m.t.Fatalf("the switch returned %+v and error %v, want topics %v", result, err, topics)
	}
	for _, topic := range topics {
		m.wantWritable(m.source, topic, false)
		m.wantWritable(m.target, topic, true)
	}
}

func (m migration) undo(execute bool) ([]string, error) {
	result, err := mirror.UndoSwitch(m.t.Context(), m.source.options(), mirror.UndoOptions{Selection: selection(m.t, ".*"), Wait: time.Second, Execute: execute})
	return result.Topics, err
}

// wantWritable writes a record to partition 0 of a topic.
func (m migration) wantWritable(s *side, topic string, want bool) {
	m.t.Helper()
	client := s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("v")}).FirstErr(); (err == nil) != want {
		m.t.Fatalf("a write to %s returned %v, want writable=%t", topic, err, want)
	}
}

func (m migration) recreate(s *side, topic string) {
	m.t.Helper()
	_, err := s.admin.DeleteTopic(m.t.Context(), topic)
	testutil.Must(m.t, err)
	testutil.Must(m.t, s.CreateTopic(topic, 2))
}

func TestSwitchFailsAndLeavesSourceWritable(t *testing.T) {
	for name, test := range map[string]struct {
		target features
		before func(migration)
		during func(migration) // at the start of the last step
		want   string
	}{
		"re-created topic":          {before: func(m migration) { m.recreate(m.source, "orders") }, want: "created again"},
		"re-created topic to Kafka": {target: features{kafka: true}, before: func(m migration) { m.recreate(m.source, "orders") }, want: "created again"},
		"paused and behind": {want: "paused and behind", before: func(m migration) {
			testutil.Must(m.t, mirror.Pause(m.t.Context(), m.target.client, true, "orders"))
			m.wantWritable(m.source, "orders", true)
		}},
		"the target's own schemas": {want: "its own _schemas", before: func(m migration) {
			testutil.Must(m.t, errors.Join(m.source.CreateTopic("_schemas", 1), m.target.CreateTopic("_schemas", 1)))
			m.wantWritable(m.target, "_schemas", true)
		}},
		"marked as a copy of a missing topic": {want: "the target has no such topic", before: func(m migration) {
			cluster, err := m.target.admin.BrokerMetadata(m.t.Context())
			testutil.Must(m.t, errors.Join(err, m.source.CreateTopic("marked", 1, "mirror.source="+mirror.SourceOf(cluster.Cluster, kadm.TopicID{2}))))
		}},
		"open transaction": {want: "open transactions or unreplicated records in orders-1", before: func(m migration) {
			client := m.source.connect(kgo.TransactionalID("open"), kgo.TransactionTimeout(15*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			defer client.Close()
			testutil.Must(m.t, client.BeginTransaction())
			testutil.Must(m.t, client.ProduceSync(m.t.Context(), &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
		}},
		"gap":                     {want: "--accept-gaps", before: func(m migration) { m.makeGap() }},
		"topic created meanwhile": {during: func(m migration) { testutil.Must(m.t, m.source.CreateTopic("late", 1)) }, want: "late was created during the switch"},
		"setting that can't be copied": {want: "retention.ms", during: func(m migration) {
			m.target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Error: kerr.PolicyViolation})
			_, err := m.source.admin.AlterTopicConfigs(m.t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("-1")}}, "orders")
			testutil.Must(m.t, err)
		}},
		"position that can't be copied": {want: "group billing", during: func(m migration) {
			m.target.Inject(brokertest.Fault{Key: kmsg.OffsetCommit, Error: kerr.GroupAuthorizationFailed})
			var offsets kadm.Offsets
			offsets.AddOffset("orders", 0, 1, -1)
			testutil.Must(m.t, m.source.admin.CommitAllOffsets(m.t.Context(), "billing", offsets))
		}},
		"no permission to promote": {want: "can't be promoted", during: func(m migration) {
			m.target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Error: kerr.TopicAuthorizationFailed})
		}},
		"target is lost":        {during: func(m migration) { m.target.Node(1).Kill() }, want: "producers can write to the source again"},
		"stray record at Kafka": {target: features{kafka: true}, during: func(m migration) { m.wantWritable(m.target, "orders", true) }, want: "not copied from the source"},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, test.target, func(t *testing.T, m migration) {
				if test.before != nil {
					test.before(m)
				}
				_, err := m.execute(mirror.SwitchOptions{SkipCheck: true}, func(step int) {
					if step == 3 && test.during != nil {
						test.during(m)
					}
				})
				if err == nil || !strings.Contains(err.Error(), test.want) {
					t.Errorf("the switch returned %v, want an error with %q", err, test.want)
				}
				m.wantWritable(m.source, "orders", true)
			})
		})
	}
}

// makeGap deletes a record at the source that was not copied.
func (m migration) makeGap() {
	m.wantWritable(m.source, "orders", true)
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 2, -1)
	responses, err := m.source.admin.DeleteRecords(m.t.Context(), offsets)
	testutil.Must(m.t, errors.Join(err, responses.Error()))
}

func TestSwitchAcceptsGapsOnRequest(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.makeGap()
		_, err := m.execute(mirror.SwitchOptions{AcceptGaps: true}, nil)
		testutil.Must(m.t, err)
		m.wantWritable(m.target, "orders", true)
	})
}

func TestSwitchCopiesNewTopicsAndCanBeRepeated(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		testutil.Must(m.t, m.source.CreateTopic("new", 1))
		m.wantWritable(m.source, "new", true)
		m.wantSwitched("new", "orders")
		m.wantSwitched("new", "orders")
		m.reversed().wantSwitched("new", "orders")
	})
}

func TestSwitchedTopicIsNoFailureUntilItsSourceChanges(t *testing.T) {
	inMigration(t, features{kafka: true}, features{}, func(t *testing.T, m migration) {
		_, err := m.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(m.t, err)
		m.copyOnce()
		m.source.setConfig("orders", "max.message.bytes", "1000")
		m.wantWritable(m.source, "orders", true)
		m.wantOrdinary("orders")
	})
}

func TestEmptySchemasBecomeAMirrorOnce(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		testutil.Must(m.t, errors.Join(m.source.CreateTopic("_schemas", 1), m.target.CreateTopic("_schemas", 1)))
		m.copyOnce()
		m.wantWritable(m.target, "_schemas", false)
		testutil.Must(m.t, mirror.Promote(t.Context(), m.target.client, "_schemas"))
		m.wantOrdinary("_schemas")
		m.wantWritable(m.target, "_schemas", true)
	})
}

func TestMirrorDoesNotRestoreATopicDeletedAfterItsSwitch(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.wantSwitched("orders")
		_, err := m.target.admin.DeleteTopic(t.Context(), "orders")
		testutil.Must(m.t, err)
		m.copyOnce()
		if topics, err := m.target.admin.ListTopics(t.Context()); err != nil || topics.Has("orders") {
			t.Errorf("the target has the topics %v (error %v), want orders to stay deleted", topics.Names(), err)
		}
	})
}

// The source is read-only during the check, so it must not wait for a long poll per partition.
func TestCheckDoesNotWaitBehindTheCopier(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		started := map[int]time.Time{} // in the bubble's virtual time
		_, err := m.execute(mirror.SwitchOptions{}, func(step int) { started[step] = time.Now() })
		if took := started[4].Sub(started[3]); err != nil || took > 250*time.Millisecond {
			t.Errorf("the check took %v and returned %v, want it to succeed without waiting", took, err)
		}
	})
}

// journalEntry matches the requests that write a phase to the journal.
func journalEntry(phase string) func(kmsg.Request) bool {
	return func(request kmsg.Request) bool {
		return strings.Contains(string(request.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records), fmt.Sprintf(`"phase":%q`, phase))
	}
}

func TestSwitchWhoseJournalFailsIsUndoneLater(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		var fault *brokertest.Injected
		_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
			if step == 3 {
				fault = m.source.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.TopicAuthorizationFailed})
			}
		})
		if !errors.Is(err, mirror.ErrNotUndone) {
			t.Fatalf("the switch returned %v, want ErrNotUndone", err)
		}
		fault.Remove()
		if _, err := m.reversed().execute(mirror.SwitchOptions{}, nil); err == nil || !strings.Contains(err.Error(), "incomplete") {
			t.Errorf("the switch in the opposite direction returned %v, want it blocked by the incomplete one", err)
		}
		m.target.Node(1).Kill()
		for _, execute := range []bool{false, true} {
			if topics, err := m.undo(execute); err != nil || !slices.Equal(topics, []string{"orders"}) {
				t.Fatalf("undo with execute=%t returned %v and %v, want orders", execute, topics, err)
			}
			m.wantWritable(m.source, "orders", execute)
		}
		if _, err := m.undo(true); !errors.Is(err, mirror.ErrNothingToUndo) {
			t.Errorf("a second undo returned %v, want ErrNothingToUndo", err)
		}
	})
}

func TestCommittedSwitchIsFinishedNotUndone(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		fault := m.target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Error: kerr.NotController, Match: func(r kmsg.Request) bool {
			return !r.(*kmsg.IncrementalAlterConfigsRequest).ValidateOnly
		}})
		if _, err := m.execute(mirror.SwitchOptions{}, nil); !errors.Is(err, mirror.ErrCommitted) {
			t.Fatalf("the switch returned %v, want ErrCommitted", err)
		}
		if _, err := m.undo(true); !errors.Is(err, mirror.ErrCommitted) {
			t.Errorf("undo returned %v, want ErrCommitted", err)
		}
		m.wantWritable(m.source, "orders", false)
		fault.Remove()
		m.wantSwitched("orders")
	})
}

func TestSwitchSurvivesLostResponsesToItsCommit(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		fault := m.source.Inject(brokertest.Fault{Key: kmsg.Produce, DropResponse: true, Match: journalEntry("commit")})
		m.wantSwitched("orders")
		if fault.Hits() == 0 {
			t.Error("no commit was seen")
		}
	})
}

func TestACLFenceAllowsConsumersAndSwitchBack(t *testing.T) {
	inMigration(t, features{kafka: true, authorizer: true}, features{authorizer: true}, func(t *testing.T, m migration) {
		wantACLs := func(s *side, want int, when string) {
			t.Helper()
			results, err := s.admin.DescribeACLs(t.Context(), kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).
				Allow().AllowHosts().Deny().DenyHosts().Operations())
			testutil.Must(m.t, err)
			if got := results[0].Described; len(got) != want {
				t.Errorf("%s, orders has the ACLs %+v, want %d", when, got, want)
			}
		}
		if _, err := m.execute(mirror.SwitchOptions{}, func(step int) {
			if step == 3 {
				testutil.Must(m.t, m.source.CreateTopic("late", 1))
			}
		}); err == nil {
			t.Fatal("the switch succeeded without the topic late")
		}
		wantACLs(m.source, 0, "at the source after a failure")
		m.wantSwitched("late", "orders")
		wantACLs(m.target, 0, "at the target")
		for _, err := range follow.Scan(t.Context(), m.source.client, follow.Partition{Topic: "orders"}, 0, 1) {
			testutil.Must(m.t, err) // consumers are not locked out
		}
		m.reversed().copyOnce()
		m.reversed().wantSwitched("late", "orders")
		wantACLs(m.source, 0, "after the switch back")
	})
}

func TestSwitchNamesTheCauseOfAFailedCheck(t *testing.T) {
	for want, test := range map[string]struct {
		step   int
		change func(migration)
	}{
		"was deleted during the switch": {3, func(m migration) { m.recreate(m.source, "orders") }},
		"is not being copied": {1, func(m migration) {
			testutil.Must(m.t, mirror.Pause(m.t.Context(), m.target.client, true, "orders"))
			m.wantWritable(m.source, "orders", true)
		}},
	} {
		t.Run(want, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
					if step == test.step {
						test.change(m)
					}
				})
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("the switch returned %v, want an error with %q", err, want)
				}
			})
		})
	}
}
