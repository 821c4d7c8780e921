package broker

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/problem"
	"odradek/broker/tier/store"
)

// rejectingStore is a store whose uploads can be made to fail.
type rejectingStore struct {
	store.Memory
	rejects atomic.Bool
}

func (s *rejectingStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if s.rejects.Load() {
		return errors.New("access denied")
	}
	return s.Memory.Put(ctx, key, body, size)
}

func TestStoreOutageAppearsInMetricsAndProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bucket := &rejectingStore{}
		c := &testCluster{t: t, network: memenv.NewNet(), voters: "1@node1:9093", brokers: map[int]*Broker{}, store: bucket}
		c.start(1, []config.Property{
			{Key: "remote.log.storage.url", Value: "file:///bucket"}, {Key: "remote.log.copy.lag.max.ms", Value: "1000"},
			{Key: "broker.session.timeout.ms", Value: "60000"}, {Key: "broker.heartbeat.interval.ms", Value: "20000"},
		})
		c.waitReady()
		client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, map[string]*string{config.RemoteStorage: new("true")}, "t")
		testutil.Must(t, err)
		expect := func(phase string, positive map[string]bool, problems map[problem.Kind]string) {
			t.Helper()
			values := measured(c.brokers[1])
			for name, want := range positive {
				if value, ok := values[name]; !ok || value > 0 != want {
					t.Errorf("%s: %s = %v (present: %t), want positive: %t", phase, name, value, ok, want)
				}
			}
			resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), client.Broker(1)) // merging responses drops tagged fields
			testutil.Must(t, err)
			got, err := problem.Attached(&resp.Dirs[0])
			if err != nil || len(got) != len(problems) {
				t.Errorf("%s: the problems are %+v (error %v), want %v", phase, got, err, problems)
			}
			for _, p := range got {
				if want := problems[p.Kind]; want == "" || !strings.Contains(p.Detail, want) || values["odradek_storage_problems "+string(p.Kind)] != 1 {
					t.Errorf("%s: got the problem %+v, want the detail %q and a count of 1 in the metrics", phase, p, want)
				}
			}
		}

		bucket.rejects.Store(true)
		produce(t.Context(), t, client, "t", 1, 10)
		time.Sleep(aging.UploadLagMax.Value() + 2*time.Minute)
		expect("during the outage", map[string]bool{
			"odradek_tier_upload_lag_bytes": true, "odradek_tier_upload_lag_seconds": true, "odradek_tier_size_bytes": false,
			"odradek_object_store_errors_total put": true, "odradek_object_store_errors_total get": false,
		}, map[problem.Kind]string{problem.TieringFailed: "access denied", problem.StoreFailed: "access denied", problem.BackupFailed: "access denied", problem.UploadLag: "bytes"})

		bucket.rejects.Store(false)
		time.Sleep(2 * time.Minute)
		expect("afterwards", map[string]bool{
			"odradek_tier_upload_lag_bytes": false, "odradek_tier_upload_lag_seconds": false, "odradek_tier_size_bytes": true,
			"odradek_object_store_requests_total put": true, "odradek_object_store_bytes_total put": true, "odradek_backup_age_seconds": true,
		}, nil)
	})
}

func TestStoreMismatchNamesTheCause(t *testing.T) {
	for _, test := range []struct {
		urls   []string // the first is that of the node that reports
		tiered bool
		want   string
	}{
		{[]string{"", ""}, false, ""},
		{[]string{"a", "a", "b"}, true, ""},
		{[]string{"b", "a", "a"}, true, "not that of most brokers"},
		{[]string{"", "a"}, false, "only on other brokers"},
		{[]string{"", ""}, true, "topic t is tiered"},
	} {
		topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{}}}
		img := metadatatest.WithTopics(topic)
		metadatatest.Apply(img, &metadata.TierRecord{TopicID: topic.ID, Tier: metadata.Tier{Active: test.tiered, Version: 1}})
		for id, url := range test.urls {
			if img.Brokers[int32(id)] = new(metadata.Broker); url != "" {
				img.Brokers[int32(id)].Features = []metadata.FeatureRange{{Name: metadata.StoreMark(url)}}
			}
		}
		if got := storeMismatch(img, 0); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("stores %q, a tiered topic: %t: got %q, want %q", test.urls, test.tiered, got, test.want)
		}
	}
}
