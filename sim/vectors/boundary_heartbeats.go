package vectors

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// heartbeatProtocol describes a group protocol in which the coordinator computes the assignment.
type heartbeatProtocol struct {
	name              string
	sizeMax           int
	session, interval time.Duration
	// exclusive is set if a partition has only one owner, which must revoke it for another member.
	exclusive bool
	// heartbeat sends the member's epoch and assignment, and updates them from the response.
	heartbeat func(*heartbeatMember) (code int16)
	size      func(p *player, group string) int
}

var (
	consumerProtocol = heartbeatProtocol{
		"consumer", 4, 1500 * time.Millisecond, 400 * time.Millisecond, true, (*heartbeatMember).consumerHeartbeat,
		func(p *player, group string) int { return len(p.consumerGroupState(group).Members) },
	}
	shareProtocol = heartbeatProtocol{
		"share", 5, 1900 * time.Millisecond, 450 * time.Millisecond, false, (*heartbeatMember).shareHeartbeat,
		func(p *player, group string) int { return len(p.shareGroupState(group).Members) },
	}
	streamsProtocol = heartbeatProtocol{
		"streams", 6, 2300 * time.Millisecond, 550 * time.Millisecond, true, (*heartbeatMember).streamsHeartbeat,
		func(p *player, group string) int { return len(p.streamsGroupState(group).Members) },
	}
)

// revocationTimeout is the rebalance timeout of every heartbeatMember.
const revocationTimeout = 600 * time.Millisecond

// groupSettings are the broker's settings for the boundary scripts of all group types.
var groupSettings = func() map[string]string {
	settings := map[string]string{
		"group.max.size": fmt.Sprint(classicSizeMax), "group.initial.rebalance.delay.ms": millisText(initialDelay),
		"group.min.session.timeout.ms": millisText(classicSessionMin), "group.max.session.timeout.ms": millisText(classicSessionMax),
		"offset.metadata.max.bytes": fmt.Sprint(offsetMetadataMax), "offsets.retention.check.interval.ms": millisText(checkInterval),
		"group.streams.initial.rebalance.delay.ms": "0",
		"group.share.min.record.lock.duration.ms":  "1", "group.share.record.lock.duration.ms": millisText(lockDuration),
		"group.share.min.partition.max.record.locks": "1", "group.share.partition.max.record.locks": fmt.Sprint(locksMax),
		"group.share.delivery.count.limit": fmt.Sprint(deliveriesMax), "group.share.redelivery.backoff.ms": "0",
	}
	for _, protocol := range []heartbeatProtocol{consumerProtocol, shareProtocol, streamsProtocol} {
		for key, value := range map[string]string{
			"max.size": fmt.Sprint(protocol.sizeMax), "assignment.interval.ms": "0",
			"min.session.timeout.ms": "1", "session.timeout.ms": millisText(protocol.session),
			"min.heartbeat.interval.ms": "1", "heartbeat.interval.ms": millisText(protocol.interval),
		} {
			settings["group."+protocol.name+"."+key] = value
		}
	}
	return settings
}()

// heartbeatMember is a member of a consumer, share or streams group. By default it subscribes to the
// topic that has the name of its group.
type heartbeatMember struct {
	p         *player
	group, id string
	epoch     int32
	owned     map[string][]int32 // partitions by topic
	interval  int32              // from the last response, in milliseconds
	standbys  int                // the number of standby tasks of a streams member
	// subscribe, if not nil, changes a consumer's heartbeats.
	subscribe func(*consumerHeartbeatRequest)
}

func (m *heartbeatMember) consumerHeartbeat() int16 {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.Topics = m.group, m.id, m.epoch, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if m.epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = millis(revocationTimeout), []string{m.group}
	}
	for _, name := range slices.Sorted(maps.Keys(m.owned)) {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: m.p.id(name), Partitions: m.owned[name]})
	}
	if m.subscribe != nil {
		m.subscribe(req)
	}
	resp := call[*kmsg.ConsumerGroupHeartbeatResponse](m.p, 1, req)
	m.epoch, m.interval = resp.MemberEpoch, resp.HeartbeatIntervalMillis
	if resp.Assignment != nil {
		m.owned = map[string][]int32{}
		for _, t := range resp.Assignment.Topics {
			m.owned[m.p.symbols[t.TopicID]] = t.Partitions
		}
	}
	return resp.ErrorCode
}

