// Package appbuild builds a user's Go program for a simulation.
//
// Programs are compiled for GOOS=wasip1 with the user's own toolchain. That port of the standard
// library has no sockets, signals, host name or time zones, so a build overlay connects those parts
// to the simulated kernel (package sim/host). The overlay also adds a simple form of preemption.
// The toolchain's files are not modified.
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
	"regexp"
	"slices"
	"strings"
)

// Build compiles the main package in dir, and writes the WebAssembly program to the file output.
// If a package does not compile, the error names it and quotes the compiler.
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
	var events, stderr bytes.Buffer
	build := tools.command(ctx, dir, "build", "-json", "-trimpath", "-buildvcs=false", "-overlay", overlay, "-o", output, ".")
	build.Stdout, build.Stderr = &events, &stderr
	if err := build.Run(); err != nil {
		if failures := describeFailures(events.Bytes()); failures != "" {
			return errors.New(failures)
		}
		return fmt.Errorf("go build: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	wasm, err := os.ReadFile(output)
	if err == nil && !bytes.HasPrefix(wasm, []byte("\x00asm")) { // go build writes an archive for a library
		return errors.New("the package is not a main package")
	}
	return err
}

// ExpectsTask reports whether a WebAssembly program reads a guest.Task from its command line, as
// those that use package sim/app do. Every Go program contains the names of its functions, even if
// its symbols were stripped.
func ExpectsTask(wasm []byte) bool {
	return bytes.Contains(wasm, []byte("odradek/sim/guest.ParseArgs"))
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

// platformError matches the compiler's messages for code that exists only on other platforms.
const platformError = `undefined: |build constraints exclude all Go files|missing function body`

// describeFailures lists the packages that failed in the output of go build -json, each with the
// compiler's messages. It returns "" if there are none.
func describeFailures(events []byte) string {
	messages := map[string]string{}
	var failed []string
	for decoder := json.NewDecoder(bytes.NewReader(events)); ; {
		var event struct{ ImportPath, Action, Output string }
		if decoder.Decode(&event) != nil {
			break
		}
		messages[event.ImportPath] += event.Output
		if event.Action == "build-fail" && !slices.Contains(failed, event.ImportPath) {
			failed = append(failed, event.ImportPath)
		}
	}
	slices.Sort(failed)
	var lines []string
	for _, path := range failed {
		message := strings.TrimSpace(strings.TrimPrefix(messages[path], "# "+path+"\n"))
		if path == "." { // the directory has no package
			return message
		}
		lines = append(lines, fmt.Sprintf("package %s does not build for WebAssembly (GOOS=wasip1):\n    %s", path, strings.ReplaceAll(message, "\n", "\n    ")))
	}
	text := strings.Join(lines, "\n")
	if regexp.MustCompile(platformError).MatchString(text) {
		text += "\nIf it builds for your machine, it probably needs cgo, assembly or system calls such as mmap and flock, which WebAssembly lacks. " +
			"Replace it in files with the constraint //go:build wasip1."
	}
	return text
}
