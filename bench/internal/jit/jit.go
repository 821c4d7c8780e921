// Package jit measures the CPU time of a JVM's just-in-time compiler on Linux.
package jit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Compilers holds the CPU time of compiler threads, by PID and thread. A thread that has exited
// keeps its last reading.
type Compilers map[int]map[string]time.Duration

// CPU returns the CPU time of a process's compiler threads, which is 0 unless it is a JVM.
func (c Compilers) CPU(pid int) (total time.Duration) {
	if c[pid] == nil {
		c[pid] = map[string]time.Duration{}
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // The pattern is valid.
	for _, thread := range threads {
		if name, _ := os.ReadFile(thread + "/comm"); strings.Contains(string(name), "CompilerThre") {
			var used time.Duration
			stat, _ := os.ReadFile(thread + "/schedstat")
			if _, err := fmt.Sscan(string(stat), &used); err == nil {
				c[pid][thread] = used
			}
		}
	}
	for _, used := range c[pid] {
		total += used
	}
	return total
}
