package bench

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/changes"
)

func TestOnlyOwnTopicsAreErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Topic("live", 1), brokertest.Topic("deleted", 1), brokertest.Topic("own-left", 1))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		_, err = kadm.NewClient(client).DeleteTopic(t.Context(), "deleted")
		testutil.Must(t, err)
		require := func(after string, want ...string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			live, err := kadm.NewClient(client).ListTopics(t.Context())
			testutil.Must(t, err)
			kept, err := changes.CallAny[[]changes.KeptTopic](t.Context(), client, changes.OpKept, changes.KeptQuery{})
			testutil.Must(t, err)
			got := live.Names()
			for _, topic := range kept {
				got = append(got, "kept "+topic.Name)
			}
			if !slices.Equal(got, want) {
				t.Errorf("after %s: got the topics %q, want %q", after, got, want)
			}
		}
		o := Options{BootstrapServers: c.Bootstrap(), Dial: c.Dial}
		testutil.Must(t, o.Erase(t.Context(), func(name string) bool { return strings.HasPrefix(name, "own-") }))
		require("Erase", "live", "kept deleted")
		w := Workload{RecordBytes: 100, Rate: 10, Seconds: 5, Groups: 1, Read: readConcurrently}
		if r, err := w.Run(t.Context(), o); err != nil || r.Leftover != "" {
			t.Errorf("got %+v and the error %v, want a result without a leftover", r, err)
		}
		require("a run", "live", "kept deleted")
		interrupted, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if _, err := w.Run(interrupted, o); err == nil {
			t.Error("an interrupted run returned no error")
		}
		require("an interrupted run", "live", "kept deleted")
	})
}

func TestTopicThatRemainsIsReported(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 100, "records": 1}`, brokertest.Fault{Key: kmsg.DeleteTopics, Error: kerr.TopicAuthorizationFailed})
	if !strings.Contains(r.Leftover, "TOPIC_AUTHORIZATION_FAILED") {
		t.Errorf("got the leftover %q, want the reason why the topic remains", r.Leftover)
	}
}
