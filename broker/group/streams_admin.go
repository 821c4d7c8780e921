package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/streams"
)

// DescribeStreams handles StreamsGroupDescribe for one group. The response is a
// kmsg.StreamsGroupDescribeResponseGroup.
func (m *Machine) DescribeStreams(to coord.Caller, id string) coord.Effects {
	resp := kmsg.NewStreamsGroupDescribeResponseGroup()
	resp.Group = id
	g, err := m.findGroup(streamsType, id)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = err.code.Code, &err.text
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	}
	s := g.streams
	resp.State, resp.Epoch, resp.AssignmentEpoch = string(s.state()), s.epoch, s.assignmentEpoch
	if s.topology != nil {
		var sizes map[string]int32
		if c := streams.Configure(s.topology, partitionCounts(m.cfg.Image())); c.Ready {
			sizes = c.Partitions
		}
		resp.Topology = describedTopology(s.topology, sizes)
	}
	for _, each := range sortedMembers(s.members) {
		one := kmsg.NewStreamsGroupDescribeResponseGroupMember()
		one.MemberID, one.MemberEpoch, one.RackID, one.ClientID, one.ClientHost = each.id, each.epoch, each.rack, each.client.ID, each.client.Host
		one.InstanceID, one.TopologyEpoch, one.ProcessID = each.instance, each.topologyEpoch, each.process
		if each.endpoint != nil {
			one.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: each.endpoint.host, Port: each.endpoint.port}
		}
		for _, tag := range each.tags {
			one.ClientTags = append(one.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: tag.Key, Value: tag.Value})
		}
		one.Assignment, one.TargetAssignment = describedRoles(each.assigned), describedRoles(s.target[each.id])
		resp.Members = append(resp.Members, one)
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
}

func describedRoles(r streams.Roles) kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{ActiveTasks: taskIDs(r.Active), StandbyTasks: taskIDs(r.Standby), WarmupTasks: taskIDs(r.Warmup)}
}

// describedTopology converts a topology for a response. It includes the partition counts of the
// internal topics if they are known.
func describedTopology(t *streams.Topology, sizes map[string]int32) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	described := kmsg.NewStreamsGroupDescribeResponseGroupTopology()
	described.Epoch, described.Subtopologies = t.Epoch, []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}
	for _, s := range t.Subtopologies {
		described.Subtopologies = append(described.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.ID, SourceTopics: s.Sources, RepartitionSinkTopics: s.Sinks,
			StateChangelogTopics: topicInfos(s.Changelogs, sizes), RepartitionSourceTopics: topicInfos(s.Repartitioned, sizes),
		})
	}
	return &described
}

func topicInfos(topics []streams.InternalTopic, sizes map[string]int32) []kmsg.TopicInfo {
	infos := []kmsg.TopicInfo{}
	for _, topic := range topics {
		one := kmsg.TopicInfo{Topic: topic.Name, NumPartitions: max(topic.Partitions, sizes[topic.Name]), ReplicationFactor: topic.ReplicationFactor}
		for _, c := range topic.Configs {
			one.Configs = append(one.Configs, kmsg.TopicInfoConfig{Key: c.Key, Value: c.Value})
		}
		infos = append(infos, one)
	}
	return infos
}

// checkCommit validates an offset commit. The member must send its current epoch. An older epoch is
// accepted only if, for every partition in the request, the member has run a task that reads it
// since that epoch. A commit to an empty group does not have to come from a member.
func (s *streamsGroup) checkCommit(req *kmsg.OffsetCommitRequest) *kerr.Error {
	if req.Generation < 0 && len(s.members) == 0 {
		return nil
	}
	each := s.members[req.MemberID]
	switch {
	case each == nil:
		return kerr.UnknownMemberID
	case req.Version < versionMemberEpoch:
		return kerr.UnsupportedVersion
	case req.Generation == each.epoch:
		return nil
	case req.Generation > each.epoch:
		return kerr.StaleMemberEpoch
	}
	checked := map[groupPartition]bool{}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			at := groupPartition{topic: topic.Topic, partition: part.Partition}
			if checked[at] {
				continue
			}
			checked[at] = true
			runs := false
			for _, id := range s.readers[topic.Topic] {
				since, has := each.assignedEpochs[streamsTask{id, part.Partition}]
				runs = runs || has && req.Generation >= since
			}
			if !runs {
				return kerr.StaleMemberEpoch
			}
		}
	}
	return nil
}

// checkFetch validates the member epoch of an OffsetFetch request.
func (s *streamsGroup) checkFetch(req kmsg.OffsetFetchRequestGroup) *kerr.Error {
	if req.MemberID == nil || s.members[*req.MemberID] == nil {
		return kerr.UnknownMemberID
	}
	if s.members[*req.MemberID].epoch != req.MemberEpoch {
		return kerr.StaleMemberEpoch
	}
	return nil
}
