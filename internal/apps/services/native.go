package services

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"odradek/chaos"
	"odradek/chaos/proc"
	"odradek/internal/appbuild"
)

// ForCommand describes a single service, named chaos.AppService, that runs a command line.
func ForCommand(command []string, instances int) *File {
	file := ForPackage("", instances)
	file.Sources[chaos.AppService] = Source{Command: command, Dir: "."}
	return file
}

// Native returns the services' programs for real processes. It builds Go packages for this machine,
// into the directory scratch. Services with the same package share a program.
func (f *File) Native(ctx context.Context, scratch string) (proc.Programs, error) {
	scratch, err := filepath.Abs(scratch)
	if err != nil {
		return nil, err
	}
	programs, built := proc.Programs{}, map[string]string{}
	for _, s := range f.App.AllServices() {
		source := f.Sources[s.Name]
		if source.Package != "" {
			if built[source.Package] == "" {
				built[source.Package] = filepath.Join(scratch, s.Name)
				if err := buildNative(ctx, source.Package, built[source.Package]); err != nil {
					return nil, f.Locate(s.Name, err)
				}
			}
			source.Command = []string{built[source.Package]}
		}
		programs[s.Name] = proc.Program{Command: source.Command, Dir: source.Dir}
	}
	return programs, nil
}

func buildNative(ctx context.Context, dir, output string) error {
	if strings.EqualFold(filepath.Ext(dir), ".wasm") {
		return errors.New("a .wasm file runs only in a simulation: use odradek sim")
	}
	build := exec.CommandContext(ctx, "go", "build", "-C", dir, "-buildmode=exe", "-buildvcs=false", "-o", output, ".")
	if text, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, bytes.TrimSpace(text))
	}
	program, err := os.ReadFile(output)
	if err == nil && appbuild.ExpectsTask(program) {
		return errors.New("it uses package sim/app, whose assertions only a simulation checks: use odradek sim")
	}
	return err
}
