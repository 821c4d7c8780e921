package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

// A topic is moved with a throttle, and rolled back with the assignment that --execute printed.
func TestReassignAndRollBack(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	dir := t.TempDir()
	file := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	reassign := func(line string) result {
		return execute(t, "", append(strings.Fields("reassign "+line), "--bootstrap-server", c.Bootstrap()[0])...)
	}
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("t", [][]int32{{1, 2}, {2, 1}}))
	topics := file("topics", `{"version": 1, "topics": [{"topic": "t"}]}`)
	r := reassign("--generate --broker-list 3,1 --topics-to-move-json-file " + topics)
	_, proposed, found := strings.Cut(r.stdout, "Proposed partition reassignment configuration\n")
	if want := `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[3,1]},{"topic":"t","partition":1,"replicas":[1,3]}]}` + "\n"; !found || proposed != want {
		t.Fatalf("proposed %s%s, want %s", r.stdout, r.stderr, want)
	}
	moves := file("moves", proposed)
	r = reassign("--execute --throttle 100000000 --reassignment-json-file " + moves)
	before := strings.Split(r.stdout, "\n")[1]
	if r.code != 0 || !strings.Contains(before, `"replicas":[1,2]`) || !strings.Contains(r.stdout, "throttled to 100000000 B/s") || !strings.HasSuffix(r.stdout, "Moving t-0\nMoving t-1\n") {
		t.Fatalf("--execute: got %+v, want the old assignment, the throttle and two moves", r)
	}
	verify := func(file string) (output string) {
		testutil.Retry(t, "the moves to complete", func() error {
			r := reassign("--verify --reassignment-json-file " + file)
			if output += r.stdout; r.code != 0 {
				return fmt.Errorf("--verify: %+v", r)
			}
			return nil
		})
		return output
	}
	if output := verify(moves); !strings.Contains(output, "partition t-0 is completed") || !strings.Contains(output, "Removed the throttle of broker 1.") || !strings.Contains(output, "Removed the throttle of topic t.") {
		t.Errorf("verified: got %q, want %q, %q and %q", output, "partition t-0 is completed", "Removed the throttle of broker 1.", "Removed the throttle of topic t.")
	}
	runSteps(t, c, []step{
		{line: "topic --describe --topic t", want: "Replicas: 3,1 … Replicas: 1,3 … !throttled"},
		{line: "reassign --execute --reassignment-json-file " + file("back", before), want: "Moving t-0"},
	})
	if output := verify(file("back", before)); strings.Contains(output, "Removed") {
		t.Errorf("there was no throttle: got %q, want no %q", output, "Removed")
	}
	runSteps(t, c, []step{
		{line: "topic --describe --topic t", want: "Replicas: 1,2 … Replicas: 2,1"},
		{line: "reassign --generate --broker-list 1,7 --topics-to-move-json-file " + topics, want: "broker 7 is not running", fails: true},
		{line: "reassign --generate --broker-list 1 --topics-to-move-json-file " + topics, want: "topic t has 2 replicas, and --broker-list has 1 brokers", fails: true},
		{line: "reassign --list --throttle 1", want: "--throttle can only be used with --execute", fails: true},
	})
}

// TestReassignBetweenDirectories moves a replica to the other directory of its broker.
func TestReassignBetweenDirectories(t *testing.T) {
	t.Parallel()
	one, two := t.TempDir(), t.TempDir()
	s := startServer(t, "--set", "log.dirs="+one+","+two, "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := func(line string) []string { return append(strings.Fields(line), "--bootstrap-server", s.address) }
	execute(t, "", at("topic --create --topic t --partitions 1")...)
	hasReplica := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, "t-0"))
		return err == nil
	}
	testutil.Eventually(t, "the replica's directory", func() bool { return hasReplica(one) || hasReplica(two) })
	target := one
	if hasReplica(one) {
		target = two
	}
	file := filepath.Join(t.TempDir(), "moves.json")
	if err := os.WriteFile(file, []byte(`{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1], "log_dirs": ["`+target+`"]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := execute(t, "", at("reassign --execute --replica-alter-log-dirs-throttle 100000000 --reassignment-json-file "+file)...); r.code != 0 {
		t.Fatalf("got %+v, want exit code 0", r)
	}
	testutil.Retry(t, "the move to complete", func() error {
		r := execute(t, "", at("reassign --verify --reassignment-json-file "+file)...)
		if r.code != 0 || !strings.Contains(r.stdout, "Removed the throttle of broker 1.") {
			return fmt.Errorf("--verify: %+v", r)
		}
		return nil
	})
	if _, err := os.Stat(filepath.Join(target, "t-0")); err != nil {
		t.Error(err)
	}
}
