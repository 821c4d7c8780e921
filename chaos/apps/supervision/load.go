package supervision

import (
	"errors"
	"fmt"
	"time"
)

// ErrOverloaded is wrapped by the error of a run that says more about the machine than about the program.
var ErrOverloaded = errors.New("the machine is overloaded, so the program cannot be judged")

const (
	// stallMax is how long the cluster may be silent without a fault. Longer stalls expire sessions.
	stallMax = 5 * time.Second
	// shortageMin is the lack of CPU that always is harmless, as when several JVMs start together.
	shortageMin = 15 * time.Second
)

// A Sample describes one interval of a run on real processes.
type Sample struct {
	Length time.Duration
	Stall  time.Duration // how long the cluster has not responded although it has no fault
	// Starved is set if a process has mostly waited for a CPU, and Stopping after the final SIGTERM.
	Starved, Stopping bool
}

// IsStarved reports whether threads that ran and waited for a CPU for these times in an interval were
// short of it. A program that only competes with itself still gets more than a quarter of a core.
func IsStarved(ran, waited, interval time.Duration) bool {
	return waited > interval*3/4 && ran < interval/4
}

// A Load sums up the samples of a run.
type Load struct {
	length, starved, starvedStop, stall time.Duration
}

// Add adds the next sample.
func (l *Load) Add(s Sample) {
	l.length, l.stall = l.length+s.Length, max(l.stall, s.Stall)
	if s.Starved {
		l.starved += s.Length
		if s.Stopping {
			l.starvedStop += s.Length
		}
	}
}

// Overload describes a load that can make a correct program miss a time limit, or returns "".
func (l *Load) Overload() string {
	switch {
	case l.stall > stallMax:
		return fmt.Sprintf("the cluster did not respond for %v without a fault", l.stall.Round(time.Second))
	case l.starved > max(shortageMin, l.length/4) || l.starvedStop > shortageMin:
		return fmt.Sprintf("processes were short of CPU for %v of %v", l.starved.Round(time.Second), l.length.Round(time.Second))
	}
	return ""
}
