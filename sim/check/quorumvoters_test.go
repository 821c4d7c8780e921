package check

import (
	"encoding/binary"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"

	"odradek/sim/host"
)

func servers(voters ...string) (c raft.Configuration) {
	for _, ip := range voters {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(ip), Address: raft.ServerAddress(ip + ":9093")})
	}
	c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Nonvoter, ID: "observer", Address: "10.0.0.9:9093"})
	return c
}

// The configuration is read from a log and from a snapshot as raft and the broker write them.
func TestVotersAreRead(t *testing.T) {
	want := configuration{index: 7, voters: []string{"10.0.0.1", "10.0.0.2"}}
	if got := configurationOf(7, raft.DecodeConfiguration(raft.EncodeConfiguration(servers("10.0.0.2", "10.0.0.1")))); !reflect.DeepEqual(got, want) {
		t.Errorf("configuration from the log is %+v, want the two sorted voters", got)
	}
	meta, err := json.Marshal(raft.SnapshotMeta{ConfigurationIndex: 7, Configuration: servers("10.0.0.2", "10.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	file := append([]byte("state"), meta...)
	file = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(file, 1), uint32(len(meta))), 2)
	if got, err := snapshotVoters(file); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("configuration from the snapshot is %+v, error %v; want the two sorted voters", got, err)
	}
	for _, cut := range [][]byte{nil, file[len(file)-12:]} {
		if _, err := snapshotVoters(cut); err == nil {
			t.Error("nothing is wrong with a part of a snapshot")
		}
	}
}

// A decision needs a majority of the voters, and each configuration a majority of its own voters.
func TestDecisionsNeedMajority(t *testing.T) {
	simulation := host.New(host.Config{})
	defer simulation.Close()
	c := &Cluster{}
	for _, ip := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		n, err := simulation.AddNode(host.NodeConfig{Name: "node-" + ip[len(ip)-1:], IP: ip})
		if err != nil {
			t.Fatal(err)
		}
		c.Brokers = append(c.Brokers, n)
	}
	all := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	for _, test := range []struct {
		name   string
		voters []configuration // in the leader's log, which has ten entries
		ends   [2]uint64       // of the other logs
		entry  uint64
		fine   bool
	}{
		{"a majority has it", []configuration{{1, all}}, [2]uint64{11, 2}, 10, true},
		{"only the leader has it", []configuration{{1, all}}, [2]uint64{10, 2}, 10, false},
		{"it is the only voter", []configuration{{1, all}, {5, all[:2]}, {6, all[:1]}}, [2]uint64{7, 7}, 10, true},
		{"two votes were taken at once", []configuration{{1, all}, {9, all[:2]}, {10, all[:1]}}, [2]uint64{9, 9}, 10, false},
		{"the only voter adds another", []configuration{{1, all[:1]}, {10, all[:2]}}, [2]uint64{2, 2}, 10, true},
		{"it then decides alone", []configuration{{1, all[:1]}, {9, all[:2]}}, [2]uint64{10, 2}, 10, false},
		{"a vote is being taken", []configuration{{1, all}, {10, all[:2]}}, [2]uint64{10, 2}, 9, true},
		{"a vote is being given", []configuration{{1, all[:2]}, {10, all}}, [2]uint64{2, 10}, 9, true},
	} {
		logs := []quorumLog{{node: "node-1", first: 1, terms: make([]uint64, 10), voters: test.voters}}
		for i, end := range test.ends {
			logs = append(logs, quorumLog{node: c.Brokers[i+1].Name(), first: 1, terms: make([]uint64, end-1)})
		}
		if detail := c.uncommitted(&logs[0], logs, test.entry); (detail == "") != test.fine {
			t.Errorf("%s: uncommitted gave the wrong result %q", test.name, detail)
		}
		c.copies.mayHaveLostData = []int{2, 3} // their disks were exchanged: they may have had everything
		if detail := c.uncommitted(&logs[0], logs, test.entry); detail != "" {
			t.Errorf("%s, in doubt: got the violation %q, want none", test.name, detail)
		}
		c.copies.mayHaveLostData = nil
	}
}
