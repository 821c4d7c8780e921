package mutate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The selector is an extra package in a build with schemata. The caller of [Schemata] adds a file
// with `func Is(number int) bool`, which reports whether a mutant is enabled.
const (
	SelectorDir  = "broker/env/selector"
	SelectorPath = "odradek/" + SelectorDir
	// SelectorName is its import name, which cannot clash with the source.
	SelectorName = "mutant__"

	helpersFile = SelectorDir + "/helpers.go"
)

// schema wraps a mutant's source text in a call to the selector, so that it behaves like the
// original unless the mutant is enabled. Schemata only add text around the original, and can
// therefore be nested.
type schema struct {
	before, after string // before contains numberMark
	// comma is the offset and length of an operator that is replaced with a comma, if any.
	comma struct{ offset, length int }
}

// numberMark stands for a mutant's number. It cannot occur in Go source.
const numberMark = "\x00"

// call returns the beginning of a call to a helper, up to its second argument.
func call(helper string) string { return SelectorName + "." + helper + "(" + numberMark + ", " }

// Schemata returns the files of a program that contains all the mutants, keyed by path relative to
// the module's root. The mutants are numbered from 1.
//
// The program calls Is(n) whenever it reaches mutant n. If the mutant would behave differently from
// the original at that moment, it also calls Is(n + len(all)). A run without that second call is
// the same with and without the mutant.
func Schemata(all []Mutant) map[string]string {
	texts := map[string]string{helpersFile: helpers(len(all))}
	for _, m := range all {
		if texts[m.file.name] == "" {
			texts[m.file.name] = withSchemata(m.file, all)
		}
	}
	return texts
}

// withSchemata returns a file's text with the schemata of those mutants that are in it.
func withSchemata(f *file, all []Mutant) string {
	// Patches at the same offset are sorted by rank. Closing text comes first, from the innermost
	// schema outward, and then opening text, from the outermost inward.
	type patch struct {
		offset, length, rank int
		text                 string
	}
	patches := []patch{{offset: f.offset(f.ast.Name.End()), text: fmt.Sprintf("; import %s %q", SelectorName, SelectorPath)}}
	for i, m := range all {
		if m.file != f {
			continue
		}
		patches = append(patches,
			patch{offset: m.start, rank: m.order, text: strings.Replace(m.schema.before, numberMark, fmt.Sprint(i+1), 1)},
			patch{offset: m.start + len(m.Old), rank: -m.order, text: m.schema.after})
		if comma := m.schema.comma; comma.length > 0 {
			patches = append(patches, patch{offset: comma.offset, length: comma.length, text: ","})
		}
	}
	slices.SortFunc(patches, func(a, b patch) int { return cmp.Or(a.offset-b.offset, a.rank-b.rank) })
	var b strings.Builder
	next := 0
	for _, p := range patches {
		b.WriteString(f.text[next:p.offset] + p.text)
		next = p.offset + p.length
	}
	return b.String() + f.text[next:]
}

// helpers returns the source of the functions that schemata call, for a number of mutants.
func helpers(count int) string {
	return fmt.Sprintf(`package selector

type integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uintptr
}

func On(number int, differs bool) bool {
	on := Is(number)
	if differs { Is(number + %d) }
	return on
}

func Negate(number int, condition bool) bool { return condition != On(number, true) }

func Compare[T integer](number int, a, b T, tie int) int {
	on := On(number, a == b)
	switch {
	case a < b: return -1
	case a > b: return 1
	case on: return tie
	}
	return 0
}

func Shift[T integer](number int, value T, by int) T {
	if On(number, true) { return value + T(by) }
	return value
}

func Swap[T integer](number int, original, other T) T {
	if On(number, original != other) { return other }
	return original
}
`, count)
}
