package cluster

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/broker/balance"
	"odradek/internal/admin/operate"
)

// A plan shows the changes for each node, and runs only after confirmation.
func TestPlanNeedsConfirmation(t *testing.T) {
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
		t.Errorf("dry run: got error %v, want errDryRun", err)
	}
	if _, err := approve(nodeOptions{}); err == nil || !strings.Contains(err.Error(), "--yes is required") {
		t.Errorf("without a terminal: got error %v, want an error and %q", err, "--yes is required")
	}
	plan.Moves, plan.Unregister = nil, true
	if _, err := approve(nodeOptions{}); err != nil {
		t.Errorf("a script can't remove a drained node without --yes: %v", err)
	}
}
