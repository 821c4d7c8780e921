//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// cpu returns the CPU time that all running nodes have used. It reads each process's CPU clock,
// because the 10 ms resolution of /proc/PID/stat is too coarse for a few hundred requests.
func (r *run) cpu() (total time.Duration) {
	for id, pid := range r.pids {
		var t unix.Timespec
		clock := int32(^pid<<3 | 2) // as computed by clock_getcpuclockid(3)
		if err := unix.ClockGettime(clock, &t); err != nil {
			r.must(fmt.Errorf("node %d has exited: read its CPU time: %w", id, err))
		}
		total += time.Duration(t.Nano())
		if r.isKafka() {
			// The JIT compiler stays busy for minutes after a start, longer than any warm-up here,
			// but costs a long-running broker almost nothing.
			total -= r.compilers.Read(pid).CPU
		}
	}
	return total
}

// busyPercent returns how much of all cores is in use, over half a second. Unlike the load average,
// it does not reflect a benchmark that has just finished.
func busyPercent() float64 {
	ticks := func() (busy, idle float64) {
		var user, nice, system, iowait float64
		stat, _ := os.ReadFile("/proc/stat")
		_, _ = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f", &user, &nice, &system, &idle, &iowait)
		return user + nice + system, idle + iowait
	}
	busyBefore, idleBefore := ticks()
	time.Sleep(500 * time.Millisecond)
	busy, idle := ticks()
	return 100 * (busy - busyBefore) / (busy - busyBefore + idle - idleBefore)
}

// memoryMiB returns the largest value of any node for a field of /proc/PID/status: VmRSS for
// resident memory, or VmHWM for its peak.
func (r *run) memoryMiB(field string) (largest float64) {
	for _, pid := range r.pids {
		kib, err := procField(fmt.Sprintf("/proc/%d/status", pid), field)
		r.must(err)
		largest = max(largest, kib/1024)
	}
	return largest
}

// procField returns the number after "field:" in a file of /proc.
func procField(file, field string) (value float64, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), field+":")
	if _, err := fmt.Sscan(rest, &value); err != nil {
		return 0, fmt.Errorf("read %s from %s: %w", field, file, err)
	}
	return value, nil
}

// descriptors returns the largest number of open file descriptors of any node.
func (r *run) descriptors() (largest float64) {
	for _, pid := range r.pids {
		entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
		r.must(err)
		largest = max(largest, float64(len(entries)))
	}
	return largest
}

// partitionFiles returns the number and total size of the files with a suffix in partition 0 of a
// topic on node 1.
func (r *run) partitionFiles(topic, suffix string) (count int, mib float64) {
	entries, err := os.ReadDir(filepath.Join(r.dataDir(1), topic+"-0"))
	r.must(err)
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), suffix) {
			continue
		}
		if info, err := entry.Info(); err == nil { // The broker may just have deleted it.
			count++
			mib += float64(info.Size()) / (1 << 20)
		}
	}
	return count, mib
}
