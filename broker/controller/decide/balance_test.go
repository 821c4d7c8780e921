package decide

import (
	"slices"
	"testing"

	"odradek/broker/balance"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// TestMovesForBalance: replicas that are copied are noted until they are in sync; then, or when the moves are cancelled, nothing is left of
// the note. What an operator has moved since is left alone.
func TestMovesForBalance(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	for _, name := range []string{"a", "b", "c", "d"} {
		w.createOn(t, name, 1)
		w.unpinTopic(t, name)
	}
	noted := func(topic string) string {
		return w.image.Configs[metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}][config.MovingReplicas]
	}
	settle := func(topic string, cancels bool) (moving int) {
		w.decide(t, func(p *Plan) { moving = p.SettleMoves(topic, cancels) })
		return moving
	}
	var moves []balance.Move
	w.decide(t, func(p *Plan) {
		if !p.IsCalm() {
			t.Error("a healthy cluster is not calm")
		}
		moves = PlanMoves(w.image, nil, 0.1)
		p.StartMoves(moves)
	})
	if len(moves) < 2 || w.image.Topics[moves[0].Topic].Partition(0).Leader != 1 {
		t.Fatalf("%v", moves)
	}
	w.decide(t, func(p *Plan) {
		if p.IsCalm() {
			t.Error("calm while partitions are moved")
		}
	})
	first, second := moves[0], moves[1]
	if n := settle(first.Topic, false); n != 1 || noted(first.Topic) == "" {
		t.Errorf("%d moves go on, noted %q", n, noted(first.Topic))
	}
	w.decide(t, func(p *Plan) { p.AlterPartition(w.alter(1, first.Topic, 1, first.To[0])) })
	if n := settle(first.Topic, false); n != 0 || noted(first.Topic) != "" || !slices.Equal(w.image.Topics[first.Topic].Partition(0).Replicas, first.To) {
		t.Errorf("%d moves go on, noted %q", n, noted(first.Topic))
	}
	if settle(second.Topic, true); noted(second.Topic) != "" || !slices.Equal(w.image.Topics[second.Topic].Partition(0).Replicas, []int32{1}) {
		t.Errorf("cancelled: noted %q, %s", noted(second.Topic), describe(w.image.Topics[second.Topic].Partition(0)))
	}

	w.decide(t, func(p *Plan) { p.StartMoves([]balance.Move{{Topic: second.Topic, From: []int32{1}, To: []int32{2}}}) })
	w.decide(t, func(p *Plan) { p.AlterPartitionReassignments(reassignment(second.Topic, []int32{3}, true)) })
	settle(second.Topic, true)
	if p := w.image.Topics[second.Topic].Partition(0); !slices.Contains(p.Adding, 3) || noted(second.Topic) != "" {
		t.Errorf("an operator's move is gone: noted %q, %s", noted(second.Topic), describe(p))
	}
	w.decide(t, func(p *Plan) { p.Fence(3) })
	w.decide(t, func(p *Plan) {
		if p.AllUp() {
			t.Error("a fenced node counts as up")
		}
	})
}
