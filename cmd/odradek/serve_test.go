package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// serverProcess is a running `odradek serve`.
type serverProcess struct {
	address string
	process *exec.Cmd
	logged  sync.WaitGroup
	mu      sync.Mutex // guards log until logged is done
	log     strings.Builder
}

var servingLine = regexp.MustCompile(`\bserving\b.*\baddresses\b[^\[]*\["?([^\]\s"]+)`) // the first address

// startServer starts `odradek serve` and waits until it logs its address.
func startServer(t *testing.T, arguments ...string) *serverProcess {
	t.Helper()
	s := &serverProcess{process: exec.Command(os.Args[0], append([]string{"serve"}, arguments...)...)}
	stderr, err := s.process.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.process.Start(); err != nil {
		t.Fatal(err)
	}
	address := make(chan string, 1)
	s.logged.Go(func() {
		defer close(address)
		for log := bufio.NewReader(stderr); ; {
			line, err := log.ReadString('\n')
			s.mu.Lock()
			s.log.WriteString(line)
			s.mu.Unlock()
			if found := servingLine.FindStringSubmatch(line); found != nil {
				address <- found[1]
			}
			if err != nil {
				return
			}
		}
	})
	t.Cleanup(func() { _ = s.process.Process.Kill() }) // in case the test does not stop it
	select {
	case s.address = <-address:
	case <-time.After(commandTimeout):
	}
	if s.address == "" {
		_ = s.process.Process.Kill()
		s.logged.Wait()
		t.Fatalf("the server did not start: %s", s.log.String())
	}
	return s
}

// stop interrupts the server as Ctrl-C does, and returns its log. The server must exit with 0.
func (s *serverProcess) stop(t *testing.T) string {
	t.Helper()
	if err := s.process.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	s.logged.Wait()
	if err := s.process.Wait(); err != nil {
		t.Fatalf("the server exited with %v, want exit code 0: %s", err, s.log.String())
	}
	return s.log.String()
}

// kill simulates a crash of the server.
func (s *serverProcess) kill(t *testing.T) {
	t.Helper()
	if err := s.process.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	s.logged.Wait()
	_ = s.process.Wait() // The error only reports the kill.
}

// A single node keeps its records through a graceful restart and a crash.
func TestSingleNodeSurvivesRestartAndCrash(t *testing.T) {
	data := filepath.Join(t.TempDir(), "made", "by", "serve")
	s := startServer(t, "--data", data, "--listen", "127.0.0.1:0")
	at := func() []string { return []string{"--bootstrap-server", s.address, "--topic", "greetings"} }
	read := func(want string) {
		t.Helper()
		r := mustRun(t, "", append(at(), "consume", "--partition", "0", "--from-beginning", "--timeout-ms", "120000", "--max-messages", strconv.Itoa(strings.Count(want, "\n")))...)
		if r.stdout != want {
			t.Errorf("read %d lines, want %d", strings.Count(r.stdout, "\n"), strings.Count(want, "\n"))
		}
	}
	if r := mustRun(t, "", append(at(), "topic", "--create", "--partitions", "2")...); r.stdout != "Created topic greetings.\n" {
		t.Errorf("got %+v, want %q", r, "Created topic greetings.\n")
	}
	mustRun(t, numberedLines(0, 300), append(at(), "produce", "--partition", "0", "--compression-codec", "zstd")...)
	read(numberedLines(0, 300))
	if log := s.stop(t); strings.Contains(log, "level=WARN") || strings.Contains(log, "level=ERROR") {
		t.Errorf("got warnings or errors in the log of a clean start and stop:\n%s", log)
	}
	s = startServer(t, "--data", data, "--listen", "127.0.0.1:0")
	read(numberedLines(0, 300))
	mustRun(t, numberedLines(300, 500), append(at(), "produce", "--partition", "0", "--acks", "1")...)
	s.kill(t)
	s = startServer(t, "--data", data, "--listen", "127.0.0.1:0")
	read(numberedLines(0, 500))
	if r := odradek(t, "", "serve", "--data", data, "--listen", "127.0.0.1:0"); r.code != 2 || !strings.Contains(r.stderr, "locked by a process") {
		t.Errorf("a second process on the same data: got %+v, want exit code 2 and %q", r, "locked by a process")
	}
	if r := odradek(t, "", "serve", "--data", t.TempDir(), "--listen", s.address); r.code != 2 || !strings.Contains(r.stderr, "address already in use") {
		t.Errorf("a second process on the same port: got %+v, want exit code 2 and %q", r, "address already in use")
	}
	s.stop(t)
}

func TestProfileIsWrittenWhenTheBrokerStops(t *testing.T) {
	name := filepath.Join(t.TempDir(), "cpu")
	startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--cpu-profile", name).stop(t)
	if content, err := os.ReadFile(name); err != nil || !strings.HasPrefix(string(content), "\x1f\x8b") {
		t.Errorf("got %d bytes and error %v, want a gzipped profile", len(content), err)
	}
}

