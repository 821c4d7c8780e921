package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"odradek/broker/base/ports"
	"odradek/internal/node/web/webtest"
)

var (
	nodeLine  = regexp.MustCompile(`^node=(\d+) address=127\.0\.0\.1:(\d+) pid=(\d+) web=http://127\.0\.0\.1:\d+$`)
	readyLine = regexp.MustCompile(`^ready bootstrap=(127\.0\.0\.1:\d+(,127\.0\.0\.1:\d+)*)$`)
)

// clusterUp runs `cluster up` and parses its output: one line per node, then the bootstrap
// addresses.
func clusterUp(t *testing.T, dir string, port, nodes int) (bootstrap string, pids []int) {
	t.Helper()
	r := mustRun(t, "", "cluster", "up", "--nodes", strconv.Itoa(nodes), "--dir", dir, "--port", strconv.Itoa(port), "--web")
	for i, line := range strings.Split(strings.TrimSpace(r.stdout), "\n") {
		if i == nodes {
			found := readyLine.FindStringSubmatch(line)
			if found == nil {
				t.Fatalf("line %d: got %q, want a match of %s", i+1, line, readyLine)
			}
			return found[1], pids
		}
		found := nodeLine.FindStringSubmatch(line)
		if found == nil || found[1] != strconv.Itoa(i+1) || found[2] != strconv.Itoa(port+i) {
			t.Fatalf("line %d: got %q, want node %[1]d on port %[3]d", i+1, line, port+i)
		}
		pid, err := strconv.Atoi(found[3])
		if err != nil {
			t.Fatal(err)
		}
		pids = append(pids, pid)
	}
	t.Fatalf("got %q, want a final ready line", r.stdout)
	return "", nil
}

// A three-node cluster keeps its records through a kill -9, a second up, a down and a third up.
func TestLocalClusterSurvivesKillAndRestart(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), ports.Block(t)
	bootstrap, pids := clusterUp(t, dir, port, 3)
	t.Cleanup(func() {
		mustRun(t, "", "cluster", "down", "--dir", dir)
		if t.Failed() {
			for id := 1; id <= 3; id++ {
				log, _ := os.ReadFile(filepath.Join(dir, fmt.Sprintf("node-%d.log", id)))
				t.Logf("log of node %d:\n%s", id, log)
			}
		}
	})
	at := []string{"--bootstrap-server", bootstrap, "--topic", "t"}
	read := func(want string) {
		t.Helper()
		r := mustRun(t, "", append(at, "consume", "--from-beginning", "--timeout-ms", "120000", "--max-messages", strconv.Itoa(strings.Count(want, "\n")))...)
		if r.stdout != want {
			t.Errorf("read %d lines, want %d", strings.Count(r.stdout, "\n"), strings.Count(want, "\n"))
		}
	}
	for i := range 3 {
		url := fmt.Sprintf("http://127.0.0.1:%d/subjects", port+30+i)
		awaitRegistry(t, url)
		if status, resp := webtest.Do(t, http.DefaultClient, "GET", url, ""); status != http.StatusOK {
			t.Errorf("GET %s: got %d %s, want 200", url, status, resp)
		}
	}
	mustRun(t, "", append(at, "topic", "--create", "--partitions", "1", "--if-not-exists")...)
	if r := mustRun(t, "", append(at, "topic", "--describe")...); !strings.Contains(r.stdout, "ReplicationFactor: 3") {
		t.Errorf("not replicated by default: got %+v, want %q", r, "ReplicationFactor: 3")
	}
	mustRun(t, numberedLines(0, 1000), append(at, "produce")...)

	if err := syscall.Kill(pids[1], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	mustRun(t, numberedLines(1000, 2000), append(at, "produce")...)
	read(numberedLines(0, 2000))
	_, restarted := clusterUp(t, dir, port, 3)
	if restarted[0] != pids[0] || restarted[1] == pids[1] || restarted[2] != pids[2] {
		t.Errorf("PIDs changed from %v to %v, want only the second to change", pids, restarted)
	}
	read(numberedLines(0, 2000))

	if r := odradek(t, "", "cluster", "up", "--nodes", "1", "--dir", dir, "--port", strconv.Itoa(port)); r.code != 2 || !strings.Contains(r.stderr, "cluster down") {
		t.Errorf("two nodes would be forgotten: got %+v, want exit code 2 and %q", r, "cluster down")
	}
	mustRun(t, "", "cluster", "down", "--dir", dir)
	checkAllNodesDown(t, dir)
	mustRun(t, "", "cluster", "down", "--dir", dir) // a second down is a no-op
	clusterUp(t, dir, port, 3)
	read(numberedLines(0, 2000))
}

// If a port is in use, `cluster up` reports it and stops the nodes that it started.
func TestClusterUpStopsNodesOnFailure(t *testing.T) {
	dir, port := t.TempDir(), ports.Block(t)
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+2))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	r := odradek(t, "", "cluster", "up", "--nodes", "3", "--dir", dir, "--port", strconv.Itoa(port))
	if r.code != 2 || !strings.Contains(r.stderr, "node 3 stopped") || !strings.Contains(r.stderr, "address already in use") {
		t.Errorf("got %+v, want exit code 2, %q and %q", r, "node 3 stopped", "address already in use")
	}
	checkAllNodesDown(t, dir)
}

// checkAllNodesDown fails the test if a process of the three-node cluster in dir is running.
func checkAllNodesDown(t *testing.T, dir string) {
	t.Helper()
	const want = "node 1 down\nnode 2 down\nnode 3 down\n"
	if got := mustRun(t, "", "cluster", "node", "--dir", dir, "status").stdout; got != want {
		t.Errorf("cluster node status: got %q, want %q", got, want)
	}
}