func (m *heartbeatMember) shareHeartbeat() int16 {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = m.group, m.id, m.epoch
	if m.epoch == 0 {
		req.SubscribedTopicNames, req.RackID = []string{m.group}, text("rack of "+m.id)
	}
	resp := call[*kmsg.ShareGroupHeartbeatResponse](m.p, 1, req)
	m.epoch, m.interval = resp.MemberEpoch, resp.HeartbeatIntervalMillis
	if resp.Assignment != nil {
		m.owned = map[string][]int32{}
		for _, t := range resp.Assignment.TopicPartitions {
			m.owned[m.p.symbols[t.TopicID]] = t.Partitions
		}
	}
	return resp.ErrorCode
}

// streamsHeartbeat uses a topology with one stateful subtopology, which has the name of its source
// topic. It reports no standby tasks, so it never has to revoke them.
func (m *heartbeatMember) streamsHeartbeat() int16 {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = m.group, m.id, m.epoch
	activeTasks(nil, nil)(req)
	if tasks := m.owned[m.group]; len(tasks) > 0 {
		req.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: m.group, Partitions: tasks}}
	}
	if m.epoch == 0 {
		req.RebalanceTimeoutMillis, req.ProcessID, req.RackID = millis(revocationTimeout), text("process of "+m.id), text("rack of "+m.id)
		req.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: m.id}}
		req.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: m.id, Port: 80}
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: m.group, SourceTopics: []string{m.group},
		}}}
		if m.group == statefulGroup {
			req.Topology.Subtopologies[0].StateChangelogTopics = []kmsg.TopicInfo{{Topic: m.group + "-changelog"}}
		}
	}
	resp := call[*kmsg.StreamsGroupHeartbeatResponse](m.p, 0, req)
	m.epoch, m.interval = resp.MemberEpoch, resp.HeartbeatIntervalMillis
	if resp.ActiveTasks != nil {
		m.owned, m.standbys = map[string][]int32{}, len(first(resp.StandbyTasks).Partitions)
		for _, t := range resp.ActiveTasks {
			m.owned[t.SubtopologyID] = t.Partitions
		}
	}
	return resp.ErrorCode
}

// heartbeatGroup is a group with the members that a script keeps alive.
type heartbeatGroup struct {
	heartbeatProtocol
	p       *player
	group   string
	members []*heartbeatMember
}

// newGroup creates the topic of a new group.
func (h heartbeatProtocol) newGroup(p *player, name string, partitions int32) *heartbeatGroup {
	p.createTopic(name, partitions)
	return &heartbeatGroup{heartbeatProtocol: h, p: p, group: name}
}

func (g *heartbeatGroup) beat(m *heartbeatMember) {
	g.p.expectCode(fmt.Sprintf("a heartbeat of %s in %s group %s", m.id, g.name, g.group), g.heartbeat(m), nil)
}

func (g *heartbeatGroup) join(id string, subscribe func(*consumerHeartbeatRequest)) *heartbeatMember {
	m := &heartbeatMember{p: g.p, group: g.group, id: id, subscribe: subscribe}
	g.beat(m)
	g.members = append(g.members, m)
	return m
}

func (g *heartbeatGroup) leave(m *heartbeatMember) {
	m.epoch = -1
	g.beat(m)
	g.p.expect("the epoch of a member that has left", m.epoch, -1)
	g.members = slices.DeleteFunc(g.members, func(other *heartbeatMember) bool { return other == m })
}

func (g *heartbeatGroup) described() any { return g.size(g.p, g.group) }

// reconcile sends enough heartbeats for every member to learn of a change, revoke partitions, and get
// those that others have revoked.
func (g *heartbeatGroup) reconcile() {
	for range 3 {
		for _, m := range g.members {
			g.beat(m)
		}
	}
}