// The output of `odradek topic` matches kafka-topics, and commands report missing topics and
// partitions.
func TestTopicOutputAndErrors(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--set", "num.partitions=3")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address}
	topic := func(arguments ...string) result { return odradek(t, "", append(append(at, "topic"), arguments...)...) }
	if r := topic("--create", "--topic", "a", "--config", "max.message.bytes=200000"); r.code != 0 {
		t.Fatalf("got %+v, want exit code 0", r)
	}
	if r := topic("--list"); r.stdout != "a\n" {
		t.Errorf("got %+v, want %q", r, "a\n")
	}
	described := regexp.MustCompile(`^Topic: a\tTopicId: [-_0-9A-Za-z]{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: max.message.bytes=200000\n` +
		`\tTopic: a\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n\tTopic: a\tPartition: 1\t`)
	if r := topic("--describe", "--topic", "a"); !described.MatchString(r.stdout) {
		t.Errorf("got %q, want a match of %s", r.stdout, described)
	}
	var machines []struct{ Topic string }
	if r := topic("--describe", "--output", "json"); json.Unmarshal([]byte(r.stdout), &machines) != nil || len(machines) != 1 || machines[0].Topic != "a" {
		t.Errorf("got %q, want a JSON list with topic a", r.stdout)
	}
	if r := topic("--alter", "--topic", "a", "--partitions", "5"); r.code != 0 || !strings.Contains(topic("--describe").stdout, "PartitionCount: 5") {
		t.Errorf("--alter: got %+v, want success and five partitions", r)
	}
	for name, c := range map[string]struct {
		arguments []string
		words     string
	}{
		"again":                {[]string{"topic", "--create", "--topic", "a"}, "already exists"},
		"too many replicas":    {[]string{"topic", "--create", "--topic", "b", "--replication-factor", "2"}, "replication factor"},
		"an unknown config":    {[]string{"topic", "--create", "--topic", "b", "--config", "retention.mz=1"}, "retention.mz"},
		"a bad config":         {[]string{"topic", "--create", "--topic", "b", "--config", "retention.ms=x"}, "retention.ms"},
		"a bad name":           {[]string{"topic", "--create", "--topic", "b/c"}, "b/c"},
		"fewer partitions":     {[]string{"topic", "--alter", "--topic", "a", "--partitions", "2"}, "5"},
		"delete no topic":      {[]string{"topic", "--delete", "--topic", "none"}, "UNKNOWN_TOPIC_OR_PARTITION"},
		"describe no topic":    {[]string{"topic", "--describe", "--topic", "none"}, "none"},
		"read no topic":        {[]string{"consume", "--topic", "none"}, "topic --create --topic none"},
		"write no topic":       {[]string{"produce", "--topic", "none"}, "topic --create --topic none"},
		"read no partition":    {[]string{"consume", "--topic", "a", "--partition", "5"}, "0 to 4"},
		"write no partition":   {[]string{"produce", "--topic", "a", "--partition", "5"}, "0 to 4"},
		"a record too large":   {[]string{"produce", "--topic", "a"}, "MESSAGE_TOO_LARGE"},
		"a line without a key": {[]string{"produce", "--topic", "a", "--key-separator", ":"}, "line 1"},
	} {
		r := odradek(t, strings.Repeat("x", 300000)+"\n", append(at, c.arguments...)...)
		if r.code != 2 || r.stdout != "" || !strings.Contains(r.stderr, c.words) {
			t.Errorf("%s: got %+v, want exit code 2, no output and %q", name, r, c.words)
		}
	}
	if r := topic("--delete", "--topic", "a"); r.code != 0 || topic("--list").stdout != "" {
		t.Errorf("--delete: got %+v, want success and no topics", r)
	}
}

// Keys are preserved from produce to consume, and an interrupt stops a consumer cleanly.
func TestKeysArePreservedAndConsumeStopsOnInterrupt(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address, "--topic", "keyed"}
	mustRun(t, "", append(at, "topic", "--create", "--partitions", "1")...)
	mustRun(t, "k1:v1\nk2:v2:x\n:v3\n", append(at, "produce", "--key-separator", ":")...)
	r := mustRun(t, "", append(at, "consume", "--from-beginning", "--max-messages", "3", "--print-key", "--key-separator", "=")...)
	if r.stdout != "k1=v1\nk2=v2:x\n=v3\n" {
		t.Errorf("got %+v, want %q", r, "k1=v1\nk2=v2:x\n=v3\n")
	}
	// A consumer that starts at the end of the log exits cleanly on an interrupt.
	reader := exec.Command(os.Args[0], append(at, "consume")...)
	out, err := reader.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	first := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(out).ReadString('\n')
		first <- line
		_, _ = io.Copy(io.Discard, out)
	}()
	// The consumer does not report when it has found the end, so keep producing.
	for got := ""; got == ""; {
		mustRun(t, "late\n", append(at, "produce")...)
		select {
		case got = <-first:
		case <-time.After(100 * time.Millisecond):
		}
		if got != "" && got != "late\n" {
			t.Errorf("got %q, want only the record produced after the start", got)
		}
	}
	if err := reader.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := reader.Wait(); err != nil {
		t.Errorf("consume, interrupted: %v", err)
	}
}
