package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/group/streams"
	"odradek/broker/metadata"
)

// StreamsGroupHeartbeat, key 88, version 0 (KIP-1071), lets a Kafka Streams thread join a group
// with its topology, report the tasks it owns, receive its assignment, and leave. It also creates
// the application's missing internal topics.
func (h *Handler) streamsGroupHeartbeat(_ context.Context, c call, req *kmsg.StreamsGroupHeartbeatRequest) {
	to := streamsResponder{h, c}
	switch err := h.checkGroupWrite(c, req.Group); {
	case h.protocolDisabled(metadata.StreamsVersion):
		to.Refuse(kerr.UnsupportedVersion)
		return
	case err != nil:
		to.Refuse(err)
		return
	case !h.authorizeTopology(c, req.Topology):
		to.Refuse(kerr.TopicAuthorizationFailed)
		return
	}
	client := c.client()
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
		if !h.admitToGroup(to.call, to.Refuse, m, req.Group, newMember(req.MemberEpoch)) {
			return coord.Effects{}
		}
		return m.StreamsHeartbeat(to, client, req, now)
	})
}

// authorizeTopology reports whether the client may describe every topic in a topology.
func (h *Handler) authorizeTopology(c call, t *kmsg.StreamsGroupHeartbeatRequestTopology) bool {
	if t == nil {
		return true
	}
	return !slices.ContainsFunc(t.Subtopologies, func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool {
		return !h.mayDescribeAll(c, s.SourceTopics, s.RepartitionSinkTopics, namesOf(s.RepartitionSourceTopics), namesOf(s.StateChangelogTopics))
	})
}

func (h *Handler) mayDescribeAll(c call, topics ...[]string) bool {
	return !slices.ContainsFunc(slices.Concat(topics...), func(name string) bool { return !h.authorizeTopic(c, OpDescribe, name) })
}

func namesOf(topics []kmsg.TopicInfo) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Topic
	}
	return names
}

// streamsResponder responds to a heartbeat and starts creating the missing internal topics.
type streamsResponder struct {
	h *Handler
	call
}

func (a streamsResponder) Answer(response any) {
	result := response.(group.StreamsAnswer)
	if detail := a.h.createInternal(a.call, result.Missing); detail != "" {
		for i := range result.Status {
			if status := &result.Status[i]; status.StatusCode == int8(streams.MissingInternalTopics) {
				status.StatusDetail += detail
			}
		}
	}
	a.reply(result.StreamsGroupHeartbeatResponse)
}

func (a streamsResponder) Refuse(err *kerr.Error) {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.Status = err.Code, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	a.reply(resp)
}

// internalPartitionsMax is the number of partitions after which a heartbeat creates no further
// topic. Later heartbeats create the others.
const internalPartitionsMax = 1000

// createInternal starts creating a Streams application's missing internal topics in the background.
// It returns text to append to the heartbeat's status detail, which reports missing permissions or
// the errors of the last attempt. The text is empty if there are none.
func (h *Handler) createInternal(c call, missing []streams.InternalTopic) string {
	var forbidden, failed []string
	for _, topic := range missing {
		if !h.authorizeCluster(c, OpCreate) && !h.authorizeTopic(c, OpCreate, topic.Name) || h.authorizeInitialKeys(c, internalTopic(topic).Configs) != nil {
			forbidden = append(forbidden, topic.Name)
		}
	}
	if len(forbidden) > 0 {
		return "; Unauthorized to CREATE on topics " + strings.Join(forbidden, ", ") + "."
	}
	partitions := 0
	for _, topic := range missing {
		if partitions >= internalPartitionsMax {
			break
		}
		partitions += max(int(topic.Partitions), 1)
		if reason := h.creating.failure(topic.Name); reason != "" {
			failed = append(failed, topic.Name+" ("+reason+")")
		}
		h.createInBackground(internalTopic(topic), h.quotaEntity(c), c.actor(), c.budgetClient())
	}
	if len(failed) > 0 {
		return "; Creation failed: " + strings.Join(failed, ", ") + "."
	}
	return ""
}

func internalTopic(of streams.InternalTopic) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = of.Name, of.Partitions, of.ReplicationFactor
	if of.ReplicationFactor == 0 {
		topic.ReplicationFactor = -1
	}
	for _, each := range of.Configs {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = each.Key, &each.Value
		topic.Configs = append(topic.Configs, c)
	}
	return topic
}
