package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// onProduceResponse calls Stored or StoredAlone for each acknowledged batch, before the node's disk
// can change.
func (a *Answers) onProduceResponse(e *requests.Exchange, resp *kmsg.ProduceResponse) {
	stored := a.Stored
	if e.Kept.(*kmsg.ProduceRequest).Acks == 1 {
		stored = a.StoredAlone
	}
	if stored == nil {
		return
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, _ := a.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			if part := &t.Partitions[j]; part.ErrorCode == 0 && part.BaseOffset >= 0 {
				stored(clock.Time(e.Answered), e.Server.Host, history.Partition{Topic: a.names[id], Index: part.Partition}, part.BaseOffset)
			}
		}
	}
}
