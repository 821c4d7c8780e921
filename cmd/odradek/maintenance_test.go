package main

import (
	"testing"

	"odradek/broker/brokertest"
)

func TestMaintenanceReportsWhetherANodeIsSafeToStop(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Nodes(3))
	runSteps(t, c, []step{
		{line: "topic create t --replica-assignment 2:1:3 --config min.insync.replicas=2"},
		{line: "cluster drain 2 --yes", want: "odradek cluster maintenance 2", fails: true},
		{line: "cluster maintenance 7", want: "node 7 is not in the cluster", fails: true},
		{line: "cluster maintenance 2", want: "node 2 is in maintenance, and safe to stop"},
	})
	awaitOutput(t, c, "topic describe t", "Leader: 1")
	awaitOutput(t, c, "cluster status", "maintenance")
	awaitOutput(t, c, "doctor", "node 2 is in maintenance … cluster maintenance 2 --undo")
	runSteps(t, c, []step{
		{line: "cluster maintenance 3", want: "not safe to stop … t-0 … min.insync.replicas … only 1 of its 3 voters … [2]", fails: true},
		{line: "cluster maintenance 3 --undo", want: "node 3 is not in maintenance"},
		{line: "cluster maintenance 2 --undo"},
	})
	awaitOutput(t, c, "topic describe t", "Leader: 2")
	runSteps(t, c, []step{
		{line: "topic create single --replica-assignment 2"},
		{line: "cluster maintenance 2", want: "single-0 would have no in-sync replica", fails: true},
	})
}
