package proc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/driver"
)

// skipUnless skips a test if a shell command fails in a new mount namespace.
func skipUnless(t *testing.T, script string) {
	if out, err := exec.Command("unshare", "--mount", "sh", "-c", script).CombinedOutput(); err != nil {
		t.Skipf("this machine cannot run %q in a mount namespace: %v: %s", script, err, out)
	}
}

func TestNameServerFaultReachesOnlyItsTarget(t *testing.T) {
	skipUnless(t, "command -v getent && test -e /etc/resolv.conf")
	l, dir := newLinks(2, nil), t.TempDir()
	server, err := startNameServer(l, 1, dir)
	if err != nil {
		t.Skip(err) // another server may listen on all addresses
	}
	defer server.conn.Close()
	m, err := newMounts(dir, "")
	testutil.Must(t, err)
	defer m.close()
	for _, target := range []int{1, 2} {
		l.set(chaos.InForce{{Fault: chaos.Fault{Kind: chaos.NameServer, Params: chaos.Params{Refuse: true}}, Nodes: []int{target}}})
		out, err := m.command("getent", "hosts", "node-2"+nodeDomain).Output()
		if resolved := strings.HasPrefix(string(out), "127.0.0.1 "); resolved != (target == 2) {
			t.Errorf("with a fault on node %d, node 1 got %q (error %v), want an address unless it is the target", target, out, err)
		}
	}
}

func TestFrozenVolumeIsPrivateAndThawsOnClose(t *testing.T) {
	skipUnless(t, "command -v mkfs.ext4 && command -v fsfreeze && test -w $(losetup --find || echo /absent)")
	volume := filepath.Join(t.TempDir(), "volume")
	m, err := newMounts("", volume)
	testutil.Must(t, err)
	defer m.close()
	testutil.Must(t, m.setFrozen(true))
	writer := m.command("mkdir", filepath.Join(volume, "new"))
	testutil.Must(t, writer.Start())
	testutil.Eventually(t, "the writer to block", func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", writer.Process.Pid))
		return strings.Contains(string(stat), "(mkdir) D")
	})
	m.close()
	testutil.Must(t, writer.Wait())
	if entries, err := os.ReadDir(volume); err != nil || len(entries) > 0 {
		t.Errorf("outside the namespace, the mount point has %v (error %v), want nothing", entries, err)
	}
}

func TestCrashDuringFreezeIsRejected(t *testing.T) {
	for at, accepted := range map[chaos.Duration]bool{3: false, 9: true} {
		plan := chaos.Plan{Schedule: chaos.Schedule{{At: 1, For: 5, Kind: chaos.HungDisk}, {At: at, For: 1, Kind: chaos.Crash}}}
		if err := CheckForDriver(plan, &driver.Driver{}); (err == nil) != accepted {
			t.Errorf("a crash at %v: got the error %v, want one only during the freeze", at, err)
		}
	}
}
