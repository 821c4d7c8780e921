package host

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/netsim"
	"odradek/sim/trace"
)

// Config describes a simulation. Start from DefaultConfig.
type Config struct {
	Seed    uint64
	Program *Program

	TCP  netsim.Params
	Link netsim.LinkParams // between any two nodes, until SetLink
	Disk disksim.Params    // for every node, until Disk.SetParams

	// ClockCost and CallCost are the simulated durations of a clock read and of any other host
	// call. Without ClockCost, a guest that busy-waits on the clock would never finish.
	ClockCost, CallCost time.Duration
	// WakeDelay is the scheduling delay between a guest becoming runnable and running.
	WakeDelay netsim.Dist
	// BlockAfter is the latency above which a disk call parks the guest, so that other guests can
	// run. A shorter call only advances virtual time.
	BlockAfter time.Duration
	// SpinLimit is the virtual time that a guest may run without parking before the run fails with
	// ErrSpin.
	SpinLimit time.Duration
	// CallLimit is how many host calls a guest may make per simulated second before the run fails
	// with ErrSpin. It catches polling loops, which park all the time but make no progress.
	CallLimit int
	// HangLimit is the wall time that a guest may run without parking before the run fails with
	// ErrHang. It has no other effect on a run.
	HangLimit time.Duration

	// Trace, if not nil, receives the trace as text.
	Trace io.Writer
	// OnSend, if not nil, is called with the data that guests write to their connections. The data
	// is valid only during the call.
	OnSend func(at clock.Time, from, to netsim.End, data []byte)
	// OnStdout and OnStderr, if not nil, are called with each line that a guest writes, without its
	// newline. The line is valid only during the call. Like any event, they may modify the
	// simulation.
	OnStdout, OnStderr func(n *Node, at clock.Time, line []byte)
	// OnStart, if not nil, is called before a process runs for the first time.
	OnStart func(n *Node)
	// OnExit, if not nil, is called when a process has ended, for any reason.
	OnExit func(n *Node, exit Exit)
	// OnFree, if not nil, is called with a process's memory before it is freed: when the process
	// has ended, or when the simulation is closed. The memory is valid only during the call.
	OnFree func(n *Node, memory []byte)
}

// DefaultConfig returns a configuration with a fast local network, fast disks, and no faults.
func DefaultConfig(seed uint64, program *Program) Config {
	return Config{
		Seed: seed, Program: program,
		TCP:  netsim.DefaultParams(),
		Link: netsim.LinkParams{Latency: netsim.Exponential(100*time.Microsecond, 50*time.Microsecond), BytesPerSecond: 1 << 30},
		Disk: disksim.Params{
			Cached:         netsim.Constant(2 * time.Microsecond),
			Metadata:       netsim.Exponential(10*time.Microsecond, 5*time.Microsecond),
			Sync:           netsim.Exponential(200*time.Microsecond, 200*time.Microsecond),
			BytesPerSecond: 1 << 29,
			Torn:           true,
		},
		ClockCost: 50 * time.Nanosecond, CallCost: 300 * time.Nanosecond, WakeDelay: netsim.Exponential(0, 5*time.Microsecond),
		BlockAfter: 20 * time.Microsecond, SpinLimit: 500 * time.Millisecond, CallLimit: 500_000, HangLimit: time.Minute,
	}
}

// Errors that end a run.
var (
	// ErrSpin means that a guest ran for Config.SpinLimit of virtual time without waiting, or made
	// more calls than Config.CallLimit.
	ErrSpin = errors.New("guest spins")
	// ErrHang means that a guest ran for Config.HangLimit of wall time without waiting. If the
	// guest made no host call either, its goroutine is still running, and Go's garbage collector
	// would wait for it forever. The caller should therefore report the error and exit.
	ErrHang = errors.New("guest hangs")
	// ErrLimit means that Run stopped at the time that was set with SetLimit.
	ErrLimit = errors.New("the simulation reached its time limit")
)

// Simulation is a set of nodes, the network between them, and their virtual time. One goroutine
// uses it at a time. During Run, everything happens in events (see At) and in callbacks.
type Simulation struct {
	config Config
	queue  clock.Queue
	trace  *trace.Recorder
	net    *netsim.Network
	nodes  []*Node

	sources []source // of all generators, for Reseed
	wakes   *rand.Rand
	running *process // the process that is currently executing
	failure error
	stopped bool
	limit   clock.Time // Run does not go beyond it

	steps atomic.Uint64 // number of events fired, which the watchdog monitors
	hung  atomic.Bool   // set by the watchdog to end the guest at its next host call
}

