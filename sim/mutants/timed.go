package mutants

import (
	"context"
	"fmt"
	"time"

	"odradek/sim"
	"odradek/sim/host"
)

// A Timed mutant can be removed in the middle of a run. The earliest removal with which a run still
// fails shows when the mutant's code did its damage.
type Timed struct {
	Score   Score // the first seed that finds the mutant
	program *host.Program
	number  int
}

// forever is later than the end of any run.
const forever = 48 * time.Hour

// Program returns the guest in which the mutant is never removed.
func (t Timed) Program() *host.Program { return t.Until(forever) }

// Until returns the guest in which calls of the changed functions run the original code from the
// given time on, by each node's monotonic clock. Up to that time, a run is identical to one with
// Program.
func (t Timed) Until(at time.Duration) *host.Program {
	return t.program.With(selectedUntil(t.number, at))
}

// selectedUntil is like selected, for the selector of a timed hunt.
func selectedUntil(number int, at time.Duration) string {
	return fmt.Sprintf("%s%010d", selected(number), at.Milliseconds())
}

// EachTimed hunts the mutants one after another, and calls do with each that is not skipped. Skipped
// mutants are still part of the guest, so skipping does not affect the others' results. All mutants
// must only change function bodies.
func (h *Hunt) EachTimed(ctx context.Context, skip func(Mutant) bool, do func(Timed) error) error {
	s := newSchemata(h.Root)
	s.timed = true
	for _, m := range h.Mutants {
		shares, err := s.add(m)
		if err != nil {
			return err
		}
		if !shares {
			return fmt.Errorf("mutant %s changes more than the broker's function bodies, so it cannot be removed during a run", m.Name)
		}
	}
	file, err := h.buildShared(ctx, s)
	if err != nil {
		return err
	}
	program, err := sim.LoadProgram(ctx, file)
	if err != nil {
		return err
	}
	defer program.Close()
	// Without a control, only the plans that fail are also run without the mutant.
	hunt := *h
	hunt.Sound = program.With(selectedUntil(0, 0))
	for i, m := range h.Mutants {
		if skip(m) {
			continue
		}
		timed := Timed{Score: Score{Mutant: m}, program: program, number: i + 1}
		hunt.draw(ctx, &variant{runner: inProcess(func(int) *host.Program { return timed.Program() }, nil)}, &timed.Score)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := do(timed); err != nil {
			return err
		}
	}
	return nil
}
