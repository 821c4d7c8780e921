package broker

import (
	"fmt"
	"slices"
	"strconv"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/replica"
)

// layers returns the node's effective configuration: the dynamic settings in img on top of its own
// properties.
func (b *Broker) layers(img *metadata.Image) config.Layers {
	cluster := img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker})
	own := img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker, Name: strconv.Itoa(int(b.node.ID))})
	return b.options.Static.Layers(cluster, own)
}

// warnOfOverridden returns a metadata subscriber that warns about settings in the node's
// configuration file that are ignored, because a cluster-wide value overrides them. It warns once,
// when the node has caught up with the metadata.
func (b *Broker) warnOfOverridden() func(*metadata.Image, *metadata.Delta) {
	warned := false
	return func(img *metadata.Image, _ *metadata.Delta) {
		if warned || !b.isRegisteredIn(img) {
			return
		}
		warned = true
		for _, o := range b.layers(img).Overruled() {
			b.loggers.Logger("controller").Warn("value in this node's configuration ignored: the cluster has one value for this key, which a command changes",
				"key", o.Key, "here", o.File, "cluster", o.Cluster,
				"command", fmt.Sprintf("odradek config --alter --entity-type brokers --entity-default --add-config %s=%s", o.Key, o.File))
		}
	}
}

// topicSettings resolves a topic's replication settings from the metadata and this node's own
// properties.
func (b *Broker) topicSettings(img *metadata.Image, topic string) replica.TopicSettings {
	set := img.TopicConfig(topic)
	return replica.SettingsOf(b.layers(img).Topic(set))
}

// followLimits applies dynamic changes of limits, budgets, throttles and cordoned directories.
func (b *Broker) followLimits(img *metadata.Image, delta *metadata.Delta) {
	if !slices.ContainsFunc(delta.Configs, func(r metadata.ConfigResource) bool { return r.Type == metadata.ResourceBroker }) {
		return
	}
	layers := b.layers(img)
	total, perIP, overrides := b.connectionLimits(layers)
	for _, s := range b.servers {
		s.SetLimits(total, perIP, overrides)
	}
	b.quotas.SetAcceptRate(layers.ConnectionRate())
	b.setStateLimits(layers.Budgets())
	copying := layers.ReplicationLimits()
	b.replicas.SetLimits(copying.Leader, copying.Follower, copying.Move)
	b.replicas.SetEveningRate(layers.Balancing().Rate)
	b.replicas.Cordon(b.cordoned(img))
	if b.tiers != nil {
		tiering := layers.Tiering()
		b.tiers.SetRates(tiering.CopyBytesPerSecondMax, tiering.FetchBytesPerSecondMax)
	}
}

// cordoned returns the data directories that accept no new replicas.
func (b *Broker) cordoned(img *metadata.Image) []string {
	if !b.node.Broker {
		return b.node.LogDirs // a controller-only node has no replicas
	}
	return b.layers(img).Cordoned(b.node.LogDirs)
}

// followCleaner applies changes to the configuration of compaction and scrub while the node runs.
func (b *Broker) followCleaner(img *metadata.Image, delta *metadata.Delta) {
	if slices.ContainsFunc(delta.Configs, func(r metadata.ConfigResource) bool { return r.Type == metadata.ResourceBroker }) {
		layers := b.layers(img)
		b.replicas.SetCompaction(layers.Cleaner())
		b.replicas.SetScrub(layers.Scrub())
	}
}

// voters returns the configured addresses of the quorum's voters, by node ID.
func voters(node config.Node) map[int32]string {
	all := map[int32]string{}
	for _, voter := range node.Voters {
		all[voter.ID] = voter.Address
	}
	return all
}
