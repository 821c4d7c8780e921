package proc

import (
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"odradek/chaos/apps/container"
)

// A tree is a running command with all its descendants, such as a shell script and the JVM that it
// has started. The command leads a new process group. Descendants that create groups of their own
// are found through their parents, so only a daemon that detaches between two scans can escape.
type tree struct {
	command  *exec.Cmd
	watchdog *watchdog
	exited   chan struct{} // closed when the command itself has exited
	// container, if not nil, is what the command is attached to. It receives the signals.
	container *container.Container

	pids atomic.Pointer[[]int] // the members at the last scan

	mu     sync.Mutex
	groups []int // the process groups that had members at the last scan
}

// processEntry is a row of the system's process table.
type processEntry struct{ pid, parent, group int }

const (
	// treeScanInterval is how often a running command is scanned for new process groups.
	treeScanInterval = time.Second
	// treeExitPoll is how often a tree that has received a signal is scanned for survivors.
	treeExitPoll = 20 * time.Millisecond
)

func startTree(command *exec.Cmd, w *watchdog) (*tree, error) {
	command.SysProcAttr = ownGroup()
	if err := command.Start(); err != nil {
		return nil, err
	}
	pid := command.Process.Pid
	t := &tree{command: command, watchdog: w, exited: make(chan struct{}), groups: []int{pid}}
	t.pids.Store(&[]int{pid})
	w.set(pid, -pid)
	go func() {
		_ = command.Wait() // the outcome is in command.ProcessState
		close(t.exited)
	}()
	go func() {
		for {
			select {
			case <-time.After(treeScanInterval):
				t.members()
			case <-t.exited:
				return
			}
		}
	}()
	return t, nil
}

// members returns the IDs of the tree's live processes, and updates its groups.
func (t *tree) members() (pids []int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	table, err := processTable()
	if err != nil {
		return nil // the groups stay as they are, so signals still reach them
	}
	var groups, targets []int
	for found := true; found; {
		found = false
		for _, p := range table {
			if slices.Contains(pids, p.pid) || !slices.Contains(t.groups, p.group) && !slices.Contains(pids, p.parent) {
				continue
			}
			pids, found = append(pids, p.pid), true
			if !slices.Contains(groups, p.group) {
				groups, targets = append(groups, p.group), append(targets, -p.group)
			}
		}
	}
	t.groups = groups
	t.pids.Store(&pids)
	t.watchdog.set(t.command.Process.Pid, targets...)
	return pids
}

// knownMembers returns the result of the last call of members, which is much cheaper than a new one.
func (t *tree) knownMembers() []int { return *t.pids.Load() }

// signal sends a signal to every process of the tree.
func (t *tree) signal(s syscall.Signal) {
	if t.container != nil {
		if t.stopContainer(s == syscall.SIGKILL); s != syscall.SIGKILL {
			return
		}
	}
	t.members()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, group := range t.groups {
		signalGroup(group, s)
	}
}

// stopContainer repeats its request while the container is still starting.
func (t *tree) stopContainer(kill bool) {
	for limit := time.Now().Add(stopMax); t.container.Stop(kill) != nil && time.Now().Before(limit); {
		select {
		case <-t.exited:
			return
		case <-time.After(treeExitPoll):
		}
	}
}

// waitUntil waits for all processes of the tree to exit, and reports whether they did before limit
// was closed.
func (t *tree) waitUntil(limit <-chan struct{}) bool {
	select {
	case <-t.exited:
	case <-limit:
		return false
	}
	for len(t.members()) > 0 {
		select {
		case <-time.After(treeExitPoll):
		case <-limit:
			return false
		}
	}
	return true
}

// freeze suspends the command's own process group. That takes effect immediately, whereas the scan
// that a kill needs can take a second on a busy machine.
func (t *tree) freeze() {
	if t.container != nil {
		t.container.Mute()
	} else if len(t.knownMembers()) > 0 {
		signalGroup(t.command.Process.Pid, pauseSignal)
	}
}

// pause suspends the tree for some time, or until it is killed. It does not block.
func (t *tree) pause(length time.Duration, onError func(error)) {
	set := func(s syscall.Signal) {
		if t.container == nil {
			t.signal(s)
		} else if err := t.container.SetPaused(s == pauseSignal); err != nil {
			onError(err)
		}
	}
	if t.container == nil {
		t.freeze()
	}
	end := time.After(length)
	go func() {
		set(pauseSignal)
		select {
		case <-end:
			set(continueSignal)
		case <-t.exited:
		}
	}()
}

// kill kills every process of the tree, and waits for them to exit. It gives up after stopMax,
// because a process may belong to another user or be blocked in the kernel.
func (t *tree) kill() {
	for limit := time.Now().Add(stopMax); time.Now().Before(limit); time.Sleep(treeExitPoll) {
		if t.signal(syscall.SIGKILL); len(t.members()) == 0 {
			return
		}
	}
}
