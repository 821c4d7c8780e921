package mutants

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/sim"
	"odradek/sim/mutants/internal/mutate"
)

// SampleSizeMax is the largest sample whose candidates all fit in one guest (see schemataMax).
const SampleSizeMax = (schemataMax - spareCandidates) / 2

// A sample has twice as many candidates as it needs, and spareCandidates more, because simulations
// do not reach all of them.
const spareCandidates = 40

// sampledPackages are the packages in which a bug can lose or corrupt data.
var sampledPackages = []string{
	"./broker/commitlog/...", "./broker/controller/...", "./broker/coord/...", "./broker/group/...",
	"./broker/replica/...", "./broker/share/...", "./broker/txn/...",
}

// Sample specifies a measurement with random mutants.
type Sample struct {
	Size        int    // number of mutants, from 1 to SampleSizeMax
	Seed        uint64 // chooses the mutants
	Root        string // root of the module whose source is mutated
	First, Last uint64 // inclusive range of the simulations' seeds
	For         time.Duration
	Jobs        int // parallel simulations or tests; does not affect the results
	// Worker is a command that calls ServeSimulations with the file name that is appended to it.
	Worker  []string
	Classes Classes // may be nil
	// Ledger, if not nil, holds the results of earlier simulations and tests, and receives new ones.
	Ledger *Ledger
	// Log receives a line for each step of the preparation, which takes minutes.
	Log io.Writer
	// Done is called with each outcome and the report so far, one call at a time. An error stops the
	// measurement.
	Done func(Outcome, *Report) error
}

// measurement is a Sample in progress.
type measurement struct {
	*Sample
	candidates []mutate.Mutant // numbered from 1
	simulate   func(ctx context.Context, request simulationRequest, cpuLimit time.Duration) (runResult, error)
	test       func(ctx context.Context, pkg string, mutant int) (runResult, error)
	controls   []controlResult // of the seeds that pass without a mutant, in order

	mu     sync.Mutex
	report Report
}

// controlResult is a seed's result without a mutant.
type controlResult struct {
	seed uint64
	runResult
}

// Measure tests the sample's mutants. If it fails or ctx is done, the report is partial.
func (s *Sample) Measure(ctx context.Context) (*Report, error) {
	m := &measurement{Sample: s, report: Report{Size: s.Size}}
	dir, err := os.MkdirTemp("", "odradek-mutants-")
	if err != nil {
		return &m.report, err
	}
	defer os.RemoveAll(dir)
	overlay, err := m.generate(ctx, sampledPackages, dir)
	if err != nil {
		return &m.report, cmp.Or(context.Cause(ctx), err)
	}
	pool := &workers{command: sync.OnceValues(func() ([]string, error) { return m.buildWorker(ctx, overlay, dir) })}
	defer pool.close()
	tests := &unitTests{root: s.Root, dir: dir, overlay: overlay, binaries: map[string]func() (testBinary, error){}}
	m.simulate, m.test = pool.simulate, tests.run
	err = m.run(ctx)
	return &m.report, cmp.Or(context.Cause(ctx), err) // the error of an interrupted build is irrelevant
}

// generate draws the candidates, writes their schemata into dir, and returns the overlay's path.
func (m *measurement) generate(ctx context.Context, packages []string, dir string) (overlay string, err error) {
	fmt.Fprintln(m.Log, "generating mutants")
	m.candidates, m.report.Sites, err = mutate.Draw(ctx, m.Root, packages, m.Seed, 2*m.Size+spareCandidates)
	if err != nil {
		return "", err
	}
	probes := make([]string, 2*len(m.candidates))
	for i := range probes {
		probes[i] = strconv.Itoa(i + 1)
	}
	texts := mutate.Schemata(m.candidates)
	texts[selectorFile] = selector(probes, false)
	return writeOverlay(m.Root, dir, texts)
}

// reaches reports whether a seed executes a candidate's code.
func (c controlResult) reaches(number int) bool {
	return slices.Contains(c.Probes, strconv.Itoa(number))
}

// buildWorker builds the guest, and returns the command that runs simulations with it.
func (m *measurement) buildWorker(ctx context.Context, overlay, dir string) ([]string, error) {
	fmt.Fprintf(m.Log, "building a guest with %d mutants\n", len(m.candidates))
	guest := filepath.Join(dir, "mutants.wasm")
	if err := buildGuest(ctx, m.Root, overlay, guest); err != nil {
		return nil, fmt.Errorf("the mutants do not build together: %w", err)
	}
	// This caches the machine code, so that the workers do not each compile it.
	program, err := sim.Load(ctx, guest, m.Log)
	if err != nil {
		return nil, err
	}
	return append(slices.Clone(m.Worker), guest), program.Close()
}

