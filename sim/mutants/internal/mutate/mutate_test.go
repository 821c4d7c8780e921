package mutate

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fixture is a module with a site of each kind, and with code that must not be mutated.
var fixture = map[string]string{
	"go.mod":                 "module odradek\n\ngo 1.27\n",
	"buggify/buggify.go":     "package buggify\n\nfunc Fires() bool { return false }\n",
	"invariant/invariant.go": "package invariant\n\nfunc Violated() error { return nil }\n",
	"log/part/part.go":       "package part\n\nconst Size = 2\n",
	"log/invariants.go":      "package log\n\nfunc (l *Log) check() bool { return l.Start <= l.End }\n",
	"log/log.go": `package log

import (
	"odradek/buggify"
	"odradek/invariant"
	"odradek/log/part"
)

type Log struct{ Start, End int }

func (l *Log) Trim(to int, force bool) int {
	if to <= l.End || force || to > 9 && buggify.Fires() {
		l.Start = to
	}
	if l.Start > l.End+part.Size {
		_ = invariant.Violated()
		return 0
	}
	if !l.check() {
		return -1
	}
	defer func() { l.check() }()
	return Last(to)
}

func Last(end int) int {
	last := end - 1
	return last
}

func Clear[T any](all []T) {
	var zero T
	all[0] = zero
}
`,
	"main.go": `package main

import "odradek/log"

func main() {
	for _, to := range []int{3, 5, 7} {
		l := &log.Log{Start: 3, End: 5}
		print(l.Trim(to, false), l.Start, " ")
	}
}
`,
}

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func newFixture(t *testing.T) (root string) {
	t.Setenv("GOWORK", "off")
	root = t.TempDir()
	writeFiles(t, root, fixture)
	return root
}

func draw(t *testing.T, root string, seed uint64, count int) (drawn []Mutant, descriptions []string) {
	t.Helper()
	drawn, _, err := Draw(t.Context(), root, []string{"./log/..."}, seed, count)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range drawn {
		descriptions = append(descriptions, m.ID+" "+m.Change())
	}
	return drawn, descriptions
}

// The missing sites are instrumentation, or would leave a variable unused or a return missing.
func TestDrawReturnsTheMutantsThatCompile(t *testing.T) {
	_, got := draw(t, newFixture(t), 1, 100)
	slices.Sort(got)
	want := []string{
		"log/log.go:12:11:swap `l.End` becomes `l.Start`",
		"log/log.go:12:20:negate `force` becomes `!force`",
		"log/log.go:12:8:boundary `to <= l.End` becomes `to < l.End`",
		"log/log.go:12:8:negate `to <= l.End` becomes `to > l.End`",
		"log/log.go:13:3:drop drops `l.Start = to`",
		"log/log.go:27:14:boundary `end - 1` becomes `end`",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the mutants\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestDrawDependsOnlyOnTheSeed(t *testing.T) {
	root := newFixture(t)
	_, all := draw(t, root, 1, 100)
	if _, first := draw(t, root, 1, 3); !slices.Equal(first, all[:3]) {
		t.Errorf("got %q for a smaller count, want the beginning of %q", first, all)
	}
	if _, other := draw(t, root, 2, 100); slices.Equal(other, all) {
		t.Errorf("got the order %q for two seeds, want different ones", all)
	}
}

func TestParentIsTheImportingPackageAbove(t *testing.T) {
	packages, err := load(t.Context(), newFixture(t), []string{"./log/..."})
	if err != nil {
		t.Fatal(err)
	}
	if len(packages) != 2 || packages[0].Parent != nil || packages[1].Parent != packages[0] {
		t.Errorf("got the packages %+v, want log without a parent, and log/part with the parent log", packages)
	}
}

func TestSchemataBehaveLikeTheirMutants(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a program")
	}
	root := newFixture(t)
	drawn, _ := draw(t, root, 1, 100)
	writeFiles(t, root, Schemata(drawn))
	writeFiles(t, root, map[string]string{SelectorDir + "/is.go": `package selector

import ("os"; "strconv")

func Is(number int) bool {
	os.Stdout.WriteString("<" + strconv.Itoa(number) + ">")
	return os.Args[1] == strconv.Itoa(number)
}
`})
	build := exec.CommandContext(t.Context(), "go", "build", "-o", "program", ".")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the schemata: %v: %s", err, out)
	}
	run := func(number int) (result, calls string) {
		var stderr strings.Builder
		command := exec.CommandContext(t.Context(), filepath.Join(root, "program"), fmt.Sprint(number))
		command.Stderr = &stderr
		out, err := command.Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(stderr.String()), string(out)
	}
	original, calls := run(0)
	if want := "23 45 63"; original != want {
		t.Errorf("got %q without a mutant, want %q", original, want)
	}
	wants := map[string]struct {
		result           string
		reached, differs int // in the run without a mutant
	}{
		"12:11:swap":     {"23 43 63", 3, 3},
		"12:20:negate":   {"23 45 -17", 1, 1},
		"12:8:boundary":  {"23 43 63", 3, 1},
		"12:8:negate":    {"23 43 -17", 3, 3},
		"13:3:drop":      {"23 43 63", 2, 1},
		"27:14:boundary": {"33 55 73", 3, 3},
	}
	for i, m := range drawn {
		want := wants[strings.TrimPrefix(m.ID, "log/log.go:")]
		got := want
		got.result, _ = run(i + 1)
		got.reached, got.differs = strings.Count(calls, fmt.Sprintf("<%d>", i+1)), strings.Count(calls, fmt.Sprintf("<%d>", i+1+len(drawn)))
		if got != want {
			t.Errorf("%s: got %+v, want %+v", m.ID, got, want)
		}
	}
}
