package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/doctor"
)

func TestDoctorTellsRunningSilentAndStoppedNodesApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		e := &examination{client: client, snapshot: &doctor.Cluster{}}
		for id := 1; id <= 3; id++ {
			e.snapshot.Nodes = append(e.snapshot.Nodes, doctor.Node{ID: int32(id), Address: c.Node(id).Address(), Down: true})
		}
		c.Node(2).Isolate()
		c.Node(3).Kill()
		e.probeFenced(t.Context())
		for _, n := range e.snapshot.Nodes {
			if n.Responds != (n.ID == 1) || n.Silent != (n.ID == 2) {
				t.Errorf("node %d responds: %t, is silent: %t; want only node 1 to respond, and only node 2 to be silent", n.ID, n.Responds, n.Silent)
			}
		}
	})
}
