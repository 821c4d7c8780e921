// Command proof measures whether `odradek sim --why` names the true cause of known bugs, and writes
// the result as a page. Run it with `make mutants-why`.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/sim/mutants"
)

// seedsMax is the last seed that is tried for a mutant.
const seedsMax = 60

// A table is a complete or partial measurement.
type table struct {
	Date string // of the latest measurement
	Rows []row
}

func main() {
	publish := flag.String("publish", "", "write the page to this file (default: standard output)")
	results := flag.String("results", "", "keep the measurements in this file, and skip mutants that have one")
	render := flag.Bool("render", false, "only write the page for -results, even if they are incomplete")
	flag.Parse()
	if err := run(*publish, *results, *render); err != nil {
		fmt.Fprintln(os.Stderr, "proof:", err)
		os.Exit(2)
	}
}

func run(publish, results string, render bool) error {
	var t table
	if err := t.load(results); err != nil {
		return err
	}
	if len(t.Rows) < len(subjects) && !render {
		if err := t.complete(results); err != nil {
			return err
		}
	}
	if publish == "" {
		_, err := fmt.Print(t.markdown())
		return err
	}
	return os.WriteFile(publish, []byte(t.markdown()), 0o644)
}

// load reads earlier measurements, if there are any.
func (t *table) load(results string) error {
	text, err := os.ReadFile(results)
	if results == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, t)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", results, err)
	}
	return nil
}

func (t *table) has(mutant string) bool {
	return slices.ContainsFunc(t.Rows, func(r row) bool { return r.Mutant == mutant })
}

func (t *table) save(results string) error {
	if results == "" {
		return nil
	}
	text, err := json.MarshalIndent(t, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(results, text, 0o644)
}

// complete measures the mutants that have no row yet.
func (t *table) complete(results string) error {
	described, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		return fmt.Errorf("git describe: %w", err)
	}
	t.Date = time.Now().UTC().Format(time.DateOnly)
	hunt := mutants.Hunt{First: 1, Last: seedsMax, For: chaos.RunMin}
	if hunt.Mutants, err = subjectMutants(); err != nil {
		return err
	}
	if hunt.Root, err = os.Getwd(); err != nil {
		return err
	}
	if hunt.Dir, err = os.MkdirTemp("", "odradek-why-"); err != nil {
		return err
	}
	defer os.RemoveAll(hunt.Dir)
	return hunt.EachTimed(context.Background(), func(m mutants.Mutant) bool { return t.has(m.Name) }, func(timed mutants.Timed) error {
		r, err := measure(timed)
		if err != nil {
			return fmt.Errorf("%s: %w", timed.Score.Mutant.Name, err)
		}
		fmt.Fprintf(os.Stderr, "%s\n%s\n", timed.Score, r.Output)
		r.Commit = strings.TrimSpace(string(described))
		t.Rows = append(t.Rows, r)
		return t.save(results)
	})
}

func subjectMutants() ([]mutants.Mutant, error) {
	known, err := mutants.Known()
	if err != nil {
		return nil, err
	}
	var names []string
	for _, s := range subjects {
		names = append(names, s.mutant)
	}
	return mutants.Select(known, names)
}
