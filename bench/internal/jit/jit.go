// Package jit measures the CPU time of a JVM's just-in-time compiler on Linux.
package jit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Times are how long threads have run, and how long they have waited for a core.
type Times struct{ CPU, Waiting time.Duration }

// Compilers holds the times of compiler threads, by PID and thread. A thread that has exited
// keeps its last reading.
type Compilers map[int]map[string]Times

// Read returns the times of a process's compiler threads, which are 0 unless it is a JVM.
func (c Compilers) Read(pid int) (total Times) {
	if c[pid] == nil {
		c[pid] = map[string]Times{}
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // The pattern is valid.
	for _, thread := range threads {
		if name, _ := os.ReadFile(thread + "/comm"); strings.Contains(string(name), "CompilerThre") {
			var used Times
			stat, _ := os.ReadFile(thread + "/schedstat")
			if _, err := fmt.Sscan(string(stat), &used.CPU, &used.Waiting); err == nil {
				c[pid][thread] = used
			}
		}
	}
	for _, used := range c[pid] {
		total.CPU += used.CPU
		total.Waiting += used.Waiting
	}
	return total
}
