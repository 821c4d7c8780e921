//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/ports"
	"odradek/internal/admin/setup"
)

// clusterNodes is the size of the test clusters. Node IDs run from 1 to clusterNodes.
const clusterNodes = 3

var program string

// runDir holds the binary and the input file while the tests run.
var runDir string

func TestMain(m *testing.M) {
	var err error
	if runDir, err = os.MkdirTemp("", "odradek-e2e-"); err != nil {
		panic(err)
	}
	program = filepath.Join(runDir, "odradek")
	if out, err := exec.Command("go", "build", "-o", program, "odradek/cmd/odradek").CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	code := m.Run()
	os.RemoveAll(runDir)
	os.Exit(code)
}

// cluster is a running cluster of real processes. pids is keyed by node ID.
type cluster struct {
	dir       string
	port      int
	flags     []string
	bootstrap []string
	pids      map[int32]int
	security  *security // nil for a plaintext cluster
}

// onClusters runs a test on a plaintext cluster, and on a secured cluster whose certificates are
// renewed while the test runs.
func onClusters(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Run("plain", func(t *testing.T) { test(t, startCluster(t)) })
	t.Run("secured", func(t *testing.T) {
		c := startCluster(t, "--secure")
		var err error
		if c.security, err = openSecurity(filepath.Join(c.dir, "secure")); err != nil {
			t.Fatal(err)
		}
		c.security.keepRenewing(t)
		test(t, c)
	})
}

// startCluster starts a three-node cluster and stops it when the test finishes. The flags are
// passed to `odradek cluster up`.
func startCluster(t *testing.T, flags ...string) *cluster {
	t.Helper()
	c := &cluster{dir: t.TempDir(), port: ports.Block(t), flags: flags}
	t.Cleanup(func() {
		if t.Failed() {
			c.showLogs(t)
		}
		if out, err := exec.Command(program, "cluster", "down", "--dir", c.dir).CombinedOutput(); err != nil {
			t.Errorf("cluster down: %v: %s", err, out)
		}
	})
	if err := c.up(); err != nil {
		t.Fatal(err)
	}
	return c
}

// up starts the nodes that are not running and records the PIDs of all nodes.
func (c *cluster) up() error {
	out, err := exec.Command(program, append([]string{"cluster", "up", "--nodes", strconv.Itoa(clusterNodes), "--dir", c.dir, "--port", strconv.Itoa(c.port),
		"--set", fmt.Sprintf("broker.session.timeout.ms=%d", sessionTimeout.Milliseconds())}, c.flags...)...).Output()
	if err != nil {
		return fmt.Errorf("cluster up: %w: %s", err, stderr(err))
	}
	c.pids = map[int32]int{}
	lines := bufio.NewScanner(bytes.NewReader(out))
	for lines.Scan() {
		var id int32
		var address string
		var pid int
		if n, _ := fmt.Sscanf(lines.Text(), "node=%d address=%s pid=%d", &id, &address, &pid); n == 3 {
			c.pids[id] = pid
		}
		if list, ok := strings.CutPrefix(lines.Text(), "ready bootstrap="); ok {
			c.bootstrap = strings.Split(list, ",")
		}
	}
	if len(c.pids) != clusterNodes || len(c.bootstrap) != clusterNodes {
		return fmt.Errorf("cluster up printed %q, want a PID and an address for every node", out)
	}
	return nil
}

// options returns the franz-go options that every client of the cluster needs.
func (c *cluster) options() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(c.bootstrap...), kgo.MetadataMinAge(metadataMinAge)}
	if c.security != nil {
		options = append(options, c.security.options()...)
	}
	return options
}

// kcat returns a kcat command that connects to the cluster.
func (c *cluster) kcat(arguments ...string) *exec.Cmd {
	cluster := []string{"-b", strings.Join(c.bootstrap, ",")}
	if c.security != nil {
		cluster = []string{"-F", c.security.ClientFile(setup.Administrator, "conf")}
	}
	return exec.Command("kcat", append(cluster, arguments...)...)
}

// kill sends SIGKILL to a node.
func (c *cluster) kill(t *testing.T, node int32) {
	t.Helper()
	if err := syscall.Kill(c.pids[node], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// showLogs prints the last warnings and errors of each node. It is brief, so that the test's own
// error stays near the end of the output.
func (c *cluster) showLogs(t *testing.T) {
	logs, _ := filepath.Glob(filepath.Join(c.dir, "node-*.log"))
	for _, name := range logs {
		content, _ := os.ReadFile(name)
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(content))), func(line string) bool { return strings.Contains(line, " level=INFO ") })
		t.Logf("%s ends with:\n%s", filepath.Base(name), strings.Join(lines[max(0, len(lines)-3):], ""))
	}
}

func stderr(err error) []byte {
	if exit, ok := err.(*exec.ExitError); ok {
		return exit.Stderr
	}
	return nil
}
