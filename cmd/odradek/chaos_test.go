package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/chaos"
)

// Two concurrent runs with every kind of client pass on a healthy cluster. They delete their own
// topics and groups, and leave others untouched.
func TestChaosPassesOnHealthyExternalCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	dir := t.TempDir()
	r := mustRun(t, "", "cluster", "up", "--nodes", "1", "--dir", dir, "--port", strconv.Itoa(ports.Block(t)))
	defer mustRun(t, "", "cluster", "down", "--dir", dir)
	bootstrap, _ := strings.CutPrefix(r.lastLine(), "ready bootstrap=")
	mustRun(t, "", "topic", "--bootstrap-server", bootstrap, "--create", "--topic", "t0", "--partitions", "3")
	mustRun(t, "kept\n", "produce", "--bootstrap-server", bootstrap, "--topic", "t0")

	var runs sync.WaitGroup
	// These seeds generate groups, share groups, transactions, and topics with three replicas.
	for _, seed := range []uint64{10, 167} {
		plan := chaos.DrawUnfocused(seed, chaos.RunDefault)
		if len(plan.Groups) == 0 || len(plan.Shares) == 0 || len(plan.Copiers) == 0 {
			t.Errorf("seed %d no longer generates every kind of client: choose another", seed)
		}
		second := chaos.Duration(time.Second)
		plan.Phases = chaos.Phases{Faults: second, Heal: 3 * second, Read: second}
		// These don't fit into the shortened phases.
		plan.Schedule, plan.Reassignments, plan.ReplicaMoves, plan.Rights, plan.VoterChanges = nil, nil, nil, nil, nil
		name := filepath.Join(dir, strconv.FormatUint(seed, 10)+".json")
		file, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := chaos.WritePlan(file, plan); err != nil {
			t.Fatal(err)
		}
		file.Close()
		runs.Go(func() {
			r := odradek(t, "", "chaos", "--target", bootstrap, "--plan", name)
			if r.code != 0 || !strings.Contains(r.lastLine(), "verdict=pass") || strings.Contains(r.stdout, "could not be deleted") {
				t.Errorf("seed %d: got %+v, want exit code 0, %q and no %q", seed, r, "verdict=pass", "could not be deleted")
			}
		})
	}
	runs.Wait()
	for _, list := range [][]string{{"topic"}, {"group"}} {
		r := mustRun(t, "", append(list, "--bootstrap-server", bootstrap, "--list")...)
		if strings.Contains(r.stdout, "odradek-chaos-") {
			t.Errorf("topics or groups left behind: %s", r.stdout)
		}
	}
	if r := mustRun(t, "", "consume", "--bootstrap-server", bootstrap, "--topic", "t0", "--from-beginning", "--max-messages", "1"); r.stdout != "kept\n" {
		t.Errorf("got %+v, want %q", r, "kept\n")
	}
}

// An unreachable target is an error that names it, not a verdict.
func TestChaosFailsOnUnreachableTarget(t *testing.T) {
	t.Parallel()
	address := ports.Address(t)
	if r := odradek(t, "", "chaos", "--target", address, "--for", "30s"); r.code != 2 || !strings.Contains(r.stderr, address) {
		t.Errorf("got %+v, want exit code 2 and %q", r, address)
	}
}
