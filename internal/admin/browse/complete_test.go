package browse

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func export(t *testing.T, topic *Topic) string {
	t.Helper()
	var file strings.Builder
	if err := topic.Export(t.Context(), startAt(t, topic.Oldest), View{}, nil, &file); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestUncommittedRecordsAreMarkedAndNotExported(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Set("transaction.state.log.num.partitions", "1"))
	kafka, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"), kgo.TransactionTimeout(15*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	for _, value := range []string{"declined", "paid", "undecided"} {
		if err := kafka.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if produce(t, kafka, kgo.StringRecord(value)); value == "undecided" {
			break
		}
		if err := kafka.EndTransaction(t.Context(), value == "paid"); err != nil {
			t.Fatal(err)
		}
	}
	produce(t, client(t, c), &kgo.Record{Topic: "t", Value: []byte("plain")})
	topic := open(t, kafka)
	var rows []*Row
	_, err = topic.Run(t.Context(), startAt(t, topic.Oldest), searchAll(10, false, &rows))
	got := map[string]Outcome{}
	for _, row := range rows {
		got[row.Value.Text] = row.Transaction
	}
	if want := "map[declined:aborted paid: plain: undecided:pending]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v and the error %v, want %s", got, err, want)
	}
	file := export(t, topic)
	for text, want := range map[string]bool{"paid": true, "plain": true, "still open": true, "declined": false, "undecided": false} {
		if strings.Contains(file, text) != want {
			t.Errorf("the export is\n%swant it to contain %q: %t", file, text, want)
		}
	}
}

func TestEmptyResponseDoesNotEndARead(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	kafka := client(t, c)
	produce(t, kafka, &kgo.Record{Topic: "t", Value: []byte("wanted")})
	for name, response := range map[string]kmsg.FetchResponse{
		"quota":      {ThrottleMillis: 1},
		"new leader": {Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}},
	} {
		fault := c.Inject(brokertest.Fault{Key: kmsg.Fetch, Times: 1, Respond: func(req kmsg.Request) kmsg.Response {
			response.Version = req.GetVersion()
			return &response
		}})
		if file := export(t, open(t, kafka)); !strings.Contains(file, "wanted") || fault.Hits() != 1 {
			t.Errorf("%s: exported %q after %d empty responses, want the record after one", name, file, fault.Hits())
		}
	}
}

func TestTieredRecordsAreRead(t *testing.T) {
	c := brokertest.Start(t, brokertest.TieredStorage(), brokertest.Set("log.retention.check.interval.ms", "50"),
		brokertest.Topic("t", 1, "remote.storage.enable=true", "segment.ms=1", "local.retention.ms=1"))
	kafka := client(t, c)
	topic, produced := open(t, kafka), 0
	testutil.Eventually(t, "records to leave the disk", func() bool {
		produce(t, kafka, &kgo.Record{Topic: "t"})
		produced++
		local, err := topic.offsetsAt(t.Context(), Ranges{0: {}}, earliestLocal)
		return err == nil && local[0].offset > 0
	})
	if got := strings.Count(export(t, topic), "\n"); got != produced {
		t.Errorf("exported %d records, want %d", got, produced)
	}
}
