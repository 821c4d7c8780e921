package format

import (
	"strings"
	"testing"
)

func FuzzMarksAmong(f *testing.F) {
	object := NewStem(7, 1) + LogSuffix
	for _, name := range []string{object + ".01" + MarkSuffix, object + MarkSuffix, object, MarkSuffix} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		var p Partition
		marks := MarksAmong(map[string]int64{p.Prefix() + name: 1, p.Prefix() + object + ".00" + MarkSuffix: 1}, p)
		if len(marks[object]) == 0 {
			t.Fatalf("got the marks %v, want one for %s", marks, object)
		}
		for marked, names := range marks {
			for _, mark := range names {
				// Sweeps and older releases must not take a mark for an object of the partition.
				if _, isObject := ParseName(mark); isObject || !strings.HasPrefix(mark, marked+".") {
					t.Errorf("got the mark %q for %q, want one that extends the object's name", mark, marked)
				}
			}
		}
	})
}

func FuzzParseAbandoned(f *testing.F) {
	for _, name := range []string{"12" + AbandonedSuffix, "12" + DiscardedSuffix, "012" + AbandonedSuffix, AbandonedSuffix} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		mark, ok := ParseAbandoned(name)
		if _, isObject := ParseName(name); ok && (isObject || mark.Name != name || mark.Discarded != (name == mark.DiscardedName())) {
			t.Errorf("got %+v for %q, want a mark with that name", mark, name)
		}
	})
}
