package counts

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/admintest"
	"odradek/broker/record"
)

// Without lingering, each batch costs a write on every replica and a read for every follower.
func TestBusyKeyedProducerSharesWritesAndFetches(t *testing.T) {
	const partitions, requestsPerStep, steps = 20, 3, 450
	synctest.Test(t, func(t *testing.T) {
		w := startWorld(t, new(count), 3)
		defer w.close()
		assignment := make([][]int32, partitions)
		for i := range assignment {
			assignment[i] = []int32{1, 2, 3}
		}
		w.must(admintest.CreateTopic(t.Context(), w, admintest.AssignedTopic("t", assignment)))
		time.Sleep(time.Second)
		builder := record.NewBuilder()
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, each)})
		batch, err := builder.Build()
		w.must(err)

		// produce sends a batch per request at a steady rate. It reads only responses that are long due.
		unanswered := 0
		produce := func(steps int) {
			for range steps {
				var requests []byte
				for range requestsPerStep {
					w.asked++
					req := produceOf(batch)
					req.Version, req.Topics[0].Partitions[0].Partition = 9, w.asked%partitions
					requests = append(requests, kmsg.NewRequestFormatter().AppendRequest(nil, req, w.asked)...)
				}
				_, err := w.conn.Write(requests)
				w.must(err)
				time.Sleep(time.Millisecond)
				for unanswered += requestsPerStep; unanswered > 100*requestsPerStep; unanswered-- {
					resp := new(kmsg.ProduceResponse)
					w.answer(resp, 9)
					w.produced(resp)
				}
			}
		}
		produce(10)
		w.count.readDelay.Store(int64(5 * time.Millisecond)) // the nodes are busy from here on
		defer w.count.readDelay.Store(0)
		produce(1500)
		writes, reads := w.count.diskWrites.Load(), w.count.diskReads.Load()
		produce(steps)
		perBatch := func(n int64) float64 { return float64(n) / (steps * requestsPerStep) }
		if got := perBatch(w.count.diskWrites.Load() - writes); got > 0.4 {
			t.Errorf("%.2f disk writes per batch, want at most 0.4", got)
		}
		if got := perBatch(w.count.diskReads.Load() - reads); got > 0.3 {
			t.Errorf("%.2f disk reads per batch, want at most 0.3", got)
		}
	})
}
