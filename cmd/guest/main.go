//go:build wasip1

// Command guest is the program that runs inside simulations, compiled to WebAssembly. Each process
// is either a broker, built from the same packages as `odradek serve`, or one of the simulated
// clients. The simulator itself (the host) is not part of this program.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/guestenv"
	"odradek/chaos/clients"
	"odradek/chaos/extreme"
	"odradek/chaos/migrate"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
	"odradek/sim/guest"
)

func main() {
	task, err := guest.ParseArgs(os.Args)
	if err == nil {
		err = run(task, guestenv.New())
	}
	if err != nil {
		exit(err)
	}
}

// exit ends the process with the exit code for an error.
func exit(err error) {
	fmt.Fprintln(os.Stderr, err)
	switch {
	case errors.Is(err, clients.ErrNoProgress):
		os.Exit(guest.ExitNoProgress)
	case errors.Is(err, extreme.ErrOverBudget):
		os.Exit(guest.ExitOverBudget)
	case errors.Is(err, controller.ErrSuperseded):
		os.Exit(guest.ExitSuperseded)
	case errors.Is(err, controller.ErrReplaced):
		os.Exit(guest.ExitReplaced)
	}
	os.Exit(1)
}

func run(task guest.Task, world env.Env) error {
	switch task.Role {
	case guest.RoleBroker:
		return serve(task, world)
	case guest.RoleRecover:
		return recoverQuorum(task, world.Disk)
	case guest.RoleScripts, guest.RoleScriptsBroker:
		return runScripts(task, world)
	case guest.RoleStore:
		return serveStore(task, world)
	case guest.RoleEnvTest:
		return testEnv(world)
	}
	// The start and the deadline are in simulated time. Clock faults never affect clients.
	start := time.Unix(0, task.StartNs)
	ctx, cancel := context.WithDeadline(context.Background(), start.Add(time.Duration(task.UntilNs+task.GraceNs)))
	defer cancel()
	if task.GraceNs > 0 {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			cancel()
		}()
	}
	process := &workload.Process{
		Name: task.Name, Seeds: task.Seeds, Timeless: task.Timeless, Grace: time.Duration(task.GraceNs),
		Dial: dialer(world), Options: workload.Login(task.Cluster.Mechanism),
		History: history.NewRecorder(history.NewLineWriter(os.Stdout), task.Name, func() int64 { return int64(time.Since(start)) }),
	}
	if len(task.Side.Monitors) > 0 {
		process.Elections = notifyOnLine(os.Stdin)
	}
	switch task.Role {
	case guest.RoleInput:
		return clients.MarkTimeout(ctx, workload.ProducePacedInputs(ctx, process, task.Inputs, task.InputTopics, readPace(os.Stdin).Await))
	case guest.RoleHandOver:
		return workload.HandOver(ctx, process, os.Stdin)
	case guest.RoleMigrator:
		return clients.MarkTimeout(ctx, migrate.Run(ctx, migrate.Config{
			Plan: *task.Migration, Seeds: task.Seeds, PeerSeeds: task.PeerSeeds, Dial: process.Dial, Seed: task.Seed,
			FaultsEnd: start.Add(time.Duration(task.HealedNs)), Reports: os.Stdout, Log: os.Stderr,
		}))
	case guest.RoleBackup:
		return clients.MarkTimeout(ctx, backUp(ctx, process, start.Add(time.Duration(task.BackupNs))))
	case guest.RoleRestore:
		return clients.MarkTimeout(ctx, restoreAndRead(ctx, process, task, storeClient(task, world)))
	case guest.RoleGuard:
		process.Options = nil // It authenticates as its own users.
		return guard(ctx, process, task, start)
	case guest.RoleTenant:
		process.Options = nil
		return workload.Tenant(ctx, process, *task.Tenant, task.Cluster, task.Seed)
	}
	return clients.Run(ctx, process, task, start)
}

// guard tests the enforcement of ACLs, also for dead-letter queues if the plan has one.
func guard(ctx context.Context, process *workload.Process, task guest.Task, start time.Time) error {
	letters := make(chan error, 1)
	if len(task.DeadLetters) > 0 {
		go func() { letters <- workload.GuardDeadLetters(ctx, process, task.DeadLetters[0], start, os.Stdout) }()
	} else {
		letters <- nil
	}
	return errors.Join(workload.Guard(ctx, process, task.Rights, task.Cluster.Topics[0].Name, start, os.Stdout), <-letters)
}

// notifyOnLine signals the returned channel for each line of input. Signals that have not been
// received yet are coalesced.
func notifyOnLine(from io.Reader) <-chan struct{} {
	told := make(chan struct{}, 1)
	go func() {
		for text := bufio.NewScanner(from); text.Scan(); {
			select {
			case told <- struct{}{}:
			default:
			}
		}
	}()
	return told
}

// readPace returns a pace that follows the shares that the simulator writes, one per line.
func readPace(from io.Reader) *workload.Pace {
	pace := new(workload.Pace)
	go func() {
		for text := bufio.NewScanner(from); text.Scan(); {
			share, err := strconv.ParseFloat(text.Text(), 64)
			if err != nil {
				exit(err)
			}
			pace.Release(share)
		}
	}()
	return pace
}