func (m *measurement) run(ctx context.Context) error {
	if err := m.runControls(ctx); err != nil {
		return err
	}
	numbers, err := m.choose()
	if err != nil {
		return err
	}
	return m.parallel(ctx, len(numbers), func(ctx context.Context, i int) error {
		outcome, err := m.measure(ctx, numbers[i])
		if err != nil {
			return fmt.Errorf("mutant %s: %w", outcome.ID, err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.report.Outcomes = append(m.report.Outcomes, outcome)
		return m.Done(outcome, &m.report)
	})
}

// parallel calls do with each index below count, Jobs at a time, until the first error.
func (m *measurement) parallel(ctx context.Context, count int, do func(ctx context.Context, i int) error) error {
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(max(m.Jobs, 1))
	for i := 0; i < count && working.Err() == nil; i++ {
		group.Go(func() error { return do(working, i) })
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

// runControls runs each seed without a mutant. Seeds that fail these control runs are left out,
// because they prove nothing about a mutant.
func (m *measurement) runControls(ctx context.Context) error {
	count := int(m.Last - m.First + 1)
	fmt.Fprintf(m.Log, "running %d seeds without a mutant\n", count)
	err := m.parallel(ctx, count, func(ctx context.Context, i int) error {
		seed := m.First + uint64(i)
		result, err := m.simulation(ctx, 0, seed, originalCPUMax)
		m.mu.Lock()
		defer m.mu.Unlock()
		if result.Failure != "" {
			fmt.Fprintf(m.Log, "seed %d fails without a mutant, and is left out: %s\n", seed, result.Detail)
			m.report.FailingSeeds = append(m.report.FailingSeeds, seed)
		} else if err == nil {
			m.controls = append(m.controls, controlResult{seed, result})
		}
		return err
	})
	slices.Sort(m.report.FailingSeeds)
	slices.SortFunc(m.controls, func(a, b controlResult) int { return cmp.Compare(a.seed, b.seed) })
	m.report.Seeds = len(m.controls)
	return err
}

// choose returns the numbers of the first candidates that a simulation reaches.
func (m *measurement) choose() (numbers []int, err error) {
	var ids []string
	for i, candidate := range m.candidates {
		if slices.ContainsFunc(m.controls, func(c controlResult) bool { return c.reaches(i + 1) }) {
			numbers, ids = append(numbers, i+1), append(ids, candidate.ID)
		}
		if len(numbers) == m.Size {
			m.report.Unreached = i + 1 - m.Size
			return numbers, m.Classes.check(ids)
		}
	}
	return nil, fmt.Errorf("the %d passing simulations reach only %d of %d generated mutants, but %d are needed: use more seeds",
		len(m.controls), len(numbers), len(m.candidates), m.Size)
}

// measure runs a mutant's simulations and unit tests, each until one detects it.
func (m *measurement) measure(ctx context.Context, number int) (Outcome, error) {
	mutant := m.candidates[number-1]
	o := Outcome{ID: mutant.ID, Operator: string(mutant.Operator), Change: mutant.Change(), Class: m.Classes[mutant.ID]}
	for _, c := range m.controls {
		if c.reaches(number) {
			o.Reached++
		}
		// The second probe shows that the mutant would have behaved differently (mutate.Schemata).
		if o.Simulation != "" || !c.reaches(number+len(m.candidates)) {
			continue
		}
		result, err := m.simulation(ctx, number, c.seed, cpuMax(c.CPU))
		if err != nil {
			return o, err
		}
		o.Differed++
		if result.Hash != c.Hash {
			o.Changed++
		}
		if result.Failure != "" {
			o.Simulation, o.Seed, o.Detail = result.Failure, c.seed, result.Detail
		}
	}
	for _, pkg := range []*mutate.Package{mutant.Package(), mutant.Package().Parent} {
		if o.Test != "" || pkg == nil || !pkg.HasTests {
			continue
		}
		result, err := m.once([]any{pkg.Dir, number}, func() (runResult, error) { return m.test(ctx, pkg.Dir, number) })
		if err != nil {
			return o, err
		}
		o.Test = result.Failure
	}
	return o, nil
}

func (m *measurement) simulation(ctx context.Context, number int, seed uint64, cpuLimit time.Duration) (runResult, error) {
	request := simulationRequest{Mutant: number, Seed: seed, For: m.For}
	return m.once(request, func() (runResult, error) { return m.simulate(ctx, request, cpuLimit) })
}

// once performs a run, unless the ledger has its result. The sample's size and seed determine the
// candidates, and therefore the meaning of a mutant's number.
func (m *measurement) once(inputs any, run func() (runResult, error)) (runResult, error) {
	result, err := cached(m.Ledger, []any{m.Size, m.Seed, inputs}, run)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.report.CPU += result.CPU
	return result, err
}
