// Command locate measures fault localization. It injects known bugs into the broker, runs
// simulations until one fails, reduces its plan, and ranks the broker's functions by their
// correlation with the failures (coverage.Campaign.Suspects). It prints the rank of the function
// that has the bug:
//
//	go run ./sim/coverage/locate -seeds 16 -only truncation-keeps-producers
//
// The mutants are built from the last commit.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/coverage"
	"odradek/sim/edits"
	"odradek/sim/host"
	"odradek/sim/mutants"
	"odradek/sim/shrink"
)

type options struct {
	only  string
	seeds uint64
	runs  int
	keep  string
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "comma-separated mutants to locate; those that change another module are not supported")
	flag.Uint64Var(&o.seeds, "seeds", 16, "number of seeds to run, from 1 on; 0 only builds the guests")
	flag.IntVar(&o.runs, "shrink-runs", 40, "maximum number of runs to reduce the first failing plan")
	flag.StringVar(&o.keep, "keep", "", "keep the guests in this directory, and reuse existing ones")
	flag.Parse()
	if err := o.run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "locate:", err)
		os.Exit(1)
	}
}

func (o *options) run(ctx context.Context) error {
	all, err := mutants.Known()
	if err != nil {
		return err
	}
	chosen, err := mutants.Select(all, strings.Split(o.only, ","))
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "odradek-locate-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if o.keep == "" {
		o.keep = filepath.Join(dir, "guests")
	}
	if out, err := exec.CommandContext(ctx, "sh", "-c", `git archive HEAD | tar x -C "$0"`, dir).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the last commit: %w: %s", err, out)
	}
	fmt.Println("| mutant | function | failed of simulations | rank | reduced plans: failed of runs | rank |\n|---|---|---:|---:|---:|---:|")
	for _, m := range chosen {
		if err := o.locate(ctx, dir, m); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	return nil
}

// locate prints the row of a mutant.
func (o *options) locate(ctx context.Context, dir string, m mutants.Mutant) error {
	changed, err := edits.Apply(dir, m.Edits)
	if err != nil {
		return err
	}
	program, err := o.load(ctx, dir, m.Name, changed)
	if err != nil {
		return err
	}
	defer program.Close()
	if o.seeds == 0 {
		return nil
	}
	drawn, err := coverage.NewCampaign(program)
	if err != nil {
		return err
	}
	var failing *result.Result // the failure with the lowest seed
	campaign := sim.Campaign{First: 1, Last: o.seeds, Jobs: runtime.NumCPU(), Program: program, Coverage: drawn, Done: func(_ uint64, r *result.Result, _ error) bool {
		if r != nil && r.Verdict == verdict.Fail && (failing == nil || r.Seed < failing.Seed) {
			failing = r
		}
		return true
	}}
	tally := campaign.Run(ctx)
	if failing == nil {
		fmt.Printf("| %s | | 0 of %d | | | |\n", m.Name, tally.Seeds())
		return nil
	}
	kind, err := shrink.KindOf(failing)
	if err != nil {
		return err
	}
	reduced := &coverage.Campaign{Layout: drawn.Layout}
	search := shrink.Search{Failing: failing, Jobs: runtime.NumCPU(), RunsMax: o.runs, Run: func(p chaos.Plan) (*result.Result, error) {
		return sim.Run(sim.Options{Plan: p, Program: program, Coverage: reduced})
	}}
	if _, err := search.Shrink(); err != nil {
		return err
	}
	for _, f := range faulty(drawn.Layout, m, changed) {
		fmt.Printf("| %s | %s | %s | %s |\n", m.Name, f.Name, place(drawn, kind, f), place(reduced, kind, f))
	}
	return nil
}

// place formats the number of failed simulations and a function's rank, as two table cells.
func place(c *coverage.Campaign, kind string, f *coverage.Function) string {
	failed := 0
	all := c.Simulations()
	for _, s := range all {
		if !s.Passed {
			failed++
		}
	}
	suspects := c.Suspects(kind)
	rank := "not reached"
	if r := coverage.Rank(suspects, f); r > 0 {
		rank = fmt.Sprintf("%g of %d", r, len(suspects))
	}
	return fmt.Sprintf("%d of %d | %s", failed, len(all), rank)
}

// load compiles the guest of a mutant, with coverage counters.
func (o *options) load(ctx context.Context, dir, name string, changed map[string]string) (*host.Program, error) {
	kept := filepath.Join(o.keep, name)
	if err := os.MkdirAll(kept, 0o755); err != nil {
		return nil, err
	}
	guest := filepath.Join(kept, "guest.wasm")
	if _, err := os.Stat(guest); err != nil {
		if err := build(ctx, dir, changed, guest); err != nil {
			return nil, err
		}
	}
	wasm, err := os.ReadFile(guest)
	if err != nil {
		return nil, err
	}
	return host.Compile(ctx, wasm, host.CompileOptions{Workers: runtime.NumCPU(), CacheDir: kept})
}

// build builds a guest from a copy of the source with changed files, and then restores the copy.
func build(ctx context.Context, dir string, changed map[string]string, guest string) error {
	for file, text := range changed {
		name := filepath.Join(dir, file)
		sound, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		defer os.WriteFile(name, sound, 0o644)
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			return err
		}
	}
	var out bytes.Buffer
	if err := coverage.BuildGuest(ctx, dir, &out); err != nil {
		return fmt.Errorf("%w: %s", err, out.String())
	}
	text, err := os.ReadFile(filepath.Join(dir, coverage.Guest))
	if err != nil {
		return err
	}
	return os.WriteFile(guest, text, 0o644)
}

// faulty lists the functions with lines that the mutant changed.
func faulty(l *coverage.Layout, m mutants.Mutant, changed map[string]string) (found []*coverage.Function) {
	for _, edit := range m.Edits {
		before, _, _ := strings.Cut(changed[edit.File], edit.New)
		from := strings.Count(before, "\n") + 1
		old, now := strings.Split(edit.Old, "\n"), strings.Split(edit.New, "\n")
		for len(old) > 0 && len(now) > 1 && old[0] == now[0] {
			old, now, from = old[1:], now[1:], from+1
		}
		for len(old) > 0 && len(now) > 1 && old[len(old)-1] == now[len(now)-1] {
			old, now = old[:len(old)-1], now[:len(now)-1]
		}
		for i := range l.Functions {
			f := &l.Functions[i]
			if first, last := f.Lines(); f.File == "odradek/"+edit.File && first < from+len(now) && from <= last {
				found = append(found, f)
			}
		}
	}
	return found
}
