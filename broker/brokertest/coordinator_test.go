package brokertest_test

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

func TestFirstFindCoordinatorSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory())
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for kind, name := range []string{"group", "transaction"} {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKeys = int8(kind), []string{"a", "b"}
			resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0]) // without retries
			if err != nil || len(resp.Coordinators) != 2 {
				t.Fatalf("got %v and the error %v, want two coordinators", resp, err)
			}
			for _, found := range resp.Coordinators {
				if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
					t.Errorf("finding the coordinator of %s %s: %v", name, found.Key, err)
				}
			}
		}
	})
}
