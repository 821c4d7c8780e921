package metadata

import "slices"

// Feature describes this release's support for a feature (KIP-584): its range of levels, and the
// level for a new cluster. Level 0 means disabled.
type Feature struct {
	Name     string
	Min, Max int16
	// Initial is the level that a new cluster finalizes. A cluster that predates the feature stays
	// at 0 until an operator raises it with UpdateFeatures.
	Initial int16
}

// EligibleLeaderReplicas is the feature of KIP-966. Level 1 enables eligible leader replicas.
const EligibleLeaderReplicas = "eligible.leader.replicas.version"

// TransactionVersion is the feature of KIP-890. At level 2, the producer epoch of clients that
// support it is bumped at the end of every transaction, and producing to a partition implicitly
// adds it to the transaction.
const TransactionVersion = "transaction.version"

// GroupVersion is the feature of KIP-848. Level 1 enables the consumer group protocol.
const GroupVersion = "group.version"

// ShareVersion is the feature of KIP-932. Level 1 enables share groups.
const ShareVersion = "share.version"

// DeadLetterLevel is the level of ShareVersion that enables dead-letter queues (KIP-1191). Release
// 0.4.0 would never complete a record that is stored as waiting for its dead letter.
const DeadLetterLevel int16 = 2

// StreamsVersion is the feature of KIP-1071. Level 1 enables streams groups.
const StreamsVersion = "streams.version"

// Features lists all features that this release supports. Add one only when its implementation is
// complete: nodes then register with it, it is advertised to clients, and new clusters finalize it.
var Features = []Feature{
	{Name: MetadataVersion, Min: Level42, Max: levelNewest, Initial: levelNewest},
	{Name: EligibleLeaderReplicas, Min: 0, Max: 1, Initial: 1},
	{Name: TransactionVersion, Min: 0, Max: 2, Initial: 2},
	{Name: GroupVersion, Min: 0, Max: 1, Initial: 1},
	{Name: ShareVersion, Min: 0, Max: DeadLetterLevel, Initial: DeadLetterLevel},
	{Name: StreamsVersion, Min: 0, Max: 1, Initial: 1},
	{Name: KRaftVersion, Min: 0, Max: 1}, // finalized with the first VotersRecord
}

// FeatureRange is the range of levels of a feature that a node supports.
type FeatureRange struct {
	Name     string
	Min, Max int16
}

// SupportedFeatures returns the ranges with which a node registers: those of Features and
// ACLVersion.
func SupportedFeatures() []FeatureRange {
	ranges := []FeatureRange{{Name: ACLVersion, Min: 0, Max: 1}}
	for _, f := range Features {
		ranges = append(ranges, FeatureRange{f.Name, f.Min, f.Max})
	}
	return ranges
}

// FeatureLevel returns a feature's finalized level, or 0 if it is disabled.
func (i *Image) FeatureLevel(name string) int16 {
	if name == MetadataVersion {
		return i.Level()
	}
	return i.Features[name]
}

// Supports reports whether a node supports a level of a feature. A node that doesn't list the
// feature supports only level 0. The exception is MetadataVersion: a node that doesn't list it runs
// release 0.1.0, and supports only Level42.
func (b *Broker) Supports(feature string, level int16) bool {
	at := slices.IndexFunc(b.Features, func(r FeatureRange) bool { return r.Name == feature })
	switch {
	case at >= 0:
		return b.Features[at].Min <= level && level <= b.Features[at].Max
	case feature == MetadataVersion:
		return level == Level42
	}
	return level == 0
}
