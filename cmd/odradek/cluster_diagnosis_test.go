package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

func writeTemp(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// awaitOutput repeats a command until its output matches want, which has the syntax of step.want.
func awaitOutput(t *testing.T, c *brokertest.Cluster, line, want string) {
	t.Helper()
	arguments := append(strings.Fields(line), "--bootstrap-server", strings.Join(c.Bootstrap(), ","))
	testutil.Retry(t, line, func() error {
		r := execute(t, "", arguments...)
		if problem := (step{want: want}).mismatch(result{stdout: r.stdout}); problem != "" {
			return errors.New(problem + r.stderr)
		}
		return nil
	})
}

func TestDiagnosisWithoutQuorum(t *testing.T) {
	// Start waits until every node has the topic. Each leads one partition.
	c := brokertest.Start(t, brokertest.Nodes(3), brokertest.Topic("t", 3))
	awaitOutput(t, c, "cluster status", "All partitions have a leader")
	// Kill the controller last, so that its partition can't get a new leader.
	controller := c.Controller()
	c.Node(controller.ID%3 + 1).Kill()
	controller.Kill()
	awaitOutput(t, c, "doctor", "critical: the metadata quorum has no majority that can be reached from here, as 2 of 3 voters are unreachable (node … Start these voters … odradek quorum recover --data DIR … "+
		"an unreachable leader … !not checked … !decommission … !remove-controller")
	awaitOutput(t, c, "cluster status", "3 nodes, 3 partitions, no active controller … unreachable  voter … 2 of 3 voters are unreachable … has an unreachable leader … !All partitions")
}

// Losing only the active controller is not reported as a lost quorum.
func TestDiagnosisWaitsForElection(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	c.Controller().Kill()
	r := execute(t, "", "doctor", "--wait", commandTimeout.String(), "--bootstrap-server", strings.Join(c.Bootstrap(), ","))
	if problem := (step{want: "is a voter of the metadata quorum and is unavailable … !no active controller … !has no majority"}).mismatch(result{stdout: r.stdout}); problem != "" {
		t.Errorf("got %q, want %q", problem, "")
	}
}

func TestUnregisteredNodeCanBeDrained(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(3))
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("t", [][]int32{{1, 3}, {2, 3}}))
	runSteps(t, c, []step{{line: "quorum remove-controller --controller-id 3"}})
	c.Node(3).Kill()
	runSteps(t, c, []step{{line: "quorum unregister --id 3"}})
	awaitOutput(t, c, "doctor", "node 3 is not registered, but still has 2 replicas … odradek cluster drain 3 … !node 3 is down")
	awaitOutput(t, c, "cluster status", "unregistered")
	runSteps(t, c, []step{{line: "cluster drain 3 --yes", want: "node 3 is drained: 2 partitions changed"}})
	awaitOutput(t, c, "cluster status", "2 nodes … All partitions have a leader")
}

func TestPinCommands(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(2), brokertest.Topic("automatic", 1))
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("manual", [][]int32{{1}}))
	runSteps(t, c, []step{
		{line: "cluster pin --node 2", want: "node 2 is pinned"},
		{line: "cluster status", want: "  nodes: 2\n  topics: manual\n"},
		{line: "topic --describe --topic manual", want: "!pinned"},
		{line: "cluster pin --topic automatic --node 7", want: "node 7 is not in the cluster", fails: true},
		{line: "cluster unpin --topic other", want: "there is no topic other", fails: true},
		{line: "cluster drain 2 --undo"},
		{line: "cluster status", want: "  topics: manual\n … !nodes: 2"},
		{line: "cluster pin --topic automatic --node 1"},
		{line: "cluster unpin --topic manual", want: "topic manual is not pinned any more"},
		{line: "cluster unpin --all", want: "topic automatic is not pinned any more\nnode 1 is not pinned any more … !manual"},
		{line: "cluster status", want: "!Pinned"},
	})
}

func TestUnthrottleRemovesLeftoverThrottles(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(2))
	moves := writeTemp(t, `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [2]}]}`)
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("t", [][]int32{{1}}))
	runSteps(t, c, []step{
		{line: "config --alter --broker 1 --add-config leader.replication.throttled.rate=777000000"},
		{line: "reassign --execute --throttle 100000000 --reassignment-json-file " + moves},
	})
	awaitOutput(t, c, "doctor", "warning: replication is still throttled for moves that have ended (topic t, broker 1, broker 2) … odradek cluster unthrottle")
	const saveErr = "Kept leader.replication.throttled.rate=777000000 of broker 1: no odradek command has set it."
	runSteps(t, c, []step{
		{line: "cluster unthrottle", want: "Removed the throttle of topic t. … Removed the throttle of broker 2. … " + saveErr},
		{line: "reassign --verify --reassignment-json-file " + moves, want: saveErr + " … !Removed"},
	})
	awaitOutput(t, c, "doctor", "advice: leader.replication.throttled.rate=777000000 is set for broker 1 … !still throttled")
}
