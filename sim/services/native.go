package services

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/proc"
	"odradek/sim/appbuild"
)

// ForCommand describes a single service, named chaos.AppService, that runs a command line.
func ForCommand(command []string, instances int) *File {
	file := ForPackage("", instances)
	file.Sources[chaos.AppService] = Source{Command: command, Dir: "."}
	return file
}

// Native returns the services' programs and the external parts for real processes. It builds Go
// packages for this machine, each once, into the directory scratch.
func (f *File) Native(ctx context.Context, scratch string) (proc.Programs, external.Config, error) {
	config := f.External
	scratch, err := filepath.Abs(scratch)
	if err != nil {
		return nil, config, err
	}
	built := map[string]string{}
	build := func(dir, name string) (program string, err error) {
		if built[dir] == "" {
			built[dir] = filepath.Join(scratch, name)
			err = buildNative(ctx, dir, built[dir])
		}
		return built[dir], err
	}
	programs := proc.Programs{}
	for _, s := range f.App.AllServices() {
		source := f.Sources[s.Name]
		if source.Package != "" {
			program, err := build(source.Package, s.Name)
			if err != nil {
				return nil, config, f.Locate(s.Name, err)
			}
			source.Command = []string{program}
		}
		programs[s.Name] = proc.Program{Command: source.Command, Dir: source.Dir}
	}
	config.Dependencies, config.Sinks = slices.Clone(config.Dependencies), slices.Clone(config.Sinks)
	for command := range config.Commands() {
		if dir, args, ok := external.GoPackage(*command.Words); ok {
			program, err := build(resolvePath(command.Dir, dir), fmt.Sprintf("command.%d", len(built)))
			if err != nil {
				return nil, config, fmt.Errorf("%s: %w", command.Owner, err)
			}
			*command.Words = append([]string{program}, args...)
		}
	}
	return programs, config, nil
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
