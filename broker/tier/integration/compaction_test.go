package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/replica"
)

// A restore aborts a transaction whose marker is not uploaded, so its records must not replace
// earlier ones yet.
func TestCompactionWaitsForUploadOfTheMarker(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01")
		write := func(client *kgo.Client, key string) {
			c.send(client, &kgo.Record{Key: []byte(key), Value: segmentFiller})
		}
		write(c.client, "key")
		producer := c.newClient(kgo.TransactionalID("producer"))
		c.must(producer.BeginTransaction())
		write(producer, "key")
		write(producer, "active")
		c.must(producer.EndTransaction(c.ctx(), kgo.TryCommit))
		c.awaitOffset(replica.TimestampEarliestPendingUpload, 2)
		time.Sleep(5 * time.Second)
		if got, want := c.consume(0, "active"), []string{"key", "key", "active"}; !slices.Equal(got, want) {
			c.t.Fatalf("before the marker is uploaded, the log has %v, want %v", got, want)
		}

		write(c.client, "last")
		c.retry("the first value is compacted away", func() error {
			if got, want := c.consume(0, "last"), []string{"key", "active", "last"}; !slices.Equal(got, want) {
				return fmt.Errorf("the log has %v, want %v", got, want)
			}
			return nil
		})
	})
}
