package decide

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// manifestNameMax limits the name of a manifest, which every node keeps in memory.
const manifestNameMax = 255

// changeTier handles a TierRequest from a registered broker.
func (p *Plan) changeTier(req *TierRequest) *TierResponse {
	var f *failure
	broker := p.Image().Brokers[req.BrokerID]
	switch code := checkEpoch(broker, req.BrokerEpoch); {
	case code != nil:
		f = failf(code, "node %d is not registered with epoch %d", req.BrokerID, req.BrokerEpoch)
	case req.Commit != nil:
		f = p.commitTier(broker, *req.Commit)
	default:
		f = p.forgetTopic(broker, req.Forget)
	}
	if f != nil {
		return &TierResponse{ErrorCode: f.code.Code, ErrorMessage: f.message}
	}
	return &TierResponse{}
}

// commitTier changes a partition's Tier at the request of its leader. The object store has no
// conditional writes, so this is the only place that orders the uploads of successive leaders. Once
// a leader epoch has ended, none of its manifests can be committed any more, which allows the next
// leader to delete them.
func (p *Plan) commitTier(sender *metadata.Broker, change metadata.TierChange) *failure {
	topic := p.Image().TopicByID(change.TopicID)
	partition := topic.Partition(change.Index)
	switch {
	case partition == nil:
		return failf(kerr.UnknownTopicID, "topic %s has no partition %d", metadata.FormatID(change.TopicID), change.Index)
	case change.LeaderEpoch != partition.LeaderEpoch:
		return failf(kerr.FencedLeaderEpoch, "the leader epoch is %d, not %d", partition.LeaderEpoch, change.LeaderEpoch)
	case sender.ID != partition.Leader:
		return failf(kerr.NotLeaderForPartition, "the leader is node %d, not node %d", partition.Leader, sender.ID)
	case !p.topicConfig(topic.Name).Tiered:
		return failf(kerr.InvalidRequest, "%s is false for topic %s", config.RemoteStorage, topic.Name)
	}
	old := p.Image().Tier(change.TopicID, change.Index)
	next, ok := old.Apply(change)
	switch {
	case !ok:
		return failf(kerr.InvalidUpdateVersion, "manifest version %d with end offset %d replaces version %d, but the current version is %d with end offset %d",
			change.Version, change.End, change.Predecessor, old.Version, old.End)
	case next == old:
		return nil // a retry
	case tierDefect(next) != "":
		return failf(kerr.InvalidRequest, "invalid tier: %s", tierDefect(next))
	case next.Manifest != old.Manifest:
		if f := p.checkUsesClusterStore(sender); f != nil {
			return f
		}
	}
	p.add(&metadata.TierRecord{TopicID: change.TopicID, Index: change.Index, Tier: next})
	return nil
}

// checkUsesClusterStore rejects a broker that was restarted with another store than the others.
// They could not read its uploads, and would still delete their local copies.
func (p *Plan) checkUsesClusterStore(broker *metadata.Broker) *failure {
	if store := broker.Store(); store == "" || store != p.Image().Store() {
		return failf(kerr.InvalidConfig, "remote.log.storage.url of node %d differs from that of the other brokers", broker.ID)
	}
	return nil
}

// forgetTopic removes the tombstone of a topic whose objects the sender has purged.
func (p *Plan) forgetTopic(sender *metadata.Broker, id metadata.UUID) *failure {
	if p.Image().DeletedTopic(id) == nil {
		return nil // a retry, or another node was faster
	}
	if f := p.checkUsesClusterStore(sender); f != nil {
		return f
	}
	p.add(&metadata.ForgetTopicRecord{ID: id})
	return nil
}

// confirmsTier reports whether a partition has tiered records, and each of its replicas would confirm
// them as the leader. A broker without a store doesn't, so a reassignment must not wait for them.
func (p *Plan) confirmsTier(topic *metadata.Topic, partition *metadata.Partition) bool {
	image := p.Image()
	unable := func(node int32) bool {
		return image.Brokers[node] != nil && image.Brokers[node].Store() == ""
	}
	return !image.Tier(topic.ID, int32(slices.Index(topic.Partitions, partition))).Empty() && !slices.ContainsFunc(partition.Replicas, unable)
}

// isInternalTopic reports whether a topic holds the state of one of the cluster's own services.
func isInternalTopic(name string) bool { return fixedPartitions[name] != "" }

