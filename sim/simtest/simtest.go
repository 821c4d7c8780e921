// Package simtest runs simulations of your own program from a Go test.
//
//	func TestOrdersArePaidOnce(t *testing.T) {
//		simtest.Run(t, "--services", "services.yaml", "--seeds", "1..20")
//	}
//
// It runs the odradek program instead of linking the simulator. Your module therefore gains no
// dependencies, and the replay command that a failure prints gives exactly the same run.
package simtest

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Run runs `odradek sim` with the flags, in the directory of the test's package. It logs the output,
// which has the verdict and, after a failure, the findings and the replay command. The test fails
// unless every simulation passes: a verdict of unknown proves nothing, and so fails too.
//
// The environment variable ODRADEK names the program. By default, it is odradek in the PATH.
func Run(t testing.TB, flags ...string) {
	t.Helper()
	program, err := exec.LookPath(cmp.Or(os.Getenv("ODRADEK"), "odradek"))
	if err != nil {
		t.Fatalf("simtest: %v; install odradek, or set ODRADEK to the path of the program", err)
	}
	dependOnModule()
	var output bytes.Buffer
	command := exec.CommandContext(t.Context(), program, append([]string{"sim"}, flags...)...)
	command.Stdout = io.MultiWriter(&output, t.Output())
	command.Stderr = command.Stdout
	err = command.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		dir, _ := os.Getwd() // It only completes the message.
		text := strings.TrimSpace(output.String())
		t.Fatalf("odradek sim, run in %s: %v: %s", dir, err, text[strings.LastIndexByte(text, '\n')+1:])
	} else if err != nil {
		t.Fatalf("simtest: %v", err)
	}
}

// dependOnModule lists every directory of the test's module. The go command reuses a test's result
// until something that the test has read changes, and it cannot see what another process reads.
// Without this, a change to a service in another package would leave a stale pass in the cache.
func dependOnModule() {
	root, err := os.Getwd()
	for err == nil {
		if _, missing := os.Stat(filepath.Join(root, "go.mod")); missing == nil {
			break
		}
		if filepath.Dir(root) == root {
			return
		}
		root = filepath.Dir(root)
	}
	// The function ignores errors, because the build cannot use an unreadable directory either.
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		return nil
	})
}
