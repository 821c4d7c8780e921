package mutants

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/sim/edits"
)

const baseline = `title: a title
source: KIP-0
lost: records
finds: lost-write, phantom

file: a/b.go
<<<<
	old
====
	new
>>>>
`

func TestParse(t *testing.T) {
	m, err := Parse("name", baseline)
	if err != nil {
		t.Fatal(err)
	}
	if m.Title != "a title" || len(m.Finds) != 2 || len(m.Edits) != 1 || m.Edits[0] != (edits.Edit{File: "a/b.go", Old: "\told", New: "\tnew"}) {
		t.Fatalf("parsed %+v, want the title, two kinds and one edit", m)
	}
}

func TestParseRejectsMalformedMutants(t *testing.T) {
	for name, text := range map[string]string{
		"no title":        strings.Replace(baseline, "title: a title\n", "", 1),
		"unknown field":   "colour: red\n" + baseline,
		"no edit":         baseline[:strings.Index(baseline, "file:")],
		"no end":          strings.Replace(baseline, ">>>>", "", 1),
		"no start":        strings.Replace(baseline, "<<<<", "", 1),
		"changes nothing": strings.Replace(baseline, "new", "old", 1),
		"loose text":      baseline + "loose\n",
	} {
		if _, err := Parse(name, text); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: got error %v, want ErrMalformed", name, err)
		}
	}
}

// Every mutant must still match exactly one place in the current source.
func TestKnownMutantsFitTheSource(t *testing.T) {
	all, err := Known()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 8 {
		t.Errorf("%d mutants; eight at least are promised", len(all))
	}
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range append(all, mutantsOf(regressionPairs(t))...) {
		if _, err := m.Overlay(root, t.TempDir()); err != nil {
			t.Error(err)
		}
		if len(m.Finds) > 1 && slices.Contains(m.Finds, assertionKind) {
			t.Errorf("%s accepts an assertion besides checks, so it proves none of them", m.Name)
		}
	}
}
