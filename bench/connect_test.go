package bench

import (
	"context"
	"net"
	"testing"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/brokertest"
)

func TestConnectingIsNotMeasured(t *testing.T) {
	const handshake = 2 * time.Second
	for name, settings := range map[string]string{
		"paced":        `"rate": 100, "seconds": 1, "read": "beside"`,
		"transactions": `"rate": 100, "records": 100, "transaction_records": 10, "read": "beside"`,
		"later read":   `"records": 100`,
		"batches":      `"records": 100, "client": "batches", "batch_bytes": 2000`,
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
				w, err := ParseWorkload([]byte(`{"record_bytes": 100, ` + settings + `}`))
				if err != nil {
					t.Fatal(err)
				}
				r, err := w.Run(t.Context(), Options{BootstrapServers: c.Bootstrap(), Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
					pause.For(ctx, handshake)
					return c.Dial(ctx, network, address)
				}})
				if err != nil {
					t.Fatal(err)
				}
				if max(r.ProduceMs.Max/1000, r.EndToEndMs.Max/1000, r.Produce.Seconds, r.Consume.Seconds) >= 0.9*handshake.Seconds() {
					t.Errorf("a figure includes a handshake of %v:\n%s", handshake, r.Text())
				}
			})
		})
	}
}

func TestWarmUpUsesTheMeasuredClients(t *testing.T) {
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		sent := captureBatches(t, c)
		r := mustRun(t, c, `{"record_bytes": 100, "rate": 10, "seconds": 2, "warmup_seconds": 1.05, "read": "beside"}`, Options{})
		if len(sent.topics) != 1 || r.Produce.Records != 20 {
			t.Errorf("got %d topics and %d measured records, want 1 and 20", len(sent.topics), r.Produce.Records)
		}
	})
}

func TestLaterReadHasNoRateToKeep(t *testing.T) {
	r := runWithFaults(t, `{"record_bytes": 100, "rate": 100, "records": 100}`)
	if r.Produce.Bound != "rate" || r.Consume.Bound == "rate" {
		t.Errorf("writing is limited by %q and reading by %q, want the rate only for writing", r.Produce.Bound, r.Consume.Bound)
	}
}
