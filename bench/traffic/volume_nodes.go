package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"odradek/bench/internal/pagecache"
)

const slowVolumeScript = "bench/traffic/slow-volume"

func (v *volume) slowVolume(node int, arguments ...string) error {
	out, err := exec.Command(slowVolumeScript, append([]string{v.dir, strconv.Itoa(node)}, arguments...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", slowVolumeScript, arguments[0], err, out)
	}
	return nil
}

// makeCold evicts the large topic from the page cache, and limits the reads of the running nodes.
func (v *volume) makeCold(ctx context.Context) error {
	names, _ := filepath.Glob(filepath.Join(v.dir, "*", "data", largeTopic+"-*", "*"))
	for _, name := range names {
		if err := pagecache.Evict(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	pids, err := v.control().PIDs(ctx)
	for node, pid := range pids {
		err = errors.Join(err, v.slowVolume(node, "limit", strconv.Itoa(pid)))
	}
	return err
}

func (v *volume) removeLimits() error {
	return errors.Join(v.slowVolume(1, "remove"), v.slowVolume(2, "remove"), v.slowVolume(3, "remove"))
}

func (v *volume) pid(ctx context.Context, node int) (int, error) {
	pids, err := v.control().PIDs(ctx)
	if err == nil && pids[node] == 0 {
		err = fmt.Errorf("node %d is not running", node)
	}
	return pids[node], err
}

// stop signals a node, and waits until it has exited and the cluster has noticed.
func (v *volume) stop(ctx context.Context, node int, signal syscall.Signal) error {
	pid, err := v.pid(ctx, node)
	if err != nil {
		return err
	}
	process, _ := os.FindProcess(pid) // it always succeeds on Unix
	if err := process.Signal(signal); err != nil {
		return err
	}
	return poll(ctx, "the node to stop", func() bool {
		_, err := statusField(pid, "RssAnon") // a zombie has none
		return err != nil && v.allPartitions(ctx, func(p partitionState) bool { return !slices.Contains(p.ISR, int32(node)) }, otherTopic)
	})
}

// anonymousMemory returns the bytes of a node's resident memory that no file backs.
func (v *volume) anonymousMemory(ctx context.Context, node int) (float64, error) {
	pid, err := v.pid(ctx, node)
	if err != nil {
		return 0, err
	}
	kibibytes, err := statusField(pid, "RssAnon")
	return 1024 * kibibytes, err
}

func statusField(pid int, name string) (value float64, err error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err == nil {
		_, rest, _ := strings.Cut(string(status), name+":")
		_, err = fmt.Sscan(rest, &value)
	}
	return value, err
}

// compactedEntry matches a partition of the large topic in the cleaner's checkpoint of either broker.
var compactedEntry = regexp.MustCompile(`(?m)^` + largeTopic + ` \d+ [1-9]`)

// compactedPartitions returns how many partitions of the large topic node 1 has compacted.
func (v *volume) compactedPartitions() int {
	content, _ := os.ReadFile(filepath.Join(v.dir, "1", "data", "cleaner-offset-checkpoint"))
	return len(compactedEntry.FindAll(content, -1))
}
