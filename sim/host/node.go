package host

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/netsim"
)

// Node is a machine: an address, a disk, a clock, and at most one process.
type Node struct {
	sim      *Simulation
	index    int
	name     string
	host     *netsim.Host
	disk     *disksim.Disk
	clock    clock.Local
	entropy  *rand.Rand
	args     []string
	env      []string
	redirect func(address string) string
	alias    func(name string) string

	proc        *process
	program     *Program
	starts      int
	off         bool // without power
	pausedUntil clock.Time
	traps       []*Trap
	memoryLimit uint64 // in bytes; 0 means no limit
	starved     uint64 // how often a process was denied memory
}

// NodeConfig configures a node.
type NodeConfig struct {
	Name string
	IP   string
	// Args holds the program's name and arguments. Env holds its environment, as "key=value".
	Args []string
	Env  []string
	// Program, if not nil, is run instead of Config.Program.
	Program *Program
	// Redirect, if not nil, translates the "host:port" of each connection that the node opens.
	Redirect func(address string) string
	// Alias, if not nil, translates each host name that the node looks up, to a name or an IP address.
	Alias func(name string) string
}

// AddNode adds a machine with an empty disk and without a process.
func (sim *Simulation) AddNode(config NodeConfig) (*Node, error) {
	host, err := sim.net.AddHost(config.Name, config.IP)
	if err != nil {
		return nil, err
	}
	n := &Node{
		sim: sim, index: len(sim.nodes), name: config.Name, host: host, args: config.Args, env: config.Env,
		disk:    disksim.New(sim.Generator("disk "+config.Name), sim.config.Disk),
		entropy: sim.Generator("entropy " + config.Name),
		program: config.Program, redirect: config.Redirect, alias: config.Alias,
	}
	if n.program == nil {
		n.program = sim.config.Program
	}
	sim.nodes = append(sim.nodes, n)
	sim.trace.AddNode(config.Name)
	return n, nil
}

// Name returns the node's name.
func (n *Node) Name() string { return n.name }

// IP returns the node's address.
func (n *Node) IP() netip.Addr { return n.host.Addr() }

// Host returns the node's network endpoint.
func (n *Node) Host() *netsim.Host { return n.host }

// Disk returns the node's disk.
func (n *Node) Disk() *disksim.Disk { return n.disk }

// Clock returns the node's clock, which can be made to drift or jump.
func (n *Node) Clock() *clock.Local { return &n.clock }

// Running reports whether the node has a process.
func (n *Node) Running() bool { return n.proc != nil }

// Off reports whether the machine is without power.
func (n *Node) Off() bool { return n.off }

// Paused reports whether the node's process is suspended by Pause.
func (n *Node) Paused() bool { return n.pausedUntil > n.sim.queue.Now() }

// Starts returns how many processes have been started on the node.
func (n *Node) Starts() int { return n.starts }

// SetArgs sets the arguments for the next start.
func (n *Node) SetArgs(args []string) { n.args = args }

// SetProgram sets the program for the next start, such as an older build.
func (n *Node) SetProgram(p *Program) { n.program = p }

// Program returns the program for the next start.
func (n *Node) Program() *Program { return n.program }

// Memory returns the memory size of the node's process in bytes, or 0 if there is no process.
func (n *Node) Memory() uint64 {
	if n.proc == nil {
		return 0
	}
	return uint64(n.proc.mem.Size())
}

// LimitMemory limits the memory of the node's processes, in bytes; 0 removes the limit. A process
// keeps the memory that it already has.
func (n *Node) LimitMemory(bytes uint64) { n.memoryLimit = bytes }

// Starved returns how often a process of the node was denied memory. That is fatal for a Go
// program.
func (n *Node) Starved() uint64 { return n.starved }

// SwapDisk replaces the disk of a node that is not running, and returns the old disk.
func (n *Node) SwapDisk(d *disksim.Disk) *disksim.Disk {
	if n.proc != nil {
		panic("the disk of a running node was swapped")
	}
	old := n.disk
	if n.off { // A disk holds its machine's boot ID, which must differ when the disk returns.
		old.PowerOn()
	}
	n.disk = d
	return old
}

