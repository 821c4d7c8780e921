package workload

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// countingSeat accepts every commit, and counts them.
type countingSeat struct {
	id      string
	commits int
}

func (s *countingSeat) memberID() string  { return s.id }
func (s *countingSeat) generation() int32 { return 1 }

func (s *countingSeat) send(context.Context, map[string]map[int32]kgo.EpochOffset, int32) error {
	s.commits++
	return nil
}

// A member commits under a new id only if it has given up what it had under the old one.
func TestMemberWithANewID(t *testing.T) {
	partitions := map[string][]int32{"t": {0}}
	for _, gaveUp := range []bool{true, false} {
		seat := &countingSeat{id: "old"}
		process := &Process{History: history.NewRecorder(history.NewLineWriter(io.Discard), "m", func() int64 { return 0 })}
		m := &member{Process: process, plan: chaos.Group{Name: "g"}, seat: seat, owned: map[place]int64{}}
		m.given(seat.id, 1, partitions)
		if gaveUp {
			m.taken(partitions)
		}
		seat.id = "new"
		m.given(seat.id, 1, map[string][]int32{"t": {1}})
		m.commit(map[place]kgo.EpochOffset{{"t", 1}: {Offset: 5}})
		if committed := seat.commits == 1; committed != gaveUp || m.spoiled == gaveUp {
			t.Errorf("gave up %v: %d commits, spoiled %v", gaveUp, seat.commits, m.spoiled)
		}
	}
}
