package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/internal/tier/store"
)

func TestBackupRequestsAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, network: memenv.NewNet(), voters: "1@node1:9093", brokers: map[int]*Broker{}, store: &store.Memory{}}
		c.start(1, []config.Property{{Key: "remote.log.storage.url", Value: "file:///bucket"}})
		c.waitReady()
		time.Sleep(time.Minute)
		values := measured(c.brokers[1])
		for _, name := range []string{"odradek_object_store_requests_total put", "odradek_object_store_requests_total list", "odradek_object_store_bytes_total put"} {
			if values[name] == 0 {
				t.Errorf("after the first backup of a cluster without topics, %s is 0, want more", name)
			}
		}
	})
}
