package broker

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/share/state"
	"odradek/broker/tier/backup"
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

func TestBackupNamesBrokerWithItsOwnStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, network: memenv.NewNet(), voters: "1@node1:9093,2@node2:9093,3@node3:9093", brokers: map[int]*Broker{}}
		shared := &store.Memory{}
		for i, s := range []store.Store{shared, shared, &store.Memory{}} {
			c.store = s
			c.start(i+1, []config.Property{{Key: "remote.log.storage.url", Value: "file:///bucket"}})
		}
		c.waitReady()
		report, err := backup.Now(t.Context(), c.client(), backup.Options{}, nil)
		if testutil.Must(t, err); !slices.Equal(report.Unshared, []int32{3}) {
			t.Errorf("the nodes %v don't share the store, want node 3", report.Unshared)
		}
		if found := c.brokers[1].backupProblems(); len(found) != 1 || !strings.Contains(found[0].Detail, "don't share one store") {
			t.Errorf("got the problems %+v, want only the store that is not shared", found)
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
