package metadata

// Batch is one entry of the metadata log. Its records are applied atomically.
type Batch struct {
	// BaseVersion is the Version of the image that the records were computed from.
	BaseVersion uint64
	Records     []Record
}

// Record is one change to the metadata. It holds the complete new state of an object rather than a
// difference, so that its meaning doesn't depend on the rules that created it.
type Record interface {
	kind() kind
	appendTo(b []byte) []byte
	apply(b *Builder) error
}

// ClusterRecord sets the cluster ID. It is written in a cluster's first batch, and the ID never
// changes.
type ClusterRecord struct {
	ClusterID string
}

// BrokerRecord registers a node, replacing any previous registration. With the same epoch, it only
// changes the mark AcksAlone. Broker.Cordoned is not encoded: see CordonRecord.
type BrokerRecord struct {
	Broker Broker
}

// BrokerStateRecord changes the state of a registered node. It applies only to the registration
// with that Epoch.
type BrokerStateRecord struct {
	ID           int32
	Epoch        int64
	Fenced       bool
	ShuttingDown bool
}

// CordonRecord sets whether a registered node is excluded from new replica placements. Earlier
// releases can't read this setting. It therefore has its own record, which a cluster without
// cordoned nodes never writes.
type CordonRecord struct {
	ID       int32
	Epoch    int64
	Cordoned bool
}

// RemoveBrokerRecord unregisters a node.
type RemoveBrokerRecord struct {
	ID    int32
	Epoch int64
}

// TopicRecord creates a topic without partitions.
type TopicRecord struct {
	ID   UUID
	Name string
}

// RemoveTopicRecord deletes a topic, its partitions, their tiers and its configs.
type RemoveTopicRecord struct {
	ID UUID
}

// PartitionRecord holds the new state of a partition. Index must be an existing partition or the
// next one.
type PartitionRecord struct {
	TopicID   UUID
	Index     int32
	Partition Partition
}

// ConfigRecord sets one config of a resource, or resets it to its default if Remove is set.
type ConfigRecord struct {
	Resource ConfigResource
	Key      string
	Value    string
	Remove   bool
}

// ProducerIDsRecord marks all producer IDs below Next as allocated.
type ProducerIDsRecord struct {
	Next int64
}

// FeatureRecord sets the finalized level of a feature. Level 0 disables it.
type FeatureRecord struct {
	Name  string
	Level int16
}

// QuotaRecord sets one quota of an entity, or deletes it if Remove is set.
type QuotaRecord struct {
	Entity QuotaEntity
	Key    string
	Value  float64
	Remove bool
}

// ScramRecord sets a user's credential, or deletes it if Remove is set.
type ScramRecord struct {
	User       ScramUser
	Credential ScramCredential
	Remove     bool
}

// kind is a record's type on disk. Numbers are never reused.
type kind uint64

const (
	kindCluster      kind = 1
	kindBroker       kind = 2
	kindBrokerState  kind = 3
	kindRemoveBroker kind = 4
	kindTopic        kind = 5
	kindRemoveTopic  kind = 6
	kindPartition    kind = 7
	kindConfig       kind = 8
	kindProducerIDs  kind = 9
	kindFeature      kind = 10
	kindQuota        kind = 11
	kindScram        kind = 12
	kindCordon       kind = 13
	kindACL          kind = 14
	kindVoters       kind = 15
	kindTier         kind = 16
	kindDeletedTopic kind = 17
	kindForgetTopic  kind = 18
)

func (*ClusterRecord) kind() kind      { return kindCluster }
func (*BrokerRecord) kind() kind       { return kindBroker }
func (*BrokerStateRecord) kind() kind  { return kindBrokerState }
func (*RemoveBrokerRecord) kind() kind { return kindRemoveBroker }
func (*TopicRecord) kind() kind        { return kindTopic }
func (*RemoveTopicRecord) kind() kind  { return kindRemoveTopic }
func (*PartitionRecord) kind() kind    { return kindPartition }
func (*ConfigRecord) kind() kind       { return kindConfig }
func (*ProducerIDsRecord) kind() kind  { return kindProducerIDs }
func (*FeatureRecord) kind() kind      { return kindFeature }
func (*QuotaRecord) kind() kind        { return kindQuota }
func (*ScramRecord) kind() kind        { return kindScram }
func (*CordonRecord) kind() kind       { return kindCordon }
func (*ACLRecord) kind() kind          { return kindACL }
func (*VotersRecord) kind() kind       { return kindVoters }
func (*TierRecord) kind() kind         { return kindTier }
func (*DeletedTopicRecord) kind() kind { return kindDeletedTopic }
func (*ForgetTopicRecord) kind() kind  { return kindForgetTopic }
