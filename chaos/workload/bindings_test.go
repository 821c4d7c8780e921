package workload

import (
	"reflect"
	"strings"
	"testing"

	"odradek/linearizability/history"
)

func TestBindingEndsWithTheDeletion(t *testing.T) {
	var l lineage
	l.settle(0, 1)
	first := l.bind("t")
	first.sent("acknowledged", false)
	first.sent("acknowledged", true)
	first.sent("pending", false)
	earlier := l.unsettle()
	between := l.bind("t")
	later := l.unsettle()
	if l.settle(earlier, 2); l.bind("t").valid() {
		t.Error("an incarnation is settled although its deletion has started")
	}
	l.settle(later, 3)
	last := l.bind("t")
	if first.valid() || between.valid() || !last.valid() {
		t.Errorf("the bindings before, during and after the deletion are valid: %t, %t, %t", first.valid(), between.valid(), last.valid())
	}
	if first.hides("pending") || !last.hides("pending") || last.hides("acknowledged") {
		t.Error("only an unacknowledged record of another incarnation may be left out")
	}
}

func TestRunIsSplitAtOmittedRecords(t *testing.T) {
	run := history.Run{Offset: 10, Values: []string{"a", "x1", "b", "x2"}}
	got := withoutValues(run, func(value string) bool { return strings.HasPrefix(value, "x") })
	want := []history.Run{{Offset: 10, Values: []string{"a"}, Next: 12}, {Offset: 12, Values: []string{"b"}, Next: 14}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
