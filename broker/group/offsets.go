package group

import (
	"cmp"
	"maps"
	"slices"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// versionGroupIDNotFound is the first OffsetCommit version that returns GROUP_ID_NOT_FOUND for an
// unknown group.
const versionGroupIDNotFound = 9

// Commit handles OffsetCommit. req must have the names and should have the IDs of its topics, and
// contain only topics to which the client may commit. The response is a *kmsg.OffsetCommitResponse.
func (m *Machine) Commit(to coord.Caller, req *kmsg.OffsetCommitRequest, now time.Time) coord.Effects {
	g, err := m.checkCommit(req, now)
	if err != nil {
		m.checkCommitRejected(req, err)
		return coord.Effects{Prompt: []coord.Reply{{To: to, Response: CommitResponse(req, err)}}}
	}
	resp := kmsg.NewPtrOffsetCommitResponse()
	e := coord.Effects{Postcondition: m.expectCommitted(req, now)}
	expires := int64(-1)
	if req.Version >= 2 && req.Version <= 4 && req.RetentionTimeMillis >= 0 {
		expires = now.UnixMilli() + req.RetentionTimeMillis
	}
	for _, topic := range req.Topics {
		topicResp := kmsg.NewOffsetCommitResponseTopic()
		topicResp.Topic, topicResp.TopicID = topic.Topic, topic.TopicID
		for _, part := range topic.Partitions {
			if err := m.checkInherited(g, topic.Topic, part.Partition); err != nil {
				return coord.Effects{Prompt: []coord.Reply{{To: to, Response: CommitResponse(req, err)}}}
			}
			one := kmsg.NewOffsetCommitResponseTopicPartition()
			one.Partition = part.Partition
			o := offset{topicID: topic.TopicID, offset: part.Offset, leaderEpoch: part.LeaderEpoch, committedMs: now.UnixMilli(), expiresMs: expires}
			if part.Metadata != nil {
				o.metadata = *part.Metadata
			}
			if m.isTooLarge(o.metadata) {
				one.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else {
				e.Records = append(e.Records, offsetRecord(req.Group, topic.Topic, part.Partition, o))
			}
			topicResp.Partitions = append(topicResp.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	e.Replies = []coord.Reply{{To: to, Response: resp}}
	if len(e.Records) == 0 && g == nil {
		return e
	}
	return m.reschedule(m.groupOrNew(req.Group), e, now)
}

// checkCommit validates an offset commit and returns its group. The group is nil if it does not
// exist yet, and is then created with its first offset.
func (m *Machine) checkCommit(req *kmsg.OffsetCommitRequest, now time.Time) (*group, *kerr.Error) {
	g := m.groups[req.Group]
	if g == nil {
		switch {
		case req.Generation < 0:
			return nil, nil
		case req.Version >= versionGroupIDNotFound:
			return nil, kerr.GroupIDNotFound
		}
		return nil, kerr.IllegalGeneration
	}
	if g.share != nil {
		return nil, kerr.GroupIDNotFound
	}
	if g.consumer != nil {
		return g, g.checkConsumerCommit(m.cfg.Image(), req)
	}
	if g.streams != nil {
		return g, g.streams.checkCommit(req)
	}
	if req.Generation < 0 && g.state == Empty {
		return g, nil // a consumer with manual assignment, or an administrator
	}
	if req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil {
		return nil, kerr.UnknownMemberID // the group has members
	}
	each, err := g.validate(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		return nil, err
	case req.Generation != g.generation:
		return nil, kerr.IllegalGeneration
	case g.state == CompletingRebalance:
		return nil, kerr.RebalanceInProgress
	}
	g.extendClassicSession(each, now)
	return g, nil
}

// CommitResponse returns a response with err for every partition of req.
func CommitResponse(req *kmsg.OffsetCommitRequest, err *kerr.Error) *kmsg.OffsetCommitResponse {
	resp := kmsg.NewPtrOffsetCommitResponse()
	for _, topic := range req.Topics {
		topicResp := kmsg.NewOffsetCommitResponseTopic()
		topicResp.Topic, topicResp.TopicID = topic.Topic, topic.TopicID
		for _, part := range topic.Partitions {
			one := kmsg.NewOffsetCommitResponseTopicPartition()
			one.Partition, one.ErrorCode = part.Partition, err.Code
			topicResp.Partitions = append(topicResp.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	return resp
}

// Fetch handles OffsetFetch for one group. A nil topic list selects all topics. The response is a
// kmsg.OffsetFetchResponseGroup that identifies topics by name.
func (m *Machine) Fetch(to coord.Caller, req kmsg.OffsetFetchRequestGroup) coord.Effects {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group = req.Group
	g := m.groups[req.Group]
	err := cmp.Or(g.checkFetch(req), m.checkRestored(req.Group))
	if g == nil {
		g = newGroup(req.Group)
	}
	if req.Topics == nil {
		resp.Topics = g.allOffsets()
	}
	for _, requested := range req.Topics {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic, topic.TopicID = requested.Topic, requested.TopicID
		for _, index := range requested.Partitions {
			topic.Partitions = append(topic.Partitions, g.fetchResult(requested.Topic, index))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			err = cmp.Or(err, m.checkInherited(g, topic.Topic, part.Partition))
		}
	}
	if err != nil {
		resp.ErrorCode, resp.Topics = err.Code, nil
		return coord.Effects{Prompt: []coord.Reply{{To: to, Response: resp}}}
	}
	m.checkFetched(resp, false)
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
}

func (g *group) allOffsets() []kmsg.OffsetFetchResponseGroupTopic {
	var all []kmsg.OffsetFetchResponseGroupTopic
	for _, name := range slices.Sorted(maps.Keys(g.offsets)) {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic = name
		for _, index := range slices.Sorted(maps.Keys(g.offsets[name])) {
			topic.Partitions = append(topic.Partitions, g.fetchResult(name, index))
		}
		all = append(all, topic)
	}
	return all
}

func (g *group) fetchResult(topic string, index int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	part := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	text := ""
	part.Partition, part.Offset, part.LeaderEpoch = index, -1, -1
	if o, ok := g.offsets[topic][index]; ok {
		part.Offset, part.LeaderEpoch, text = o.offset, o.leaderEpoch, o.metadata
	}
	part.Metadata = &text
	return part
}

func (m *Machine) setOffset(g *group, topic string, index int32, o offset) {
	m.metadataBytes += len(o.metadata) - len(g.offsets[topic][index].metadata)
	if expiry := o.earliestExpiry(m.cfg.OffsetsRetention); len(g.offsets) == 0 {
		m.expiring.Set(g.id, expiry)
	} else {
		m.expiring.SetIfEarlier(g.id, expiry)
	}
	if g.offsets[topic] == nil {
		g.offsets[topic] = map[int32]offset{}
		m.committers.Add(topic, g.id)
	}
	g.offsets[topic][index] = o
}

func (m *Machine) dropOffset(g *group, topic string, index int32) {
	m.metadataBytes -= len(g.offsets[topic][index].metadata)
	delete(g.offsets[topic], index)
	if len(g.offsets[topic]) == 0 {
		delete(g.offsets, topic)
		m.committers.Remove(topic, g.id)
	}
	if len(g.offsets) == 0 {
		m.expiring.Set(g.id, time.Time{})
	}
}

// eachOffset visits the committed offsets in order.
func (g *group) eachOffset(visit func(topic string, index int32, o offset)) {
	for _, topic := range slices.Sorted(maps.Keys(g.offsets)) {
		for _, index := range slices.Sorted(maps.Keys(g.offsets[topic])) {
			visit(topic, index, g.offsets[topic][index])
		}
	}
}

// isTooLarge reports whether an offset's metadata exceeds offset.metadata.max.bytes. Despite the key's
// name, Kafka counts UTF-16 code units.
func (m *Machine) isTooLarge(metadata string) bool {
	return len(metadata) > m.cfg.MetadataBytesMax && len(utf16.Encode([]rune(metadata))) > m.cfg.MetadataBytesMax
}
