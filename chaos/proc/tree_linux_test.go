package proc

import (
	"net"
	"os/exec"
	"slices"
	"testing"

	"odradek/broker/base/testutil"
)

// A child in a session of its own is out of reach of a signal to the command's process group.
func TestChildInAnotherSessionIsKilled(t *testing.T) {
	if _, err := exec.LookPath("setsid"); err != nil {
		t.Skip(err)
	}
	for name, kill := range map[string]func(*tree){"by the tree": (*tree).kill, "by the watchdog": func(t *tree) { t.watchdog.close() }} {
		w, err := startWatchdog()
		testutil.Must(t, err)
		defer w.close()
		process, err := startTree(exec.Command("sh", "-c", "setsid sleep 600 & wait"), w)
		testutil.Must(t, err)
		var pids []int
		testutil.Eventually(t, "two process groups", func() bool {
			pids = process.members()
			process.mu.Lock()
			defer process.mu.Unlock()
			return len(process.groups) == 2
		})
		kill(process)
		testutil.Eventually(t, "both processes to be killed "+name, func() bool {
			table, err := processTable()
			return err == nil && !slices.ContainsFunc(table, func(p processEntry) bool { return slices.Contains(pids, p.pid) })
		})
	}
}

func TestSocketQueryAgreesWithTable(t *testing.T) {
	if !hasSockDiag() {
		t.Skip("the kernel has no sock_diag")
	}
	conn := newRelayFixture(t).dial()
	local, remote := conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port
	testutil.Eventually(t, "the table to show the queried inode", func() bool {
		inode := queryInode(local, remote)
		return inode != "" && inode == findInode("/proc/net/tcp", local, remote)
	})
	conn.Close()
	if inode := queryInode(local, remote); inode != "" {
		t.Errorf("got the inode %s for a closed socket, want none", inode)
	}
}
