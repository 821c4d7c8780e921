package mutation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/sim/mutants"
)

// The page includes the command that reproduces it, and is rewritten after each mutant.
func TestMutantsArePublished(t *testing.T) {
	o := mutantsOptions{publish: filepath.Join(t.TempDir(), "mutants.md"), seeds: "1..300", only: []string{"a", "b"}, length: chaos.RunDefault}
	page := mutants.Page{Command: o.command()}
	for _, name := range []string{"a", "b"} {
		page.Scores = append(page.Scores, mutants.Score{Mutant: mutants.Mutant{Name: name}, Seeds: 300})
		if err := o.write(page.Markdown()); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(o.publish)
		if err != nil || !strings.Contains(string(text), "\n    bin/odradek mutants --seeds 1..300 --only a,b\n") || strings.Count(string(text), "**not found**") != len(page.Scores) {
			t.Errorf("got error %v and the page\n%s\nwant the command and %d mutants not found", err, text, len(page.Scores))
		}
	}
	o.length, o.explore, o.only = 2*time.Minute, true, nil
	if got := o.command(); got != "bin/odradek mutants --seeds 1..300 --for 2m0s --explore" {
		t.Errorf("got %q, want %q", got, "bin/odradek mutants --seeds 1..300 --for 2m0s --explore")
	}
	o.publish = t.TempDir()
	if err := o.write(page.Markdown()); err == nil || !strings.Contains(err.Error(), "--publish") {
		t.Errorf("a directory: got error %v, want an error and %q", err, "--publish")
	}
}

func TestRandomMutantsRejectInvalidFlags(t *testing.T) {
	classes := filepath.Join(t.TempDir(), "classes")
	if err := os.WriteFile(classes, []byte("a.go:1:1:drop benign because\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for arguments, want := range map[string]string{
		"--random 0":                      "--random must be between 1 and",
		"--random 1000":                   "--random must be between 1 and",
		"--random 5 --for 1s":             "--for must be at least",
		"--random 5 --seeds 0..999999":    "--seeds may have at most",
		"--random 5 --explore":            "[explore random] were all set",
		"--random 5 --classes " + classes: "line 1: the class must be",
		"--seed 3":                        "need --random",
	} {
		command := Command()
		command.SilenceErrors, command.SilenceUsage = true, true
		command.SetArgs(strings.Fields(arguments))
		if err := command.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", arguments, err, want)
		}
	}
}