// checkTiering validates the tiered storage settings of a new or existing topic. The cluster's
// stores are checked only when tiering is enabled, so that a misconfigured broker doesn't prevent
// other changes to a tiered topic.
func (p *Plan) checkTiering(topic string, next map[string]string) *failure {
	layers, old := p.layers(), p.Image().TopicConfig(topic)
	if layers.Topic(next).Tiered && !layers.Topic(old).Tiered {
		if f := p.checkCanTier(topic); f != nil {
			return f
		}
	}
	if err := layers.CheckTiering(old, next); err != nil {
		return failf(kerr.InvalidConfig, "%s", err.Error())
	}
	return nil
}

// checkCanTier checks that any broker could become a replica of a tiered topic. Controller-only
// nodes need no store.
func (p *Plan) checkCanTier(topic string) *failure {
	var with, without []int32
	brokers := p.Image().Brokers
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		if brokers[id].Store() != "" {
			with = append(with, id)
		} else if brokers[id].Serves() {
			without = append(without, id)
		}
	}
	if len(with) == 0 {
		// This is Kafka's text.
		return failf(kerr.InvalidConfig, "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
	}
	if isInternalTopic(topic) {
		return failf(kerr.InvalidConfig, "The internal topic %s cannot be tiered: it must be readable without the object store.", topic)
	}
	if f := p.requireLevel(metadata.Level44, "Tiered topics"); f != nil {
		return f
	}
	if len(without) > 0 {
		return failf(kerr.InvalidConfig, "Tiered topics need remote.log.storage.url on all brokers, but it is not set on node %d. "+
			"Set it there and restart the node, or remove the node from the cluster.", without[0])
	}
	for _, id := range with {
		if brokers[id].Store() != brokers[with[0]].Store() {
			return failf(kerr.InvalidConfig, "Tiered topics need the same remote.log.storage.url on all brokers, but it differs between nodes %d and %d.", with[0], id)
		}
	}
	return nil
}

// tierByDefault enables tiering in the configs of a new topic, if the cluster is configured to do so.
func (p *Plan) tierByDefault(topic string, configs map[string]string) *failure {
	if _, explicit := configs[config.RemoteStorage]; explicit || isInternalTopic(topic) || !p.layers().TiersNewTopics() {
		return nil
	}
	if f := p.checkCanTier(topic); f != nil {
		return failf(f.code, "%s is true, but the topic cannot be tiered. %s", config.TierNewTopics, f.message)
	}
	configs[config.RemoteStorage] = "true"
	return nil
}

// deactivateTiers resets the tiers of a topic whose tiering has been disabled. It raises the version
// even for a partition without a manifest: its leader may have proposed one, which must not be
// accepted if tiering is enabled again.
func (p *Plan) deactivateTiers(topic *metadata.Topic) {
	for index := range int32(len(topic.Partitions)) {
		p.add(&metadata.TierRecord{TopicID: topic.ID, Index: index, Tier: metadata.Tier{Version: p.Image().Tier(topic.ID, index).Version + 1}})
	}
}

// removeTopic deletes a topic. If the topic may have objects, it leaves a tombstone, so that they
// are purged later. That includes a tiered topic without any manifest, and one that is no longer
// tiered but whose leaders may not have deleted its objects yet.
func (p *Plan) removeTopic(topic *metadata.Topic, renaming bool) {
	tombstone := metadata.DeletedTopic{
		ID: topic.ID, Name: topic.Name, DeletedAtMs: p.settings.Now.UnixMilli(), Configs: maps.Clone(p.Image().TopicConfig(topic.Name)),
	}
	hasObjects := p.topicConfig(topic.Name).Tiered
	for index, partition := range topic.Partitions {
		tier := p.Image().Tier(topic.ID, int32(index))
		hasObjects = hasObjects || tier != metadata.Tier{}
		tombstone.Tiers = append(tombstone.Tiers, tier)
		tombstone.ReplicationFactor = max(tombstone.ReplicationFactor, int16(len(partition.Replicas)-len(partition.Removing)))
	}
	p.keepTopic(topic, hasObjects, renaming)
	for _, record := range p.Image().RemoveStaleReplicas(topic.ID) {
		p.add(record)
	}
	p.add(&metadata.RemoveTopicRecord{ID: topic.ID})
	if hasObjects {
		p.add(&metadata.DeletedTopicRecord{Topic: tombstone})
	}
}
