package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

// Commands wait for a cluster that is not ready, report why, and finally fail with an error that
// names the cause.
func TestCommandsReportWhyTheyWait(t *testing.T) {
	dir, port := t.TempDir(), ports.Block(t)
	bootstrap, pids := clusterUp(t, dir, port, 3)
	t.Cleanup(func() { mustRun(t, "", "cluster", "down", "--dir", dir) })
	at := []string{"--bootstrap-server", bootstrap}
	createTopic(t, bootstrap, admintest.Topic("all", 1, 3, "min.insync.replicas=3"))
	createTopic(t, bootstrap, admintest.Topic("single", 6, 1)) // some of them on each node
	if err := syscall.Kill(pids[2], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ want, arguments string }{
		{"all-0 has 2 replicas in sync, and min.insync.replicas is 3", "produce --topic all"},
		{"no leader is available", "consume --topic single --from-beginning"},
		{"no leader is available", "consume --topic single --from-beginning --timeout-ms 500"},
	} {
		arguments := append(append([]string{}, at...), strings.Fields(c.arguments)...)
		// The cluster may take a while to notice the failure. Until then, another cause is
		// reported.
		var r result
		testutil.Retry(t, c.arguments, func() error {
			r = odradek(t, "a\n", append(arguments, "--wait", "2s")...)
			if r.code != 2 || !strings.Contains(r.stderr, c.want) {
				return fmt.Errorf("got %+v, want exit code 2 and %q", r, c.want)
			}
			return nil
		})
		if !strings.Contains(c.arguments, "timeout") && !strings.Contains(r.stderr, "odradek: waiting for 2s at most: ") {
			t.Errorf("%s: got stderr %q, want a message about the wait", c.arguments, r.stderr)
		}
	}
	// One interrupt ends a wait for the brokers.
	producer := exec.Command(os.Args[0], append(at, "produce", "--topic", "all", "--wait", "1h")...)
	producer.Stdin = strings.NewReader("a\n")
	stderr, err := producer.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := producer.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(stderr, make([]byte, len("odradek: waiting"))); err != nil {
		t.Fatal(err)
	}
	interrupt(t, producer, stderr, "interrupted; lines acknowledged: 0 of 1")
}

// A broker that accepts connections but never responds is waited for until --wait expires.
func TestSilentBrokerTimesOut(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	r := odradek(t, "", "topic", "--list", "--wait", "1500ms", "--bootstrap-server", silent.Addr().String())
	if r.code != 2 || !strings.Contains(r.stderr, "odradek: waiting for 1.5s at most: no response") || !strings.Contains(r.stderr, "within 1.5s") {
		t.Errorf("got %+v, want exit code 2, %q and %q", r, "odradek: waiting for 1.5s at most: no response", "within 1.5s")
	}
}

// interrupt sends one SIGINT to a command, which must exit with 2 and print want.
func interrupt(t *testing.T, command *exec.Cmd, stderr io.Reader, want string) {
	t.Helper()
	if err := command.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	kill := time.AfterFunc(commandTimeout, func() { _ = command.Process.Kill() })
	defer kill.Stop()
	text, _ := io.ReadAll(stderr) // until the process ends
	err := command.Wait()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 2 || !strings.Contains(string(text), want) {
		t.Errorf("got %v and stderr %q, want exit code 2 and %q", err, text, want)
	}
}

func TestProduceReportsAcknowledgedLines(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address, "--topic", "t"}
	mustRun(t, "", append(at, "topic", "--create", "--partitions", "1")...)
	count := func() (end int) {
		_, err := fmt.Sscanf(mustRun(t, "", append(at, "offsets")...).stdout, "t:0:%d", &end)
		testutil.Must(t, err)
		return end
	}
	good := strings.Repeat("k:v\n", 1000)
	if r := odradek(t, good+"bad\n"+good, append(at, "produce", "--key-separator", ":")...); r.code != 2 || !strings.Contains(r.stderr, "line 1001: missing key separator") || !strings.Contains(r.stderr, "acknowledged: 1000 of 1000") {
		t.Errorf("got %+v, want exit code 2, %q and %q", r, "line 1001: missing key separator", "acknowledged: 1000 of 1000")
	}
	if n := count(); n != 1000 {
		t.Errorf("got %d records, want 1000", n)
	}
	// One interrupt ends a wait for input, and the lines read so far are written.
	command := exec.Command(os.Args[0], append(at, "produce")...)
	in, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(in, "\ufeffone more\r\n"); err != nil {
		t.Fatal(err)
	}
	testutil.EventuallyWithin(t, commandTimeout, "the line to be written", func() bool {
		return count() == 1001
	})
	interrupt(t, command, stderr, "interrupted; lines acknowledged: 1 of 1")
	if r := mustRun(t, "", append(at, "consume", "--from-beginning", "--max-messages", strconv.Itoa(count()))...); !strings.HasSuffix(r.stdout, "v\none more\n") {
		t.Errorf("got %+v, want the suffix %q", r, "v\none more\n")
	}
}
