package decide

import (
	"slices"
	"testing"

	"odradek/broker/balance"
	"odradek/broker/config"
)

// A move is listed in the topic's config until its replica is in sync or the move is canceled. A
// later reassignment by an operator is not canceled.
func TestAutomaticMovesAreTrackedUntilFinishedOrCanceled(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	for _, name := range []string{"a", "b", "c", "d"} {
		w.createOn(t, name, 1)
		w.unpinTopic(t, name)
	}
	listed := func(topic string) string {
		return w.image.TopicConfig(topic)[config.MovingReplicas]
	}
	settle := func(topic string, cancels bool) (moving int) {
		w.decide(t, func(p *Plan) { moving = p.SettleMoves(topic, cancels) })
		return moving
	}
	var moves []balance.Move
	w.decide(t, func(p *Plan) {
		if !p.IsCalm() {
			t.Error("IsCalm = false for a healthy cluster, want true")
		}
		moves = PlanMoves(w.image, nil, 0.1)
		p.StartMoves(moves)
	})
	if len(moves) < 2 || w.image.Topic(moves[0].Topic).Partition(0).Leader != 1 {
		t.Fatalf("moves = %v, want at least 2 with the leader unchanged", moves)
	}
	w.decide(t, func(p *Plan) {
		if p.IsCalm() {
			t.Error("IsCalm = true during a move, want false")
		}
	})
	first, second := moves[0], moves[1]
	if n := settle(first.Topic, false); n != 1 || listed(first.Topic) == "" {
		t.Errorf("%d moves in progress, listed as %q; want 1 listed move", n, listed(first.Topic))
	}
	w.decide(t, func(p *Plan) { p.AlterPartition(w.alter(1, first.Topic, 1, first.To[0])) })
	if n := settle(first.Topic, false); n != 0 || listed(first.Topic) != "" || !slices.Equal(w.image.Topic(first.Topic).Partition(0).Replicas, first.To) {
		t.Errorf("%d moves in progress, listed as %q; want none, and the target replicas", n, listed(first.Topic))
	}
	if settle(second.Topic, true); listed(second.Topic) != "" || !slices.Equal(w.image.Topic(second.Topic).Partition(0).Replicas, []int32{1}) {
		t.Errorf("after canceling: listed %q, partition %s; want no moves and the original replica", listed(second.Topic), describe(w.image.Topic(second.Topic).Partition(0)))
	}

	w.decide(t, func(p *Plan) { p.StartMoves([]balance.Move{{Topic: second.Topic, From: []int32{1}, To: []int32{2}}}) })
	w.decide(t, func(p *Plan) { p.AlterPartitionReassignments(reassignment(second.Topic, []int32{3}, true)) })
	settle(second.Topic, true)
	if p := w.image.Topic(second.Topic).Partition(0); !slices.Contains(p.Adding, 3) || listed(second.Topic) != "" {
		t.Errorf("after an operator's reassignment: listed %q, partition %s; want no moves and node 3 still being added", listed(second.Topic), describe(p))
	}
	w.decide(t, func(p *Plan) { p.Fence(3) })
	w.decide(t, func(p *Plan) {
		if p.AllUp() {
			t.Error("AllUp = true with a fenced node, want false")
		}
	})
}
