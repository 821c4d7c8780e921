package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/cmd/internal/cli/remote"
)

// tourStep matches indented commands after a paragraph, and the output that the page shows for them.
var tourStep = regexp.MustCompile("\n\n((?:    .*\n)+)(?:\n```text\n((?s:.*?))```)?")

// TestTour runs the commands of docs/tour.md in one shell, and compares their output with the page.
func TestTour(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster, compiles a program and runs simulations")
	}
	t.Parallel()
	page, err := os.ReadFile(docs + "/tour.md")
	testutil.Must(t, err)
	dir, port := filepath.Join(t.TempDir(), "tour"), strconv.Itoa(ports.Block(t))
	t.Cleanup(func() { odradek(t, "", "cluster", "down", "--dir", dir) }) // in case a step fails
	run := startShell(t, remote.ConfigVariable+"="+writeTemp(t, "bootstrap.servers=127.0.0.1:"+port))
	run("make bin/odradek.wasm\n") // The test binary has no guest next to it.
	places := strings.NewReplacer("/tmp/tour", dir, "9092", port, "odradek sim ", "odradek sim --guest bin/odradek.wasm ")
	steps := tourStep.FindAllStringSubmatch(places.Replace(string(page)), -1)
	if len(steps) == 0 {
		t.Fatal("the page has no commands")
	}
	for _, step := range steps {
		commands, shown := step[1], step[2]
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(collapseSpace(shown)), "…", ".*") + "$")
		got := run(commands)
		for end := time.Now().Add(commandTimeout); strings.Contains(commands, "# repeat") && !want.MatchString(collapseSpace(got)) && time.Now().Before(end); got = run(commands) {
			time.Sleep(200 * time.Millisecond)
		}
		if shown != "" && !want.MatchString(collapseSpace(got)) {
			t.Fatalf("%sprinted\n%swant\n%s", commands, got, shown)
		}
	}
}

// collapseSpace removes the alignment of columns, and keeps the lines.
func collapseSpace(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, "\n")
}

// startShell starts bash in the repository's root. The returned function runs commands there and returns
// their output. It fails the test if one of them fails.
func startShell(t *testing.T, variable string) (run func(commands string) string) {
	bin := t.TempDir()
	testutil.Must(t, os.Symlink(os.Args[0], filepath.Join(bin, "odradek")))
	shell := exec.CommandContext(t.Context(), "bash", "-eu", "-o", "pipefail")
	shell.Dir, shell.Env = docs+"/..", append(os.Environ(), variable, "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	input, err := shell.StdinPipe()
	testutil.Must(t, err)
	output, err := shell.StdoutPipe()
	testutil.Must(t, err)
	shell.Stderr = shell.Stdout
	testutil.Must(t, shell.Start())
	t.Cleanup(func() { _ = shell.Wait() }) // The test's context has killed it.
	// The shell's children would keep its output open after a failure.
	_, err = io.WriteString(input, "trap 'kill $(jobs -p) 2>/dev/null || :; echo failed' EXIT\n")
	testutil.Must(t, err)

	lines := bufio.NewScanner(output)
	return func(commands string) (printed string) {
		t.Helper()
		_, err := fmt.Fprintf(input, "%secho finished\n", commands)
		testutil.Must(t, err)
		for lines.Scan() && lines.Text() != "failed" {
			if lines.Text() == "finished" {
				return printed
			}
			printed += lines.Text() + "\n"
		}
		t.Fatalf("%sfailed:\n%s", commands, printed)
		return ""
	}
}
