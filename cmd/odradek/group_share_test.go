package main

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func connectTo(t *testing.T, address string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.MetadataMinAge(10*time.Millisecond))...)
	testutil.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

// workUntil returns the values that the share group w gets up to last. It rejects those that start
// with "bad".
func workUntil(t *testing.T, c *brokertest.Cluster, last string) (values []string) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	member := connectTo(t, c.Bootstrap()[0], kgo.ShareGroup("w"), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*time.Millisecond))
	defer member.Close()
	for !slices.Contains(values, last) {
		for _, r := range member.PollFetches(ctx).Records() {
			if values = append(values, string(r.Value)); bytes.HasPrefix(r.Value, []byte("bad")) {
				r.Ack(kgo.AckReject)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
		testutil.Must(t, cmp.Or(ctx.Err(), member.FlushAcks(ctx)))
	}
	return values
}

func TestAcceptedRecordsSurviveASkipAndASwitch(t *testing.T) {
	t.Parallel()
	small := brokertest.Set("share.coordinator.state.topic.num.partitions", "1")
	source, target := brokertest.Start(t, small, brokertest.Topic("t", 1)), brokertest.Start(t, small)
	runSteps(t, source, []step{
		{line: "config alter -g w share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.missing"},
		{line: "produce t", input: "bad1\na\nbad2\nb\nc\n"},
	})
	workUntil(t, source, "c")
	runSteps(t, source, []step{
		{line: "group --describe w -o json", want: `"Current":0,"End":5,"Lag":2 … t-0 is blocked at offset 0 … dlq.missing`},
		{line: "group skip w -t t:0 --execute"},
		{line: "produce t", input: "d\n"},
		{line: "group describe w -o json", want: `"Current":2,"End":6,"Lag":2`},
	})
	if r := (step{line: "group reset-offsets w -t t --to-offset 3"}).run(t, source); !strings.Contains(r.stderr, "2 records that the group has finished are delivered again") {
		t.Errorf("a reset printed %q, want a warning about the accepted records", r.stderr)
	}
	for _, line := range []string{"mirror --once", "mirror switch --execute"} {
		mustRun(t, "", append(strings.Fields(line), "--from", source.Bootstrap()[0], "--to", target.Bootstrap()[0])...)
	}
	for name, c := range map[string]*brokertest.Cluster{"source": source, "target": target} {
		if got, want := workUntil(t, c, "d"), []string{"bad2", "d"}; !slices.Equal(got, want) {
			t.Errorf("the %s delivered %q, want %q", name, got, want)
		}
	}
}
