//go:build wasip1

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/sim/guest"
)

// operatorPause is how long an operator waits before repeating a command that has failed.
const operatorPause = 500 * time.Millisecond

// commandDialTimeout is franz-go's default, which a custom dialer replaces.
const commandDialTimeout = 10 * time.Second

// repeatCommand runs a command with a client of the process's cluster until it succeeds, or ctx is
// done.
func repeatCommand(ctx context.Context, p *workload.Process, command func(*kgo.Client) error) error {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, commandDialTimeout)
		defer cancel()
		return p.Dial(ctx, network, address)
	}
	client, err := kgo.NewClient(append(p.Options, kgo.SeedBrokers(p.Seeds...), kgo.Dialer(dial), kgo.DisableClientMetrics())...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		err := command(client)
		if err == nil || !pause.For(ctx, operatorPause) {
			return err
		}
		fmt.Fprintln(os.Stderr, err)
	}
}

// backUp requests a complete backup at the given time, and reports what it covers.
func backUp(ctx context.Context, p *workload.Process, at time.Time) error {
	pause.For(ctx, time.Until(at))
	return repeatCommand(ctx, p, func(client *kgo.Client) error {
		report, err := backup.Now(ctx, client, backup.Options{}, nil)
		if err != nil {
			return err
		}
		if report.Failures() > 0 {
			return fmt.Errorf("the backup is incomplete: %+v", report)
		}
		covered := []guest.Coverage{}
		for _, c := range report.Partitions {
			covered = append(covered, guest.Coverage{Topic: c.Topic, Partition: c.Partition, Start: c.Start, End: c.End, Unstable: c.Unstable})
		}
		return json.NewEncoder(os.Stdout).Encode(covered)
	})
}

// restoreAndRead restores a new cluster from a store. It then writes to every partition under each
// of its replicas, and reads everything.
func restoreAndRead(ctx context.Context, p *workload.Process, task guest.Task, from store.Store) error {
	for _, key := range task.LostObjects {
		if err := from.Delete(ctx, key); err != nil {
			return err
		}
	}
	o := restorer{store: from, random: chaos.Stream(task.Seed, "interruptions"), interruptions: task.Interruptions, damaged: len(task.LostObjects) > 0}
	// Plans may stop the uploads of a topic, and the checks allow for that.
	o.options = restore.Options{KeepOffsets: task.KeepOffsets, WithoutRecords: []string{"*"}}
	err := repeatCommand(ctx, p, func(client *kgo.Client) error { return o.attempt(ctx, client) })
	if err == nil {
		err = workload.Succeed(ctx, p, task.Cluster, nil, nil)
	}
	if err == nil {
		err = workload.FinalRead(ctx, p, task.Cluster, task.Groups, nil)
	}
	if err == nil {
		err = workload.FinalView(ctx, p, task.Cluster)
	}
	return err
}

// restorer is an operator who repeats a restore until it is complete.
type restorer struct {
	store  store.Store
	random *rand.Rand
	// interruptions is the number of attempts that have yet to be interrupted.
	interruptions int
	// damaged is set if the store has lost objects. Only then does the operator follow the advice to
	// use --allow-missing.
	damaged bool
	options restore.Options
}

// interruptionDelayMax lets an interruption that follows a topic's last copy hit a later step.
const interruptionDelayMax = 200 * time.Millisecond

func (r *restorer) attempt(ctx context.Context, client *kgo.Client) error {
	plan, err := restore.NewPlan(ctx, r.store, client, r.options)
	if err != nil {
		return err
	}
	if r.followsAdvice(slices.Concat(plan.Warnings, plan.Problems)) {
		return errors.New("the plan advises --allow-missing")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	target := restore.Target{Client: client}
	if r.interruptions > 0 {
		r.interruptions--
		share, delay := r.random.Float64(), time.Duration(math.Pow(r.random.Float64(), 4)*float64(interruptionDelayMax))
		target.Progress = func(copied, total int64) {
			if float64(copied) >= share*float64(total) {
				time.AfterFunc(delay, cancel)
			}
		}
	}
	result, err := plan.Execute(ctx, target)
	if err != nil {
		return err
	}
	// The restored topics keep their retention, and the checks of the final read allow for it.
	result.Failures = slices.DeleteFunc(result.Failures, func(line string) bool { return strings.Contains(line, restore.DeletedSince) })
	if len(result.Failures) > 0 {
		r.followsAdvice(result.Failures)
		return fmt.Errorf("the restore is incomplete: %s", strings.Join(result.Failures, " "))
	}
	return nil
}

// followsAdvice starts to use --allow-missing if the lines advise it, and reports whether it did.
func (r *restorer) followsAdvice(lines []string) bool {
	if !r.damaged || r.options.AllowMissing || !strings.Contains(strings.Join(lines, " "), "--allow-missing") {
		return false
	}
	r.options.AllowMissing = true
	return true
}
