package services

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/sim"
	"odradek/sim/appbuild"
	"odradek/sim/host"
)

// Programs holds the compiled programs of the services and commands, for sim.Options.Services. Those
// with the same package share a program.
type Programs map[string]*host.Program

// Close frees the programs. No simulation may be running them.
func (p Programs) Close() (err error) {
	var closed []*host.Program
	for program := range maps.Values(p) {
		if !slices.Contains(closed, program) {
			closed, err = append(closed, program), errors.Join(err, program.Close())
		}
	}
	return err
}

// errCommand means that a simulation was asked to run a service that is not a Go package.
var errCommand = errors.New("a simulation runs only Go packages and .wasm files, not a command")

// CheckSimulation returns an error if only real processes can run the services.
func (f *File) CheckSimulation() error {
	if names := slices.Sorted(maps.Keys(f.External.Containers)); len(names) > 0 {
		return fmt.Errorf("a simulation cannot run the image of %s", strings.Join(names, ", "))
	}
	for _, s := range f.App.AllServices() {
		if dir := f.External.WorkingDirs[s.Name]; dir != "" && !filepath.IsLocal(dir) {
			return f.Locate(s.Name, fmt.Errorf("in a simulation, working_dir must be a relative path within the directory of the services file, got %q", dir))
		}
		if f.Sources[s.Name].Package == "" {
			return f.Locate(s.Name, errCommand)
		}
	}
	for command := range f.External.Commands() {
		if _, _, ok := external.GoPackage(*command.Words); !ok {
			return fmt.Errorf("%s: a simulation runs only commands of the form [go, run, ./DIRECTORY, ARGUMENT], not %s", command.Owner, (*command.Words)[0])
		}
	}
	return nil
}

// Load builds and compiles the programs for simulations, and records in f.App which of them use
// package sim/app. Call it before Plan. Slow steps are announced on log. The error covers all programs
// that do not build.
func (f *File) Load(ctx context.Context, log io.Writer) (Programs, error) {
	if err := f.CheckSimulation(); err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp("", "odradek-app-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	programs, unmodified, builds := Programs{}, map[string]bool{}, sha256.New()
	loaded := map[string]string{} // the first name of each source
	load := func(name, source string) error {
		if same, ok := loaded[source]; ok {
			if programs[same] != nil {
				programs[name], unmodified[name] = programs[same], unmodified[same]
			}
			return nil
		}
		loaded[source] = name
		program, wasm, err := loadProgram(ctx, source, filepath.Join(scratch, path.Base(name)+".wasm"), log)
		if err == nil {
			programs[name], unmodified[name] = program, !appbuild.ExpectsTask(wasm)
			builds.Write(wasm)
		}
		return err
	}
	for _, s := range f.App.AllServices() {
		err = errors.Join(err, f.Locate(s.Name, load(s.Name, f.Sources[s.Name].Package)))
	}
	for command := range f.External.Commands() {
		dir, _, _ := external.GoPackage(*command.Words)
		if failure := load(dir, resolvePath(command.Dir, dir)); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", command.Owner, failure))
		}
	}
	if err != nil {
		return nil, errors.Join(err, programs.Close())
	}
	changeServices(&f.App, func(s *chaos.Service) { s.Unmodified = unmodified[s.Name] })
	f.Checksum = fmt.Sprintf("%.8x", builds.Sum(nil))
	return programs, nil
}

// loadProgram compiles a .wasm file. If source is a directory, it first builds the file output.
func loadProgram(ctx context.Context, source, output string, log io.Writer) (program *host.Program, wasm []byte, err error) {
	if strings.EqualFold(filepath.Ext(source), ".wasm") {
		output = source
	} else if err := appbuild.Build(ctx, source, output); err != nil {
		return nil, nil, err
	}
	if wasm, err = os.ReadFile(output); err != nil {
		return nil, nil, err
	}
	program, err = sim.Load(ctx, output, log)
	return program, wasm, err
}
