package mutants

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/host"
)

// guests holds the programs of a hunt: one that most mutants share, and a separate one for each of
// the others.
type guests struct {
	hunt    *Hunt
	numbers map[string]int // of the mutants that share a program, by name
	shared  *host.Program
	control *control
}

// variant is a program with one mutant enabled.
type variant struct {
	program *host.Program
	control *control // nil if the mutant has its own program
	close   func() error
}

// build builds the shared program, with those of the chosen mutants that can share it.
func (h *Hunt) build(ctx context.Context, chosen []int) (*guests, error) {
	all := &guests{hunt: h, numbers: map[string]int{}}
	if h.Apart {
		return all, nil
	}
	s := newSchemata(h.Root)
	for _, i := range chosen {
		if _, err := s.add(h.Mutants[i]); err != nil {
			return nil, err
		}
	}
	if len(s.members) == 0 {
		return all, nil
	}
	for i, m := range s.members {
		all.numbers[m.Name] = i + 1
	}
	var err error
	if all.shared, err = h.buildShared(ctx, s); err != nil {
		return nil, err
	}
	all.control = &control{hunt: h, program: all.shared.With(selected(0)), runs: map[planKey]*controlRun{}}
	return all, nil
}

// buildShared builds and compiles the program of the schemata.
func (h *Hunt) buildShared(ctx context.Context, s *schemata) (*host.Program, error) {
	dir := filepath.Join(h.Dir, "together")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(h.Root, dir, s.texts())
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "together.wasm")
	if err := buildGuest(ctx, h.Root, overlay, file); err != nil {
		return nil, fmt.Errorf("the mutants do not build together: %w", err)
	}
	return compile(ctx, file)
}

func (all *guests) close() error {
	if all.shared == nil {
		return nil
	}
	return all.shared.Close()
}

// of returns the program with a mutant.
func (all *guests) of(ctx context.Context, m Mutant) (*variant, error) {
	if number := all.numbers[m.Name]; number > 0 {
		return &variant{all.shared.With(selected(number)), all.control, func() error { return nil }}, nil
	}
	dir := filepath.Join(all.hunt.Dir, m.Name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	file, err := m.Build(ctx, all.hunt.Root, dir)
	if err != nil {
		return nil, err
	}
	program, err := compile(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("mutant %s: %w", m.Name, err)
	}
	return &variant{program: program, close: program.Close}, nil
}

// compile bypasses the user's cache, because the next change to the source produces another guest.
func compile(ctx context.Context, file string) (*host.Program, error) {
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return host.Compile(ctx, wasm, host.CompileOptions{Workers: runtime.NumCPU()})
}

// control runs and caches a hunt's simulations without any mutant. A nil control runs none.
type control struct {
	hunt    *Hunt
	program *host.Program
	mu      sync.Mutex
	runs    map[planKey]*controlRun
}

type controlRun struct {
	once    sync.Once
	outcome *outcome
}

// outcome is the part of a control run's result that a hunt needs.
type outcome struct {
	verdict verdict.Verdict
	kinds   []string
	hash    uint64
	virtual time.Duration
	changed map[string]bool // mutants whose changed functions ran
}

func outcomeOf(r *sim.Result, err error) *outcome {
	if err != nil {
		return nil
	}
	return &outcome{r.Verdict, r.Kinds(), r.Hash, r.Virtual, r.Changed}
}

// run returns the outcome of a plan, which is simulated only once. It returns nil if the run
// failed.
func (c *control) run(key planKey) *outcome {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	run := c.runs[key]
	if run == nil {
		run = &controlRun{}
		c.runs[key] = run
	}
	c.mu.Unlock()
	run.once.Do(func() { run.outcome = outcomeOf(sim.Run(sim.Options{Plan: c.hunt.plan(key), Program: c.program})) })
	return run.outcome
}
