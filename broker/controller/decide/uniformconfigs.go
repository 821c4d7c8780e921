package decide

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// SettleOneValues stores the settings that must be uniform across the cluster (config.OneValue) in
// the metadata, if they are missing. They are missing in a new cluster, and after an upgrade from a
// release that didn't store them. The values come from the active controller's configuration file.
// This corresponds to Kafka's maybeGenerateElrSafetyRecords.
//
// While the settings were missing, each leader used the min.insync.replicas from its own file. It
// may therefore have acknowledged records that an ELR member lacks. So SettleOneValues clears the
// ELRs of topics that don't set min.insync.replicas themselves. It keeps an ELR only if the
// partition has neither an ISR nor a last known leader.
func (p *Plan) SettleOneValues() {
	everywhere := metadata.ConfigResource{Type: metadata.ResourceBroker}
	layers := p.layers()
	if layers.Settled() {
		return
	}
	for topic := range p.Image().AllTopics() {
		if _, own := p.Image().TopicConfig(topic.Name)["min.insync.replicas"]; own {
			continue
		}
		for index, partition := range topic.Partitions {
			if len(partition.ELR) > 0 && (len(partition.ISR) > 0 || partition.LastKnownLeader != metadata.NoLeader) {
				c := p.change(topic, partition)
				c.lostData = partition.ELR
				p.commit(topic, int32(index), c)
			}
		}
	}
	for _, resource := range p.nodesWithConfigs() {
		next := maps.Clone(p.Image().Config(resource))
		maps.DeleteFunc(next, func(key, _ string) bool { return config.IsOneValue(key) })
		p.setConfigs(resource, next)
	}
	next := layers.OneValues()
	maps.Copy(next, p.Image().Config(everywhere))
	p.setConfigs(everywhere, next)
}

// nodesWithConfigs returns the brokers that have dynamic configs of their own.
func (p *Plan) nodesWithConfigs() (nodes []metadata.ConfigResource) {
	for resource := range p.Image().ConfigsOfType(metadata.ResourceBroker) {
		if resource.Name != "" {
			nodes = append(nodes, resource)
		}
	}
	return nodes
}

// checkOneValues rejects a per-broker value for a key that must be uniform across the cluster, and
// the removal of a required cluster-wide value.
func (p *Plan) checkOneValues(resource metadata.ConfigResource, next map[string]string) *failure {
	if resource.Type != metadata.ResourceBroker {
		return nil
	}
	if resource.Name != "" {
		for _, key := range slices.Sorted(maps.Keys(next)) {
			if config.IsOneValue(key) {
				return failf(kerr.InvalidConfig, "%s affects durability and cannot be set for one broker: set it for all brokers or for a topic.", key)
			}
		}
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(p.Image().Config(resource))) {
		if _, stays := next[key]; !stays && config.IsRequired(key) {
			return failf(kerr.InvalidConfig, "%s affects durability and must keep a value for all brokers: set another value instead of removing it.", key)
		}
	}
	return nil
}
