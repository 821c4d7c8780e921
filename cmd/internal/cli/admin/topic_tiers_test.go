package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestDescribeShowsTiersOnlyForTieredTopics(t *testing.T) {
	t.Parallel()
	cluster := brokertest.Start(t, brokertest.TieredStorage(), brokertest.Set("remote.log.copy.lag.max.ms", "1"),
		brokertest.Topic("tiered", 1, "remote.storage.enable=true"), brokertest.Topic("plain", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "tiered", Value: []byte("v")}).FirstErr())
	found, err := kadm.NewClient(client).Metadata(t.Context(), "plain", "tiered")
	testutil.Must(t, err)
	testutil.Retry(t, "the record to be uploaded", func() error {
		var out strings.Builder
		if err := (topicOptions{pageSize: 10}).show(t.Context(), client, found, &out); err != nil {
			return err
		}
		const want = "\tTieredBytes: 69\tLocalStartOffset: 0\n" // a batch header of 61 bytes, and one record
		if got := out.String(); !strings.HasSuffix(got, want) || strings.Count(got, "TieredBytes")+strings.Count(got, "LocalStart") != 2 {
			return fmt.Errorf("got %q, want %q on the last line only", got, want)
		}
		return nil
	})

	cluster.Inject(brokertest.Fault{Key: kmsg.DescribeLogDirs, Error: kerr.KafkaStorageError})
	var out strings.Builder
	testutil.Must(t, topicOptions{pageSize: 10}.show(t.Context(), client, found, &out))
	if got := out.String(); strings.Count(got, "TieredBytes: N/A") != 1 {
		t.Errorf("got %q, want an unknown size for the tiered partition", got)
	}
}
