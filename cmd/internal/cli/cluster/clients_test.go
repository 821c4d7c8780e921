package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/operate"
)

func TestBusyAndThrottledClientsAreListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		client := newClient(t, c)
		for _, id := range []string{"limited", "unacknowledged"} {
			_, err := kadm.NewClient(client).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
				Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &id}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
			}})
			testutil.Must(t, err)
		}
		synctest.Wait()
		produce := func(id string, size int, acks kgo.Acks) {
			producer := newClient(t, c, kgo.ClientID(id), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
			testutil.Must(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr())
		}
		produce("busy", 500_000, kgo.AllISRAcks())
		produce("limited", 60_000, kgo.AllISRAcks())
		produce("unacknowledged", 30_000, kgo.NoAck())
		time.Sleep(time.Second)
		testutil.Must(t, newClient(t, c, kgo.ClientID("reader"), kgo.ConsumeTopics("t")).PollFetches(ctx).Err())
		for want, query := range map[string]operate.ClientQuery{
			"reader busy limited unacknowledged kgo": {}, "limited unacknowledged": {Throttled: true, Brokers: []int32{1}}, "-": {By: "user"},
		} {
			loads, err := query.Run(ctx, client)
			testutil.Must(t, err)
			var out strings.Builder
			testutil.Must(t, printClients(&out, loads, "text"))
			var ids []string
			for line := range strings.Lines(out.String()) {
				ids = append(ids, strings.Fields(line)[1])
			}
			if strings.Join(ids[1:], " ") != want {
				t.Errorf("%+v: want the client IDs %s, got:\n%s", query, want, &out)
			}
		}
	})
}

func TestApplicationsAreListedBeforeNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := newClient(t, brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Topic("t", 3)))
		testutil.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		time.Sleep(5 * time.Second)
		loads, err := operate.ClientQuery{}.Run(t.Context(), client)
		testutil.Must(t, err)
		var isApplication []bool
		for _, l := range loads {
			isApplication = append(isApplication, l.ClientID == "kgo")
		}
		if !slices.Equal(slices.Compact(isApplication), []bool{true, false}) {
			t.Errorf("got %+v, want all rows of the application before those of nodes", loads)
		}
	})
}
