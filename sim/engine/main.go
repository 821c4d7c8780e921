// Command engine writes a patched copy of wazero, the simulator's WebAssembly engine, and a go.work
// file that builds odradek with that copy:
//
//	go run ./sim/engine bin
//	GOWORK=$PWD/bin/go.work go build ./cmd/odradek
//
// The Makefile does this. Simulations run more than twice as fast on the patched engine, and give
// the same results as on the unpatched one.
//
// The patches are unified diffs in the directory patches, applied in the order of their names. Each
// starts with its reason. They are frozen: change them only to fix a bug or to upgrade wazero.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"odradek/sim/edits"
)

const (
	wazeroModule = "github.com/tetratelabs/wazero"
	copyName     = "wazero" // the patched copy's directory, next to go.work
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

// write creates the patched copy and go.work in dir.
func write(dir string) error {
	if err := writeCopy(filepath.Join(dir, copyName)); err != nil {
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
	workspace := fmt.Appendf(nil, "go 1.27.0\n\nuse %s\n\nreplace %s => ./%s\n",
		filepath.ToSlash(use), wazeroModule, copyName)
	return os.WriteFile(filepath.Join(dir, "go.work"), workspace, 0o644)
}

// writeCopy replaces the directory target with a patched copy of the wazero version in go.mod.
func writeCopy(target string) error {
	source, err := edits.Download(".", wazeroModule)
	if err != nil {
		return err
	}
	patches, err := loadPatches()
	if err != nil {
		return err
	}
	if err := os.RemoveAll(target); err != nil {
		return err
	}
	if err := edits.CopyModule(source.Dir, target); err != nil {
		return err
	}
	for _, p := range withVersion(patches, source.Version) {
		if err := p.apply(target); err != nil {
			return fmt.Errorf("apply %s to wazero %s: %w", p.name, source.Version, err)
		}
	}
	return nil
}
