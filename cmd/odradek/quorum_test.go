package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestVoterIsFoundByNumberOrDirectory(t *testing.T) {
	voter := func(id int32, directory byte) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, ReplicaDirectoryID: [16]byte{directory}}
	}
	voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{voter(1, 10), voter(2, 20), voter(2, 21), voter(-1, 30)}
	for _, c := range []struct {
		id        int32
		directory string
		want      byte
		words     string
	}{
		{1, "", 10, ""},
		{2, directoryText([16]byte{21}), 21, ""},
		{3, directoryText([16]byte{30}), 30, ""}, // one that never registered
		{2, "", 0, "add --controller-directory-id"},
		{3, "", 0, "--controller-id 3: this node is not a voter"},
		{1, "nonsense", 0, "--controller-directory-id nonsense: no voter"},
	} {
		found, err := directoryOfVoter(voters, c.id, c.directory)
		if c.words == "" && (err != nil || found != [16]byte{c.want}) {
			t.Errorf("%+v: %x, %v", c, found, err)
		}
		if c.words != "" && (err == nil || !strings.Contains(err.Error(), c.words)) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAskedVotesAreShown(t *testing.T) {
	one, two := quorumMember{ReplicaDirectoryID: [16]byte{1}}, quorumMember{ReplicaDirectoryID: [16]byte{2}}
	asked := askedVotes{one.ReplicaDirectoryID: false, two.ReplicaDirectoryID: true}
	if !asked.shownBy([]quorumMember{two}) || asked.shownBy([]quorumMember{one, two}) || asked.shownBy(nil) {
		t.Error("only the second one is to vote")
	}
}

func TestShowQuorum(t *testing.T) {
	state := func(id int32, end int64) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, LogEndOffset: end}
	}
	var out strings.Builder
	err := showQuorum(&out, &kmsg.DescribeQuorumResponseTopicPartition{
		LeaderID: 2, HighWatermark: 9,
		CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{state(1, 7), state(2, 9)},
		Observers:     []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{state(3, -1)},
	})
	want := `NODE  DIRECTORY               ROLE      LAG
1     AAAAAAAAAAAAAAAAAAAAAA  voter     2
2     AAAAAAAAAAAAAAAAAAAAAA  leader    0
3     AAAAAAAAAAAAAAAAAAAAAA  observer  unknown
`
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, out.String())
	}
}

// TestVotersChange takes a vote and gives it back, each twice: what was interrupted is asked for again.
func TestVotersChange(t *testing.T) {
	dir := t.TempDir()
	bootstrap, _ := up(t, dir, portBase(t), 3)
	t.Cleanup(func() { succeed(t, "", "cluster", "down", "--dir", dir) })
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
			t.Errorf("%s: exit code %d: %s%s", c.arguments, r.code, r.stdout, r.stderr)
		}
	}
	for arguments, says := range map[string]string{
		"remove-controller --controller-id 1":           "--controller-id 1: this node is not a voter",
		"replace-controller --controller-id 7 --with 1": "--controller-id 7: this node is not a voter",
		"add-controller --controller-id 7 --wait 1s":    "node 7 has not joined the cluster",
	} {
		if r := run(arguments); r.code != 2 || !strings.Contains(r.stderr, says) {
			t.Errorf("%s: exit code %d: %s", arguments, r.code, r.stderr)
		}
	}
}
