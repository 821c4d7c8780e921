//go:build linux

package main

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"odradek/bench/capacity"
	"odradek/bench/internal/jit"
	"odradek/bench/internal/pagecache"
	"odradek/bench/internal/results"
)

const mib, gib = 1 << 20, 1 << 30

// usage is the CPU time that a cluster has used until some moment, in seconds.
type usage struct {
	at                          time.Time
	cpu, compiler, compilerWait float64
}

func (u usage) since(before usage, work float64) capacity.Window {
	return capacity.Window{
		Seconds: u.at.Sub(before.at).Seconds(), Work: work,
		CPU: u.cpu - before.cpu, Compiler: u.compiler - before.compiler, CompilerWait: u.compilerWait - before.compilerWait,
	}
}

func (c *cluster) knowsCPU() bool { return c.side.bootstrap == nil || c.side.metrics != nil }

func (c *cluster) processes() []int { return slices.Sorted(maps.Values(c.pids)) }

func (r *run) usage() usage {
	u := r.usageOf(r.compilers, r.processes()...)
	for _, url := range r.cluster.side.metrics {
		u.cpu += r.scrape(url, "process_cpu_seconds_total")
	}
	return u
}

func (r *run) ownUsage() usage { return r.usageOf(jit.Compilers{}, os.Getpid()) }

// usageOf reads each process's CPU clock, because the 10 ms resolution of /proc/PID/stat is too
// coarse for a few hundred requests.
func (r *run) usageOf(compilers jit.Compilers, pids ...int) usage {
	u := usage{at: time.Now()}
	for _, pid := range pids {
		var t unix.Timespec
		clock := int32(^pid<<3 | 2) // as computed by clock_getcpuclockid(3)
		if err := unix.ClockGettime(clock, &t); err != nil || hasExited(pid) {
			r.failf("process %d has exited", pid)
		}
		times := compilers.Read(pid)
		u.cpu += time.Duration(t.Nano()).Seconds()
		u.compiler += times.CPU.Seconds()
		u.compilerWait += times.Waiting.Seconds() / float64(len(pids))
	}
	return u
}

// scrape returns the value of a metric without labels.
func (r *run) scrape(url, metric string) float64 {
	response, err := (&http.Client{Timeout: 30 * time.Second}).Get(url)
	r.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	r.must(err)
	value, err := strconv.ParseFloat(submatch(`(?m)^`+metric+` (\S+)`, string(body)), 64)
	if err != nil {
		r.failf("%s has no metric %s", url, metric)
	}
	return value
}

func procFile(pid int, name string) string { return fmt.Sprint("/proc/", pid, "/", name) }

// fileNumber returns the number after the first occurrence of a label in a file, or 0.
func fileNumber(file, label string) (value float64) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), label)
	_, _ = fmt.Sscan(rest, &value)
	return value
}

// memoryMiB returns the largest value of any node for a field of /proc/PID/status: VmRSS for
// resident memory, or VmHWM for its peak.
func (r *run) memoryMiB(field string) (largest float64) {
	r.requireNodes()
	for _, pid := range r.pids {
		largest = max(largest, fileNumber(procFile(pid, "status"), field+":")/1024)
	}
	return largest
}

func describeMachine() string {
	cpus, _ := os.ReadFile("/proc/cpuinfo")
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	return fmt.Sprintf("%d cores (%s), %.0f GiB of memory, Linux %s, %d descriptors per process", runtime.NumCPU(),
		submatch(`model name\s*: (.*)`, string(cpus)), fileNumber("/proc/meminfo", "MemTotal:")/mib, submatch(`([0-9.]+)`, string(kernel)), files.Max)
}

// machineSeconds returns the time that all cores have spent in programs, or were stolen from this
// machine. It omits the kernel's time, because the brokers cause work in its threads.
func machineSeconds() float64 {
	var user, nice, skipped, stolen float64
	stat, _ := os.ReadFile("/proc/stat")
	_, _ = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f %f", &user, &nice, &skipped, &skipped, &skipped, &skipped, &skipped, &stolen)
	return (user + nice + stolen) / 100
}

