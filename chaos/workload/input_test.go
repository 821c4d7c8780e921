package workload_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/workload"
)

// forgetful is a connection that breaks instead of delivering a response, once it is a second old.
type forgetful struct {
	net.Conn
	opened time.Time
}

func (c forgetful) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if time.Since(c.opened) > time.Second {
		c.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

// evenPace spreads the records of each input evenly over length, starting now.
func evenPace(length time.Duration) func(context.Context, float64) float64 {
	start := time.Now()
	return func(ctx context.Context, position float64) float64 {
		pause.For(ctx, max(time.Duration(position*float64(length))-time.Since(start), 0))
		return float64(time.Since(start)+1) / float64(max(length, 1))
	}
}

func TestInputsArriveOnceAndInOrderDespiteLostResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, length = 60, 12 * time.Second
		w := newFixture(t)
		w.serve()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		topics := []chaos.AppTopic{{Name: "orders", Partitions: 3}, {Name: "small", Partitions: 1, Config: map[string]string{"max.message.bytes": "200"}}}
		plan := chaos.Plan{Cluster: chaos.Cluster{Nodes: 1}, App: &chaos.App{Topics: topics}}
		healthy := w.process("setup")
		testutil.Must(t, workload.Setup(ctx, healthy, plan.ClusterWithAppTopics()))

		input, start := w.process("input"), time.Now()
		input.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := healthy.Dial(ctx, network, address)
			return forgetful{conn, time.Now()}, err
		}
		inputs := []chaos.Input{{Topic: "orders", Count: count, Key: "order-{n}", Value: "{n} created"}, {Topic: "orders", Count: count, Key: "order-{n}", ValueBase64: "/wA=", Headers: map[string]string{"event": "paid-{n}"}}}
		testutil.Must(t, workload.ProducePacedInputs(ctx, input, inputs, topics, evenPace(length)))

		reader, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(healthy.Dial), kgo.ConsumeTopics("orders"))
		testutil.Must(t, err)
		defer reader.Close()
		reading, stop := context.WithTimeout(ctx, 5*time.Second)
		defer stop()
		values, late := map[string]string{}, 0
		for reading.Err() == nil {
			reader.PollFetches(reading).EachRecord(func(r *kgo.Record) {
				values[string(r.Key)] += string(r.Value) + ";"
				for _, header := range r.Headers {
					values[string(r.Key)] += header.Key + "=" + string(header.Value)
				}
				if r.Timestamp.Sub(start) >= length/2 {
					late++
				}
			})
		}
		for n := 1; n <= count; n++ {
			if got, want := values[fmt.Sprint("order-", n)], fmt.Sprintf("%d created;\xff\x00;event=paid-%d", n, n); got != want {
				t.Errorf("order-%d has the values %q, want %q", n, got, want)
			}
		}
		if late < count || late > count*3/2 {
			t.Errorf("%d of %d records were sent in the second half of the time, want about half", late, 2*count)
		}

		large := []chaos.Input{{Topic: "small", Count: 1, Value: strings.Repeat("x", 1000)}}
		if err := workload.ProducePacedInputs(ctx, healthy, large, topics, evenPace(0)); !errors.Is(err, kerr.MessageTooLarge) || ctx.Err() != nil {
			t.Errorf("got the error %v, want MESSAGE_TOO_LARGE without retries", err)
		}
	})
}