// expectBalanced reconciles, and checks that the members share the partitions of a topic evenly.
func (g *heartbeatGroup) expectBalanced(when, topic string, partitions int) {
	g.reconcile()
	var all []int32
	var counts []int
	for _, m := range g.members {
		all, counts = append(all, m.owned[topic]...), append(counts, len(m.owned[topic]))
	}
	slices.Sort(all)
	if !g.exclusive {
		all = slices.Compact(all)
		g.p.expect("whether every share member has a partition "+when, slices.Min(counts) > 0, true)
	}
	want := make([]int32, partitions)
	for i := range want {
		want[i] = int32(i)
	}
	g.p.expect(fmt.Sprintf("the assigned partitions of %s in a %s group %s", topic, g.name, when), all, want)
	if g.exclusive && slices.Max(counts)-slices.Min(counts) > 1 {
		g.p.fail("the members of a %s group have %v partitions %s, want an even distribution", g.name, counts, when)
	}
}

// commonBoundaries checks what the three protocols have in common.
func (h heartbeatProtocol) commonBoundaries(p *player) {
	p.awaitGroupCoordinator()
	h.newGroup(p, "full", 3).fill()
	h.newGroup(p, "sessions", 2).expireSessions()
	h.newGroup(p, "interval", 2).delayAssignment()
	if h.exclusive {
		h.newGroup(p, "revocation", 2).missRevocation()
	}
}

func (g *heartbeatGroup) fill() {
	p := g.p
	for i := range g.sizeMax {
		g.join(fmt.Sprint("member-", i), nil)
		g.expectBalanced("after a member joined", g.group, 3)
	}
	p.expectCode("join a full "+g.name+" group", g.heartbeat(&heartbeatMember{p: p, group: g.group, id: "extra"}), kerr.GroupMaxSizeReached)
	g.members[0].epoch, g.members[0].owned = 0, nil
	g.expectBalanced("after a member rejoined", g.group, 3)

	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.TimeoutMillis, grow.Topics = requestTimeoutMs, []kmsg.CreatePartitionsRequestTopic{{Topic: g.group, Count: 8}}
	p.expectCode("add partitions", first(call[*kmsg.CreatePartitionsResponse](p, 3, grow).Topics).ErrorCode, nil)
	p.awaitLeaders(g.group, 8)
	time.Sleep(pollInterval) // the coordinator may receive the metadata after the replicas
	g.expectBalanced("after partitions were added", g.group, 8)

	g.leave(g.members[1])
	p.expect("the members after one has left", g.described(), g.sizeMax-1)
	g.expectBalanced("after a member left", g.group, 8)
	g.join("extra", nil)
	g.expectBalanced("after a member was replaced", g.group, 8)
	compareAcrossRestart(p)
	g.expectBalanced("after a restart", g.group, 8)
	for len(g.members) > 0 {
		g.leave(g.members[0])
	}
}

func (g *heartbeatGroup) expireSessions() {
	p := g.p
	staying := g.join("staying", nil)
	silent := g.join("silent", nil)
	g.reconcile()
	start := time.Now()
	time.Sleep(g.session / 2)
	g.beat(staying)
	p.expect("the heartbeat interval of a stable "+g.name+" group", staying.interval, millis(g.interval))
	p.expectChange("a "+g.name+" session expires", start.Add(g.session), g.described, 2, 1)
	p.expectCode("a heartbeat after the session expired", g.heartbeat(silent), kerr.UnknownMemberID)
	g.members = g.members[:1]
	g.expectBalanced("after a session expired", g.group, 2)
	p.restart()
	time.Sleep(g.session + timingMargin)
	p.expect("the members of a "+g.name+" group one session after a restart", g.described(), 0)
}

// configure changes a setting of the group.
func (g *heartbeatGroup) configure(key, value string) {
	req := incrementalAlterRequest(kmsg.ConfigResourceTypeGroupConfig, g.group, change{g.name + "." + key, setConfig, &value})
	g.p.expectCode("set "+key, first(call[*kmsg.IncrementalAlterConfigsResponse](g.p, 1, req).Resources).ErrorCode, nil)
	time.Sleep(pollInterval) // the coordinator may learn of it after the response
}

// assigned reconciles, and returns how many partitions the newest member has.
func (g *heartbeatGroup) assigned() any {
	g.reconcile()
	return len(g.members[len(g.members)-1].owned[g.group])
}

