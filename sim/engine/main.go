// Command engine makes copies of modules with changes, and a go.work with which odradek is built with these copies:
//
//	go run ./sim/engine bin
//	GOWORK=$PWD/bin/go.work go build ./cmd/odradek
//
// The Makefile does this. One module is wazero, the WebAssembly engine, on which simulations then run more than twice as fast (changes.txt,
// pinned.txt, dense.txt). The others are lighter to build (lighter.txt). Without the copies, odradek does the same.
package main

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"odradek/sim/edits"
)

var (
	//go:embed changes.txt
	basicChanges string
	//go:embed pinned.txt
	pinnedChanges string
	//go:embed dense.txt
	denseChanges string
	//go:embed lighter.txt
	lighterChanges string

	engineChanges = basicChanges + pinnedChanges + denseChanges
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: engine DIR")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "engine:", err)
		os.Exit(1)
	}
}

// write makes the copies and the workspace in dir.
func write(dir string) error {
	modules, err := all()
	if err != nil {
		return err
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	use, err := filepath.Rel(absolute, root)
	if err != nil {
		return err
	}
	workspace := fmt.Appendf(nil, "go 1.26.0\n\nuse %s\n\n", filepath.ToSlash(use))
	for _, m := range modules {
		if err := m.copyTo(filepath.Join(dir, m.name())); err != nil {
			return fmt.Errorf("%s: %w", m.path, err)
		}
		workspace = fmt.Appendf(workspace, "replace %s => ./%s\n", m.path, m.name())
	}
	return os.WriteFile(filepath.Join(dir, "go.work"), workspace, 0o644)
}

// all returns every module that is changed.
func all() ([]module, error) {
	engine, err := edits.Download(".", "github.com/tetratelabs/wazero")
	if err != nil {
		return nil, err
	}
	return parse(versioned(engineChanges, engine.Version) + "\n" + lighterChanges)
}

// versioned fills in what machine code is kept under: the engine's version, and a hash of the changes to it.
func versioned(changes, version string) string {
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(changes)))[:16]
	return strings.NewReplacer("VERSION", version, "CHANGES", hash).Replace(changes)
}

// name is that of the copy's directory.
func (m module) name() string {
	name := path.Base(m.path)
	if strings.HasPrefix(name, "v") && len(name) == 2 { // a major version
		name = path.Base(path.Dir(m.path))
	}
	return name
}

// copyTo makes the changed copy.
func (m module) copyTo(target string) error {
	source, err := edits.Download(".", m.path)
	if err != nil {
		return err
	}
	files, err := m.changed(source.Dir)
	if err != nil {
		return fmt.Errorf("%s: %w", source.Dir, err)
	}
	if err := os.RemoveAll(target); err != nil {
		return err
	}
	if err := edits.CopyModule(source.Dir, target); err != nil {
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		name := filepath.Join(target, file)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, []byte(files[file]), 0o644); err != nil {
			return err
		}
	}
	return nil
}
