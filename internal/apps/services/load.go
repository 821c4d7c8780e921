package services

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/internal/appbuild"
	"odradek/sim"
	"odradek/sim/host"
)

// Programs holds the compiled program of each service, for sim.Options.Services. Services with the
// same package share a program.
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
func (f *File) CheckSimulation(o Overrides) error {
	app := f.override(f.App, o)
	if what := f.External.Unsimulated(&app); what != "" {
		return fmt.Errorf("a simulation does not support %s", what)
	}
	for _, s := range app.AllServices() {
		if f.Sources[s.Name].Package == "" {
			return f.Locate(s.Name, errCommand)
		}
	}
	return nil
}

// Load builds and compiles the programs for simulations, and records in f.App which of them use
// package sim/app. Call it before Plan. Slow steps are announced on log.
func (f *File) Load(ctx context.Context, log io.Writer) (Programs, error) {
	if err := f.CheckSimulation(Overrides{}); err != nil {
		return nil, err
	}
	all := f.App.AllServices()
	scratch, err := os.MkdirTemp("", "odradek-app-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	programs, unmodified, builds := Programs{}, map[string]bool{}, sha256.New()
	for i, s := range all {
		source := f.Sources[s.Name].Package
		if same := slices.IndexFunc(all[:i], func(other chaos.Service) bool { return f.Sources[other.Name].Package == source }); same >= 0 {
			programs[s.Name], unmodified[s.Name] = programs[all[same].Name], unmodified[all[same].Name]
			continue
		}
		program, wasm, err := loadProgram(ctx, source, filepath.Join(scratch, s.Name+".wasm"), log)
		if err != nil {
			return nil, errors.Join(f.Locate(s.Name, err), programs.Close())
		}
		programs[s.Name], unmodified[s.Name] = program, !appbuild.ExpectsTask(wasm)
		builds.Write(wasm)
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
