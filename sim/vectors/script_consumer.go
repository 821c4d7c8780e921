package vectors

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerGroup is a KIP-848 consumer group, with the heartbeat version to use.
type consumerGroup struct {
	p       *player
	group   string
	version int16
}

type consumerHeartbeatRequest = kmsg.ConsumerGroupHeartbeatRequest

// disableAssignmentDelay makes the group compute an assignment immediately after every change. By
// default Kafka waits a second. The request is not recorded, because another script covers group
// configuration.
func (c consumerGroup) disableAssignmentDelay() {
	req := incrementalAlterRequest(kmsg.ConfigResourceType(32), c.group, change{"consumer.assignment.interval.ms", setConfig, text("0")})
	req.Version = 1
	c.p.await("the assignment interval to be set", func() (bool, error) {
		_, err := c.p.client.roundTrip(req, req.Version)
		return err == nil, err
	})
}

func (c consumerGroup) beat(name, member string, epoch int32, change ...func(*consumerHeartbeatRequest)) *kmsg.ConsumerGroupHeartbeatResponse {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = c.group, member, epoch
	for _, f := range change {
		f(req)
	}
	resp, _ := c.p.do(name, c.version, req).(*kmsg.ConsumerGroupHeartbeatResponse)
	return resp
}

// initialHeartbeat sets the fields that a first heartbeat requires.
func initialHeartbeat(topics ...string) func(*consumerHeartbeatRequest) {
	return func(r *consumerHeartbeatRequest) {
		r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.Topics = 30000, topics, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
}

func (c consumerGroup) owns(topic string, partitions ...int32) func(*consumerHeartbeatRequest) {
	return func(r *consumerHeartbeatRequest) {
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if len(partitions) > 0 {
			one := kmsg.NewConsumerGroupHeartbeatRequestTopic()
			one.TopicID, one.Partitions = c.p.id(topic), partitions
			r.Topics = append(r.Topics, one)
		}
	}
}

func static(instance string) func(*consumerHeartbeatRequest) {
	return func(r *consumerHeartbeatRequest) { r.InstanceID = &instance }
}

func consumerGroupHeartbeat(p *player) {
	p.setUpTopic("consumer-t", 4)
	p.setUpTopic("consumer-u", 1)
	p.awaitGroupCoordinator()
	for v := int16(0); v <= 1; v++ {
		c := consumerGroup{p, fmt.Sprint("consumer-", v), v}
		c.disableAssignmentDelay()
		c.invalidRequests()
		c.lifecycle()
		c.staticMembers()
	}
}

func (c consumerGroup) invalidRequests() {
	c.beat("unknown group", "a", 3)
	c.beat("leave an unknown group", "a", -1)
	c.beat("invalid epoch", "a", -3, initialHeartbeat("consumer-t"))
	if c.version >= 1 {
		c.beat("no member id", "", 0, initialHeartbeat("consumer-t"))
		c.beat("invalid regular expression", "a", 0, initialHeartbeat("consumer-t"), func(r *consumerHeartbeatRequest) { r.SubscribedTopicRegex = text("[") })
		c.beat("neither topics nor a regular expression", "a", 0, initialHeartbeat())
	}
	consumerGroup{c.p, "", c.version}.beat("no group", "a", 0, initialHeartbeat("consumer-t"))
	c.beat("no rebalance timeout", "a", 0, initialHeartbeat("consumer-t"), func(r *consumerHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 })
	c.beat("with partitions", "a", 0, initialHeartbeat("consumer-t"), c.owns("consumer-t", 1))
	c.beat("unknown assignor", "a", 0, initialHeartbeat("consumer-t"), func(r *consumerHeartbeatRequest) { r.ServerAssignor = text("none") })
	c.beat("empty instance", "a", 0, initialHeartbeat("consumer-t"), static(""))
	c.beat("empty rack", "a", 0, initialHeartbeat("consumer-t"), func(r *consumerHeartbeatRequest) { r.RackID = text("") })
	c.beat("static leave without instance", "a", -2)
	c.beat("leave without a member ID", "", -1)
}

// lifecycle takes a group from its first member until it is empty.
func (c consumerGroup) lifecycle() {
	t := "consumer-t"
	c.beat("first member", "a", 0, initialHeartbeat(t))
	c.beat("again", "a", 0, initialHeartbeat(t))
	c.beat("plain", "a", 2)
	c.beat("unknown member", "z", 2)
	c.beat("epoch too high", "a", 9)
	c.p.describeConsumers("one member", c.version, c.group)
	c.beat("second member", "b", 0, initialHeartbeat(t))
	c.beat("must revoke partitions", "a", 2)
	c.p.describeConsumers("revoking", c.version, c.group)
	c.commits("revoking", "a", 2, 0, 2)
	c.beat("has not revoked yet", "a", 2, c.owns(t, 0, 1, 2, 3))
	c.beat("waits for the revocation", "b", 3)
	c.beat("revoked", "a", 2, c.owns(t, 0, 1))
	c.beat("previous epoch", "a", 2)
	c.beat("previous epoch with its own partitions", "a", 2, c.owns(t, 0, 1))
	c.beat("previous epoch with extra partitions", "a", 2, c.owns(t, 0, 1, 2))
	c.beat("released", "b", 3)
	c.commits("stable", "a", 3, 0, 1)
	c.commits("epoch older than the member's, but not than the assignment's", "a", 2, 0, 1)
	c.commits("epoch older than the assignment's", "b", 2, 2)
	c.commits("partition of another member", "a", 2, 2)
	c.commits("epoch too high", "a", 4, 0)
	c.commits("without an epoch", "a", -1, 0)
	c.commits("no member ID", "", -1, 0)
	c.commits("an unknown member", "z", 3, 0)
	c.fetches()
	c.p.describeConsumers("stable", c.version, c.group)
	c.beat("full request", "a", 3, initialHeartbeat(t), c.owns(t, 0, 1))
	c.beat("another topic", "b", 3, func(r *consumerHeartbeatRequest) { r.SubscribedTopicNames = []string{"consumer-u"} })
	c.beat("has revoked", "b", 3, c.owns(t))
	c.beat("gets the released assignment", "a", 3)
	c.beat("range", "a", 4, func(r *consumerHeartbeatRequest) { r.ServerAssignor = text("range") })
	c.p.describeConsumers("two topics", c.version, c.group)
	list := kmsg.NewPtrListGroupsRequest()
	list.TypesFilter = []string{"Consumer"}
	c.p.do("list", 5, list)
	c.p.describeGroup("not classic", 5, c.group)
	c.p.describeGroup("not classic", 6, c.group)
	c.adminRequests("in use")
	c.beat("leave", "b", -1)
	c.beat("from a member that left", "b", 4)
	m := membership{c.p, c.group}
	m.leave("by an administrator", 5, leavingMember("a", nil), leavingMember("z", nil))
	c.p.describeConsumers("empty", c.version, c.group)
	c.commits("no member ID", "", -1, 0)
	c.commits("an unknown member", "z", 3, 0)
	c.adminRequests("empty")
}

func (c consumerGroup) commits(name, member string, epoch int32, partitions ...int32) {
	commit(c.p, name, 9, c.group, member, epoch, "consumer-t", partitions...)
}

func (c consumerGroup) fetches() {
	for _, who := range []struct {
		name   string
		member *string
		epoch  int32
	}{{"no member", nil, -1}, {"a member", text("a"), 3}, {"epoch too low", text("a"), 2}, {"epoch too high", text("a"), 4}, {"an unknown member", text("z"), 3}, {"an empty member ID", text(""), 3}} {
		req := kmsg.NewPtrOffsetFetchRequest()
		one := kmsg.NewOffsetFetchRequestGroup()
		one.Group, one.MemberID, one.MemberEpoch = c.group, who.member, who.epoch
		t := kmsg.NewOffsetFetchRequestGroupTopic()
		t.Topic, t.Partitions = "consumer-t", []int32{0, 1}
		one.Topics = append(one.Topics, t)
		req.Groups = append(req.Groups, one)
		c.p.do("fetch by "+who.name, 9, req)
	}
}

// adminRequests sends the requests that require an empty group or an unsubscribed topic.
func (c consumerGroup) adminRequests(name string) {
	offsets := kmsg.NewPtrOffsetDeleteRequest()
	offsets.Group = c.group
	t := kmsg.NewOffsetDeleteRequestTopic()
	t.Topic, t.Partitions = "consumer-t", []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}
	offsets.Topics = append(offsets.Topics, t)
	c.p.do("delete offsets, "+name, 0, offsets)
	groups := kmsg.NewPtrDeleteGroupsRequest()
	groups.Groups = []string{c.group}
	c.p.do("delete, "+name, 2, groups)
}

