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

func FuzzAbandonedAmong(f *testing.F) {
	manifest := NewStem(7, 1) + ManifestSuffix
	for _, name := range []string{manifest + ".12" + AbandonedSuffix, manifest + AbandonedSuffix, manifest, AbandonedSuffix} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		var p Partition
		for _, mark := range AbandonedAmong(map[string]int64{p.Prefix() + name: 1}, p) {
			if _, isObject := ParseName(name); isObject || mark.Name != name || !hasSuffix(mark.Manifest, ManifestSuffix) {
				t.Errorf("got %+v for %q, want the mark of a manifest", mark, name)
			}
		}
	})
}
