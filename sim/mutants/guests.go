package mutants

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// guests holds the programs of a hunt: one that most mutants share, and a separate one for each of
// the others.
type guests struct {
	hunt    *Hunt
	numbers map[string]int // of the mutants that share a program, by name
	control *control       // has the shared program; nil if there is none
}

// variant is a program with one mutant enabled.
type variant struct {
	runner
	number  int      // selects the mutant in a shared program
	control *control // nil if the mutant has its own program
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
	file, err := h.buildShared(ctx, s)
	if err != nil {
		return nil, err
	}
	all.control = &control{hunt: h, runs: map[planKey]*controlRun{}}
	all.control.runner, err = h.newRunner(ctx, file)
	return all, err
}

// buildShared builds the guest of the schemata, and returns its file.
func (h *Hunt) buildShared(ctx context.Context, s *schemata) (string, error) {
	dir := filepath.Join(h.Dir, "together")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	overlay, err := writeOverlay(h.Root, dir, s.texts())
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "together.wasm")
	if err := buildGuest(ctx, h.Root, overlay, file); err != nil {
		return "", fmt.Errorf("the mutants do not build together: %w", err)
	}
	return file, nil
}

func (all *guests) close() {
	if all.control != nil {
		all.control.runner.close()
	}
}

// of returns the program with a mutant.
func (all *guests) of(ctx context.Context, m Mutant) (*variant, error) {
	if number := all.numbers[m.Name]; number > 0 {
		return &variant{runner{all.control.runner.simulate, func() {}}, number, all.control}, nil
	}
	dir := filepath.Join(all.hunt.Dir, m.Name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	file, err := m.Build(ctx, all.hunt.Root, dir)
	if err != nil {
		return nil, err
	}
	own, err := all.hunt.newRunner(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("mutant %s: %w", m.Name, err)
	}
	return &variant{runner: own}, nil
}

// control runs and caches a hunt's simulations without any mutant. A nil control runs none.
type control struct {
	hunt   *Hunt
	runner runner
	mu     sync.Mutex
	runs   map[planKey]*controlRun
}

type controlRun struct {
	once    sync.Once
	outcome *outcome
}

// run returns the outcome of a plan, which is simulated only once. It returns nil if the run
// failed.
func (c *control) run(ctx context.Context, key planKey) *outcome {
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
	run.once.Do(func() {
		plan := c.hunt.plan(key)
		run.outcome, _ = c.runner.run(ctx, simulationRequest{Plan: &plan}, nil) // the mutant's run reports the error
	})
	return run.outcome
}
