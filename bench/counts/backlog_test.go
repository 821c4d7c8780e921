package counts

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/record"
)

// A response is full after the first partition, so the consumer requests the same offsets of all
// the others many times. That must not look like a reader that is stuck on damaged records.
func TestBacklogOfManyPartitionsIsReadOnce(t *testing.T) {
	const partitions = 20
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		defer w.close()
		w.createIdleTopic(partitions, 1)
		builder := record.NewBuilder()
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, 256<<10)})
		batch, err := builder.Build()
		w.must(err)
		for index := range int32(partitions) {
			req, resp := produceOf(batch), new(kmsg.ProduceResponse)
			req.Topics[0].Topic, req.Topics[0].Partitions[0].Partition = "idle", index
			w.ask(req, resp)
			w.produced(resp)
		}
		synctest.Wait()
		before := w.count.diskBytesRead.Load()

		consumer := &sessionConsumer{w, kmsg.NewPtrFetchRequest()}
		consumer.req.Version, consumer.req.SessionEpoch, consumer.req.MaxBytes = 12, 0, int32(len(batch))
		for index := range int32(partitions) {
			consumer.setOffset("idle", index, 0)
		}
		received := 0
		for range partitions {
			for _, p := range consumer.fetch() {
				if len(p.RecordBatches) > 0 {
					received += len(p.RecordBatches)
					consumer.setOffset("idle", p.Partition, 1)
				}
			}
			time.Sleep(100 * time.Millisecond)
		}

		if want := partitions * len(batch); received != want {
			t.Fatalf("the consumer received %d bytes, want %d", received, want)
		}
		if ratio := float64(w.count.diskBytesRead.Load()-before) / float64(received); ratio > 1.1 {
			t.Errorf("the broker read %.2f bytes for each byte that it sent, want at most 1.1", ratio)
		}
	})
}
