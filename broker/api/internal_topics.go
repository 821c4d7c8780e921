package api

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// GroupTopic is the internal topic that holds groups and their offsets.
const GroupTopic = metadata.GroupTopic

// TransactionTopic is the internal topic that holds the state of transactional ids.
const TransactionTopic = metadata.TransactionTopic

// ShareTopic is the internal topic that holds the state of share-partitions.
const ShareTopic = metadata.ShareTopic

// isInternal reports whether a name is that of an internal topic, which clients may read but not
// write.
func isInternal(name string) bool {
	return name == GroupTopic || name == TransactionTopic || name == ShareTopic
}

// segmentBytes returns the configuration key and value that set the segment size of a coordinator's
// topic. Simulations use sizes below the minimum of segment.bytes, so those are set with
// internal.segment.bytes.
func segmentBytes(bytes int32) [2]string {
	if bytes < segmentBytesMin {
		return [2]string{"internal.segment.bytes", strconv.Itoa(int(bytes))}
	}
	return [2]string{"segment.bytes", strconv.Itoa(int(bytes))}
}

// segmentBytesMin is the minimum value of segment.bytes.
const segmentBytesMin = 1 << 20

// newTopic returns the request to create a topic automatically. Ordinary topics use the defaults;
// the topics of the coordinators and the schema registry use their own configuration keys.
//
// Kafka fails to create an internal topic while there are fewer brokers than its replication
// factor, which defaults to 3. Here the factor is capped at the expected number of nodes, so that a
// single node supports groups and transactions. The topic gains the missing replicas when more
// nodes join (config.ReplicationGoal).
func (h *Handler) newTopic(name string, img *metadata.Image) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	var configs [][2]string
	replicas := int16(0)
	switch name {
	case GroupTopic:
		groups := h.node.Groups
		topic.NumPartitions, replicas = groups.TopicPartitions, groups.TopicReplicationFactor
		configs = [][2]string{
			{"cleanup.policy", "compact"},
			{"compression.type", "producer"},
			segmentBytes(groups.TopicSegmentBytes),
		}
	case TransactionTopic:
		transactions := h.node.Transactions
		topic.NumPartitions, replicas = transactions.TopicPartitions, transactions.TopicReplicationFactor
		configs = [][2]string{
			{"cleanup.policy", "compact"},
			{"compression.type", "uncompressed"},
			segmentBytes(transactions.TopicSegmentBytes),
			{"min.insync.replicas", strconv.Itoa(int(transactions.TopicMinISR))},
			{"unclean.leader.election.enable", "false"},
		}
	case ShareTopic:
		shares := h.node.Shares
		topic.NumPartitions, replicas = shares.TopicPartitions, shares.TopicReplicationFactor
		configs = [][2]string{
			{"cleanup.policy", "compact"},
			{"compression.type", "producer"},
			segmentBytes(shares.TopicSegmentBytes),
			{"min.insync.replicas", strconv.Itoa(int(shares.TopicMinISR))},
		}
	case metadata.SchemasTopic:
		// A client may request the schemas topic before the schema registry has created it. The
		// topic must not get the default partition count and retention in that case.
		topic.NumPartitions, replicas = 1, h.node.Metrics.SchemaReplicationFactor
		configs = [][2]string{{"cleanup.policy", "compact"}}
	default:
		// As in Kafka, the controller's defaults apply only where this broker's file has no value.
		static := h.layers(img).Static
		if _, set := static["num.partitions"]; set {
			topic.NumPartitions = h.node.NumPartitions
		}
		if _, set := static["default.replication.factor"]; set {
			topic.ReplicationFactor = h.node.ReplicationFactor
		}
		return topic
	}
	topic.ReplicationFactor = int16(min(int(replicas), max(h.expectedNodes(img), 1)))
	if topic.ReplicationFactor < replicas {
		configs = append(configs, [2]string{config.ReplicationGoal, strconv.Itoa(int(replicas))})
	}
	for _, pair := range configs {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = pair[0], &pair[1]
		topic.Configs = append(topic.Configs, c)
	}
	return topic
}

// expectedNodes estimates how many nodes will be able to host replicas. It counts the registered
// nodes that can, plus the quorum voters that have not registered yet, because their roles are
// still unknown.
func (h *Handler) expectedNodes(img *metadata.Image) int {
	unknown := len(h.node.Bootstrap)
	for _, b := range img.Brokers {
		if b.Is(metadata.Votes) && unknown > 0 {
			unknown--
		}
	}
	for _, voter := range h.node.Voters {
		if img.Brokers[voter.ID] == nil {
			unknown++
		}
	}
	return img.Servers() + unknown
}
