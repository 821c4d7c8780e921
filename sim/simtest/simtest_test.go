package simtest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

// recorder is a test that records its output and its failure.
type recorder struct {
	testing.TB
	output  strings.Builder
	failure string
}

func (r *recorder) Output() io.Writer { return &r.output }

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func record(t *testing.T, flags ...string) *recorder {
	r, done := &recorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		Run(r, flags...)
	}()
	<-done
	return r
}

// useScript replaces the odradek program with a shell script.
func useScript(t *testing.T, script string) {
	name := filepath.Join(t.TempDir(), "odradek")
	testutil.Must(t, os.WriteFile(name, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	t.Setenv("ODRADEK", name)
}

func TestOnlyAPassSucceeds(t *testing.T) {
	for code, verdict := range map[int]string{0: "pass", 1: "fail", 3: "unknown"} {
		useScript(t, fmt.Sprintf(`echo "replay with: $*"; echo verdict=%s; exit %d`, verdict, code))
		r := record(t, "--seed", "7")
		if want := "replay with: sim --seed 7\nverdict=" + verdict + "\n"; r.output.String() != want {
			t.Errorf("got the output %q, want %q", r.output.String(), want)
		}
		if failed := strings.HasSuffix(r.failure, "verdict="+verdict); failed != (code != 0) {
			t.Errorf("exit code %d gave the failure %q, want one that ends with the verdict unless it is a pass", code, r.failure)
		}
	}
}

func TestMissingProgramIsExplained(t *testing.T) {
	t.Setenv("ODRADEK", filepath.Join(t.TempDir(), "missing"))
	if r := record(t); !strings.Contains(r.failure, "set ODRADEK") {
		t.Errorf("got the failure %q, want advice on setting ODRADEK", r.failure)
	}
}

func TestChangeInAnotherPackageInvalidatesTheCachedResult(t *testing.T) {
	if testing.Short() {
		t.Skip("runs go test")
	}
	useScript(t, "exit 0")
	source, err := os.ReadFile("simtest.go")
	testutil.Must(t, err)
	module := t.TempDir()
	write := func(name, content string) {
		name = filepath.Join(module, name)
		testutil.Must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		testutil.Must(t, os.WriteFile(name, []byte(content), 0o644))
	}
	write("go.mod", "module shop\ngo 1.27\n")
	write("simtest/simtest.go", string(source))
	write("simtest/shop_test.go", "package simtest\nimport \"testing\"\nfunc TestShop(t *testing.T) { Run(t) }\n")
	write("billing/main.go", "package main\n")
	// The go command does not cache a result that depends on a file of the last two seconds.
	old := time.Now().Add(-time.Hour)
	testutil.Must(t, os.Chtimes(filepath.Join(module, "go.mod"), old, old))
	cached := func() bool {
		command := exec.Command("go", "test", "./simtest")
		command.Dir, command.Env = module, append(os.Environ(), "GOWORK=off")
		out, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("go test: %v\n%s", err, out)
		}
		return strings.Contains(string(out), "(cached)")
	}
	if cached(); !cached() {
		t.Fatal("the second run was not cached, so the test cannot show that a change invalidates the cache")
	}
	write("billing/main.go", "package main // changed\n")
	if cached() {
		t.Error("go test reused its result after a service had changed")
	}
}
