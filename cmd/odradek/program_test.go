package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"odradek/cmd/internal/cli/remote"
)

// asProgram is an environment variable that makes the test binary run main, so that tests can start
// odradek without building it.
const asProgram = "ODRADEK_TEST_AS_PROGRAM"

// commandTimeout bounds every command in a test. Only a badly overloaded machine comes close to it.
const commandTimeout = 3 * time.Minute

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	os.Setenv(asProgram, "1")
	os.Setenv(remote.ConfigVariable, "") // Ignore the user's own client configuration.
	// By default, the race detector delays each successful exit of a child by a second.
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	os.Exit(m.Run())
}

// result holds a command's output and exit code.
type result struct {
	stdout, stderr string
	code           int
}

// lastLine returns the last line of standard output, which scripts read.
func (r result) lastLine() string {
	lines := strings.Split(strings.TrimSpace(r.stdout), "\n")
	return lines[len(lines)-1]
}

// odradek runs the program with the given input and waits for it to exit.
func odradek(t *testing.T, input string, arguments ...string) result {
	t.Helper()
	// t.Context is already cancelled during cleanups.
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(ctx, os.Args[0], arguments...)
	command.Stdin, command.Stdout, command.Stderr = strings.NewReader(input), &stdout, &stderr
	err := command.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if ctx.Err() != nil {
		t.Fatalf("odradek %q did not end within %v: %s%s", arguments, commandTimeout, &stdout, &stderr)
	}
	return result{stdout.String(), stderr.String(), command.ProcessState.ExitCode()}
}

// mustRun is like odradek, but fails the test unless the exit code is 0.
func mustRun(t *testing.T, input string, arguments ...string) result {
	t.Helper()
	r := odradek(t, input, arguments...)
	if r.code != 0 {
		t.Fatalf("odradek %q: got %+v, want exit code 0", arguments, r)
	}
	return r
}

// numberedLines returns distinct input lines for the numbers in [from, to).
func numberedLines(from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&text, "line %d\n", i)
	}
	return text.String()
}
