package workload

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// countingMembership accepts every commit, and counts them.
type countingMembership struct {
	id      string
	commits int
}

func (s *countingMembership) memberID() string  { return s.id }
func (s *countingMembership) generation() int32 { return 1 }

func (s *countingMembership) send(context.Context, map[string]map[int32]kgo.EpochOffset, int32) error {
	s.commits++
	return nil
}

// A member only commits under a new ID if it has revoked the partitions that it held under the old
// one.
func TestMemberWithANewIDCommitsOnlyAfterRevoking(t *testing.T) {
	partitions := map[string][]int32{"t": {0}}
	for _, gaveUp := range []bool{true, false} {
		seat := &countingMembership{id: "old"}
		process := &Process{History: history.NewRecorder(history.NewLineWriter(io.Discard), "m", func() int64 { return 0 })}
		m := &member{Process: process, plan: chaos.Group{Name: "g"}, membership: seat, owned: map[topicPartition]int64{}}
		m.onAssigned(seat.id, 1, partitions)
		if gaveUp {
			m.onRevoked(partitions)
		}
		seat.id = "new"
		m.onAssigned(seat.id, 1, map[string][]int32{"t": {1}})
		m.commit(map[topicPartition]kgo.EpochOffset{{"t", 1}: {Offset: 5}})
		if committed := seat.commits == 1; committed != gaveUp || m.invalid == gaveUp {
			t.Errorf("revoked=%v: got %d commits and invalid=%v, want one commit only after revoking", gaveUp, seat.commits, m.invalid)
		}
	}
}

// Each new coordinator restarts the member's session, so the member can outlast it in the group.
func TestQuittingMemberKeepsTryingForLongerThanItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.Start(t, brokertest.InMemory())
		testutil.Must(t, cluster.CreateTopic("t", 1))
		p := &Process{Name: "m", Seeds: cluster.Bootstrap(), Dial: cluster.Dial, History: history.NewRecorder(history.NewLineWriter(io.Discard), "m", func() int64 { return 0 })}
		const session = 6 * time.Second
		plan := chaos.Group{Name: "g", Topics: []string{"t"}, Balancer: "range", Session: chaos.Duration(session), Stay: chaos.Duration(30 * time.Second), Quit: true}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		rejected := cluster.Inject(brokertest.Fault{Key: kmsg.LeaveGroup, HangUp: true})
		finished := make(chan error)
		go func() { finished <- Member(ctx, p, plan.Member(2), 1) }()
		for rejected.Hits() == 0 && ctx.Err() == nil {
			time.Sleep(time.Second)
		}
		time.Sleep(2 * session)
		accepted := cluster.Inject(brokertest.Fault{Key: kmsg.LeaveGroup})
		rejected.Remove()
		time.Sleep(session)
		cancel()
		testutil.Must(t, <-finished)
		if accepted.Hits() == 0 {
			t.Errorf("the member gave up after %d rejected requests", rejected.Hits())
		}
	})
}
