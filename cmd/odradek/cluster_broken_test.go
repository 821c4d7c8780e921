package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"odradek/broker/brokertest"
)

func writeTemp(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// eventuallySays repeats a command until its output has the parts in says, in the syntax of a step.
func eventuallySays(t *testing.T, c *brokertest.Cluster, line, says string) {
	t.Helper()
	arguments := append(strings.Fields(line), "--bootstrap-server", strings.Join(c.Bootstrap(), ","))
	for deadline := time.Now().Add(commandMax); ; time.Sleep(askAgainEvery) {
		r := execute(t, "", arguments...)
		problem := step{says: says}.problem(result{stdout: r.stdout})
		if problem == "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: %s%s", line, problem, r.stderr)
		}
	}
}

func TestDiagnosisWithoutQuorum(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	play(t, c, []step{{line: "topic --create --topic t --replica-assignment 1:2:3,2:3:1,3:1:2"}})
	eventuallySays(t, c, "cluster status", "All partitions have a leader")
	// The controller goes first, so that no partition gets a new leader in between.
	survivor := c.Node(1)
	if c.Controller() == survivor {
		survivor = c.Node(2)
	}
	c.Controller().Kill()
	for id := 1; id <= 3; id++ {
		if c.Node(id) != survivor {
			c.Node(id).Kill()
		}
	}
	eventuallySays(t, c, "doctor", "critical: the metadata quorum has lost its majority, as 2 of 3 voters are unreachable (node … Start these voters … odradek quorum recover --data DIR … "+
		"an unreachable leader … !not checked … !decommission … !remove-controller")
	eventuallySays(t, c, "cluster status", "3 nodes, 3 partitions, no active controller … unreachable  voter … 2 of 3 voters are unreachable … has an unreachable leader … !All partitions")
}

// TestDiagnosisWaitsForElection: the loss of the controller alone is no lost quorum.
func TestDiagnosisWaitsForElection(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	c.Controller().Kill()
	r := execute(t, "", "doctor", "--wait", commandMax.String(), "--bootstrap-server", strings.Join(c.Bootstrap(), ","))
	if problem := (step{says: "votes in the metadata quorum and is not there … !no active controller … !lost its majority"}).problem(result{stdout: r.stdout}); problem != "" {
		t.Errorf("%s%s", problem, r.stderr)
	}
}

func TestReplicasOfUnregisteredNode(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	play(t, c, []step{
		{line: "topic --create --topic t --replica-assignment 1:3,2:3"},
		{line: "quorum remove-controller --controller-id 3"},
	})
	c.Node(3).Kill()
	play(t, c, []step{{line: "quorum unregister --id 3"}})
	eventuallySays(t, c, "doctor", "node 3 is not registered, but still has 2 replicas … odradek cluster drain 3 … !node 3 is down")
	eventuallySays(t, c, "cluster status", "unregistered")
	play(t, c, []step{{line: "cluster drain 3 --yes", says: "node 3 is drained: 2 partitions changed"}})
	eventuallySays(t, c, "cluster status", "2 nodes … All partitions have a leader")
}

func TestPinCommands(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(2), brokertest.Topic("automatic", 1))
	play(t, c, []step{
		{line: "topic --create --topic manual --replica-assignment 1"},
		{line: "cluster pin --node 2", says: "node 2 is pinned"},
		{line: "cluster status", says: "  nodes: 2\n  topics: manual\n"},
		{line: "topic --describe --topic manual", says: "!pinned"},
		{line: "cluster pin --topic automatic --node 7", says: "node 7 is not in the cluster", fails: true},
		{line: "cluster unpin --topic other", says: "there is no topic other", fails: true},
		{line: "cluster drain 2 --undo"},
		{line: "cluster status", says: "  topics: manual\n … !nodes: 2"},
		{line: "cluster pin --topic automatic --node 1"},
		{line: "cluster unpin --topic manual", says: "topic manual is not pinned any more"},
		{line: "cluster unpin --all", says: "topic automatic is not pinned any more\nnode 1 is not pinned any more … !manual"},
		{line: "cluster status", says: "!Pinned"},
	})
}

func TestThrottlesLeftBehind(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(2))
	moves := writeTemp(t, `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [2]}]}`)
	play(t, c, []step{
		{line: "topic --create --topic t --replica-assignment 1"},
		{line: "config --alter --broker 1 --add-config leader.replication.throttled.rate=777000000"},
		{line: "reassign --execute --throttle 100000000 --reassignment-json-file " + moves},
	})
	eventuallySays(t, c, "doctor", "warning: replication is still throttled for moves that have ended (topic t, broker 1, broker 2) … odradek cluster unthrottle")
	const kept = "Kept leader.replication.throttled.rate=777000000 of broker 1: no odradek command has set it."
	play(t, c, []step{
		{line: "cluster unthrottle", says: "Removed the throttle of topic t. … Removed the throttle of broker 2. … " + kept},
		{line: "reassign --verify --reassignment-json-file " + moves, says: kept + " … !Removed"},
	})
	eventuallySays(t, c, "doctor", "advice: leader.replication.throttled.rate=777000000 is set for broker 1 … !still throttled")
}
