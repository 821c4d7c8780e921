package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// checkDamage checks that a client gets no batch that a fault has corrupted on the node's disk. Not
// every client would notice.
func (a *Answers) checkDamage(e *requests.Exchange, resp *kmsg.FetchResponse) {
	if a.ColdDamage == nil || result.IsNode(e.Client.Host) {
		return
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if damaged, found := a.ColdDamage(e.Server.Host, clock.Time(e.Sent), p.RecordBatches); found {
				a.violate("damage-served", e.Answered, "%s sent %s the damaged batch at position %d of %s", e.Server.Host, e.Client.Host, damaged.Position, damaged.File)
			}
		}
	}
}