func (g *heartbeatGroup) delayAssignment() {
	const interval = 700 * time.Millisecond
	g.configure("assignment.interval.ms", millisText(interval))
	g.join("early", nil)
	start := time.Now()
	g.join("late", nil)
	g.p.expectChange("the assignment interval of a "+g.name+" group ends", start.Add(interval), g.assigned, 0, 1)
}

func (g *heartbeatGroup) missRevocation() {
	slow := g.join("slow", nil)
	g.reconcile()
	waiting, owned := g.join("waiting", nil), slow.owned
	g.beat(slow)
	start := time.Now()
	time.Sleep(revocationTimeout / 2)
	slow.owned = owned
	g.beat(slow)
	g.beat(waiting)
	g.p.expect("the partitions of a member before their owner has revoked them", len(waiting.owned), 0)
	g.p.expectChange("a revocation in a "+g.name+" group times out", start.Add(revocationTimeout), g.described, 2, 1)
	g.members = g.members[1:]
	g.expectBalanced("after a revocation timed out", g.group, 2)
}

func consumerBoundaries(p *player) {
	consumerProtocol.commonBoundaries(p)
	consumerProtocol.newGroup(p, "range", 5).assignRanges()
	consumerProtocol.newGroup(p, "mixed", 4).mixSubscriptions()
	consumerProtocol.newGroup(p, "regex", 2).matchRegex()
}

// assignRanges checks that the range assignor orders static members by their instance IDs.
func (g *heartbeatGroup) assignRanges() {
	for i, instance := range []string{"c", "a", "b"} {
		g.join(fmt.Sprint("member-", i), func(r *consumerHeartbeatRequest) { r.InstanceID, r.ServerAssignor = &instance, text("range") })
	}
	g.reconcile()
	for i, want := range [][]int32{{4}, {0, 1}, {2, 3}} {
		g.p.expect("the range of a static member", g.members[i].owned[g.group], want)
	}
}

// mixSubscriptions checks the uniform assignor with members that subscribe to different topics.
func (g *heartbeatGroup) mixSubscriptions() {
	g.p.createTopic("other", 2)
	narrow := g.join("narrow", nil)
	wide := g.join("wide", func(r *consumerHeartbeatRequest) { r.SubscribedTopicNames = []string{g.group, "other"} })
	g.reconcile()
	g.p.expect("the partitions of two members with different subscriptions",
		[]int{len(narrow.owned[g.group]), len(narrow.owned["other"]), len(wide.owned[g.group]), len(wide.owned["other"])}, []int{3, 0, 1, 2})
}

func (g *heartbeatGroup) matchRegex() {
	p, expression := g.p, "reg.*"
	m := g.join("member", func(r *consumerHeartbeatRequest) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, &expression })
	topics := func() any {
		g.reconcile()
		return slices.Sorted(maps.Keys(m.owned))
	}
	p.expectSoon("the topics of a regular expression", topics, []string{"regex"})
	p.createTopic("region", 1)
	p.createTopic("irregular", 1)
	p.expectSoon("the topics after one that matches was created", topics, []string{"regex", "region"})
	compareAcrossRestart(p)
	p.deleteTopic("regex")
	p.expectSoon("the topics after one was deleted", topics, []string{"region"})
	expression = "irr.*"
	p.expectSoon("the topics after the expression changed", topics, []string{"irregular"})
	expression = ""
	p.expectSoon("the topics after the expression was removed", topics, []string{})
}

// statefulGroup is the streams group whose topology has a changelog topic.
const statefulGroup = "stateful"

func streamsBoundaries(p *player) {
	streamsProtocol.commonBoundaries(p)

	const delay = 500 * time.Millisecond
	g := streamsProtocol.newGroup(p, "delayed", 2)
	g.configure("initial.rebalance.delay.ms", millisText(delay))
	g.join("member", nil)
	p.expectChange("the initial delay of a streams group ends", time.Now().Add(delay), g.assigned, 0, 2)

	g = streamsProtocol.newGroup(p, statefulGroup, 4)
	g.configure("num.standby.replicas", "1")
	one, two := g.join("one", nil), g.join("two", nil)
	p.expectSoon("the active tasks once the changelog topic exists", g.assigned, 2)
	g.expectBalanced("with standby tasks", g.group, 4)
	p.expect("the standby tasks of two members", []int{one.standbys, two.standbys}, []int{2, 2})
	compareAcrossRestart(p)
}
