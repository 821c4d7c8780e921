package appbuild

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ErrPlatform means that a program uses something that WebAssembly lacks.
var ErrPlatform = errors.New("WebAssembly has no cgo, no assembly, and no system calls such as mmap and flock")

// platformError matches the compiler's messages for code that exists only on other platforms.
var platformError = regexp.MustCompile(`undefined|build constraints exclude all Go files|missing function body`)

const (
	// messageLinesMax limits how many of the compiler's lines are quoted for a package.
	messageLinesMax = 3
	// upgradeTimeMax limits the download and build of a module's latest version.
	upgradeTimeMax = time.Minute
)

// listedPackage holds the fields of go list that explain a failure.
type listedPackage struct {
	ImportPath string
	Module     *listedModule
	Error      *struct{ Err string }
}

type listedModule struct {
	Path, Version string
	Main          bool
	Replace       *struct{}
}

// failedPackages compiles the packages that match the patterns, with their dependencies, and returns
// those that fail. Unlike go build, go list still compiles the others if one package has no files. A
// package that imports a failed one is not compiled.
func (t toolchain) failedPackages(ctx context.Context, dir string, env []string, args ...string) (failed []listedPackage, err error) {
	list := t.command(ctx, dir, append([]string{"list", "-e", "-export", "-deps", "-trimpath", "-buildvcs=false", "-json=ImportPath,Module,Error"}, args...)...)
	list.Env = append(list.Env, env...)
	out, err := list.Output()
	for decoder := json.NewDecoder(bytes.NewReader(out)); err == nil && decoder.More(); {
		var p listedPackage
		if err = decoder.Decode(&p); p.Error != nil {
			failed = append(failed, p)
		}
	}
	slices.SortFunc(failed, func(a, b listedPackage) int { return strings.Compare(a.ImportPath, b.ImportPath) })
	return failed, err
}

// explainFailure returns an error that lists the packages which do not build, and the advice for each
// module that blocks the build. It returns nil if it finds none.
func (t toolchain) explainFailure(ctx context.Context, dir, overlay, scratch string) error {
	failed, err := t.failedPackages(ctx, dir, nil, "-overlay", overlay, ".")
	if err != nil || len(failed) == 0 {
		return nil
	}
	var lines []string
	var modules []listedModule
	blocking, platform := map[string][]string{}, false
	for _, p := range failed {
		message := strings.TrimSpace(strings.TrimPrefix(p.Error.Err, "# "+p.ImportPath+"\n"))
		if p.ImportPath == "." { // the directory has no package
			return errors.New(message)
		}
		quoted := strings.Split(message, "\n")
		if platformError.MatchString(message) {
			platform, quoted = true, quoted[:min(len(quoted), messageLinesMax)]
			if m := p.Module; m != nil {
				if blocking[m.Path] == nil {
					modules = append(modules, *m)
				}
				blocking[m.Path] = append(blocking[m.Path], p.ImportPath)
			}
		}
		lines = append(lines, fmt.Sprintf("package %s does not build for WebAssembly (GOOS=wasip1):\n    %s", p.ImportPath, strings.Join(quoted, "\n    ")))
	}
	if !platform {
		return errors.New(strings.Join(lines, "\n"))
	}
	for i, m := range modules {
		advice := "it is your own; unless the code is wrong everywhere, replace it in files with the constraint //go:build wasip1"
		if m.Replace != nil {
			advice = "your go.mod replaces it, so no other version was tried"
		} else if !m.Main {
			advice = t.tryLatest(ctx, filepath.Join(scratch, fmt.Sprint("latest-", i)), overlay, m, blocking[m.Path])
		}
		lines = append(lines, fmt.Sprintf("blocking module %s: %s", strings.TrimSpace(m.Path+" "+m.Version), advice))
	}
	return fmt.Errorf("%s\n%w", strings.Join(lines, "\n"), ErrPlatform)
}

// tryLatest builds packages of a module's latest version in a new module in dir, and describes the
// outcome. The user's go.mod is not changed.
func (t toolchain) tryLatest(ctx context.Context, dir, overlay string, m listedModule, packages []string) string {
	ctx, cancel := context.WithTimeout(ctx, upgradeTimeMax)
	defer cancel()
	env := []string{"GOWORK=off", "GOFLAGS=" + os.Getenv("GOFLAGS") + " -mod=mod"}
	run := func(args ...string) (string, error) {
		var stderr bytes.Buffer
		command := t.command(ctx, dir, args...)
		command.Env, command.Stderr = append(command.Env, env...), &stderr
		out, err := command.Output()
		if err != nil {
			text := strings.TrimSpace(stderr.String())
			err = fmt.Errorf("%w: %s", err, text[strings.LastIndexByte(text, '\n')+1:])
		}
		return strings.TrimSpace(string(out)), err
	}
	unknown := func(err error) string { return fmt.Sprintf("its latest version could not be tried (%v)", err) }
	if err := os.Mkdir(dir, 0o755); err != nil {
		return unknown(err)
	}
	if _, err := run("mod", "init", "latest"); err != nil {
		return unknown(err)
	}
	// Unlike @latest, @upgrade never selects an older version than the required one.
	if _, err := run("get", m.Path+"@"+m.Version); err != nil {
		return unknown(err)
	}
	if _, err := run("get", m.Path+"@upgrade"); err != nil {
		return unknown(err)
	}
	latest, err := run("list", "-m", "-f", "{{.Version}}", m.Path)
	if err != nil {
		return unknown(err)
	}
	if latest == m.Version {
		return "there is no newer version"
	}
	switch failed, err := t.failedPackages(ctx, dir, env, append([]string{"-overlay", overlay}, packages...)...); {
	case err != nil:
		return unknown(err)
	case len(failed) > 0:
		return fmt.Sprintf("its latest version, %s, does not build either", latest)
	}
	return fmt.Sprintf("a newer version builds: go get %s@%s", m.Path, latest)
}
