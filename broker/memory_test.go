package broker

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
)

type limitedMachine struct {
	env.Disk
	memory int64
}

func (m limitedMachine) MemoryMax() int64 { return m.memory }

func TestTierCacheFitsTheMemoryLimitUnlessConfigured(t *testing.T) {
	for _, test := range []struct {
		settings     []config.Property
		memory, want int64
	}{
		{nil, 512 << 20, 64 << 20},
		{nil, 16 << 30, 256 << 20},
		{[]config.Property{{Key: "remote.log.cache.bytes", Value: "268435456"}}, 512 << 20, 256 << 20},
	} {
		static, _, err := config.Load(append(test.settings, config.Property{Key: "log.dirs", Value: "data"}))
		testutil.Must(t, err)
		if got := tierCacheBytes(static, limitedMachine{memory: test.memory}); got != test.want {
			t.Errorf("the cache has %d bytes with %d bytes of memory and %v, want %d", got, test.memory, test.settings, test.want)
		}
	}
}

// A share fetch waits for the write of its acknowledgements, which is a node's request. It must not
// hold the memory that this write needs.
func TestClientOnInterBrokerListenerHoldsNoMemoryOfNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, []config.Property{
			{Key: "listeners", Value: "PLAINTEXT://node%d:9092,NODES://node%d:9094,CONTROLLER://node%d:9093"},
			{Key: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT"},
			{Key: "inter.broker.listener.name", Value: "NODES"},
			{Key: "queued.max.request.bytes", Value: "104857600"},
		}...)
		conn, err := c.network.Dial(t.Context(), "node1:9094")
		testutil.Must(t, err)
		defer conn.Close()
		req := &kmsg.ShareFetchRequest{Version: 1, Topics: make([]kmsg.ShareFetchRequestTopic, 10_000)}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		_, err = conn.Write(frame[:len(frame)-1]) // an incomplete request stays in memory
		testutil.Must(t, err)
		synctest.Wait()
		if b := c.brokers[1].budgets; b.clients.Used() == 0 || b.nodes.Used() > 0 {
			t.Errorf("the request holds %d bytes of the clients' budget and %d of the nodes', want only the former", b.clients.Used(), b.nodes.Used())
		}
	})
}
