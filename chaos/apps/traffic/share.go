package traffic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

// An Acknowledgement is a range of records that a share group has finished, as a broker has confirmed.
type Acknowledgement struct {
	Group       string
	Partition   Partition
	First, Last int64
}

// sentAcknowledgements holds those of one request, without their partitions' names.
type sentAcknowledgements map[wirePartition][]Acknowledgement

// acknowledgementsOf returns the records that a request finishes. A ShareFetch request may carry them too.
func acknowledgementsOf(req kmsg.Request) sentAcknowledgements {
	sent := sentAcknowledgements{}
	switch req := req.(type) {
	case *kmsg.ShareFetchRequest:
		for _, topic := range req.Topics {
			for _, part := range topic.Partitions {
				for _, b := range part.AcknowledgementBatches {
					sent.add(req.GroupID, wirePartition{id: topic.TopicID, index: part.Partition}, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		for _, topic := range req.Topics {
			for _, part := range topic.Partitions {
				for _, b := range part.AcknowledgementBatches {
					sent.add(req.GroupID, wirePartition{id: topic.TopicID, index: part.Partition}, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	}
	return sent
}

// add adds a batch, which has one type for all of its records, or one for each.
func (s sentAcknowledgements) add(group *string, w wirePartition, first, last int64, types []int8) {
	const release, renew = 2, 4
	for i, kind := range types {
		if group == nil || kind == release || kind == renew {
			continue
		}
		a := Acknowledgement{Group: *group, First: first + int64(i), Last: last}
		if len(types) > 1 {
			a.Last = a.First
		}
		s[w] = append(s[w], a)
	}
}

// onAcknowledged records the acknowledgements for a partition, unless its response has an error.
func (c *Conn) onAcknowledged(at time.Duration, sent sentAcknowledgements, w wirePartition, code int16) {
	if code != 0 { // The topic may not exist.
		return
	}
	for _, a := range sent[w] {
		if p, ok := c.resolve(w); ok && c.observer.reserve(at, eventBytes) {
			a.Partition = p
			c.observer.log.Acknowledgements = append(c.observer.log.Acknowledgements, a)
		}
	}
}

func (c *Conn) onShareAcknowledge(sent sentAcknowledgements) responseHandler {
	return handle(func(at time.Duration, resp *kmsg.ShareAcknowledgeResponse) {
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				c.onAcknowledged(at, sent, wirePartition{id: topic.TopicID, index: part.Partition}, part.ErrorCode)
			}
		}
	})
}

// AwaitsShareFetch reports whether a share group has subscribed to a topic, but not yet fetched all of
// its partitions. By default, the group skips the records that precede that fetch.
func (o *Observer) AwaitsShareFetch(t chaos.AppTopic) bool {
	fetched, subscribed := o.shareFetched[t.Name]
	return subscribed && len(fetched) < t.Partitions
}

func (o *Observer) onShareSubscription(at time.Duration, topics []string) {
	for _, topic := range topics {
		if o.shareFetched[topic] == nil && o.reserve(at, eventBytes+len(topic)) {
			o.shareFetched[topic] = map[int32]bool{}
		}
	}
}

func (o *Observer) onShareFetched(at time.Duration, req *kmsg.ShareFetchRequest) {
	for _, topic := range req.Topics {
		fetched := o.shareFetched[o.topics.names[topic.TopicID]]
		for _, part := range topic.Partitions {
			if fetched != nil && !fetched[part.Partition] && o.reserve(at, recordBytes) {
				fetched[part.Partition] = true
			}
		}
	}
}
