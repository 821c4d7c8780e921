package proc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"odradek/chaos"
	"odradek/chaos/driver"
)

const (
	// drivenPollEvery is the interval at which the start and the exit of a process are polled.
	drivenPollEvery = 50 * time.Millisecond
	// drivenStartMax limits a driver's start command.
	drivenStartMax = 3 * time.Minute
)

// A drivenNode starts the processes of one node through a driver. They are not children of this
// process.
type drivenNode struct {
	driver   driver.Driver
	number   int
	dir      string
	volume   string                   // the mount point of its own file system, if it has one
	settings func() map[string]string // for a start at this time
	serving  chan error               // receives the result of the latest start command
}

// useDriver makes the options' driver start the nodes.
func (c *cluster) useDriver(o *Options) (err error) {
	if !canIdentifyOwners || o.Hosts {
		return errors.New("a driver requires Linux, and cannot be combined with network namespaces")
	}
	if err := CheckForDriver(o.Plan, o.Driver); err != nil {
		return err
	}
	d := *o.Driver
	if d.Dir, err = filepath.Abs(o.Dir); err != nil {
		return err
	}
	if c.drivenGuard, err = startWatchdog(); err != nil {
		return err
	}
	// Kafka's controlled shutdown waits for a controller, so a slow one is no violation.
	c.children.onHang = func(string) {}
	for _, n := range c.children.all {
		dir := filepath.Join(d.Dir, strconv.Itoa(n.number))
		if err := os.Mkdir(dir, 0o755); err != nil {
			return fmt.Errorf("each run needs a new directory: %w", err)
		}
		n.watchdog, n.logName = c.drivenGuard, filepath.Join(dir, "server.log")
		var volume string
		if slices.ContainsFunc(o.Plan.Schedule, func(f chaos.Fault) bool { return freezes(f.Kind, &d) }) {
			volume = filepath.Join(dir, "volume")
		}
		if err := c.mount(n, d.Dir, volume); err != nil {
			return err
		}
		if n.mounts != nil {
			d.Launcher = n.mounts.launcher
		}
		n.driven = &drivenNode{driver: d, number: n.number, dir: dir, volume: volume, settings: func() map[string]string {
			settings := c.settings(&o.Plan, n)
			settings["node.id"] = strconv.Itoa(n.number)
			settings["log.dirs"] = strings.Join(o.Plan.Cluster.LogDirs(filepath.Join(cmp.Or(volume, dir), "data")), ",")
			if n.number <= votersMax { // Kafka's voters would otherwise bypass the relays
				settings["advertised.listeners"] += ",CONTROLLER://" + n.listeners[forControllers].advertised
			} else {
				settings["listeners"] = "PLAINTEXT://" + n.listeners[forClients].bound
			}
			return settings
		}}
	}
	return nil
}

// awaitDriven waits until the nodes serve for the first time, and adapts the run's time limits to
// how long that took.
func (r *run) awaitDriven(ctx context.Context) error {
	for _, n := range r.cluster.children.all {
		select {
		case err := <-n.driven.serving:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := r.cluster.checkDriven(ctx); err != nil {
		return err
	}
	// Unlike the first start, a restart recovers logs under load, and waits for its old session to expire.
	allowForRestarts(&r.plan, 2*time.Since(r.started).Round(time.Second)+r.plan.Cluster.SessionTimeout())
	r.limit = time.Now().Add(r.plan.Phases.End().D() + Patience)
	return nil
}

// launch returns as soon as the node has a process, because it may need other nodes before it can
// serve. wait blocks until that process has exited.
func (d *drivenNode) launch() (process *os.Process, wait func() error, err error) {
	if err := os.WriteFile(filepath.Join(d.dir, "node.properties"), encodeProperties(d.settings()), 0o644); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), drivenStartMax)
	// This also detects a broken status command before there is a process that only it could name.
	if pids, err := d.driver.PIDs(ctx); err != nil || pids[d.number] != 0 {
		cancel()
		return nil, nil, errors.Join(fmt.Errorf("the driver does not report node %d as down before its start", d.number), err)
	}
	serving := make(chan error, 1)
	d.serving = serving
	go func() {
		defer cancel()
		serving <- d.driver.Start(ctx, d.number)
	}()
	if process, err = d.awaitProcess(); err != nil {
		cancel()
		return nil, nil, err
	}
	return process, func() error {
		for isRunning(process.Pid) {
			time.Sleep(drivenPollEvery)
		}
		time.AfterFunc(stopMax, cancel) // the start command may first report why the node failed
		return errors.New("exit status unknown")
	}, nil
}

// awaitProcess polls the status until it has the node's process, or the start command has finished.
func (d *drivenNode) awaitProcess() (*os.Process, error) {
	ctx, cancel := context.WithTimeout(context.Background(), drivenStartMax)
	defer cancel()
	for backoff := drivenPollEvery; ; backoff += drivenPollEvery {
		time.Sleep(backoff)
		finished := len(d.serving) > 0
		switch pids, err := d.driver.PIDs(ctx); {
		case err != nil:
			return nil, err
		case pids[d.number] != 0:
			return os.FindProcess(pids[d.number])
		case finished:
			return nil, errors.Join(fmt.Errorf("node %d is not running after the driver's start command", d.number), <-d.serving)
		}
	}
}

func (d *drivenNode) setDisk(state Disk) error {
	if !d.driver.Has(driver.Disk) {
		return nil // the plan has no disk faults, so the state is the normal one
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	return d.driver.SetDisk(ctx, d.number, state)
}

// isRunning reports whether a process may still hold files and ports. A zombie does until its other
// threads have exited.
func isRunning(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err == nil && !(bytes.Contains(status, []byte("\nState:\tZ")) && bytes.Contains(status, []byte("\nThreads:\t1\n")))
}

// encodeProperties returns a Java properties file in ASCII.
func encodeProperties(settings map[string]string) (text []byte) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		for _, unit := range utf16.Encode([]rune(key + "=" + settings[key])) {
			if unit < ' ' || unit > '~' || unit == '\\' {
				text = fmt.Appendf(text, `\u%04x`, unit)
			} else {
				text = append(text, byte(unit))
			}
		}
		text = append(text, '\n')
	}
	return text
}
