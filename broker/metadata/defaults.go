package metadata

// A cluster that was bootstrapped by release 0.9.0 or later replicates by default, while an older one
// keeps Kafka's defaults. A ReplicationDefault records that difference.

// ReplicationDefault names a broker key whose default is safer in this cluster than in Kafka.
type ReplicationDefault string

const (
	// ThreeReplicas gives SafeReplicationFactor replicas to a topic without a configured factor.
	ThreeReplicas ReplicationDefault = "default.replication.factor"
	// TwoInSync is present until the cluster's min.insync.replicas has been raised to SafeMinISR, or
	// an operator has chosen a value.
	TwoInSync ReplicationDefault = "min.insync.replicas"
	// OneOfTwo gives min.insync.replicas=1 to the topics for which a user has chosen two replicas. It
	// is present until an operator chooses a minimum for the cluster.
	OneOfTwo ReplicationDefault = "min.insync.replicas.of.two"
)

// The settings with which a partition survives the loss of a broker, and remains writable.
const (
	SafeReplicationFactor = 3
	SafeMinISR            = 2
)

// resourceDefaults is the config resource type that stores them. Older releases preserve it like any
// other config, and no request can read or change it.
const resourceDefaults int8 = 68

// Record returns the record that stores or removes the default.
func (d ReplicationDefault) Record(remove bool) *ConfigRecord {
	record := &ConfigRecord{Resource: ConfigResource{Type: resourceDefaults}, Key: string(d), Remove: remove}
	if !remove {
		record.Value = "true"
	}
	return record
}

// HasDefault reports whether the cluster has a default.
func (i *Image) HasDefault(d ReplicationDefault) bool {
	return i.Config(ConfigResource{Type: resourceDefaults})[string(d)] != ""
}

// DefaultReplicationFactor returns the number of replicas with which a topic starts if its request
// names none. static holds the settings of a node's file, and configured is the node's
// default.replication.factor. grows reports whether the topic should gain replicas as brokers join,
// up to SafeReplicationFactor.
func (i *Image) DefaultReplicationFactor(static map[string]string, configured int16) (factor int16, grows bool) {
	if _, explicit := static[string(ThreeReplicas)]; explicit || !i.HasDefault(ThreeReplicas) {
		return configured, false
	}
	factor = int16(min(max(i.Servers(), 1), SafeReplicationFactor))
	return factor, factor < SafeReplicationFactor
}
