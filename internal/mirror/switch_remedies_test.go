package mirror_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// wantProblem expects the plan to block the switch with a problem that contains all of the texts.
func (m migration) wantProblem(texts ...string) {
	m.t.Helper()
	_, err := m.execute(mirror.SwitchOptions{}, func(int) { m.t.Error("the switch has started, want a problem in its plan") })
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			m.t.Fatalf("the switch returned %v, want an error with %q", err, text)
		}
	}
}

// An earlier release committed positions without recording them.
func TestPositionOfUnknownOriginBlocksTheSwitch(t *testing.T) {
	for name, test := range map[string]struct {
		target features
		rewind bool
		want   int64
	}{
		"rewind":          {rewind: true, want: 2},
		"rewind at Kafka": {target: features{kafka: true}, rewind: true, want: 3}, // after a marker
		"keep":            {want: 4},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, test.target, func(t *testing.T, m migration) {
				m.source.appendValues("orders", "v", 5)
				m.copyOnce()
				m.target.commitOffset("my group", "orders", 4)
				m.source.commitOffset("my group", "orders", 2)
				m.copyOnce()
				m.target.expectPosition("my group", "orders", 4)
				m.wantProblem("--reset-offsets --group 'my group' --topic orders:0 --to-offset ", "--delete-offsets")
				if test.rewind {
					m.target.commitOffset("my group", "orders", test.want)
				} else {
					m.source.check(m.source.admin.DeleteOffsets(t.Context(), "my group", kadm.TopicsSet{"orders": {0: {}}}))
				}
				m.wantSwitched("orders")
				m.target.expectPosition("my group", "orders", test.want)
			})
		})
	}
}

func TestGroupWithMembersOnTheTargetIsAProblem(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		member := m.target.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		defer member.Close()
		testutil.Must(m.t, member.PollFetches(t.Context()).Err())
		m.source.commitOffset("billing", "orders", 1)
		m.wantProblem("group billing", "has members on the target: stop them")
		member.LeaveGroup()
		m.wantSwitched("orders")
		m.target.expectPosition("billing", "orders", 1)
	})
}

func TestTopicThatMovedToKafkaIsCopiedAgain(t *testing.T) {
	inMigration(t, features{}, features{kafka: true, authorizer: true}, func(t *testing.T, m migration) {
		m.wantSwitched("orders")
		back := m.reversed()
		back.wantProblem("assigned other offsets", "delete the topic at the target")
		catchUp(t, back.source, back.target, func(_ *mirror.Link, err error) {
			if err == nil || !strings.Contains(err.Error(), "assigned other offsets") {
				t.Errorf("the mirror returned %v, want it to explain that the offsets differ", err)
			}
		})
		back.target.check(back.target.admin.DeleteTopic(t.Context(), "orders"))
		time.Sleep(time.Second)
		back.copyOnce()
		back.wantSwitched("orders")
	})
}

func TestSchemasWithOnlyNoopRecordsAreReplaced(t *testing.T) {
	for name, test := range map[string]struct {
		value      []byte
		denyDelete bool
	}{
		"unused":             {},
		"deletion is denied": {denyDelete: true},
		"IDs were assigned":  {value: []byte(`{"maxIds":{".":7}}`)},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				testutil.Must(m.t, errors.Join(m.source.CreateTopic("_schemas", 1), m.target.CreateTopic("_schemas", 1)))
				m.source.appendValues("_schemas", "schema", 3)
				noop := &kgo.Record{Topic: "_schemas", Key: []byte(`{"keytype":"NOOP","magic":0}`), Value: test.value}
				testutil.Must(m.t, m.target.client.ProduceSync(t.Context(), noop).FirstErr())
				if test.value != nil {
					m.wantOrdinary("_schemas")
					m.wantProblem("its own _schemas")
					return
				}
				if test.denyDelete {
					fault := m.target.Inject(brokertest.Fault{Key: kmsg.DeleteTopics, Error: kerr.TopicAuthorizationFailed})
					if _, err := m.execute(mirror.SwitchOptions{}, nil); err == nil || !strings.Contains(err.Error(), "delete it there") {
						t.Fatalf("the switch returned %v, want the advice to delete the topic", err)
					}
					fault.Remove()
				}
				_, err := m.execute(mirror.SwitchOptions{}, nil)
				testutil.Must(m.t, err)
				wantSame(t, m.source, m.target, "_schemas", 1)
			})
		})
	}
}

func TestSlowCheckReportsItsProgress(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		var reports [][2]int
		options := mirror.SwitchOptions{Progress: func(done, total int) { reports = append(reports, [2]int{done, total}) }}
		_, err := m.execute(options, func(step int) {
			if step == 3 {
				fault := m.target.Inject(brokertest.Fault{Key: kmsg.Fetch, Delay: 7 * time.Second})
				time.AfterFunc(6*time.Second, fault.Remove)
			}
		})
		testutil.Must(m.t, err)
		// Only partition 0 has records to fetch.
		if want := [2]int{1, 2}; len(reports) == 0 || reports[0] != want {
			t.Errorf("the check reported %v, want %v first", reports, want)
		}
	})
}

func TestSwitchReportsGroupsThatItCannotMove(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		withGroups := func(groups string) *mirror.Switch {
			selected, err := mirror.NewSelection(".*", "", groups)
			testutil.Must(t, err)
			link, err := mirror.Open(t.Context(), mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: selected})
			testutil.Must(t, err)
			t.Cleanup(link.Close)
			s, err := link.PlanSwitch(t.Context(), mirror.SwitchOptions{Wait: 2 * time.Second})
			testutil.Must(t, err)
			return s
		}
		m.source.commitOffset("billing", "orders", 1)
		m.wantLine(withGroups("billing,biling").Problems, "the source has no group biling,")

		fault := m.source.Inject(brokertest.Fault{Key: kmsg.OffsetFetch, Error: kerr.GroupAuthorizationFailed})
		m.wantLine(withGroups(".*").Problems, "need Describe on group billing")
		fault.Remove()

		_, err := withGroups("").Execute(t.Context(), func(int, string) {})
		testutil.Must(t, err)
		const want = "group billing has no position on the target in partitions that were switched earlier"
		m.wantLine(withGroups(".*").Notes, want)
		m.wantLine(withGroups("billing").Problems, want)
	})
}
