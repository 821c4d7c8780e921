package mutants

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"
)

const (
	serveArgument  = "serve"               // makes the test binary a real worker
	workerVariable = "MUTANTS_TEST_WORKER" // makes it a worker that runs no simulations
)

// The mutants of the test's worker.
const (
	spinningMutant = iota + 1
	panickingMutant
)

// TestMain lets the test binary act as a worker. Without simulations, the hash of each result is its
// process ID.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == serveArgument {
		if err := ServeSimulations(context.Background(), os.Args[2], os.Stdin, os.Stdout); err != nil {
			panic(err)
		}
		return
	}
	if os.Getenv(workerVariable) == "" {
		m.Run()
		return
	}
	err := serve(os.Stdin, os.Stdout, func(r simulationRequest) runResult {
		for r.Mutant == spinningMutant {
			r.Seed++
		}
		if r.Mutant == panickingMutant {
			panic("index out of range")
		}
		return runResult{Hash: uint64(os.Getpid())}
	})
	if err != nil {
		panic(err)
	}
}

func newTestWorkers(t *testing.T) *workers {
	t.Setenv(workerVariable, "1")
	pool := &workers{command: func() ([]string, error) { return os.Args[:1], nil }}
	t.Cleanup(pool.close)
	return pool
}

func TestWorkerIsReusedUntilAMutantBreaksIt(t *testing.T) {
	pool := newTestWorkers(t)
	simulate := func(mutant int, limit time.Duration) runResult {
		result, err := pool.simulate(t.Context(), simulationRequest{Mutant: mutant}, limit)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	first := simulate(0, time.Hour)
	if second := simulate(0, time.Hour); second.Hash != first.Hash {
		t.Errorf("got the processes %d and %d, want the same", first.Hash, second.Hash)
	}
	if got := simulate(spinningMutant, 50*time.Millisecond); got.Failure != cutOff {
		t.Errorf("got %+v for an endless loop, want the failure %q", got, cutOff)
	}
	if got := simulate(panickingMutant, time.Hour); got.Failure != incomplete || got.Detail != "panic: index out of range" {
		t.Errorf("got %+v for a panic, want the failure %q with its message", got, incomplete)
	}
	if last := simulate(0, time.Hour); last.Failure != "" || last.Hash == first.Hash {
		t.Errorf("got %+v, want a pass in a process other than %d", last, first.Hash)
	}
}

func TestInterruptIsNotADetection(t *testing.T) {
	pool := newTestWorkers(t)
	if _, err := pool.simulate(t.Context(), simulationRequest{}, time.Hour); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := pool.simulate(ctx, simulationRequest{Mutant: spinningMutant}, time.Hour); !errors.Is(err, context.Canceled) {
		t.Errorf("got %+v and error %v, want context.Canceled", got, err)
	}
}
