package proc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// listener holds the address that a node binds, and the address at which others reach it.
type listener struct{ bound, advertised string }

// Indexes into node.listeners.
const (
	forClients     = 0 // also for other brokers
	forControllers = 1
)

// node is one broker: its process, if it is running, and the relays in front of its listeners.
type node struct {
	number    int
	program   string
	driven    *drivenNode // replaces program and arguments, if not nil
	hosts     *hosts      // nil without network namespaces
	watchdog  *watchdog
	listeners [2]listener
	registry  string          // where its schema registry listens; empty without one
	arguments func() []string // returns the arguments for a start at this time
	logName   string
	relays    []*relay
	onExit    func(n *node, description string) // called on an unexpected exit

	// These are nil unless a fault of the plan needs them.
	mounts     *mounts
	nameServer *nameServer

	mu       sync.Mutex
	process  *os.Process
	control  io.WriteCloser // the process's standard input
	exited   chan struct{}  // closed when the process has exited
	expected bool           // the process was told to exit
	disk     Disk           // the state sent to its env layer (broker/env/slowenv)
}

// start starts the process, unless it is running.
func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		return nil
	}
	launch := n.launchChild
	if n.driven != nil {
		launch = n.driven.launch
	}
	process, wait, err := launch()
	if err != nil {
		return err
	}
	n.process, n.expected, n.exited = process, false, make(chan struct{})
	n.watchdog.set(process.Pid, process.Pid)
	go n.await(process, wait, n.exited)
	for _, r := range n.relays {
		if err := r.listen(); err != nil {
			return err
		}
	}
	return n.sendDiskState()
}

// launchChild starts the program. wait blocks until it has exited. n.mu must be held.
func (n *node) launchChild() (_ *os.Process, wait func() error, _ error) {
	log, err := os.OpenFile(n.logName, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, nil, err
	}
	defer log.Close()
	arguments := n.arguments()
	process := exec.Command(n.program, arguments...)
	if n.hosts != nil {
		process = n.hosts.command(n.number, n.program, arguments...)
	} else if n.mounts != nil {
		process = n.mounts.command(process.Args...)
	}
	process.Stdout, process.Stderr = log, log
	if n.watchdog != nil { // the kernel sends SIGHUP to an orphaned process group that has a paused member
		process.SysProcAttr = ownGroup()
	}
	if n.control, err = process.StdinPipe(); err != nil {
		return nil, nil, err
	}
	if err := process.Start(); err != nil {
		return nil, nil, err
	}
	return process.Process, process.Wait, nil
}

// await waits for the process to exit, closes its relays, and reports an unexpected exit.
func (n *node) await(process *os.Process, wait func() error, ended chan struct{}) {
	err := wait()
	n.watchdog.set(process.Pid)
	n.mu.Lock()
	n.process = nil
	requested := n.expected
	for _, r := range n.relays {
		r.refuse()
	}
	n.mu.Unlock()
	close(ended)
	if !requested {
		n.onExit(n, fmt.Sprintf("node %d exited unexpectedly (%v); last log line: %s", n.number, err, lastLine(n.logName)))
	}
}

// pid returns the process ID, or 0 if the node is down.
func (n *node) pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return 0
	}
	return n.process.Pid
}

// signal sends a signal to the process, if it is running. After SIGKILL or SIGTERM, its exit is
// expected.
func (n *node) signal(s syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return nil
	}
	if s == syscall.SIGKILL || s == syscall.SIGTERM {
		n.expected = true
	}
	if err := n.process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("node %d: %w", n.number, err)
	}
	return nil
}

// stopWithin requests a clean shutdown, and kills the process after limit. It reports whether the
// process stopped in time.
func (n *node) stopWithin(limit time.Duration) (bool, error) {
	if err := n.signal(syscall.SIGTERM); err != nil {
		return false, err
	}
	if n.waitForExit(limit) {
		return true, nil
	}
	if err := n.signal(syscall.SIGKILL); err != nil {
		return false, err
	}
	n.waitForExit(limit)
	return false, nil
}

// waitForExit waits up to limit for the process to exit, and reports whether it did.
func (n *node) waitForExit(limit time.Duration) bool {
	n.mu.Lock()
	running, ended := n.process != nil, n.exited
	n.mu.Unlock()
	if !running {
		return true
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-ended:
		return true
	case <-timer.C:
		return false
	}
}

// setDisk sets the disk speed for the current process and its successors.
func (n *node) setDisk(state Disk) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.disk == state {
		return nil
	}
	n.disk = state
	if n.process == nil {
		return nil
	}
	return n.sendDiskState()
}

// sendDiskState sends the disk speed to the process. n.mu must be held.
func (n *node) sendDiskState() error {
	if n.driven != nil && n.driven.volume != "" {
		return n.mounts.setFrozen(n.disk.Stall)
	}
	if n.driven != nil {
		return n.driven.setDisk(n.disk)
	}
	line, err := json.Marshal(n.disk)
	if err != nil {
		return err
	}
	if _, err := n.control.Write(append(line, '\n')); err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, os.ErrClosed) {
		return fmt.Errorf("node %d: %w", n.number, err)
	}
	return nil
}

// lastLine returns the last line of a log file, which usually explains why a node exited.
func lastLine(name string) string {
	content, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	content = bytes.TrimSpace(content)
	return string(content[bytes.LastIndexByte(content, '\n')+1:])
}

// exiting reports whether the process was told to exit and is still running.
func (n *node) exiting() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil && n.expected
}
