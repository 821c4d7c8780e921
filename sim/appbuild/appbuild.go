// Package appbuild builds a user's Go program for a simulation.
//
// Programs are compiled for GOOS=wasip1 with the user's own toolchain. That port of the standard
// library has no sockets, signals, host name or time zones, so a build overlay connects those parts
// to the simulated kernel (package sim/host). The overlay also adds a simple form of preemption, and
// skips TLS on connections to the simulator's own machines. The toolchain's files are not modified.
package appbuild

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Build compiles the main package in dir, and writes the WebAssembly program to the file output.
// The error names every package that does not compile, and quotes the compiler. It matches
// ErrPlatform if the program may still build for this machine.
func Build(ctx context.Context, dir, output string) error {
	if info, err := os.Stat(dir); err != nil {
		return err
	} else if !info.IsDir() {
		return errors.New("expected the directory of a main package, got a file")
	}
	output, err := filepath.Abs(output)
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "odradek-overlay-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	tools, err := findToolchain(ctx, dir, scratch)
	if err != nil {
		return err
	}
	overlay, err := writeOverlay(tools.GOROOT, scratch)
	if err != nil {
		return fmt.Errorf("adapt the standard library of %s: %w", tools.GOVERSION, err)
	}
	var stderr bytes.Buffer
	build := tools.command(ctx, dir, "build", "-trimpath", "-buildvcs=false", "-overlay", overlay, "-o", output, ".")
	build.Stderr = &stderr
	if err := build.Run(); err != nil {
		if failures := tools.explainFailure(ctx, dir, overlay, scratch); failures != nil {
			return failures
		}
		return fmt.Errorf("go build: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	wasm, err := os.ReadFile(output)
	if err == nil && !bytes.HasPrefix(wasm, []byte("\x00asm")) { // go build writes an archive for a library
		return errors.New("the package is not a main package")
	}
	return err
}

// ExpectsTask reports whether a WebAssembly program reads an app.Task from its command line, as
// those that use package sim/app do. Every Go program contains the names of its functions, even if
// its symbols were stripped.
func ExpectsTask(wasm []byte) bool {
	return bytes.Contains(wasm, []byte("odradek/sim/app.newInstance"))
}

// toolchain is the Go installation that builds a program. The fields are those of go env.
type toolchain struct{ GOROOT, GOMODCACHE, GOVERSION string }

// findToolchain returns the toolchain that the go command selects in dir.
//
// A toolchain that the go command has downloaded is in the module cache, where go build rejects
// overlays. It is therefore used through a symbolic link in scratch.
func findToolchain(ctx context.Context, dir, scratch string) (toolchain, error) {
	var tools toolchain
	var stderr bytes.Buffer
	env := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION")
	env.Dir, env.Stderr = dir, &stderr
	out, err := env.Output()
	if err == nil {
		err = json.Unmarshal(out, &tools)
	}
	if err != nil {
		return tools, fmt.Errorf("building a program needs the go command: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	if relative, err := filepath.Rel(tools.GOMODCACHE, tools.GOROOT); err != nil || !filepath.IsLocal(relative) {
		return tools, nil
	}
	link := filepath.Join(scratch, "goroot")
	if err := os.Symlink(tools.GOROOT, link); err != nil {
		return tools, fmt.Errorf("%s is in the module cache, where go build allows no overlays; install it in another directory: %w", tools.GOVERSION, err)
	}
	tools.GOROOT = link
	return tools, nil
}

// command returns a go command of this toolchain that targets wasip1.
func (t toolchain) command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, filepath.Join(t.GOROOT, "bin", "go"), args...)
	command.Dir = dir
	command.Env = append(command.Environ(), "GOROOT="+t.GOROOT, "GOTOOLCHAIN=local", "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	return command
}
