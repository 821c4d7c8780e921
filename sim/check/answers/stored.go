package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// produced passes on the batches that a response acknowledges for all in-sync replicas, while the node's disk is as it was then.
func (a *Answers) produced(e *requests.Exchange, resp *kmsg.ProduceResponse) {
	const all = -1
	if a.Stored == nil || e.Kept.(*kmsg.ProduceRequest).Acks != all {
		return
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		id, _ := a.topic(t.Topic, t.TopicID)
		for j := range t.Partitions {
			if part := &t.Partitions[j]; part.ErrorCode == 0 && part.BaseOffset >= 0 {
				a.Stored(clock.Time(e.Answered), e.Server.Host, history.Partition{Topic: a.names[id], Index: part.Partition}, part.BaseOffset)
			}
		}
	}
}
