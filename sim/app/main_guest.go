//go:build wasip1

package app

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"odradek/broker/env/guestenv"
)

// hostSignals opens a descriptor that becomes readable when the simulation sends SIGTERM. Package
// os/signal would only work in programs that `odradek sim` has built.
//
//go:wasmimport odradek signals
//go:noescape
func hostSignals(fd *int32) syscall.Errno

// newInstance configures the app from the task that the simulation passes to it. stop is called at
// the end of the run.
//
// appbuild.ExpectsTask recognizes a program by this function's name.
func newInstance(stop func()) (*App, error) {
	if len(os.Args) != 2 {
		return nil, fmt.Errorf("expected one argument, the task as JSON, got %d", len(os.Args)-1)
	}
	var task Task
	if err := json.Unmarshal([]byte(os.Args[1]), &task); err != nil {
		return nil, fmt.Errorf("task: %w", err)
	}
	var fd int32
	if errno := hostSignals(&fd); errno != 0 {
		return nil, os.NewSyscallError("signals", errno)
	}
	go func() {
		defer stop()
		os.NewFile(uintptr(fd), "signals").Read(make([]byte, 1))
	}()
	world := guestenv.New()
	start := time.Unix(0, task.StartNs)
	return &App{
		Instance: task.Number, Instances: task.Instances, Args: task.Args, Seeds: task.Seeds, healed: start.Add(time.Duration(task.HealedNs)),
		dial:   func(ctx context.Context, _, address string) (net.Conn, error) { return world.Net.Dial(ctx, address) },
		report: func(line Line) { os.Stdout.Write(append(AppendLine(nil, line), '\n')) },
	}, nil
}
