package check

import (
	"slices"
	"testing"

	"odradek/broker/tier/format"
	"odradek/linearizability/history"
	"odradek/sim/guest"
)

func TestRestoreAfterLossOfObjects(t *testing.T) {
	var sends []history.Event
	for offset, value := range []string{"a", "b", "c"} {
		sends = append(sends, history.Event{Op: history.Send, Topic: "t0", Value: value, Acks: history.AcksAll}, history.Event{Offset: int64(offset)})
	}
	a, c := history.Run{Topic: "t0", Values: []string{"a"}}, history.Run{Topic: "t0", Offset: 2, Values: []string{"c"}}
	for name, test := range map[string]struct {
		read []history.Run
		want bool
	}{"all that is left": {[]history.Run{a, c}, false}, "only what follows the loss": {[]history.Run{c}, true}} {
		cluster := newTieredCluster(t)
		m := cluster.commit(epochBatch(0, 0, "a"), epochBatch(0, 1, "b"), epochBatch(0, 2, "c"))
		after := tableOf(t, history.Event{Op: history.Send, Topic: "t0", Value: "new", Acks: history.AcksAll}, history.Event{Offset: 3},
			history.Event{Op: history.Poll}, history.Event{Runs: test.read}, history.Event{Op: history.View}, history.Event{Runs: test.read})
		lost := []string{cluster.location.Prefix() + m.Segments[1].Stem + format.LogSuffix}
		cluster.Restored(0, Restore{Before: tableOf(t, sends...), After: after, Covered: []guest.Coverage{{Topic: "t0", End: 3}}, Lost: lost})
		if kinds := cluster.found.kinds(); slices.Contains(kinds, "restore-omits-stored") != test.want || !test.want && len(kinds) > 0 {
			t.Errorf("%s: got the violations %v, want restore-omits-stored: %t", name, *cluster.found, test.want)
		}
	}
}