func (c consumerGroup) staticMembers() {
	t := "consumer-t"
	c.beat("static", "s", 0, initialHeartbeat(t), static("i"))
	c.beat("static again", "s", 0, initialHeartbeat(t), static("i"))
	c.beat("another member with the same instance ID", "s2", 0, initialHeartbeat(t), static("i"))
	c.beat("fenced", "s2", 2, static("i"))
	c.beat("unknown instance", "s", 2, static("j"))
	c.beat("dynamic member joins too", "a", 0, initialHeartbeat(t))
	c.beat("leaves temporarily", "s", -2, static("i"))
	c.beat("after it left", "s", 2, static("i"))
	c.beat("rejoins", "s3", 0, initialHeartbeat(t), static("i"))
	c.p.describeConsumers("static", c.version, c.group)
	c.beat("leaves permanently", "s3", -1, static("i"))
	c.beat("leaves", "a", -1)
	groups := kmsg.NewPtrDeleteGroupsRequest()
	groups.Groups = []string{c.group}
	c.p.do("delete", 2, groups)
}

func (p *player) describeConsumers(name string, version int16, groups ...string) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups, req.IncludeAuthorizedOperations = groups, true
	p.do("describe "+name, version, req)
}

func consumerGroupDescribe(p *player) {
	p.setUpTopic("consumer-d", 1)
	p.awaitGroupCoordinator()
	commit(p, "a simple group", 8, "consumer-simple", "", -1, "consumer-d", 0)
	for v := int16(0); v <= 1; v++ {
		p.describeConsumers("none", v)
		p.describeConsumers("others", v, "consumer-simple", "consumer-unknown", "")
	}
}
