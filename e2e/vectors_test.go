//go:build e2e

package e2e

import (
	"context"
	"net"
	"os"
	"testing"

	"odradek/sim/vectors"
)

// TestVectors replays the requests that were recorded against Kafka and compares the responses with
// the recorded ones. The unit tests do this with in-memory handlers; this test uses a real process
// over TCP.
func TestVectors(t *testing.T) {
	// The scripts create dozens of groups in turn, and each would wait three seconds by default.
	node := startNode(t, "min.insync.replicas=1", "share.coordinator.state.topic.min.isr=1", "group.initial.rebalance.delay.ms=0")
	dial := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", node.address)
	}
	report, err := vectors.Run(t.Context(), dial, os.DirFS("../broker/api/testdata/vectors"))
	for _, difference := range report.Differences {
		t.Error(difference)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d responses compared", report.Steps)
	if report.Steps < 1000 {
		t.Error("fewer than 1000 responses were compared")
	}
}
