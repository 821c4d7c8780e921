package driver

import "testing"

func TestInvalidStatusIsRejected(t *testing.T) {
	for _, bad := range []string{"ready", "node 1 pid x", "node 1 pid 0", "node x pid 5"} {
		if _, err := parseStatus(bad); err == nil {
			t.Errorf("%q was accepted, want an error", bad)
		}
	}
}

// A signal to a process ID below 2 would reach init or entire process groups.
func FuzzParseStatus(f *testing.F) {
	f.Add("node 1 pid 4711 rss_kB 5\r\nnode 2 down\n")
	f.Add("node 1 pid -1")
	f.Fuzz(func(t *testing.T, status string) {
		pids, _ := parseStatus(status)
		for node, pid := range pids {
			if pid < 2 {
				t.Errorf("node %d has process ID %d, want at least 2", node, pid)
			}
		}
	})
}