// New returns a simulation without nodes.
func New(config Config) *Simulation {
	sim := &Simulation{config: config, trace: trace.New(opNames()), limit: math.MaxInt64}
	if config.Trace != nil {
		sim.trace.PrintTo(config.Trace)
	}
	sim.net = netsim.New(&sim.queue, sim.Generator("network"), config.TCP, config.Link)
	if config.OnSend != nil {
		sim.net.OnSend = func(from, to netsim.End, data []byte) { config.OnSend(sim.Now(), from, to, data) }
	}
	sim.wakes = sim.Generator("wakes")
	return sim
}

// Generator returns a new random generator for a name. Its values depend only on the seed and the
// name, so using one generator differently does not affect the others.
func (sim *Simulation) Generator(name string) *rand.Rand {
	state := rand.NewPCG(sim.config.Seed, trace.SumString(name))
	sim.sources = append(sim.sources, source{name, state})
	return rand.New(state)
}

// Now returns the current simulated time.
func (sim *Simulation) Now() clock.Time { return sim.queue.Now() }

// Network returns the network between the nodes.
func (sim *Simulation) Network() *netsim.Network { return sim.net }

// Nodes returns all nodes, in the order in which they were added.
func (sim *Simulation) Nodes() []*Node { return sim.nodes }

// Node returns a node by name, or nil.
func (sim *Simulation) Node(name string) *Node {
	for _, n := range sim.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

// At calls fire at time t, or at the current time if t is in the past.
func (sim *Simulation) At(t clock.Time, fire func()) *clock.Event {
	e := clock.NewEvent(fire)
	sim.queue.Arm(e, t)
	return e
}

// After calls fire after d.
func (sim *Simulation) After(d time.Duration, fire func()) *clock.Event {
	return sim.queue.After(d, fire)
}

// Cancel removes an event.
func (sim *Simulation) Cancel(e *clock.Event) { sim.queue.Cancel(e) }

// Note writes an event from outside the guests, such as a fault, to the trace.
func (sim *Simulation) Note(what, text string) {
	sim.trace.Note(int64(sim.queue.Now()), -1, what, text)
}

// Hash returns the hash of the trace so far.
func (sim *Simulation) Hash() uint64 { return sim.trace.Hash() }

// Calls returns how many host calls the guests have made.
func (sim *Simulation) Calls() uint64 { return sim.trace.Calls() }

// Stop makes Run return after the current event.
func (sim *Simulation) Stop() { sim.stopped = true }

// SetLimit makes Run fail with ErrLimit instead of going beyond time t. Unlike an event that calls
// Stop, a limit has no effect on anything that happens before it.
func (sim *Simulation) SetLimit(t clock.Time) { sim.limit = t }

// fail stops the run with an error.
func (sim *Simulation) fail(err error) {
	if sim.failure == nil {
		sim.failure = err
	}
}

// Run runs the simulation until a virtual time, until Stop, or until no event is left. It may be
// called again to continue. After an error, the run has no result: a guest spun or hung, or the
// host failed.
func (sim *Simulation) Run(until clock.Time) error {
	sim.stopped = false
	return sim.runWithWatchdog(func() {
		for sim.failure == nil && !sim.stopped {
			at, some := sim.queue.Next()
			if end := min(until, sim.limit); !some || at > end {
				sim.queue.Skip(end)
				if end < until {
					sim.fail(ErrLimit)
				}
				return
			}
			sim.steps.Add(1)
			sim.queue.Step()
		}
	})
}

// Close frees every instance and flushes the trace. The simulation cannot be used afterwards.
func (sim *Simulation) Close() error {
	if errors.Is(sim.failure, ErrHang) {
		return sim.failure // its guest may still be running
	}
	for _, n := range sim.nodes {
		if n.proc != nil {
			n.proc.stop()
			n.proc.free()
			n.proc = nil
		}
	}
	if err := sim.trace.Flush(); err != nil {
		return fmt.Errorf("write the trace: %w", err)
	}
	return nil
}
