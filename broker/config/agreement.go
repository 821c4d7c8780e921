package config

// Agreement describes whether nodes may have different values for a broker key.
type Agreement int8

const (
	// AgreementUnknown is the zero value. A test rejects broker keys that have it.
	AgreementUnknown Agreement = iota
	// Own marks a key that affects only the node itself, so nodes may differ.
	Own
	// OfLeader marks a key for which the value on the partition leader, group coordinator or active
	// controller takes effect, as in Kafka. If nodes have different values, clients see the
	// behaviour change with each leader change: for example, how long records and offsets are kept,
	// or which requests are rejected. Such a difference never makes an incomplete replica count as
	// complete.
	OfLeader
	// OneValue marks a key that affects durability: what replicas report, when leaders acknowledge,
	// or whether the controller may elect a replica that lacks records. Such a key has a single
	// value for the whole cluster, and cannot be set for one node. The value is stored in the
	// metadata when the cluster is bootstrapped. After that, only a request can change it, and the
	// nodes' properties files have no effect on it.
	OneValue
	// OfAccess marks a key that decides who a user is or what they may do. Each node applies its own
	// value, so a client can choose the node that permits the most.
	OfAccess
)

// minInsync is the OneValue key that every cluster's metadata has.
const minInsync = "min.insync.replicas"

// oneValueKeys are the OneValue keys, sorted by name.
var oneValueKeys = func() (keys []*Key) {
	for _, k := range Keys(ScopeBroker) {
		if k.Agreement == OneValue {
			keys = append(keys, k)
		}
	}
	return keys
}()

// OneValues returns the OneValue settings that a new cluster adopts from this node's properties
// file. They are the OneValue keys that the file sets, plus min.insync.replicas even if it is
// unset.
func (l Layers) OneValues() map[string]string {
	values := map[string]string{}
	for _, k := range oneValueKeys {
		if _, set := l.Static[k.Name]; set || k.Name == minInsync {
			values[k.Name] = format(Layers{Static: l.Static}.brokerValue(k))
		}
	}
	return values
}

// Settled reports whether the cluster's metadata already holds its OneValue settings. From then on,
// a OneValue key that is missing from the metadata has its default, whatever the node's file says.
func (l Layers) Settled() bool { return l.Cluster[minInsync] != "" }

// applies reports whether a layer is consulted for a broker key.
func (l Layers) applies(k *Key, source Source) bool {
	if k.Agreement != OneValue {
		return true
	}
	switch source {
	case SourceBroker:
		// Only a controller of an older release can have stored a per-node value.
		return false
	case SourceStatic:
		// Once the cluster is settled, the file is consulted only if the cluster has a value, which
		// takes precedence.
		return !l.Settled() || l.Cluster[k.Name] != ""
	}
	return true
}

// IsOneValue reports whether a broker key has a single cluster-wide value in the metadata.
func IsOneValue(name string) bool {
	k := Lookup(ScopeBroker, name)
	return k != nil && k.Agreement == OneValue
}

// IsRequired reports whether a cluster's metadata must have a value for a broker key.
func IsRequired(name string) bool { return name == minInsync }

// Overruled is a setting in a node's file that has no effect because the cluster's value differs.
type Overruled struct{ Key, File, Cluster string }

// Overruled returns the overruled settings in this node's file, sorted by key.
func (l Layers) Overruled() (all []Overruled) {
	for _, k := range oneValueKeys {
		file, set := l.Static[k.Name]
		if value := format(l.brokerValue(k)); set && value != file {
			all = append(all, Overruled{k.Name, file, value})
		}
	}
	return all
}
