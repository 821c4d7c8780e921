package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"odradek/broker/brokertest"
)

// TestMirrorCommands moves a topic from one cluster to another and back.
func TestMirrorCommands(t *testing.T) {
	t.Parallel()
	a, b := brokertest.Start(t, brokertest.Topic("orders", 2)), brokertest.Start(t, brokertest.Nodes(2))
	at := func(c *brokertest.Cluster) string { return strings.Join(c.Bootstrap(), ",") }
	from, to := at(a), at(b)
	expect := func(r result, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(r.stdout+r.stderr, want) {
				t.Errorf("got %+v, want %q", r, want)
			}
		}
	}
	produce := func(to, text string) {
		t.Helper()
		mustRun(t, text, "produce", "--topic", "orders", "--bootstrap-server", to)
	}
	consume := func(from string, wants ...string) {
		t.Helper()
		expect(mustRun(t, "", "consume", "--topic", "orders", "--from-beginning", "--max-messages", strconv.Itoa(len(wants)), "--bootstrap-server", from), wants...)
	}
	produce(from, "one\ntwo\n")
	if r := odradek(t, "", "mirror", "--from", from, "--to", from, "--once"); r.code == 0 || !strings.Contains(r.stderr, "the same cluster") {
		t.Errorf("to itself: got %+v, want a failure and %q", r, "the same cluster")
	}
	profile := filepath.Join(t.TempDir(), "cpu")
	expect(mustRun(t, "", "mirror", "--from", from, "--to", to, "--once", "--cpu-profile", profile), "2 records copied", "0 behind")
	if content, err := os.ReadFile(profile); err != nil || len(content) == 0 {
		t.Errorf("the CPU profile is missing or empty (read error: %v)", err)
	}
	produce(from, "three\n")
	expect(mustRun(t, "", "mirror", "status", "--from", from, "--to", to), "orders  2           mirror  1")
	if r := odradek(t, "x\n", "produce", "--topic", "orders", "--bootstrap-server", to); r.code == 0 || !strings.Contains(r.stderr, "POLICY_VIOLATION") {
		t.Errorf("producing to a mirror: got %+v, want a failure and %q", r, "POLICY_VIOLATION")
	}
	expectFailure := func(want string, args ...string) {
		t.Helper()
		if r := odradek(t, "", append([]string{"mirror", "--to", to}, args...)...); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("mirror %v: got %+v, want a failure and %q", args, r, want)
		}
	}
	expectFailure(`no topic to mirror for "typo"`, "status", "--from", from, "--topics", "orders,typo")
	expectFailure(`no topic to mirror for "typo"`, "switch", "--from", from, "--topics", "orders,typo", "--execute")
	expectFailure("no group typo", "--from", from, "--groups", "typo", "--once")
	expectFailure("no mirror for typo", "resume", "--topics", "orders,typo")
	expect(mustRun(t, "", "mirror", "pause", "--to", to), "paused: orders")
	expectFailure("topic orders: the mirror is paused", "--from", from, "--once")
	expect(mustRun(t, "", "mirror", "status", "--from", from, "--to", to), "paused")
	expect(mustRun(t, "", "mirror", "resume", "--to", to), "resumed: orders")
	expect(mustRun(t, "", "mirror", "switch", "--from", from, "--to", to), "1 topics: orders", "4. promote", "Nothing was changed")
	expect(mustRun(t, "", "mirror", "switch", "--from", from, "--undo", "--execute"), "no switch of these topics is incomplete")
	expect(mustRun(t, "", "mirror", "switch", "--from", from, "--to", to, "--execute"), "taken over 1 topics; 3 records were compared")
	if r := odradek(t, "x\n", "produce", "--topic", "orders", "--bootstrap-server", from); r.code == 0 {
		t.Error("the source accepts records after the switch")
	}
	produce(to, "four\n")
	consume(to, "one", "two", "three", "four")

	// Switch back. The former source is already a mirror.
	expect(mustRun(t, "", "mirror", "switch", "--from", to, "--to", from, "--execute"), "taken over 1 topics; 4 records were compared")
	mustRun(t, "", "mirror", "--from", from, "--to", to, "--once")
	produce(from, "five\n")
	consume(from, "one", "two", "three", "four", "five")
	if r := odradek(t, "", "mirror", "promote", "--to", from); r.code == 0 || !strings.Contains(r.stderr, "no such mirrors") {
		t.Errorf("got %+v, want a failure and %q", r, "no such mirrors")
	}
	expect(mustRun(t, "", "topic", "--alter", "--topic", "orders", "--config", "retention.ms=-1", "--bootstrap-server", to), "Warning: Topic orders is a mirror")
	expectFailure("no such mirrors", "promote", "--exclude", "orders", "--exclude", "other")
	expectFailure("the source is running and has offsets that these mirrors lack: orders (1)", "promote", "--topics", "orders")
	a.Node(1).Kill()
	expect(mustRun(t, "", "mirror", "promote", "--to", to), "promoted: orders", "may lack its latest records")
	produce(to, "six\n")
}
