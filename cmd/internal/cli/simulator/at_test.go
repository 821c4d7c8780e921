package simulator

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/sim/simstate"
)

// runSim runs odradek sim, and returns its standard output.
func runSim(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out, log bytes.Buffer
	command := Standalone()
	command.SetArgs(append([]string{"sim"}, args...))
	command.SetOut(&out)
	command.SetErr(&log)
	err := command.ExecuteContext(t.Context())
	return out.String(), err
}

func TestAtRejectsInvalidFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--at -1s":                   "must not be negative",
		"--stacks node-1":            "needs --at",
		"--output json --seeds 1..2": "--results",
		"--at 1s --stacks [":         "syntax error",
		"--at 1s --seeds 1..2":       "none of the others",
		"--at 1s --shrink":           "none of the others",
		"--at 1s --why":              "none of the others",
	} {
		if _, err := runSim(t, strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", args, err, want)
		}
	}
}

// The guest is a small program that only waits, because the broker takes minutes to compile.
// Package sim tests the state of a real cluster.
func TestAtPrintsTextAndJSON(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	dir := t.TempDir()
	guest, planFile := filepath.Join(dir, "guest.wasm"), filepath.Join(dir, "plan.json")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-buildvcs=false", "-o", guest, "odradek/sim/goroutines/testdata/guest")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the guest: %v\n%s", err, out)
	}
	t.Setenv("XDG_CACHE_HOME", dir)
	plan := chaos.Standard(1, chaos.RunMin)
	plan.Schedule = chaos.Schedule{{At: plan.Phases.Calm, For: chaos.Duration(2 * time.Second), Kind: chaos.Crash, Target: chaos.Node(2)}}
	var saved bytes.Buffer
	testutil.Must(t, chaos.WritePlan(&saved, plan))
	testutil.Must(t, os.WriteFile(planFile, saved.Bytes(), 0o644))
	during := (plan.Phases.Calm.D() + time.Second).String()
	at := func(args ...string) (string, error) {
		return runSim(t, append([]string{"--guest", guest, "--plan", planFile, "--at"}, args...)...)
	}

	text, err := at(during, "--stacks", "node-[23]")
	testutil.Must(t, err)
	for _, want := range []string{"controller: none elected yet", "crash node/2 for 2s", "stopped", "goroutines of node-3:\n  goroutine 1 [sleep]", "\nseed=1 at=" + during + " hash="} {
		if !strings.Contains(text, want) || strings.Count(text, "goroutines of") != 1 {
			t.Errorf("want %q and the stacks of one machine, got:\n%s", want, text)
		}
	}
	if text, err := at(during, "--stacks", "none"); err != nil || strings.Contains(text, "goroutine") {
		t.Errorf("with --stacks none, got the error %v and:\n%s", err, text)
	}
	encoded, err := at(during, "--output", "json")
	testutil.Must(t, err)
	var state simstate.State
	testutil.Must(t, json.Unmarshal([]byte(encoded), &state))
	if !strings.HasSuffix(text, "hash="+state.Hash+"\n") || len(state.Faults) != 1 || len(state.Machines[0].Goroutines) == 0 {
		t.Errorf("want the text's hash, one fault and the stacks of all machines, got:\n%s", encoded)
	}
	// The guest never forms a cluster, so the run continues past its 30 s until that counts as a stall.
	if _, err := at("1h"); err == nil || !strings.Contains(err.Error(), "the run ends at 40.5s") {
		t.Errorf("past the end, got the error %v, want one that names 40.5s", err)
	}
	if _, err := at("1s", "--stacks", "nod-1"); err == nil || !strings.Contains(err.Error(), "node-1, node-2") {
		t.Errorf("with an unknown machine, got the error %v, want one that lists the machines", err)
	}
}

func TestStateTextMarksUnknownValues(t *testing.T) {
	partition := simstate.TopicPartition{Topic: "t"}
	var out strings.Builder
	testutil.Must(t, writeState(&out, &simstate.State{
		Machines: []simstate.Machine{{Name: "app-1", StacksUnavailable: "reason"}},
		Partitions: []simstate.Partition{{TopicPartition: partition, Leader: -1, LeaderEpoch: 4, ISR: []int32{1}, Replicas: []simstate.Replica{
			{Node: 1, LogStart: new(int64(2)), LogEnd: new(int64(9)), HighWatermark: new(int64(7)), HighWatermarkSource: simstate.FromCheckpoint},
			{Node: 2, Note: "no log on disk"},
		}}},
		Groups: []simstate.Group{{
			ID: "g", Type: "consumer", Epoch: 3, Members: []simstate.Member{{ID: "m", Host: "/h", Revoking: []string{"t-0"}}},
			Offsets: []simstate.Offset{{TopicPartition: partition, Offset: 5, PendingProducer: new(int64(8))}},
		}},
		Transactions: []simstate.Transaction{{
			ProducerID: 8, State: "unknown", Partitions: []simstate.TransactionPartition{{TopicPartition: partition, FirstOffset: new(int64(6))}},
		}},
	}))
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"t-0 none 4 [1] 1 2 9 7 (checkpoint) 2 unknown unknown unknown no log on disk", "g consumer 3 m /h none; revoking t-0",
		"g t-0 5 pending in the transaction of producer 8", "unknown 8 0 unknown unknown t-0 from offset 6", "app-1: stacks unavailable: reason",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}