// filesBelow returns the regular files in a directory tree, in lexical order.
func filesBelow(dir string) (names []string, infos []fs.FileInfo) {
	_ = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil { // A broker may just have deleted it.
				names, infos = append(names, name), append(infos, info)
			}
		}
		return nil
	})
	return names, infos
}

// logFiles returns the number and the size in MiB of a topic's files with a suffix on one node.
func (c *cluster) logFiles(id int, topic, suffix string) (count int, size float64) {
	names, infos := filesBelow(c.file(id, "data"))
	for i, name := range names {
		if strings.HasPrefix(filepath.Base(filepath.Dir(name)), topic+"-") && strings.HasSuffix(name, suffix) {
			count, size = count+1, size+float64(infos[i].Size())/mib
		}
	}
	return count, size
}

// evict writes the files of a directory tree that exceed a size to disk, and removes them from the
// page cache.
func (r *run) evict(dir string, bytes int64) {
	names, infos := filesBelow(dir)
	for i, name := range names {
		if infos[i].Size() > bytes {
			if err := pagecache.Evict(name); !os.IsNotExist(err) {
				r.must(err)
			}
		}
	}
}

// quiesce keeps a measurement from paying for earlier work. It evicts the data of all sides, and
// waits briefly for nodes that are still deleting topics or compiling.
func (r *run) quiesce() {
	r.evict(r.workDir, 64<<10)
	const interval = 250 * time.Millisecond
	for range r.scaled(20) {
		before := machineSeconds()
		if r.sleep(interval); machineSeconds()-before < 0.1*interval.Seconds()*float64(runtime.NumCPU()) {
			return
		}
	}
}

// A watch looks for disturbances of a round. It samples the runner and the nodes of all sides,
// because the counters of a process vanish with it.
type watch struct {
	workDir        string
	started        time.Time
	machine        float64
	mu             sync.Mutex
	first, current map[int][2]float64 // by process: seconds outside the kernel, and bytes read from disk
}

// startWatch watches the rest of the turn.
func (r *run) startWatch() {
	if r.watch == nil {
		r.watch = &watch{workDir: r.workDir, current: map[int][2]float64{}}
		r.watch.restart()
		r.every(250*time.Millisecond, func(int32) { r.watch.sample() })
	}
}

// restart forgets what has happened so far.
func (w *watch) restart() {
	w.sample()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.started, w.machine, w.first = time.Now(), machineSeconds(), maps.Clone(w.current)
}

func (w *watch) sample() {
	w.mu.Lock()
	defer w.mu.Unlock()
	pids := []int{os.Getpid()}
	files, _ := filepath.Glob(filepath.Join(w.workDir, "*", "*", "pid"))
	for _, file := range files {
		pids = append(pids, int(fileNumber(file, "")))
	}
	for _, pid := range pids {
		stat, _ := os.ReadFile(procFile(pid, "stat"))
		var own, skipped, children float64 // utime and cutime in proc_pid_stat(5)
		if n, _ := fmt.Sscan(submatch(`.*\)(?: \S+){11} (.*)`, string(stat)), &own, &skipped, &children); n == 3 {
			w.current[pid] = [2]float64{(own + children) / 100, max(w.current[pid][1], fileNumber(procFile(pid, "io"), "read_bytes:"))}
		}
	}
}

func (w *watch) disturbance(fromDisk bool) string {
	w.sample()
	w.mu.Lock()
	defer w.mu.Unlock()
	others, reread := machineSeconds()-w.machine, 0.0
	for pid, now := range w.current {
		others -= now[0] - w.first[pid][0]
		if !fromDisk {
			reread += now[1] - w.first[pid][1]
		}
	}
	// The counters are too coarse for less than a second.
	return results.Disturbance(others/max(time.Since(w.started).Seconds(), 1)/float64(runtime.NumCPU()), reread)
}
