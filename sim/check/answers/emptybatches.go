package answers

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/sim/guest"
	"odradek/sim/requests"
)

// batchPrefixBytes is the size of a batch's offset and length.
const batchPrefixBytes = 12

// checkEmptyBatches checks that a consumer gets no batch that compaction has emptied, except the last
// one that it can read. Some clients can't continue after such a batch.
func (a *Answers) checkEmptyBatches(e *requests.Exchange, resp *kmsg.FetchResponse) {
	if !strings.HasPrefix(e.Client.Host, guest.RoleConsumer) {
		return
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			var batch kmsg.RecordBatch
			for rest := p.RecordBatches; batch.ReadFrom(rest) == nil; rest = rest[batchPrefixBytes+batch.Length:] {
				if batch.NumRecords == 0 && len(batch.Records) == 0 && batch.FirstOffset+int64(batch.LastOffsetDelta)+1 < p.LastStableOffset {
					if a.Calm.Suffers(e.Server.Host, chaos.BitRot) {
						a.View.Ledger.Excuse("empty-batch-served", oracle.GarbledHeader, e.Server.Host)
						return
					}
					id, _ := a.topic(t.Topic, t.TopicID)
					a.violate("empty-batch-served", e.Answered, "%s sent %s an empty batch at offset %d of %s, which is readable up to offset %d",
						e.Server.Host, e.Client.Host, batch.FirstOffset, a.String(partitionID{id, p.Partition}), p.LastStableOffset)
					return
				}
			}
		}
	}
}
