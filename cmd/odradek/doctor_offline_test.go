package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

var offlineAdvice = regexp.MustCompile(`(?m)partition is offline.*?: ((?:echo|odradek) .*)\.$`)

// followOfflineAdvice waits until doctor reports the cause of an offline partition of topic t, runs
// the commands that it suggests, and waits for node 1 to lead.
func followOfflineAdvice(t *testing.T, c *brokertest.Cluster, cause string) {
	t.Helper()
	awaitOutput(t, c, "doctor", "1 partition is offline (t-0): "+cause)
	findings := execute(t, "", "doctor", "--bootstrap-server", c.Bootstrap()[0]).stdout
	advice := offlineAdvice.FindStringSubmatch(findings)
	if advice == nil {
		t.Fatalf("doctor suggests no command:\n%s", findings)
	}
	t.Chdir(t.TempDir())
	for line := range strings.SplitSeq(advice[1], " && ") {
		if content, file, isEcho := strings.Cut(strings.TrimPrefix(line, "echo '"), "' > "); isEcho {
			testutil.Must(t, os.WriteFile(file, []byte(content), 0o600))
		} else {
			step{line: strings.TrimPrefix(line, "odradek ")}.run(t, c)
		}
	}
	awaitOutput(t, c, "topic --describe --topic t", "Leader: 1")
}

func TestDoctorResolvesLossOfOnlyReplica(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(4))
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("t", [][]int32{{4}}))
	c.Node(4).Kill()
	awaitOutput(t, c, "doctor", "partition is offline")
	runSteps(t, c, []step{{line: "cluster decommission 4 --yes", want: "only complete copy of t-0 … odradek doctor", fails: true}})
	followOfflineAdvice(t, c, "node 4 is down. Start node 4")
	runSteps(t, c, []step{{line: "cluster decommission 4 --yes"}})
}

func TestDoctorResolvesWaitForComparison(t *testing.T) {
	c := brokertest.Start(t, brokertest.Nodes(4))
	createTopic(t, c.Bootstrap()[0], admintest.AssignedTopic("t", [][]int32{{1, 4}}, "min.insync.replicas=2"))
	testutil.Must(t, c.Node(4).Shutdown())
	c.Node(1).Kill()
	testutil.Must(t, c.Node(1).Start())
	testutil.Must(t, c.Node(1).AwaitReady(t.Context()))
	followOfflineAdvice(t, c, "node 4 is down, and may have records that the running replicas lack. Start node 4")
}
