package main

import (
	"strings"
	"testing"

	"odradek/broker/base/ports"
)

// Voters can be removed, added and replaced, and repeating a change succeeds, as it must after an
// interruption.
func TestVoterChangesCanBeRepeated(t *testing.T) {
	dir := t.TempDir()
	bootstrap, _ := clusterUp(t, dir, ports.Block(t), 3)
	t.Cleanup(func() { mustRun(t, "", "cluster", "down", "--dir", dir) })
	run := func(arguments string) result {
		return odradek(t, "", append(strings.Fields("quorum "+arguments), "--bootstrap-server", bootstrap)...)
	}
	for _, c := range []struct{ arguments, summary, last string }{
		{"remove-controller --controller-id 3", "voters: 1, 2; the quorum needs 2 of 2, and tolerates no more failures than with 1", "node 3 is no longer a voter"},
		{"add-controller --controller-id 3", "voters: 1, 2, 3; the quorum needs 2 of 3", "node 3 is a voter"},
		{"add-controller --controller-id 3", "voters: 1, 2, 3", "node 3 is a voter"},
		{"replace-controller --controller-id 3", "voters: 1, 2, 3", "node 3 is a voter"},
		{"replace-controller --controller-id 1 --with 2", "voters: 2, 3", "node 2 is a voter in place of node 1"},
		{"replace-controller --controller-id 1 --with 2", "voters: 2, 3", "node 2 is a voter in place of node 1"},
	} {
		if r := run(c.arguments); r.code != 0 || !strings.HasPrefix(r.stdout, c.summary) || r.lastLine() != c.last {
			t.Errorf("%s: got %+v, want exit code 0, the prefix %q and %q", c.arguments, r, c.summary, c.last)
		}
	}
	for arguments, want := range map[string]string{
		"remove-controller --controller-id 1":           "--controller-id 1: this node is not a voter",
		"replace-controller --controller-id 7 --with 1": "--controller-id 7: this node is not a voter",
		"add-controller --controller-id 7 --wait 1s":    "node 7 has not joined the cluster",
	} {
		if r := run(arguments); r.code != 2 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: got %+v, want exit code 2 and %q", arguments, r, want)
		}
	}
}
