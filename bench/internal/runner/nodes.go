//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"odradek/bench"
	"odradek/broker/base/pause"
)

// nodes controls the processes of a local cluster. Their state is in DIR/ID/, in the layout of the
// kafka-cluster script, so that a later process can control them too. IDs start at 1.
type nodes struct{ program, dir string }

func (n nodes) hasScript() bool { return strings.HasSuffix(n.program, "-cluster") }

func (n nodes) file(id int, name string) string { return filepath.Join(n.dir, strconv.Itoa(id), name) }

// recorded returns the latest process ID of each node, even if that process has exited.
func (n nodes) recorded() map[int]int {
	pids := map[int]int{}
	entries, _ := os.ReadDir(n.dir)
	for _, entry := range entries {
		id, _ := strconv.Atoi(entry.Name())
		if pid := int(fileNumber(n.file(id, "pid"), "")); pid > 0 {
			pids[id] = pid
		}
	}
	return pids
}

// running returns the process IDs of the running nodes.
func (n nodes) running() map[int]int {
	pids := n.recorded()
	maps.DeleteFunc(pids, func(id, pid int) bool {
		cmdline, _ := os.ReadFile(procFile(pid, "cmdline"))
		return !strings.Contains(string(cmdline), filepath.Join(filepath.Base(n.dir), strconv.Itoa(id), "server.properties"))
	})
	return pids
}

// script runs a command of Kafka's script.
func (n nodes) script(ctx context.Context, env []string, args ...string) error {
	cmd := exec.CommandContext(ctx, n.program, args...)
	cmd.Env = slices.Concat([]string{"PEER_READY_S=600"}, os.Environ(), env) // A JVM starts slowly on a busy machine.
	_, err := output(cmd)
	return err
}

// start starts a configured node, and waits until it serves. env is for Kafka's script.
func (n nodes) start(ctx context.Context, id int, env ...string) error {
	if n.hasScript() {
		return n.script(ctx, env, "revive", n.dir, strconv.Itoa(id))
	}
	log, err := os.Create(n.file(id, "server.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(n.program, "serve", "--node-id", strconv.Itoa(id), "--data", n.file(id, "data"), "--config", n.file(id, "server.properties"))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true}
	// The process is never waited for, because that would add its CPU time to the runner's.
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := os.WriteFile(n.file(id, "pid"), fmt.Appendln(nil, cmd.Process.Pid), 0o644); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	for pause.For(ctx, 20*time.Millisecond) {
		exited := hasExited(cmd.Process.Pid)
		text, err := os.ReadFile(log.Name())
		if exited {
			return fmt.Errorf("node %d exited: %s", id, lastLine(string(text)))
		}
		if err != nil || strings.Contains(string(text), "msg=serving") {
			return err
		}
	}
	return context.Cause(ctx)
}

// hasExited reports whether a process has released its ports, which is when at most the zombie of
// its main thread remains.
func hasExited(pid int) bool {
	threads, _ := os.ReadDir(procFile(pid, "task"))
	stat, err := os.ReadFile(procFile(pid, "stat"))
	return len(threads) <= 1 && (err != nil || strings.Contains(string(stat), ") Z "))
}

// remove kills all nodes and deletes their data.
func (n nodes) remove() error {
	pids := n.running()
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // It fails only if the node has already exited.
	}
	for _, pid := range pids {
		for deadline := time.Now().Add(time.Minute); !hasExited(pid) && time.Now().Before(deadline); {
			time.Sleep(20 * time.Millisecond)
		}
	}
	return os.RemoveAll(n.dir)
}

// control returns the command with which package bench reaches serveControl.
func (n nodes) control() bench.Control {
	return bench.Control(strings.Join([]string{os.Args[0], "control", n.program, n.dir}, " "))
}

// serveControl implements a command of bench.Control. On all sides, the kernel slows the disks.
func (n nodes) serveControl(ctx context.Context, args []string) (err error) {
	id, _ := strconv.Atoi(args[min(len(args)-1, 1)])
	switch {
	case args[0] == "status":
		for id, pid := range n.running() {
			fmt.Println("node", id, "pid", pid)
		}
	case args[0] == "start" && id > 0:
		err = n.start(ctx, id)
	case args[0] == "disk" && len(args) == 3:
		_, err = output(exec.CommandContext(ctx, "bench/throttle", strconv.Itoa(n.running()[id]), n.dir, args[2]))
	default:
		err = fmt.Errorf("unknown control command %q", args)
	}
	return err
}
