package mutants

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

// unitTests runs packages' short tests with one mutant of a sample enabled.
type unitTests struct {
	root, dir string
	overlay   string // has the schemata of all mutants
	mu        sync.Mutex
	binaries  map[string]func() (testBinary, error) // by package directory
}

// testBinary is a package's compiled tests, which pass without a mutant.
type testBinary struct {
	file     string
	original runResult
}

// run runs the tests of the package in a directory, and compiles them first if necessary.
func (u *unitTests) run(ctx context.Context, pkg string, mutant int) (runResult, error) {
	u.mu.Lock()
	if u.binaries[pkg] == nil {
		u.binaries[pkg] = sync.OnceValues(func() (testBinary, error) { return u.build(ctx, pkg) })
	}
	build := u.binaries[pkg]
	u.mu.Unlock()
	binary, err := build()
	if err != nil {
		return runResult{}, err
	}
	// A deadlock uses no CPU time, so wall time is limited too.
	return u.execute(ctx, pkg, binary.file, mutant, cpuMax(binary.original.CPU), 3*binary.original.Wall+time.Minute)
}

func (u *unitTests) build(ctx context.Context, pkg string) (binary testBinary, err error) {
	binary.file = filepath.Join(u.dir, strings.ReplaceAll(pkg, "/", "_")+".test")
	build := exec.CommandContext(ctx, "go", "test", "-c", "-trimpath", "-vet=off", "-ldflags=-w", "-overlay", u.overlay, "-o", binary.file, "./"+pkg)
	build.Dir = u.root
	if out, err := build.CombinedOutput(); err != nil {
		return binary, fmt.Errorf("build the tests of %s: %w: %s", pkg, err, out)
	}
	binary.original, err = u.execute(ctx, pkg, binary.file, 0, originalCPUMax, originalCPUMax)
	if err == nil && binary.original.Failure != "" {
		err = fmt.Errorf("the tests of %s fail without a mutant: %s: %s", pkg, binary.original.Failure, binary.original.Detail)
	}
	return binary, err
}

func (u *unitTests) execute(ctx context.Context, pkg, file string, mutant int, cpuLimit, timeout time.Duration) (runResult, error) {
	temporary, err := os.MkdirTemp(u.dir, "") // tests that crash do not clean up
	if err != nil {
		return runResult{}, err
	}
	defer os.RemoveAll(temporary)
	var output outputHead
	test := exec.Command(file, "-test.short", "-test.failfast", "-test.timeout="+timeout.String())
	test.Dir, test.Stdout, test.Stderr = filepath.Join(u.root, pkg), &output, &output
	// A failing property test would otherwise shrink its input, and store it in the source tree.
	test.Env = append(os.Environ(), selected(mutant), "TMPDIR="+temporary, "RAPID_SHRINKTIME=0s", "RAPID_NOFAILFILE=true")
	began := time.Now()
	if err := test.Start(); err != nil {
		return runResult{}, err
	}
	cpu, exceeded, err := supervise(ctx, test.Process, cpuLimit, test.Wait)
	result := runResult{CPU: cpu, Wall: time.Since(began)}
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case exceeded != "":
		result.Failure, result.Detail = cutOff, exceeded
	case failed && exit.Exited(): // a signal would have come from outside
		result.Failure, result.Detail = testFailure(output.text)
		return result, nil
	case err != nil:
		err = fmt.Errorf("tests of %s: %w", pkg, err)
	}
	return result, err
}

var testFailurePattern = regexp.MustCompile(`(?m)^(?:--- FAIL: (\S+).*\n)?(?:\s*(panic: .*|fatal error: .*|\S+_test\.go:\d+: .*))?`)

// testFailure returns the name of the first test that failed, and its message.
func testFailure(output []byte) (failure, detail string) {
	for _, match := range testFailurePattern.FindAllSubmatch(output, -1) {
		name, message := string(match[1]), firstLine(string(match[2]))
		switch {
		case name != "":
			return name, message
		case strings.HasPrefix(message, "panic: test timed out"):
			return cutOff, message
		case message != "":
			return "crash", message
		}
	}
	return "crash", firstLine(string(output))
}
