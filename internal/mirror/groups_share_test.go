package mirror_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/config"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror"
)

var workers = groups.Group{Group: "workers", Type: groups.Share}

func (s *side) moveWorkers(offset int64) {
	s.t.Helper()
	testutil.Must(s.t, groups.Commit(s.t.Context(), s.client, workers, kadm.OffsetsList{{Topic: "orders", At: offset}}.Offsets()))
}

func (s *side) configureWorkers(changes map[string]*string) {
	s.t.Helper()
	testutil.Must(s.t, groups.AlterSettings(s.t.Context(), s.client, workers.Group, changes, false))
}

func TestShareGroupFollowsRewindsAndDeletion(t *testing.T) {
	inBothDirections(t, func(t *testing.T, startTarget starter) {
		m := migration{t, startSide(t, brokertest.Topic("orders", 1)), startTarget(t)}
		m.source.appendValues("orders", "v", 5)
		for _, want := range []int64{4, 2, -1} {
			if want < 0 {
				m.source.deleteGroup(workers.Group)
			} else {
				m.source.moveWorkers(want)
			}
			m.copyOnce()
			got, err := groups.Committed(t.Context(), m.target.client, workers)
			if at, exists := got.Lookup("orders", 0); err != nil || exists != (want >= 0) || exists && at.At != want {
				t.Errorf("the target has %v and error %v, want offset %d", got, err, want)
			}
		}
	})
}

func TestGroupSettingsFollowUnlessTheTargetChangedThem(t *testing.T) {
	inMigration(t, features{}, features{authorizer: true}, func(t *testing.T, m migration) {
		const reset, limit, owner = "share.auto.offset.reset", "share.delivery.count.limit", `"User" "ann" "" "127.0.0.1"`
		m.source.configureWorkers(map[string]*string{reset: new("earliest"), limit: new("3"), config.DeadLetterTopic: new("dlq.a"), config.DeadLetterOwner: new(owner)})
		m.copyOnce()
		m.target.configureWorkers(map[string]*string{limit: new("4")})
		m.source.configureWorkers(map[string]*string{reset: nil, config.DeadLetterTopic: new("dlq.b")})
		result, err := m.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(t, err)
		all, err := groups.ReadSettings(t.Context(), m.target.client, workers.Group)
		if got, want := all[workers.Group], (map[string]string{limit: "4", config.DeadLetterTopic: "dlq.b"}); err != nil || !maps.Equal(got.Values, want) || got.Owner != owner {
			t.Errorf("got %+v and error %v, want %v and the source's owner", got, err, want)
		}
		if !strings.Contains(fmt.Sprint(result.Notes), "keeps "+limit) {
			t.Errorf("got the notes %q, want one about %s", result.Notes, limit)
		}
	})
}

func TestSwitchNamesAGroupThatItCannotCopy(t *testing.T) {
	for want, prepare := range map[string]func(migration){
		"another type": func(m migration) { m.target.commitOffset(workers.Group, "orders", 0) },
		"can't be copied, so leave it out": func(m migration) {
			m.target.Inject(brokertest.Fault{Key: kmsg.DescribeShareGroupOffsets, Error: kerr.UnsupportedVersion})
		},
		"AlterConfigs on it": func(m migration) {
			m.source.configureWorkers(map[string]*string{"share.delivery.count.limit": new("3")})
			m.target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Error: kerr.GroupAuthorizationFailed})
		},
	} {
		t.Run(want, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				m.source.moveWorkers(0)
				prepare(m)
				_, err := m.execute(mirror.SwitchOptions{}, nil)
				for _, part := range []string{"group workers", want, "has not started"} {
					if !strings.Contains(fmt.Sprint(err), part) {
						t.Errorf("got error %v, want %q in it", err, part)
					}
				}
			})
		})
	}
}

func TestReceiptsAreSelectedWithTheirLetters(t *testing.T) {
	if s := selection(t, "dlq"); !s.Topic("dlq.odradek-sent") || s.Topic("other.odradek-sent") {
		t.Error("want the receipts of exactly the selected topic")
	}
}
