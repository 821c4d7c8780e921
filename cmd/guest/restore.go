//go:build wasip1

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos/workload"
	"odradek/internal/base/pause"
	"odradek/internal/tier/backup"
	"odradek/internal/tier/restore"
	"odradek/internal/tier/store"
	"odradek/sim/guest"
)

// operatorPause is how long an operator waits before repeating a command that has failed.
const operatorPause = 500 * time.Millisecond

// repeatCommand runs a command with a client of the process's cluster until it succeeds, or ctx is
// done.
func repeatCommand(ctx context.Context, p *workload.Process, command func(*kgo.Client) error) error {
	client, err := kgo.NewClient(append(p.Options, kgo.SeedBrokers(p.Seeds...), kgo.Dialer(p.Dial), kgo.DisableClientMetrics())...)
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
	err := repeatCommand(ctx, p, func(client *kgo.Client) error {
		plan, err := restore.NewPlan(ctx, from, client, restore.Options{})
		if err != nil {
			return err
		}
		result, err := plan.Execute(ctx, restore.Target{Client: client})
		if err == nil && len(result.Failures) > 0 {
			return fmt.Errorf("the restore is incomplete: %s", strings.Join(result.Failures, " "))
		}
		return err
	})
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
