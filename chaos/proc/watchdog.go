package proc

import (
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// watchdogScript remembers the last line of its input, and kills the processes that it lists when
// the input ends.
const watchdogScript = `while read -r line; do targets=$line; done; [ -z "$targets" ] || kill -s KILL -- $targets`

// A watchdog kills the processes of a run if this process dies before it has stopped them, for
// example after SIGKILL, a second Ctrl-C, or when its terminal is closed. It is a shell that reads
// from a pipe, which the kernel closes in all these cases. A parent-death signal would not do,
// because it reaches only direct children.
//
// A nil watchdog does nothing.
type watchdog struct {
	shell *exec.Cmd

	mu      sync.Mutex
	input   io.WriteCloser
	targets map[int][]int // by the ID of a child process
}

func startWatchdog() (*watchdog, error) {
	w := &watchdog{shell: exec.Command("/bin/sh", "-c", watchdogScript), targets: map[int][]int{}}
	w.shell.SysProcAttr = ownGroup() // out of reach of the terminal's signals
	var err error
	if w.input, err = w.shell.StdinPipe(); err == nil {
		err = w.shell.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}
	return w, nil
}

// set replaces what is killed on behalf of a child process. As in kill(2), a negative target is a
// process group.
func (w *watchdog) set(child int, targets ...int) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Equal(w.targets[child], targets) {
		return
	}
	if w.targets[child] = targets; len(targets) == 0 {
		delete(w.targets, child)
	}
	var words []string
	for _, target := range slices.Concat(slices.Collect(maps.Values(w.targets))...) {
		words = append(words, strconv.Itoa(target))
	}
	_, _ = fmt.Fprintln(w.input, strings.Join(words, " ")) // the run does not depend on the watchdog
}

// close kills the remaining targets, and waits for the shell to exit.
func (w *watchdog) close() {
	if w == nil {
		return
	}
	_ = w.input.Close()
	_ = w.shell.Wait() // fails if a target has already exited
}
