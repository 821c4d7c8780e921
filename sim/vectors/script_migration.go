package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// mixedGroup is a group that temporarily has members of both the classic and the consumer protocol.
type mixedGroup struct {
	membership
	consumerGroup
	topic string
}

func newMixedGroup(p *player, group, topic string) mixedGroup {
	m := mixedGroup{membership{p, group}, consumerGroup{p, group, 1}, topic}
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	p.await("the group's coordinator", func() (bool, error) {
		resp, err := p.client.roundTrip(req, 0)
		return err == nil && resp.(*kmsg.DescribeGroupsResponse).Groups[0].ErrorCode == 0, err
	})
	m.disableAssignmentDelay()
	return m
}

// subscription sets a classic member's subscription and owned partitions.
func (m mixedGroup) subscription(data []byte, owned ...int32) func(*kmsg.JoinGroupRequest) {
	return func(r *kmsg.JoinGroupRequest) {
		s := kmsg.NewConsumerMemberMetadata()
		s.Version, s.Topics, s.UserData = 1, []string{m.topic}, data
		if len(owned) > 0 {
			one := kmsg.NewConsumerMemberMetadataOwnedPartition()
			one.Topic, one.Partitions = m.topic, owned
			s.OwnedPartitions = append(s.OwnedPartitions, one)
		}
		for i := range r.Protocols {
			r.Protocols[i].Metadata = s.AppendTo(nil)
		}
	}
}

// assignment sets the partitions that the group leader assigns to itself.
func (m mixedGroup) assignment(data []byte, partitions ...int32) func(*kmsg.SyncGroupRequest) {
	return func(r *kmsg.SyncGroupRequest) {
		a := kmsg.NewConsumerMemberAssignment()
		a.Version, a.UserData = 1, data
		one := kmsg.NewConsumerMemberAssignmentTopic()
		one.Topic, one.Partitions = m.topic, partitions
		a.Topics = append(a.Topics, one)
		r.GroupAssignment[0].MemberAssignment = a.AppendTo(nil)
	}
}

// stabilize creates a stable classic group with one member that owns both partitions.
func (m mixedGroup) stabilize(data []byte) (member string, generation int32) {
	resp := m.join("join", 9, "", m.subscription(nil))
	resp = m.join("join with the id", 9, resp.MemberID, m.subscription(data))
	m.sync("sync", 5, resp.MemberID, resp.Generation, m.assignment(nil, 0, 1))
	return resp.MemberID, resp.Generation
}

// epoch sends a heartbeat for a member of the consumer protocol, and returns its new epoch.
func (m mixedGroup) epoch(name, member string, epoch int32, change ...func(*consumerHeartbeatRequest)) int32 {
	if resp := m.beat(name, member, epoch, change...); resp != nil {
		return resp.MemberEpoch
	}
	return epoch
}