// ErrRunning is returned by Start if the node already has a process.
var ErrRunning = errors.New("node is running")

// Start starts the node's process on the existing disk. If the machine is off, it is powered on
// first.
func (n *Node) Start() error {
	if n.proc != nil {
		return fmt.Errorf("%w: %s", ErrRunning, n.name)
	}
	if n.off {
		n.off = false
		n.host.PowerOn()
		n.disk.PowerOn()
	}
	n.starts++
	n.note("start", "")
	p, err := newProcess(n)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name, err)
	}
	n.proc = p
	p.wakeAt(n.sim.queue.Now())
	if n.sim.config.OnStart != nil {
		n.sim.config.OnStart(n)
	}
	return nil
}

// Crash kills the node's process, as kill -9 does: its connections are closed or reset, and what it
// wrote stays in the page cache. It does nothing to a node without a process.
func (n *Node) Crash() { n.end(Crashed) }

// PowerLoss cuts the machine's power: peers get no response, and the disk loses some of its
// unsynced data. The machine stays off until Start.
func (n *Node) PowerLoss() {
	if n.proc != nil {
		n.end(PowerLost)
		return
	}
	n.cutPower()
}

// Remount kills the process and simulates a file system failure: the disk loses some of its
// unsynced data, but the machine keeps running.
func (n *Node) Remount() {
	n.Crash()
	n.disk.Remount()
}

// Pause suspends the process for d, as SIGSTOP or a long garbage collection does. Its kernel still
// receives data. It does nothing to a node without a process.
func (n *Node) Pause(d time.Duration) {
	if n.proc == nil {
		return
	}
	n.note("pause", d.String())
	n.pausedUntil = max(n.pausedUntil, n.sim.queue.Now().Add(d))
}

// Interrupt suspends the process at the end of its current host call, until all events that are due
// at the current virtual time have fired. Call it from a callback of that host call, such as
// OnStdout. At any other time the process is already suspended, and Interrupt does nothing.
func (n *Node) Interrupt() {
	if n.proc != nil && n.sim.running == n.proc {
		n.proc.interrupted = true
	}
}

// Say writes text to the process's standard input.
func (n *Node) Say(text string) {
	n.note("say", text)
	if p := n.proc; p != nil {
		p.fds[0].pending = append(p.fds[0].pending, text...)
		p.notify(p.fds[0])
	}
}

// CloseStdin closes the process's standard input. This asks a guest to stop, since WASI has no
// SIGTERM.
func (n *Node) CloseStdin() {
	n.note("close stdin", "")
	if p := n.proc; p != nil {
		p.fds[0].eof = true
		p.notify(p.fds[0])
	}
}

// end kills the process: immediately if it is parked, and otherwise at the end of its current host
// call.
func (n *Node) end(reason Reason) {
	p := n.proc
	if p == nil || p.reason != Alive {
		return
	}
	p.reason = reason
	if n.sim.running != p {
		p.stop()
		n.reap()
	}
}

// reap cleans up after a process that has ended, and calls OnExit.
func (n *Node) reap() {
	p := n.proc
	n.proc = nil
	n.pausedUntil = 0
	exit := p.exit()
	n.note("end", exit.String())
	p.free()
	if p.reason == PowerLost {
		n.cutPower()
	} else {
		n.host.Kill()
		n.disk.Crash()
	}
	if n.sim.config.OnExit != nil {
		n.sim.config.OnExit(n, exit)
	}
}

func (n *Node) cutPower() {
	if n.off {
		return
	}
	n.off = true
	n.note("power off", "")
	n.host.PowerOff()
	n.disk.PowerLoss()
}

func (n *Node) note(what, text string) {
	n.sim.trace.Note(int64(n.sim.queue.Now()), n.index, what, text)
}
