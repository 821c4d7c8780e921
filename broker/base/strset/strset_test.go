package strset

import (
	"slices"
	"testing"
)

func TestSetsAreEqualOnlyWithTheSameMembers(t *testing.T) {
	if Of("b", "a", "b") != Of("a", "b") || Of() != (Set{}) {
		t.Error("sets with the same members differ")
	}
	for _, members := range [][]string{{""}, {"ab"}, {"a,b"}, {"a\x00\x00\x00\x01b"}, {"", "a", "b"}} {
		s := Of(members...)
		if got := slices.Collect(s.All); !slices.Equal(got, members) || s == Of("a", "b") || s.IsEmpty() {
			t.Errorf("Of(%q) has the members %q, or equals another set", members, got)
		}
	}
}
