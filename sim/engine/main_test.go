package main

import (
	"strings"
	"testing"

	"odradek/sim/edits"
)

// The changes fit the versions of the modules that go.mod names.
func TestChangesFit(t *testing.T) {
	modules, err := all()
	if err != nil {
		t.Fatal(err)
	}
	if len(modules) != 3 {
		t.Errorf("%d modules were read, not 3", len(modules))
	}
	for _, m := range modules {
		source, err := edits.Download(".", m.path)
		if err != nil {
			t.Fatal(err)
		}
		files, err := m.changed(source.Dir)
		if err != nil {
			t.Errorf("%s: %v", m.path, err)
		}
		if len(files) < 2 {
			t.Errorf("%s: %d files were changed", m.path, len(files))
		}
	}
}

// Machine code of another version of the engine, or of other changes to it, is never taken.
func TestVersionStandsForAllThatMakesTheCode(t *testing.T) {
	version := func(changes, module string) string {
		_, after, _ := strings.Cut(versioned(changes, module), `var version = "`)
		version, _, _ := strings.Cut(after, `"`)
		return version
	}
	first := version(engineChanges, "v1.12.0")
	if !strings.Contains(first, "v1.12.0") || strings.Contains(first, "CHANGES") {
		t.Errorf("the version is %q", first)
	}
	if first == version(engineChanges, "v1.12.1") {
		t.Error("another version of the engine has the same")
	}
	if first == version(engineChanges+"\n", "v1.12.0") {
		t.Error("other changes have the same")
	}
}

func TestParse(t *testing.T) {
	text := "why\nmodule: example.org/m/v2\nfile: a.go\n<<<<\nold\n====\nnew\n>>>>\nmodule: example.org/m/v2\nnew: b/c.go\n<<<<\npackage b\n>>>>\n"
	modules, err := parse(text)
	if err != nil || len(modules) != 1 {
		t.Fatalf("%v, %v", modules, err)
	}
	m := modules[0]
	if m.name() != "m" || len(m.edits) != 1 || m.edits[0].New != "new" || m.added["b/c.go"] != "package b\n" {
		t.Errorf("%+v", m)
	}
	for _, wrong := range []string{"file: a.go\n<<<<\na\n====\nb\n>>>>", "module: m\nnew: b.go\npackage b", "module: m\nnew: b.go\n<<<<\npackage b"} {
		if _, err := parse(wrong); err == nil {
			t.Errorf("%q was read", wrong)
		}
	}
}
