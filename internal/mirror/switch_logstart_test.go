package mirror_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// committedValues returns the values of partition 0 of orders.
func (s *side) committedValues() (values []string) {
	s.t.Helper()
	p := follow.Partition{Topic: "orders"}
	bounds, err := follow.BoundsOf(s.t.Context(), s.client, p)
	s.check(nil, err)
	for r, err := range follow.Records(s.t.Context(), s.client, p, bounds.Start, bounds.End) {
		s.check(nil, err)
		values = append(values, string(r.Value))
	}
	return values
}

func (m migration) wantSameValues(count int) {
	m.t.Helper()
	if theirs, ours := m.source.committedValues(), m.target.committedValues(); len(theirs) != count || !slices.Equal(theirs, ours) {
		m.t.Errorf("the source has %v and the target %v, want the same %d records", theirs, ours, count)
	}
}

// dropMiddleRun rewrites the position of orders-0 as if it had too many runs to keep them all. The
// source has 1, 5 and 5 records, each part copied in a transaction of its own.
func (m migration) dropMiddleRun() {
	cluster, err := m.source.admin.BrokerMetadata(m.t.Context())
	testutil.Must(m.t, err)
	position := `{"next":11,"runs":[{"s":0,"t":0,"n":1},{"s":6,"t":8,"n":5}]}`
	testutil.Must(m.t, m.target.client.ProduceSync(m.t.Context(), &kgo.Record{Topic: transact.StatePrefix + cluster.Cluster, Key: []byte("orders/0"), Value: []byte(position)}).FirstErr())
}

func TestDeletedRecordsAreDeletedAtKafka(t *testing.T) {
	for _, start := range []int{1, 3, 6, 8, 11} {
		for _, dropRun := range []bool{false, true} {
			t.Run(fmt.Sprintf("start=%d,dropRun=%t", start, dropRun), func(t *testing.T) {
				inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
					for _, prefix := range []string{"a", "b"} {
						m.source.appendValues("orders", prefix, 5)
						m.copyOnce()
					}
					if dropRun {
						m.dropMiddleRun()
					}
					m.source.trimBefore("orders", int64(start))
					_, err := m.execute(mirror.SwitchOptions{}, nil)
					testutil.Must(m.t, err)
					m.wantSameValues(11 - start)
				})
			})
		}
	}
}

func TestDeletedRecordsDoNotReturnAfterSwitchBack(t *testing.T) {
	inMigration(t, features{kafka: true, authorizer: true}, features{}, func(t *testing.T, m migration) {
		m.source.appendValues("orders", "old", 9)
		_, err := m.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(m.t, err)
		back := m.reversed()
		time.Sleep(time.Second)
		back.source.appendValues("orders", "new", 5)
		back.source.trimBefore("orders", 7)
		back.copyOnce()
		_, err = back.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(m.t, err)
		back.wantSameValues(8)
	})
}

func TestRecordsThatCannotBeDeletedAreReported(t *testing.T) {
	inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
		m.source.trimBefore("orders", 1)
		m.target.Inject(brokertest.Fault{Key: kmsg.DeleteRecords, Error: kerr.TopicAuthorizationFailed})
		result, err := m.execute(mirror.SwitchOptions{}, nil)
		testutil.Must(m.t, err)
		if want := "orders-0 has records before offset 1"; !strings.Contains(strings.Join(result.Notes, "\n"), want) {
			t.Errorf("the notes are %q, want one with %q", result.Notes, want)
		}
	})
}
