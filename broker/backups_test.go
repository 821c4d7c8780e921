package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/share/state"
	"odradek/broker/tier/store"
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

func TestBackupDoesNotWaitForUnavailableShareCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, network: memenv.NewNet(), voters: "1@node1:9093", brokers: map[int]*Broker{}}
		c.start(1, nil)
		c.waitReady()
		topic, err := kadm.NewClient(c.client()).CreateTopic(t.Context(), 1, 1, nil, "orders")
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		started := time.Now() // the share state topic does not exist yet
		_, err = c.brokers[1].shareStart(t.Context(), state.Key{Group: "workers", Topic: [16]byte(topic.ID)})
		if waited := time.Since(started); err != errNoCoordinator || waited > 0 {
			t.Errorf("shareStart returned %v after %v, want %q immediately", err, waited, errNoCoordinator)
		}
	})
}
