package mutants

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/sim/edits"
)

// zoo has a function of each shape that schemata have to call with the same arguments.
const zoo = `package main

import "fmt"

type list[T any] struct{ all []T }

func (l *list[T]) first() T { return l.all[0] }

type number int

func (number) name(int, string) string { return "sound" }

func double(n int, _ int, rest ...int) (result int) {
	result = n * 2
	for _, each := range rest {
		result += each
	}
	return result
}

func generic[K comparable, V any](m map[K]V) int { return len(m) }

func say(text string) {
	fmt.Println(text)
}

func main() {
	l := &list[int]{all: []int{1, 2}}
	say(fmt.Sprintf("%v %v %v %v", l.first(), number(0).name(1, ""), double(1, 2, 3, 4), generic(map[int]string{1: ""})))
}
`

const zooFile = "broker/main.go"

// zooModule returns a module whose broker is the zoo.
func zooModule(t *testing.T) (root string) {
	t.Helper()
	root = t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "broker"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"go.mod": "module odradek\n\ngo 1.27\n", "client.go": "package odradek\n", zooFile: zoo} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestSchemataRunOneMutant(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a program")
	}
	root := zooModule(t)
	s := newSchemata(root)
	for _, edit := range []edits.Edit{
		{Old: "l.all[0]", New: "l.all[1]"},
		{Old: `return "sound"`, New: `return "mutant"`},
		{Old: "n * 2", New: "n * 3"},
		{Old: "result += each", New: "_ = each"}, // the same function once more
		{Old: "return len(m)", New: "return len(m) + 1"},
		{Old: "fmt.Println(text)", New: "fmt.Println(text, text)"},
	} {
		edit.File = zooFile
		if fits, err := s.add(Mutant{Name: edit.New, Edits: []edits.Edit{edit}}); !fits || err != nil {
			t.Fatalf("adding %v: got %v, %v; want true and no error", edit, fits, err)
		}
	}
	overlay, err := writeOverlay(root, t.TempDir(), s.texts())
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(root, "zoo")
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", program, "./broker")
	build.Dir, build.Env = root, append(os.Environ(), "GOWORK=off")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the zoo: %v: %s", err, out)
	}
	for number, want := range []string{"1 sound 9 1", "2 sound 9 1", "1 mutant 9 1", "1 sound 10 1", "1 sound 2 1", "1 sound 9 2", "1 sound 9 1 1 sound 9 1"} {
		run := exec.CommandContext(t.Context(), program)
		run.Env = append(os.Environ(), selected(number))
		if out, err := run.Output(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("mutant %d: %q, %v, want %q", number, out, err, want)
		}
	}
	// A broker reports every mutant whose functions run.
	run := exec.CommandContext(t.Context(), program, `{"role":"broker"}`)
	run.Env = append(os.Environ(), selected(0))
	out, err := run.Output()
	if told := strings.Count(string(out), `"event":"changed"`); err != nil || told != len(s.members) {
		t.Errorf("%d mutants were told of, %v: %s", told, err, out)
	}
}

func TestSchemataSkipUnsuitableMutants(t *testing.T) {
	root := zooModule(t)
	s := newSchemata(root)
	for what, edit := range map[string]edits.Edit{
		"a type":           {File: zooFile, Old: "type number int", New: "type number int32"},
		"a signature":      {File: zooFile, Old: "func say(text string)", New: "func say(text any)"},
		"another function": {File: zooFile, Old: "func main() {", New: "func extra() {}\n\nfunc main() {"},
		"another program":  {File: "client.go", Old: "package odradek", New: "package client"},
		"another module":   {File: "github.com/hashicorp/raft/raft.go", Old: "a", New: "b"},
	} {
		if fits, err := s.add(Mutant{Name: what, Edits: []edits.Edit{edit}}); fits || err != nil {
			t.Errorf("adding %s: got %v, %v; want false and no error", what, fits, err)
		}
	}
}
