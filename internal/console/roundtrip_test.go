package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady" // makes rapid deterministic
	"odradek/broker/brokertest"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/recordtext/recordtest"
)

func TestCopyAndExportPreserveRecords(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("t", 3, "retention.ms=-1", "segment.ms=9000000000000"))
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	rapid.Check(t, func(rt *rapid.T) {
		want := recordtest.Records("t", 3).Draw(rt, "record")
		if err := client.ProduceSync(t.Context(), want).FirstErr(); err != nil {
			rt.Fatal(err)
		}
		unedited := map[int]int{}
		for i := range want.Headers {
			unedited[i] = i
		}
		form := map[string]any{
			"kind": "produce", "topic": "t", "key": formData{Kind: "original"}, "value": formData{Kind: "original"}, "headers": make([]string, len(unedited)),
			"original": map[string]any{"partition": want.Partition, "offset": want.Offset, "headers": unedited},
		}
		b.confirm(form)
		_, file := b.do("GET", exportPath(t, search{Topic: "t", Partitions: input(fmt.Sprint(want.Partition)), From: "offset", Offset: input(fmt.Sprint(want.Offset))}), "")
		first, second, _ := strings.Cut(file, "\n")
		if got, _, err := recordtext.FromJSON([]byte(first), nil); err != nil || recordtest.Describe(got) != recordtest.Describe(want) {
			rt.Fatalf("exported %s (%v), want %s", first, err, recordtest.Describe(want))
		}
		if got, _, err := recordtext.FromJSON([]byte(second), nil); err != nil || recordtest.Contents(got) != recordtest.Contents(want) {
			rt.Fatalf("the copy is %s (%v), want %s", second, err, recordtest.Contents(want))
		}
	})
}

func TestProduceShowsTheBrokersReason(t *testing.T) {
	b := serve(t, Options{Cluster: fakeCluster{brokertest.Start(t, brokertest.Topic("t", 1, "cleanup.policy=compact")), true}})()
	b.call("POST", "login", struct{}{}, nil)
	var shown change
	b.call("POST", "preview", map[string]any{"kind": "produce", "topic": "t", "key": formData{Kind: "null"}, "value": formData{"text", "v"}}, &shown)
	if status, body := b.do("POST", "api/apply", `{"id":"`+shown.ID+`"}`); status != http.StatusConflict || !strings.Contains(body, "without key") {
		t.Errorf("got %d %s, want a rejection that names the missing key", status, body)
	}
}
