package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/cmdutil"
)

func TestVoterIsFoundByIDOrDirectory(t *testing.T) {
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
		{2, cmdutil.FormatUUID([16]byte{21}), 21, ""},
		{3, cmdutil.FormatUUID([16]byte{30}), 30, ""}, // one that never registered
		{2, "", 0, "add --controller-directory-id"},
		{3, "", 0, "--controller-id 3: this node is not a voter"},
		{1, "nonsense", 0, "--controller-directory-id nonsense: no voter"},
	} {
		found, err := directoryOfVoter(voters, c.id, c.directory)
		if c.words == "" && (err != nil || found != [16]byte{c.want}) {
			t.Errorf("%+v: got directory %x and error %v, want directory %x", c, found, err, c.want)
		}
		if c.words != "" && (err == nil || !strings.Contains(err.Error(), c.words)) {
			t.Errorf("%+v: got error %v, want %q", c, err, c.words)
		}
	}
}

func TestRequestedChangesMatchVoterList(t *testing.T) {
	one, two := quorumMember{ReplicaDirectoryID: [16]byte{1}}, quorumMember{ReplicaDirectoryID: [16]byte{2}}
	changes := requestedChanges{one.ReplicaDirectoryID: false, two.ReplicaDirectoryID: true}
	if !changes.appliedIn([]quorumMember{two}) || changes.appliedIn([]quorumMember{one, two}) || changes.appliedIn(nil) {
		t.Error("appliedIn must accept only the list with just the second voter")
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
		t.Errorf("got error %v and\n%s\nwant\n%s", err, out.String(), want)
	}
}
