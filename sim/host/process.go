package host

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"odradek/sim/clock"
)

// process is a running guest and its kernel state. It is also the context.Context that wazero
// passes to each host function, so that a host function can find its process with a type assertion.
type process struct {
	context.Context
	sim    *Simulation
	node   *Node
	start  int
	module api.Module
	mem    api.Memory
	fds    []*descriptor
	out    lineWriter // stdout
	err    lineWriter // stderr
	tail   []string   // the last lines of stderr

	next   func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	wake   *clock.Event // resumes the guest
	poll   pollState
	sleeps bool       // parked until a timer fires
	began  clock.Time // when the guest was last resumed
	second clock.Time // the simulated second for which calls is counted
	calls  int

	args   callArgs // arguments of the current call, for the trace
	params []uint64 // its raw parameters, by which package goroutines finds the calling frame
	reason Reason
	// endAfter is the reason for which the process is killed after the current call, or Alive if no
	// kill is pending.
	endAfter Reason
	code     uint32
	fault    error
	// interrupted is set by Node.Interrupt until the current call returns.
	interrupted bool
}

// callArgs holds the arguments of a call, as recorded in the trace.
type callArgs struct{ a, b, c uint64 }

// stderrTail is how many lines of stderr an Exit carries. It is enough for a Go panic with a few
// goroutines.
const stderrTail = 60

// errEnded unwinds a guest that is being killed. wazero passes an ExitError through without
// building a stack trace.
var errEnded = sys.NewExitError(137)

func newProcess(n *Node) (*process, error) {
	p := &process{Context: context.Background(), sim: n.sim, node: n, start: n.starts}
	module, err := n.program.instantiate(context.Background(), n)
	if err != nil {
		return nil, err
	}
	p.module, p.mem = module, module.Memory()
	p.fds = []*descriptor{{kind: kindStdin}, {kind: kindStdout}, {kind: kindStderr}, {kind: kindDir, path: "/"}}
	p.wake = clock.NewEvent(p.resume)
	p.poll.timer = clock.NewEvent(p.resume)
	p.out.emit, p.err.emit = p.stdoutLine, p.stderrLine
	p.next, p.stop = iter.Pull(func(yield func(struct{}) bool) {
		p.yield = yield
		p.run()
	})
	return p, nil
}

// run executes the guest on its coroutine.
func (p *process) run() {
	_, err := p.module.ExportedFunction("_start").Call(p)
	if errors.Is(err, ErrSpin) && p.sim.failure == p.fault {
		p.sim.failure = fmt.Errorf("%w%s", p.fault, p.spinStacks(err))
	}
	if p.reason != Alive {
		return
	}
	var exit *sys.ExitError
	switch {
	case err == nil:
		p.reason = Exited
	case errors.As(err, &exit):
		p.reason, p.code = Exited, exit.ExitCode()
	default:
		p.reason, p.fault = Faulted, err
	}
}

// resume lets the guest run until it parks or ends.
func (p *process) resume() {
	sim := p.sim
	if until := p.node.pausedUntil; until > sim.queue.Now() {
		sim.queue.Cancel(p.poll.timer)
		sim.queue.Arm(p.wake, until)
		return
	}
	sim.queue.Cancel(p.wake)
	sim.queue.Cancel(p.poll.timer)
	p.sleeps, p.poll.waits = false, false
	p.began = sim.queue.Now()
	sim.running = p
	_, parked := p.next()
	sim.running = nil
	switch {
	case !parked:
		p.node.reap()
	case p.reason != Alive:
		p.stop()
		p.node.reap()
	}
}

// park gives control back to the simulation until something resumes the guest.
func (p *process) park() {
	if !p.yield(struct{}{}) {
		panic(errEnded)
	}
}

// wakeAt resumes a parked guest at time t, unless it is due to resume earlier.
func (p *process) wakeAt(t clock.Time) {
	if !p.wake.Armed() || p.wake.At() > t {
		p.sim.queue.Arm(p.wake, t)
	}
}

// sleep parks the guest for d, like a blocking system call.
func (p *process) sleep(d time.Duration) {
	p.sim.queue.Arm(p.wake, p.sim.queue.Now().Add(d))
	p.sleeps = true
	p.park()
}

// spend lets d of virtual time pass for the guest. If d exceeds Config.BlockAfter, the guest is
// parked and others can run. Otherwise the clock simply advances.
func (p *process) spend(d time.Duration) {
	if d > p.sim.config.BlockAfter {
		p.sleep(d)
		return
	}
	p.sim.queue.Spend(d)
}

// end unwinds the guest from within one of its host calls.
func (p *process) end(reason Reason, err error) {
	p.reason, p.fault = reason, err
	panic(errEnded)
}

// checkLimits ends the guest if it has run for too long, or has been killed in the meantime.
func (p *process) checkLimits() {
	if second := p.sim.queue.Now() / clock.Time(time.Second); second != p.second {
		p.second, p.calls = second, 0
	}
	switch {
	case p.reason != Alive:
		panic(errEnded)
	case p.sim.hung.Load():
		err := fmt.Errorf("%w: %s ran for %v without waiting for anything", ErrHang, p.node.name, p.sim.config.HangLimit)
		p.sim.fail(err)
		p.end(Faulted, err)
	case p.sim.queue.Now().Sub(p.began) > p.sim.config.SpinLimit:
		p.endSpinning(fmt.Errorf("%w: %s used %v without waiting for anything", ErrSpin, p.node.name, p.sim.config.SpinLimit))
	case p.calls > p.sim.config.CallLimit:
		p.endSpinning(fmt.Errorf("%w: %s made more than %d calls in a second", ErrSpin, p.node.name, p.sim.config.CallLimit))
	}
}

// endSpinning fails the run and unwinds the guest. Unlike end, it makes wazero build a stack trace.
func (p *process) endSpinning(err error) {
	p.sim.fail(err)
	p.reason, p.fault = Faulted, err
	p.params = slices.Clone(p.params) // they are on the engine's stack, which the panic unwinds
	panic(err)
}

func (p *process) exit() Exit {
	p.out.flush()
	p.err.flush()
	return Exit{Start: p.start, Reason: p.reason, Code: p.code, Err: p.fault, Stderr: p.tail}
}

// free releases the guest's memory, and cancels its events.
func (p *process) free() {
	q := &p.sim.queue
	q.Cancel(p.wake)
	q.Cancel(p.poll.timer)
	for _, d := range p.fds {
		if d != nil && d.done != nil {
			q.Cancel(d.done)
		}
	}
	if p.sim.config.OnFree != nil {
		p.sim.config.OnFree(p.node, p.memory())
	}
	_ = p.module.Close(p) // could only fail for a file system, and wazero has none
}

// memory returns all of the guest's memory, without copying it.
func (p *process) memory() []byte {
	all, _ := p.mem.Read(0, p.mem.Size())
	return all
}

func (p *process) stdoutLine(line []byte) {
	if p.sim.config.OnStdout != nil {
		p.sim.config.OnStdout(p.node, p.sim.queue.Now(), line)
	}
}

func (p *process) stderrLine(line []byte) {
	if len(p.tail) == stderrTail {
		p.tail = append(p.tail[:0:0], p.tail[1:]...)
	}
	p.tail = append(p.tail, string(line))
	if p.sim.config.OnStderr != nil {
		p.sim.config.OnStderr(p.node, p.sim.queue.Now(), line)
	}
}
