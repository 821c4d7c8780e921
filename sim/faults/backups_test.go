package faults

import (
	"slices"
	"testing"

	"odradek/chaos"
	"odradek/sim/disksim"
)

func TestChooseSegments(t *testing.T) {
	full := disksim.Info{Size: 100}
	files := []disksim.Entry{
		{Name: "0.index", Info: full}, {Name: "0.log", Info: full}, {Name: "3.log", Info: full}, {Name: "6.log", Info: full},
		{Name: "9.log"}, {Name: "partition.metadata", Info: full},
	}
	for which, want := range map[string][]string{
		chaos.OldestSegment: {"0"}, chaos.MiddleSegment: {"3"}, chaos.NewestSegment: {"6", "9"}, chaos.AllSegments: {"0", "3", "6", "9"},
	} {
		if got := chooseSegments(files, which); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", which, got, want)
		}
		if got := chooseSegments(nil, which); got != nil {
			t.Errorf("%s: got %v in an empty directory, want none", which, got)
		}
	}
}
