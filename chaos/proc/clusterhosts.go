package proc

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"odradek/chaos/apps/external"
)

const hostsFile = "/etc/hosts"

// hostNames returns the hosts of some addresses, except loopback.
func hostNames(addresses []string) (names []string) {
	for _, address := range addresses {
		if host, _, _ := net.SplitHostPort(address); !external.IsLoopback(host) && !slices.Contains(names, host) {
			names = append(names, host)
		}
	}
	return names
}

// clusterHosts returns the words that precede a command so that the hosts of the cluster's fixed
// addresses resolve to 127.0.0.1, or nil if they already do. The command gets a mount namespace with a
// hosts file that is written to dir; the system's file is not changed.
//
// If that is impossible, it is an error. The names might otherwise lead the program to a real cluster.
func clusterHosts(addresses []string, dir string) ([]string, error) {
	names := hostNames(addresses)
	if len(names) == 0 {
		return nil, nil
	}
	system, err := os.ReadFile(hostsFile)
	if err != nil {
		return nil, err
	}
	own, changed := withLoopbackNames(string(system), names)
	if !changed {
		return nil, nil
	}
	name := filepath.Join(dir, "hosts.txt")
	if err := os.WriteFile(name, []byte(own), 0o644); err != nil {
		return nil, err
	}
	launcher := []string{"unshare", "--mount"}
	if os.Geteuid() != 0 {
		launcher = append(launcher, "--map-current-user", "--keep-caps")
	}
	launcher = append(launcher, "sh", "-c", `mount --bind "$0" `+hostsFile+` && exec "$@"`, name)
	if out, err := exec.Command(launcher[0], append(launcher[1:], "true")...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("this system does not allow a private %s (%w: %s): add the line `127.0.0.1 %s` to it, or give the program {bootstrap} instead",
			hostsFile, err, bytes.TrimSpace(out), strings.Join(names, " "))
	}
	return launcher, nil
}

// withLoopbackNames returns a hosts file in which the names have only the address 127.0.0.1, and
// reports whether that differs from the given one.
func withLoopbackNames(hosts string, names []string) (own string, changed bool) {
	own = "127.0.0.1 " + strings.Join(names, " ") + "\n"
	missing := slices.Clone(names)
	for line := range strings.Lines(hosts) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(fields[1:]), func(name string) bool { return slices.Contains(names, name) })
		if fields[0] == "127.0.0.1" {
			missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(fields, name) })
		} else if len(others) < len(fields)-1 {
			changed = true
		}
		if len(others) > 0 {
			own += fields[0] + " " + strings.Join(others, " ") + "\n"
		}
	}
	return own, changed || len(missing) > 0
}
