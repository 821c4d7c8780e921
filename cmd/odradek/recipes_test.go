package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"odradek/broker/base/ports"
	"odradek/cmd/internal/cli/remote"
)

var (
	// recipeFile matches a fenced block, and the file name that ends the paragraph before it.
	recipeFile = regexp.MustCompile("(?s)`([\\w.-]+)`:\n\n```\\w*\n(.*?)```")
	// recipeCommand matches an indented line, and the exit code in its comment.
	recipeCommand = regexp.MustCompile(`(?m)^    (.*?)(?:# exits with (\d))?$`)
)

// TestRecipes saves the files of docs/recipes.md, and runs its commands in order on a secured cluster.
func TestRecipes(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(docs + "/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, file := range recipeFile.FindAllSubmatch(page, -1) {
		if err := os.WriteFile(filepath.Join(dir, string(file[1])), file[2], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rest := recipeFile.ReplaceAllString(string(page), "")
	lines := recipeCommand.FindAllStringSubmatch(rest, -1)
	if len(lines) == 0 || strings.Contains(rest, "```") {
		t.Fatal("the page's commands must be indented, and a fenced block must follow the name of its file")
	}
	environment := append(os.Environ(), remote.ConfigVariable+"="+startRecipeCluster(t))
	for _, line := range lines {
		ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
		command := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-euc", `odradek() { "$0" "$@"; }; `+line[1], os.Args[0])
		command.Dir, command.Env, command.WaitDelay = dir, environment, commandTimeout
		output, err := command.CombinedOutput()
		cancel()
		t.Logf("$ %s\n%s", line[1], output)
		if want := cmp.Or(line[2], "0"); strconv.Itoa(command.ProcessState.ExitCode()) != want {
			t.Fatalf("got error %v, want exit code %s", err, want)
		}
	}
}

// startRecipeCluster returns the administrator's client configuration, including the registry.
func startRecipeCluster(t *testing.T) string {
	dir, nodes := t.TempDir(), "3"
	if testing.Short() {
		nodes = "1"
	}
	up := mustRun(t, "", "cluster", "up", "--secure", "--web", "--nodes", nodes, "--dir", dir, "--port", strconv.Itoa(ports.Block(t)), "--set", "offsets.topic.num.partitions=1")
	t.Cleanup(func() { mustRun(t, "", "cluster", "down", "--dir", dir) })
	admin, err := os.ReadFile(filepath.Join(dir, "secure", "clients", "admin.properties"))
	if err != nil {
		t.Fatal(err)
	}
	registry := regexp.MustCompile(`https://\S+`).FindString(up.stdout)
	return writeTemp(t, fmt.Sprintf("%s\nschema.registry.url=%s\nbasic.auth.credentials.source=SASL_INHERIT\n", admin, registry))
}
