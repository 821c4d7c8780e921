package proc

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestOnlyTheLaunchedCommandSeesTheClusterNames(t *testing.T) {
	launcher, err := clusterHosts([]string{"events.test:9093", "localhost:9092"}, t.TempDir())
	if err != nil && strings.Contains(err.Error(), "add the line `127.0.0.1 events.test`") {
		t.Skip(err)
	}
	testutil.Must(t, err)
	own, err := exec.Command(launcher[0], append(launcher[1:], "cat", hostsFile)...).Output()
	testutil.Must(t, err)
	system, err := os.ReadFile(hostsFile)
	testutil.Must(t, err)
	if !strings.HasPrefix(string(own), "127.0.0.1 events.test\n") || strings.Contains(string(system), "events.test") {
		t.Errorf("the command sees %q and the system has %q, want events.test only in the first", own, system)
	}
}
