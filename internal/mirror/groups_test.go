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

func (s *side) deleteGroup(group string) {
	s.t.Helper()
	response, err := s.admin.DeleteGroup(s.t.Context(), group)
	s.check(nil, errors.Join(err, response.Err))
}

func (s *side) expectNoPosition(group, topic string) {
	s.t.Helper()
	committed, err := s.admin.FetchOffsets(s.t.Context(), group)
	if at, found := committed.Lookup(topic, 0); found && at.At >= 0 || err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		s.t.Errorf("group %s: expected no position, got offset %d and the error %v", group, at.At, err)
	}
}

func TestSwitchDeletesPositionsThatTheSourceHasDeleted(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		m := migration{t, startSide(t, brokertest.Topic("t", 1), brokertest.Topic("u", 1)), startTarget(t)}
		m.source.appendValues("t", "v", 5)
		m.source.appendValues("u", "v", 5)
		for _, group := range []string{"deleted", "partly", "moved", "idle"} {
			m.source.commitOffset(group, "t", 3)
			m.source.commitOffset(group, "u", 3)
		}
		m.copyOnce()
		m.target.commitOffset("moved", "u", 5)
		consumer := m.target.connect(kgo.ConsumerGroup("idle"), kgo.ConsumeTopics("t", "u"), kgo.DisableAutoCommit())
		testutil.Must(m.t, consumer.PollFetches(t.Context()).Err())
		for _, group := range []string{"deleted", "moved", "idle"} {
			m.source.deleteGroup(group)
		}
		m.source.check(m.source.admin.DeleteOffsets(t.Context(), "partly", kadm.TopicsSet{"t": {0: {}}}))
		m.copyOnce()
		consumer.Close()
		result, err := m.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(m.t, err)
		m.target.expectNoPosition("deleted", "t")
		m.target.expectNoPosition("partly", "t")
		m.target.expectPosition("partly", "u", 3)
		for _, group := range []string{"moved", "idle"} {
			m.target.expectPosition(group, "t", 3)
			if want := "group " + group + " in t-0: keeps offset 3"; !strings.Contains(strings.Join(result.Notes, "\n"), want) {
				t.Errorf("expected a note with %q, got %q", want, result.Notes)
			}
		}
	})
}

func TestPositionsSurviveIncompleteResponses(t *testing.T) {
	for name, fault := range map[string]brokertest.Fault{
		"not listed":     {Key: kmsg.ListGroups, Respond: kmsg.Request.ResponseKind},
		"loading":        {Key: kmsg.OffsetFetch, Error: kerr.CoordinatorLoadInProgress},
		"not authorized": {Key: kmsg.OffsetFetch, Error: kerr.GroupAuthorizationFailed},
		"unknown topic ID": {Key: kmsg.OffsetFetch, Respond: func(r kmsg.Request) kmsg.Response {
			response := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			topic := kmsg.OffsetFetchResponseGroupTopic{TopicID: [16]byte{1}, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}}
			response.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{topic}}}
			return response
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				m.source.commitOffset("g", "orders", 1)
				m.copyOnce()
				m.source.Inject(fault)
				run(t, m.source, m.target, ".*")
				time.Sleep(time.Minute)
				m.target.expectPosition("g", "orders", 1)
			})
		})
	}
}

// The topic changes after a round has listed it, and before that round reads the positions.
func TestPositionsAreKeptWhenTopicStopsBeingMirrored(t *testing.T) {
	for name, change := range map[string]func(migration){
		"topic deleted": func(m migration) { m.source.check(m.source.admin.DeleteTopic(m.t.Context(), "orders")) },
		"promoted": func(m migration) {
			testutil.Must(m.t, mirror.Promote(m.t.Context(), m.target.client, "orders"))
			m.source.deleteGroup("g")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				m.source.commitOffset("g", "orders", 1)
				m.copyOnce()
				m.source.Inject(brokertest.Fault{Key: kmsg.ListGroups, Delay: 4 * time.Second, Times: 1})
				run(t, m.source, m.target, ".*")
				time.Sleep(time.Second)
				change(m)
				time.Sleep(time.Minute)
				m.target.expectPosition("g", "orders", 1)
			})
		})
	}
}

func TestSwitchFailsIfAPositionCannotBeDeleted(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.commitOffset("g", "orders", 1)
		m.copyOnce()
		m.source.deleteGroup("g")
		m.target.Inject(brokertest.Fault{Key: kmsg.OffsetDelete, Error: kerr.GroupAuthorizationFailed})
		if _, err := m.execute(mirror.SwitchOptions{}, nil); err == nil || !strings.Contains(err.Error(), "group g in orders-0") {
			t.Errorf("expected an error that names group g, got %v", err)
		}
	})
}

func TestSwitchBackDeletesTheOriginalPosition(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.commitOffset("g", "orders", 1)
		m.wantSwitched("orders")
		m.target.deleteGroup("g")
		m.reversed().wantSwitched("orders")
		m.source.expectNoPosition("g", "orders")
	})
}
