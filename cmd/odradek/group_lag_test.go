package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/internal/admin/groups"
	"odradek/internal/node/web/webtest"
)

// TestMetricsAndCommandsAgreeOnLag compares the metrics, group --describe, and the computation for
// many groups that doctor and the console use.
func TestMetricsAndCommandsAgreeOnLag(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", ":0", "--log-format", "json",
		"--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1", "--set", "group.initial.rebalance.delay.ms=0")
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.address), kgo.MetadataMinAge(10*time.Millisecond))...)
		testutil.Must(t, err)
		t.Cleanup(client.Close)
		return client
	}
	client := connect(kgo.TransactionalID("producer"), kgo.DefaultProduceTopic("t"))
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(ctx, 1, 1, nil, "t")
	testutil.Must(t, err)
	// Offsets 0 to 2 and 8 to 10 are committed records, 4 to 6 and 12 to 14 aborted ones, and the
	// others are markers. Offsets 0 and 1 are deleted.
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		testutil.Must(t, client.BeginTransaction())
		testutil.Must(t, client.ProduceSync(ctx, kgo.StringRecord("a"), kgo.StringRecord("b"), kgo.StringRecord("c")).FirstErr())
		testutil.Must(t, client.EndTransaction(ctx, end))
	}
	testutil.Eventually(t, "the last marker", func() bool {
		ends, err := admin.ListEndOffsets(ctx, "t")
		return err == nil && ends["t"][0].Offset == 16
	})
	at := func(offset int64) (offsets kadm.Offsets) {
		offsets.AddOffset("t", 0, offset, -1)
		return offsets
	}
	deleted, err := admin.DeleteRecords(ctx, at(2))
	testutil.Must(t, errors.Join(err, deleted.Error()))
	for group, offset := range map[string]int64{"deleted": 0, "aborted": 3, "done": 11} {
		testutil.Must(t, admin.CommitAllOffsets(ctx, group, at(offset)))
	}
	connect(kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	connect(kgo.ConsumerGroup("consumer"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
	for group, kind := range map[string]string{"classic": "Classic", "consumer": "Consumer"} {
		testutil.Eventually(t, "an assignment in group "+group, func() bool {
			g, err := groups.Describe(ctx, client, group)
			return err == nil && g.Type == kind && len(g.Members) == 1 && len(g.Members[0].Partitions) == 1
		})
	}

	want := map[string]int64{"deleted": 4, "aborted": 3, "done": 0, "classic": 4, "consumer": 4}
	listed, err := groups.List(ctx, client)
	testutil.Must(t, err)
	progress, err := groups.ProgressOfAll(ctx, client, listed)
	testutil.Must(t, err)
	got := map[string]int64{}
	for group, rows := range progress {
		got[group] = groups.TotalLag(rows)
	}
	if !maps.Equal(got, want) {
		t.Errorf("ProgressOfAll returned the lags %v, want %v", got, want)
	}
	_, metrics := webtest.Do(t, http.DefaultClient, "GET", "http://"+s.metrics(t)+"/metrics", "")
	for group, lag := range want {
		if line := fmt.Sprintf("odradek_group_lag_records{group=%q,topic=\"t\"} %d\n", group, lag); !strings.Contains(metrics, line) {
			t.Errorf("got %q, want %q", metrics, line)
		}
		if isZero := strings.Contains(metrics, fmt.Sprintf("odradek_group_lag_seconds{group=%q,topic=\"t\"} 0\n", group)); isZero != (lag == 0) {
			t.Errorf("group %s has a lag of %d records, and a lag of 0 seconds: %v", group, lag, isZero)
		}
		var view struct{ Partitions []groups.Row }
		testutil.Must(t, json.Unmarshal([]byte(mustRun(t, "", "--bootstrap-server", s.address, "group", "--describe", "--group", group, "--output", "json").stdout), &view))
		if len(view.Partitions) != 1 || view.Partitions[0].Lag != lag {
			t.Errorf("group %s is described as %+v, want one partition with a lag of %d", group, view.Partitions, lag)
		}
	}
}
