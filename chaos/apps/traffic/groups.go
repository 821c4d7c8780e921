package traffic

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A membership holds the members that one process has in a group. There is usually one.
type membership struct {
	members  map[string]member // by member ID
	recorded []Partition       // the latest Assignment
}

type member struct {
	partitions []Partition
	generation int32 // the latest that it has joined, in a classic group of consumers
}

// updateGroup applies a change to the client's members in a group, and records the result.
func (c *Conn) updateGroup(at time.Duration, group string, change func(members map[string]member)) {
	if c.Orphaned() || c.observer.events.exhausted() {
		return
	}
	m := c.process.groups[group]
	if m == nil {
		c.observer.reserve(at, eventBytes+len(group))
		m = &membership{members: map[string]member{}}
		c.process.groups[group] = m
	}
	change(m.members)
	c.observer.recordAssignment(at, c.client, group, m)
}

// recordAssignment records the partitions of all members, if they have changed.
func (o *Observer) recordAssignment(at time.Duration, client, group string, m *membership) {
	var owned []Partition
	for _, each := range m.members {
		owned = append(owned, each.partitions...)
	}
	slices.SortFunc(owned, Partition.Compare)
	if owned = slices.Compact(owned); !slices.Equal(owned, m.recorded) && o.reserve(at, eventBytes+len(owned)*recordBytes) {
		m.recorded = owned
		o.log.Assignments = append(o.log.Assignments, Assignment{At: at, Client: client, Group: group, Partitions: owned})
	}
}

func (c *Conn) removeMember(at time.Duration, group, id string) {
	c.updateGroup(at, group, func(members map[string]member) { delete(members, id) })
}

// failed reports whether a response has an error, and removes the member if the error expels it.
func (c *Conn) failed(at time.Duration, group, id string, code int16) bool {
	switch code {
	case kerr.UnknownMemberID.Code, kerr.FencedInstanceID.Code, kerr.FencedMemberEpoch.Code:
		c.removeMember(at, group, id)
	}
	return code != 0
}

// appendPartitions appends the partitions of a topic that the log includes.
func (c *Conn) appendPartitions(to []Partition, topic string, id [16]byte, indexes []int32) []Partition {
	for _, index := range indexes {
		if p, ok := c.resolve(wirePartition{topic, id, index}); ok {
			to = append(to, p)
		}
	}
	return to
}

// onJoinGroup revokes the partitions that a member does not claim. With an eager assignor, it claims
// none.
func (c *Conn) onJoinGroup(at time.Duration, req *kmsg.JoinGroupRequest) responseHandler {
	if req.ProtocolType != "consumer" {
		return nil
	}
	group, id := req.Group, req.MemberID
	var claimed []Partition
	var metadata kmsg.ConsumerMemberMetadata
	if len(req.Protocols) > 0 && metadata.ReadFrom(req.Protocols[0].Metadata) == nil {
		for _, topic := range metadata.OwnedPartitions {
			claimed = c.appendPartitions(claimed, topic.Topic, [16]byte{}, topic.Partitions)
		}
	}
	c.updateGroup(at, group, func(members map[string]member) {
		if m, ok := members[id]; ok {
			m.partitions = slices.DeleteFunc(m.partitions, func(p Partition) bool { return !slices.Contains(claimed, p) })
			members[id] = m
		}
	})
	return handle(func(at time.Duration, resp *kmsg.JoinGroupResponse) {
		if !c.failed(at, group, id, resp.ErrorCode) {
			c.updateGroup(at, group, func(members map[string]member) {
				members[resp.MemberID] = member{members[resp.MemberID].partitions, resp.Generation}
			})
		}
	})
}

func (c *Conn) onSyncGroup(group, id string, generation int32) responseHandler {
	return handle(func(at time.Duration, resp *kmsg.SyncGroupResponse) {
		if c.failed(at, group, id, resp.ErrorCode) {
			return
		}
		c.updateGroup(at, group, func(members map[string]member) {
			if m, ok := members[id]; !ok || m.generation != generation {
				return // it is not a consumer, or it has already left or rejoined
			}
			var partitions []Partition
			var assignment kmsg.ConsumerMemberAssignment
			if assignment.ReadFrom(resp.MemberAssignment) == nil { // an empty assignment may have no bytes
				for _, topic := range assignment.Topics {
					partitions = c.appendPartitions(partitions, topic.Topic, [16]byte{}, topic.Partitions)
				}
			}
			members[id] = member{partitions, generation}
			// The process has abandoned the members that did not join this generation.
			maps.DeleteFunc(members, func(_ string, m member) bool { return m.generation < generation })
		})
	})
}

func (c *Conn) onHeartbeat(group, id string) responseHandler {
	return handle(func(at time.Duration, resp *kmsg.HeartbeatResponse) { c.failed(at, group, id, resp.ErrorCode) })
}

func (c *Conn) onLeaveGroup(at time.Duration, req *kmsg.LeaveGroupRequest) {
	c.removeMember(at, req.Group, req.MemberID)
	for _, m := range req.Members {
		c.removeMember(at, req.Group, m.MemberID)
	}
}

func (c *Conn) onConsumerHeartbeat(at time.Duration, req *kmsg.ConsumerGroupHeartbeatRequest) responseHandler {
	group, id := req.Group, req.MemberID
	if !c.staysMember(at, group, id, req.MemberEpoch) {
		return nil
	}
	return handle(func(at time.Duration, resp *kmsg.ConsumerGroupHeartbeatResponse) {
		if c.failed(at, group, id, resp.ErrorCode) || resp.Assignment == nil {
			return
		}
		var partitions []Partition
		for _, topic := range resp.Assignment.Topics {
			partitions = c.appendPartitions(partitions, "", topic.TopicID, topic.Partitions)
		}
		if resp.MemberID != nil { // in version 0, the coordinator chooses it
			id = *resp.MemberID
		}
		c.updateGroup(at, group, func(members map[string]member) { members[id] = member{partitions: partitions} })
	})
}

func (c *Conn) onShareHeartbeat(at time.Duration, req *kmsg.ShareGroupHeartbeatRequest) responseHandler {
	c.observer.onShareSubscription(at, req.SubscribedTopicNames)
	group, id := req.GroupID, req.MemberID
	if !c.staysMember(at, group, id, req.MemberEpoch) {
		return nil
	}
	return handle(func(at time.Duration, resp *kmsg.ShareGroupHeartbeatResponse) {
		if c.failed(at, group, id, resp.ErrorCode) || resp.Assignment == nil {
			return
		}
		var partitions []Partition
		for _, topic := range resp.Assignment.TopicPartitions {
			partitions = c.appendPartitions(partitions, "", topic.TopicID, topic.Partitions)
		}
		c.updateGroup(at, group, func(members map[string]member) { members[id] = member{partitions: partitions} })
	})
}

// staysMember handles the epoch of a heartbeat, and reports false if the member leaves. With epoch
// 0, it joins again and has given up its partitions.
func (c *Conn) staysMember(at time.Duration, group, id string, epoch int32) bool {
	if epoch <= 0 {
		c.removeMember(at, group, id)
	}
	return epoch >= 0
}
