package mutants

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"odradek/chaos"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/host"
)

// simulationRequest specifies one simulation.
type simulationRequest struct {
	Mutant int // 0 for none
	Seed   uint64
	For    time.Duration
	// Plan, if set, is simulated instead of the seed's plan, and the result has details.
	Plan     *chaos.Plan `json:",omitempty"`
	Features bool        `json:",omitempty"` // whether the details include planResult.Features
}

// runResult is the result of a simulation, or of a package's tests.
type runResult struct {
	Failure   string        `json:",omitempty"` // empty if nothing failed
	Detail    string        `json:",omitempty"`
	Hash      uint64        `json:",omitempty"`
	Probes    []string      `json:",omitempty"` // what the selector reported in a run without a mutant
	Plan      *planResult   `json:",omitempty"` // if the request has a plan, and its simulation is complete
	CPU, Wall time.Duration `json:",omitempty"`
}

// incomplete is the failure of a simulation that has no verdict, usually because a client exited
// with an error that it never expects.
const incomplete = "incomplete"

// ServeSimulations is the child process of a [Hunt] or a [Sample]. It loads a guest, and runs the
// simulations that its parent requests until in ends.
func ServeSimulations(ctx context.Context, guest string, in io.Reader, out io.Writer) error {
	program, err := sim.LoadProgram(ctx, guest)
	if err != nil {
		return err
	}
	defer program.Close()
	return serve(in, out, func(r simulationRequest) runResult { return r.run(program.With(selected(r.Mutant))) })
}

// run runs the simulation in this process, with a program that has the mutant selected.
func (r simulationRequest) run(program *host.Program) runResult {
	options := sim.Options{Program: program}
	if r.Plan != nil {
		options.Plan = *r.Plan
	} else {
		options.Plan = chaos.DrawFor(r.Seed, r.For)
	}
	if r.Features {
		options.Recording = new(sim.Recording)
	}
	result, err := sim.Run(options)
	if err != nil {
		return runResult{Failure: incomplete, Detail: firstLine(err.Error())}
	}
	summary := runResult{Hash: result.Hash}
	if r.Plan != nil {
		summary.Plan = planResultOf(result, options.Recording)
	} else if r.Mutant == 0 {
		summary.Probes = slices.Sorted(maps.Keys(result.Changed))
	}
	if result.Verdict == verdict.Fail {
		var explanation strings.Builder
		result.Explain(&explanation)
		summary.Failure, summary.Detail = strings.Join(result.Kinds(), ", "), firstLine(explanation.String())
	}
	return summary
}

// serve writes an empty result to show that it is ready, and then one result for each request.
func serve(in io.Reader, out io.Writer, simulate func(simulationRequest) runResult) error {
	requests, results := json.NewDecoder(in), json.NewEncoder(out)
	for result := (runResult{}); ; {
		if err := results.Encode(result); err != nil {
			return err
		}
		var request simulationRequest
		if err := requests.Decode(&request); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		result = simulate(request)
	}
}

// workers is a pool of child processes that run ServeSimulations. Loading a guest takes about as
// long as a short simulation, so they are reused.
type workers struct {
	command func() ([]string, error) // builds the guest if necessary
	mu      sync.Mutex
	idle    []*worker
}

type worker struct {
	command  *exec.Cmd
	requests *json.Encoder
	results  *json.Decoder
	stderr   outputHead
}

// simulate runs a simulation, and cuts it off after limit of CPU time.
func (p *workers) simulate(ctx context.Context, request simulationRequest, limit time.Duration) (runResult, error) {
	w, err := p.acquire(ctx)
	if err != nil {
		return runResult{}, err
	}
	var result runResult
	cpu, exceeded, err := supervise(ctx, w.command.Process, limit, func() error {
		if err := w.requests.Encode(request); err != nil {
			return err
		}
		return w.results.Decode(&result)
	})
	result.CPU = cpu
	if err == nil && exceeded == "" && result.Failure != incomplete { // otherwise a guest may still be running
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idle = append(p.idle, w)
		return result, nil
	}
	w.stop()
	switch {
	case exceeded != "":
		return runResult{Failure: cutOff, Detail: exceeded, CPU: cpu}, err
	case err != nil && ctx.Err() == nil && strings.HasPrefix(string(w.stderr.text), "panic: "): // in a check
		return runResult{Failure: incomplete, Detail: firstLine(string(w.stderr.text)), CPU: cpu}, nil
	case err != nil:
		return runResult{}, fmt.Errorf("simulation of seed %d: %w: %s", request.Seed, err, w.stderr.text)
	}
	return result, nil
}

// acquire returns an idle worker, or starts one.
func (p *workers) acquire(ctx context.Context) (*worker, error) {
	p.mu.Lock()
	if len(p.idle) > 0 {
		defer p.mu.Unlock()
		w := p.idle[0]
		p.idle = p.idle[1:]
		return w, nil
	}
	p.mu.Unlock()
	words, err := p.command()
	if err != nil {
		return nil, err
	}
	w := &worker{command: exec.Command(words[0], words[1:]...)}
	// A simulation uses one thread. More would only spend CPU time on idle garbage collection.
	w.command.Env, w.command.Stderr = append(os.Environ(), "GOMAXPROCS=1"), &w.stderr
	in, inErr := w.command.StdinPipe()
	out, outErr := w.command.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := w.command.Start(); err != nil {
		return nil, err
	}
	w.requests, w.results = json.NewEncoder(in), json.NewDecoder(out)
	defer context.AfterFunc(ctx, func() { _ = w.command.Process.Kill() })()
	if err := w.results.Decode(&runResult{}); err != nil {
		w.stop()
		return nil, fmt.Errorf("start a process for simulations: %w: %s", err, w.stderr.text)
	}
	return w, nil
}

// stop kills the process. Errors only mean that it was killed, or had exited already.
func (w *worker) stop() {
	_ = w.command.Process.Kill()
	_ = w.command.Wait()
}

// close stops all workers. No simulation may be running.
func (p *workers) close() {
	for _, w := range p.idle {
		w.stop()
	}
}
