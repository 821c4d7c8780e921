package traffic

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A sentBatch is a batch that awaits its response.
type sentBatch struct {
	partition Partition
	records   int
	event     int // its index in Log.Produces, or -1
}

func (c *Conn) onProduce(at time.Duration, clientID string, req *kmsg.ProduceRequest) responseHandler {
	sent := map[wirePartition][]sentBatch{}
	total := 0
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			w := wirePartition{topic.Topic, topic.TopicID, part.Partition}
			p, ok := c.resolve(w)
			if !ok {
				continue
			}
			for b, err := range batches(part.Records) {
				if err != nil {
					c.skipBatch(p, err)
					break
				}
				event := c.recordProduce(Produce{ClientID: clientID, Sent: at, Partition: p, Acks: req.Acks}, b)
				sent[w] = append(sent[w], sentBatch{p, int(b.NumRecords), event})
				total += int(b.NumRecords)
			}
		}
	}
	if req.Acks == 0 { // there will be no response
		c.observer.count(at, c.client, total, 0)
		return nil
	}
	return handle(func(at time.Duration, resp *kmsg.ProduceResponse) {
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				c.onProduced(at, sent[wirePartition{topic.Topic, topic.TopicID, part.Partition}], part.ErrorCode, part.BaseOffset)
			}
		}
	})
}

// recordProduce completes an event from its batch. It returns the event's index, or -1 if it is not
// recorded.
func (c *Conn) recordProduce(event Produce, b *batch) int {
	o := c.observer
	records, ok := c.observedRecords(event.Sent, b, event.Partition)
	if !ok || !o.reserve(event.Sent, eventBytes+len(event.ClientID)+len(records)*recordBytes) {
		return -1
	}
	event.Client, event.Broker, event.BaseOffset = c.client, c.broker, -1
	event.ProducerID, event.ProducerEpoch, event.BaseSequence, event.Transactional = b.ProducerID, b.ProducerEpoch, b.FirstSequence, b.has(transactionalFlag)
	event.Records = slices.Clone(records)
	for i := range event.Records {
		event.Records[i].Offset = -1
	}
	if event.Transactional {
		txn := c.process.transaction(transactionKey{event.ProducerID, event.ProducerEpoch})
		txn.produces = append(txn.produces, len(o.log.Produces))
	}
	o.log.Produces = append(o.log.Produces, event)
	return len(o.log.Produces) - 1
}

// onProduced records the response for the batches of one partition.
func (c *Conn) onProduced(at time.Duration, sent []sentBatch, code int16, offset int64) {
	o := c.observer
	if code != 0 {
		offset = -1
	}
	for _, b := range sent {
		if code == 0 {
			o.count(at, c.client, b.records, 0)
		}
		if b.event < 0 {
			return
		}
		event := &o.log.Produces[b.event]
		event.Answered, event.Error, event.BaseOffset = at, code, offset
		if offset >= 0 {
			offset += int64(b.records)
			leader := replica{c.broker, b.partition}
			o.logEnds[leader] = max(o.logEnds[leader], offset)
		}
	}
}
