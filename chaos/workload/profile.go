package workload

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/chaos"
)

// saramaRetries is the default of Sarama's Producer.Retry.Max. The other libraries retry a batch for
// longer than a run lasts.
const saramaRetries = 3

// librdkafkaVersions holds the highest versions that librdkafka 2.15 sends.
var librdkafkaVersions = map[kmsg.Key]int16{
	kmsg.Produce: 10, kmsg.Fetch: 16, kmsg.ListOffsets: 7, kmsg.Metadata: 13, kmsg.OffsetForLeaderEpoch: 2,
	kmsg.ApiVersions: 3, kmsg.SASLAuthenticate: 1, kmsg.FindCoordinator: 2, kmsg.OffsetCommit: 9, kmsg.OffsetFetch: 9,
	kmsg.JoinGroup: 5, kmsg.SyncGroup: 3, kmsg.Heartbeat: 3, kmsg.LeaveGroup: 1, kmsg.ConsumerGroupHeartbeat: 1,
	kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 0, kmsg.AddOffsetsToTxn: 0, kmsg.TxnOffsetCommit: 3, kmsg.EndTxn: 1,
}

// withProfile returns a copy of p whose clients use the API versions of a profile.
func (p *Process) withProfile(profile chaos.Profile) *Process {
	var options []kgo.Opt
	switch profile {
	case chaos.Java3Profile:
		options = append(options, kgo.MaxVersions(kversion.V3_9_0()))
	case chaos.Java4Profile:
		options = append(options, kgo.MaxVersions(kversion.V4_3_0()))
	case chaos.SaramaProfile:
		options = append(options, kgo.MaxVersions(kversion.V2_8_0()), kgo.DisableFetchSessions())
	case chaos.LibrdkafkaProfile:
		versions := kversion.V4_3_0()
		for key, version := range librdkafkaVersions {
			versions.SetMaxKeyVersion(key.Int16(), version)
		}
		options = append(options, kgo.MaxVersions(versions), kgo.DisableFetchSessions())
	}
	other := *p
	other.Options = slices.Concat(p.Options, options)
	return &other
}

// keepsEpoch reports whether a profile uses transaction version 1, in which consecutive
// transactions have the same producer epoch.
func keepsEpoch(profile chaos.Profile) bool { return profile != "" && profile != chaos.Java4Profile }
