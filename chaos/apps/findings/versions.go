package findings

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos/apps/traffic"
)

// addUnserved gives a reason for each API that the program uses in a version that is not served. If
// records or offsets depend on that API, the findings that it can cause become warnings.
func (o *Outcome) addUnserved(log *traffic.Log) {
	for _, u := range log.Unserved {
		o.Unknown = append(o.Unknown, u.String()+"; upgrade the client library, or raise the Kafka version in its settings")
		if !slices.Contains([]kmsg.Key{kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetCommit, kmsg.OffsetFetch}, u.Key) {
			continue
		}
		for i, f := range o.Findings {
			if slices.Contains([]string{ConsumerStuck, ConsumerDead, InstanceDead, PipelineMissing, PipelineDuplicate, PipelineReordered}, f.Kind) {
				o.Findings[i].Warning, o.Findings[i].Advice = true, "First fix the version of "+u.Key.Name()+", which can be the cause."
			}
		}
	}
}
