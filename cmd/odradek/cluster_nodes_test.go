package main

import (
	"encoding/json"
	"strings"
	"testing"

	"odradek/internal/admin/operate"
)

// TestClusterNodeCommands runs the node commands on a single-node cluster, where no replica can be
// moved.
func TestClusterNodeCommands(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address}
	mustRun(t, "", append([]string{"topic", "--create", "--topic", "t"}, at...)...)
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
		t.Errorf("JSON output: got %+v and error %v, want one node with a disk size and one partition", c, err)
	}
	for _, each := range []struct {
		arguments string
		code      int
		want      string
	}{
		{"balance", 0, "the cluster is balanced: nothing had to be moved"},
		{"drain 1 --yes", 2, "not possible: no replica can move, but odradek cluster maintenance 1 moves only the leaderships: t-0 needs 1 node(s) for its replicas, and without node 1 there are only 0"},
		{"drain 7", 2, "node 7 is not in the cluster"},
		{"drain one", 2, "invalid node ID"},
		{"drain 1 --throttle fast", 2, "must be a positive size"},
		{"drain 1 --undo", 0, "node 1 takes new replicas again"},
		{"decommission 1", 2, "node 1 is the only voter"},
		{"replace 1 1", 2, "or the same node"},
	} {
		if r := run(each.arguments); r.code != each.code || !strings.Contains(r.stdout+r.stderr, each.want) {
			t.Errorf("%s: got %+v, want exit code %d and %q", each.arguments, r, each.code, each.want)
		}
	}
}