// migration migrates a group from the classic protocol to the consumer protocol and back, member by
// member.
func migration(p *player) {
	p.setUpTopic("migrate", 2)
	p.learn("migrate")
	p.awaitGroupCoordinator()
	m := newMixedGroup(p, "migrate", "migrate")
	classic, generation := m.stabilize(nil)
	m.beat("not a consumer group yet", "B", 3)
	epoch := m.epoch("joins a classic group", "B", 0, initialHeartbeat("migrate"))
	m.consumerGroup.p.describeConsumers("both", 1, m.consumerGroup.group)
	p.describeGroup("both", 6, m.consumerGroup.group)
	m.membership.heartbeat("must rejoin", 4, classic, generation, nil)
	m.sync("must rejoin", 5, classic, generation)
	m.beat("waits for the revocation", "B", epoch, m.owns("migrate"))
	m.beat("names a member of the other protocol", classic, generation)
	resp := m.join("rejoins to revoke", 9, classic, m.subscription(nil, 0, 1))
	m.membership.heartbeat("has not revoked yet", 4, classic, resp.Generation, nil)
	m.sync("with an old generation", 5, classic, generation-1)
	m.sync("keeps the rest", 5, classic, resp.Generation)
	resp = m.join("rejoins after revoking", 9, classic, m.subscription(nil, 0))
	m.sync("has its assignment", 5, classic, resp.Generation, func(r *kmsg.SyncGroupRequest) { r.Protocol = text("unknown") })
	m.sync("has its assignment", 5, classic, resp.Generation)
	m.membership.heartbeat("is stable", 4, classic, resp.Generation, nil)
	m.membership.heartbeat("in another generation", 4, classic, resp.Generation+1, nil)
	m.membership.heartbeat("unknown member", 4, "nobody", resp.Generation, nil)
	m.membership.heartbeat("from a member of the consumer protocol", 4, "B", epoch, nil)
	commit(p, "classic", 8, m.consumerGroup.group, classic, resp.Generation, "migrate", 1)
	commit(p, "classic, another generation", 8, m.consumerGroup.group, classic, resp.Generation-1, "migrate", 1)
	m.beat("has its assignment", "B", epoch, m.owns("migrate"))
	m.consumerGroup.p.describeConsumers("stable", 1, m.consumerGroup.group)
	m.otherJoins(epoch)
	m.beat("the last member of the consumer protocol leaves", "B", -1)
	m.consumerGroup.p.describeConsumers("classic again", 1, m.consumerGroup.group)
	p.describeGroup("classic again", 6, m.consumerGroup.group)
	m.membership.heartbeat("rebalances", 4, classic, resp.Generation, nil)
	back := m.join("in the next generation", 9, classic, m.subscription(nil))
	m.sync("in the next generation", 5, classic, back.Generation, m.assignment(nil, 0, 1))
	m.leave("leaves", 5, leavingMember(classic, nil))
}

// otherJoins covers additional classic members that try to join a group with members of both
// protocols.
func (m mixedGroup) otherJoins(epoch int32) {
	m.join("other protocol type", 9, "", func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" })
	m.join("other protocols", 9, "", m.subscription(nil), func(r *kmsg.JoinGroupRequest) {
		r.Protocols = r.Protocols[:1]
		r.Protocols[0].Name = "another"
	})
	m.join("no subscription", 9, "", func(r *kmsg.JoinGroupRequest) {
		for i := range r.Protocols {
			r.Protocols[i].Metadata = []byte{0}
		}
	})
	resp := m.join("gets a member ID", 9, "", m.subscription(nil))
	resp = m.join("joins with that ID", 9, resp.MemberID, m.subscription(nil))
	m.leave("leaves", 5, leavingMember(resp.MemberID, nil))
	m.join("joins with its own ID", 9, "own", m.subscription(nil))
	m.leave("leaves", 5, leavingMember("own", nil))
	m.beat("assignment unchanged", "B", epoch, m.owns("migrate", 1))
}

// noMigration covers classic groups that cannot be migrated.
func noMigration(p *player) {
	p.setUpTopic("stays", 2)
	p.learn("stays")
	p.awaitGroupCoordinator()
	m := newMixedGroup(p, "stays-subscribed", "stays")
	m.stabilize([]byte("data"))
	m.beat("data in the subscription", "B", 0, initialHeartbeat("stays"))
	m.consumerGroup.p.describeConsumers("data in the subscription", 1, m.consumerGroup.group)
	m = newMixedGroup(p, "stays-assigned", "stays")
	resp := m.join("join", 9, "", m.subscription(nil))
	resp = m.join("join with the id", 9, resp.MemberID, m.subscription(nil))
	m.sync("sync", 5, resp.MemberID, resp.Generation, m.assignment([]byte("data"), 0))
	m.beat("data in the assignment", "B", 0, initialHeartbeat("stays"))
	m = newMixedGroup(p, "stays-connect", "stays")
	connect := func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" }
	resp = m.join("join", 9, "", connect)
	m.join("join with the id", 9, resp.MemberID, connect)
	m.beat("another type", "B", 0, initialHeartbeat("stays"))
}
