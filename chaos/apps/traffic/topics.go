package traffic

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Internal reports whether a topic belongs to the brokers. A Log has no events of such topics.
func Internal(topic string) bool {
	return slices.Contains([]string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}, topic)
}

// topics holds what is known about the cluster's topics.
type topics struct {
	names        map[[16]byte]string
	ids          map[string][16]byte
	compacted    map[string]bool
	leaderEpochs map[Partition]int32
}

func newTopics() topics {
	return topics{map[[16]byte]string{}, map[string][16]byte{}, map[string]bool{}, map[Partition]int32{}}
}

// A wirePartition is a partition as a message identifies it, by either its topic's name or ID.
type wirePartition struct {
	topic string
	id    [16]byte
	index int32
}

// resolve returns a partition, and whether the log includes its events.
func (c *Conn) resolve(w wirePartition) (Partition, bool) {
	name := w.topic
	if name == "" {
		name = c.observer.topics.names[w.id]
	}
	// Followers also replicate internal topics, whose IDs no client needs to request.
	if name == "" && !c.fromBroker {
		c.observer.MarkIncomplete(c.client + " used a topic ID whose name is unknown")
	}
	return Partition{name, w.index}, name != "" && !Internal(name)
}

// NameTopic records a topic's ID. The observer also learns IDs from Metadata responses, but clients
// with older protocol versions do not receive them, and followers use only IDs.
func (o *Observer) NameTopic(at time.Duration, name string, id [16]byte) {
	if _, known := o.topics.names[id]; known || id == [16]byte{} || !o.reserve(at, eventBytes+len(name)) {
		return
	}
	if _, existed := o.topics.ids[name]; existed {
		o.MarkIncomplete(fmt.Sprintf("topic %s was deleted and created again", name))
		maps.DeleteFunc(o.topics.leaderEpochs, func(p Partition, _ int32) bool { return p.Topic == name })
		maps.DeleteFunc(o.logEnds, func(r replica, _ int64) bool { return r.partition.Topic == name })
	}
	o.topics.names[id], o.topics.ids[name] = name, id
}

// SetLeader records a partition's leader, unless its epoch or a later one is already known. node is
// negative if there is no leader. The observer also learns leaders from Metadata responses, but only
// when a client requests them.
func (o *Observer) SetLeader(at time.Duration, p Partition, node, epoch int32) {
	if latest, known := o.topics.leaderEpochs[p]; known && epoch <= latest || Internal(p.Topic) || !o.reserve(at, eventBytes) {
		return
	}
	o.topics.leaderEpochs[p] = epoch
	leader := Leader{At: at, Partition: p, Epoch: epoch}
	if node >= 1 && int(node) <= len(o.config.Brokers) {
		leader.Broker = o.config.Brokers[node-1]
	}
	o.log.Leaders = append(o.log.Leaders, leader)
}

func (o *Observer) onMetadata(at time.Duration, resp *kmsg.MetadataResponse) {
	for _, topic := range resp.Topics {
		if topic.Topic == nil || topic.ErrorCode != 0 {
			continue
		}
		o.NameTopic(at, *topic.Topic, topic.TopicID)
		for _, p := range topic.Partitions {
			if p.Leader >= 0 && p.LeaderEpoch >= 0 {
				o.SetLeader(at, Partition{*topic.Topic, p.Partition}, p.Leader, p.LeaderEpoch)
			}
		}
	}
}

// onTopicChange notes the requests after which records may legitimately disappear. It ignores their
// outcome, because a request without a response may still have taken effect.
func (o *Observer) onTopicChange(at time.Duration, client string, req kmsg.Request) {
	configure := func(topic, key string, value *string) {
		if key == "cleanup.policy" && value != nil && strings.Contains(*value, "compact") && !o.topics.compacted[topic] && o.reserve(at, eventBytes+len(topic)) {
			o.topics.compacted[topic] = true
		}
	}
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		for _, topic := range req.Topics {
			for _, c := range topic.Configs {
				configure(topic.Topic, c.Name, c.Value)
			}
		}
	case *kmsg.AlterConfigsRequest:
		for _, resource := range req.Resources {
			for _, c := range resource.Configs {
				configure(resource.ResourceName, c.Name, c.Value)
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, resource := range req.Resources {
			for _, c := range resource.Configs {
				configure(resource.ResourceName, c.Name, c.Value)
			}
		}
	case *kmsg.DeleteTopicsRequest:
		o.MarkIncomplete(client + " requested the deletion of a topic")
	}
}
