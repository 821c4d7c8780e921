package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/broker/balance"
	"odradek/internal/operate"
)

// TestClusterNodeCommands tries the commands for nodes on a cluster of one, from which nothing can be moved.
func TestClusterNodeCommands(t *testing.T) {
	s := serving(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address}
	succeed(t, "", append([]string{"topic", "--create", "--topic", "t"}, at...)...)
	run := func(arguments string) result {
		return odradek(t, "", append(strings.Fields("cluster "+arguments), at...)...)
	}

	shown := run("status").stdout
	for _, words := range []string{"1 nodes, 1 partitions, controller 1", "up     leader  1        1", "All partitions have a leader and all their replicas in sync."} {
		if !strings.Contains(shown, words) {
			t.Errorf("status lacks %q:\n%s", words, shown)
		}
	}
	var c operate.Cluster
	if err := json.Unmarshal([]byte(run("status --output json").stdout), &c); err != nil || len(c.Nodes) != 1 || c.Nodes[0].Total == 0 || len(c.Partitions) != 1 {
		t.Errorf("as JSON: %+v %v", c, err)
	}
	for _, each := range []struct {
		arguments string
		code      int
		says      string
	}{
		{"balance", 0, "the cluster is balanced: nothing had to be moved"},
		{"drain 1 --yes", 2, "not possible: t-0 needs 1 node(s) for its replicas, and without node 1 there are only 0"},
		{"drain 7", 2, "node 7 is not in the cluster"},
		{"drain one", 2, "a node's ID is expected"},
		{"drain 1 --throttle fast", 2, "a size above 0 is expected"},
		{"drain 1 --undo", 0, "node 1 takes new replicas again"},
		{"decommission 1", 2, "node 1 is the only voter"},
		{"replace 1 1", 2, "or the same node"},
	} {
		if r := run(each.arguments); r.code != each.code || !strings.Contains(r.stdout+r.stderr, each.says) {
			t.Errorf("%s: exit code %d: %s%s", each.arguments, r.code, r.stdout, r.stderr)
		}
	}
}

// TestApproval: a plan is shown with what each node gets and gives, and carried out only if somebody agrees.
func TestApproval(t *testing.T) {
	cluster := &operate.Cluster{Nodes: []operate.Node{{ID: 1, Replicas: 3}, {ID: 2, Replicas: 3}, {ID: 3}}}
	plan := &operate.Plan{Cluster: cluster, Moves: []balance.Move{
		{Topic: "t", From: []int32{1, 2}, To: []int32{2, 1}},
		{Topic: "t", Index: 1, From: []int32{1, 2}, To: []int32{3, 2}, Bytes: 5 << 20},
	}}
	approve := func(o nodeOptions) (string, error) {
		var out bytes.Buffer
		command := &cobra.Command{}
		command.SetOut(&out)
		command.SetIn(strings.NewReader("y\n"))
		err := o.approve(command)(plan)
		return out.String(), err
	}
	shown, err := approve(nodeOptions{yes: true})
	want := "NODE  REPLICAS  PREFERRED LEADERS  BYTES\n1     3 → 2     -2                 -5.0 MiB\n2     3 → 3     +1                 +0 B\n3     0 → 1     +1                 +5.0 MiB\n" +
		"2 partitions change, 5.0 MiB are copied\n"
	if err != nil || shown != want {
		t.Errorf("%v\n%s\nwant\n%s", err, shown, want)
	}
	if _, err := approve(nodeOptions{dryRun: true}); err != errDryRun {
		t.Errorf("dry run: %v", err)
	}
	if _, err := approve(nodeOptions{}); err == nil || !strings.Contains(err.Error(), "--yes is needed") {
		t.Errorf("without a terminal: %v", err)
	}
	plan.Moves, plan.Unregister = nil, true
	if _, err := approve(nodeOptions{}); err != nil {
		t.Errorf("a script can't remove a drained node without --yes: %v", err)
	}
}

// TestAttention: partitions that are not as they should be are named.
func TestAttention(t *testing.T) {
	var out bytes.Buffer
	cluster := &operate.Cluster{Nodes: []operate.Node{{ID: 1, Up: true, Cordoned: true, Total: 100, Used: 30}, {ID: 2}}, Partitions: []operate.Partition{
		{Topic: "well", Leader: 1, Replicas: []int32{1}, ISR: []int32{1}},
		{Topic: "lost", Leader: -1, Replicas: []int32{2}},
		{Topic: "behind", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}},
		{Topic: "moving", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}, Adding: []int32{2}},
	}}
	if err := showStatus(&out, cluster); err != nil {
		t.Fatal(err)
	}
	for _, words := range []string{
		"drained", "30% of 100 B", "70 B", "down", "attention: 3\n", "lost-0 has no leader: its replicas are on 2", "behind-0 is under-replicated: 2 not in sync", "moving-0 is being moved to 1,2",
	} {
		if !strings.Contains(out.String(), words) {
			t.Errorf("%q is missing in\n%s", words, &out)
		}
	}
}
