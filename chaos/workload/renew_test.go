package workload

import (
	"io"
	"testing"
	"testing/synctest"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// A producer that restarted its sequence numbers would have its next batch taken for a duplicate.
func TestRenewerKeepsRecordsAfterAStaleUnknownTopicID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.Start(t, brokertest.InMemory())
		testutil.Must(t, cluster.CreateTopic("t", 1))
		writer, err := history.NewWriter(io.Discard, history.Header{})
		testutil.Must(t, err)
		p := &Process{Name: "renewer", Seeds: cluster.Bootstrap(), Dial: cluster.Dial, History: history.NewRecorder(writer, "renewer", func() int64 { return 0 })}
		r := &renewer{Process: p, plan: chaos.Renewer{Topic: chaos.Topic{Name: "t"}}}
		r.producer, err = r.newProducer()
		testutil.Must(t, err)
		defer func() { r.producer.Close() }()
		for range 2 {
			testutil.Must(t, r.send(t.Context(), p))
			testutil.Must(t, r.producer.Flush(t.Context()))
			r.replaced.Store(true) // as after the response of a lagging node
		}
		ends, err := newAdmin(r.producer).ListEndOffsets(t.Context(), "t")
		if end := ends["t"][0].Offset; err != nil || end != 2 {
			t.Errorf("the log has %d records (error %v), want 2", end, err)
		}
	})
}
