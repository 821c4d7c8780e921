package vectors

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroup is a streams group (KIP-1071). The names of its topics start with the group's name.
type streamsGroup struct {
	p     *player
	group string
}

type streamsHeartbeatRequest = kmsg.StreamsGroupHeartbeatRequest

// disableAssignmentDelay waits until the group's coordinator has loaded, and then makes the group
// compute an assignment immediately after every change.
func (t streamsGroup) disableAssignmentDelay() {
	describe := kmsg.NewPtrStreamsGroupDescribeRequest()
	describe.Groups = []string{t.group}
	t.p.await("the coordinator", func() (bool, error) {
		resp, err := t.p.client.roundTrip(describe, 0)
		return err == nil && resp.(*kmsg.StreamsGroupDescribeResponse).Groups[0].ErrorCode == kerr.GroupIDNotFound.Code, err
	})
	req := incrementalAlterRequest(kmsg.ConfigResourceType(32), t.group,
		change{"streams.assignment.interval.ms", setConfig, text("0")}, change{"streams.initial.rebalance.delay.ms", setConfig, text("0")})
	req.Version = 1
	t.p.await("the assignment intervals to be set", func() (bool, error) {
		_, err := t.p.client.roundTrip(req, req.Version)
		return err == nil, err
	})
}

func (t streamsGroup) beat(name, member string, epoch int32, change ...func(*streamsHeartbeatRequest)) *kmsg.StreamsGroupHeartbeatResponse {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = t.group, member, epoch
	for _, f := range change {
		f(req)
	}
	resp, _ := t.p.do(name, 0, req).(*kmsg.StreamsGroupHeartbeatResponse)
	return resp
}

// activeTasks sets the tasks of the two subtopologies that a thread runs.
func activeTasks(first, second []int32) func(*streamsHeartbeatRequest) {
	return func(r *streamsHeartbeatRequest) {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		for id, partitions := range [][]int32{first, second} {
			if len(partitions) > 0 {
				r.ActiveTasks = append(r.ActiveTasks, kmsg.TaskIDs{SubtopologyID: strconv.Itoa(id), Partitions: partitions})
			}
		}
	}
}

// initialHeartbeat sets the fields that a first heartbeat requires. The topology groups by key and
// counts.
func (t streamsGroup) initialHeartbeat() func(*streamsHeartbeatRequest) {
	return func(r *streamsHeartbeatRequest) {
		activeTasks(nil, nil)(r)
		reads, counts := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology(), kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
		reads.SubtopologyID, reads.SourceTopics, reads.RepartitionSinkTopics = "0", []string{t.group + "-in"}, []string{t.group + "-keyed"}
		counts.SubtopologyID, counts.RepartitionSourceTopics = "1", []kmsg.TopicInfo{{Topic: t.group + "-keyed"}}
		counts.StateChangelogTopics = []kmsg.TopicInfo{{Topic: t.group + "-counts", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}
		topology := kmsg.NewStreamsGroupHeartbeatRequestTopology()
		topology.Subtopologies = append(topology.Subtopologies, reads, counts)
		r.Topology, r.ProcessID, r.RebalanceTimeoutMillis = &topology, text("on "+r.MemberID), 30000
	}
}

func (t streamsGroup) describe(name string, groups ...string) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups, req.IncludeAuthorizedOperations = groups, true
	t.p.do("describe "+name, 0, req)
}

func streamsGroups(p *player) {
	p.awaitGroupCoordinator()
	noInput := streamsGroup{p, "streams-1"}
	noInput.disableAssignmentDelay()
	noInput.beat("no input", "a", 0, noInput.initialHeartbeat())
	noInput.describe("no input", noInput.group)
	t := streamsGroup{p, "streams-0"}
	t.disableAssignmentDelay()
	t.invalidRequests()
	p.setUpTopic("streams-0-in", 2)
	t.beat("internal topics are missing", "a", 0, t.initialHeartbeat())
	p.awaitLeaders("streams-0-keyed", 2)
	p.awaitLeaders("streams-0-counts", 2)
	t.beat("gets all tasks", "a", 2)
	t.describe("one thread", t.group)
	t.beat("another thread", "b", 0, t.initialHeartbeat())
	t.beat("must revoke tasks", "a", 3)
	t.beat("has not revoked yet", "a", 3, activeTasks([]int32{0, 1}, []int32{0, 1}))
	t.beat("waits for the revocation", "b", 4)
	t.beat("has revoked", "a", 3, activeTasks([]int32{0}, []int32{0}))
	t.beat("gets the released assignment", "b", 4)
	t.beat("epoch too high", "a", 9)
	t.beat("epoch far too low", "a", 1)
	t.beat("no such subtopology", "a", 4, func(r *streamsHeartbeatRequest) {
		activeTasks(nil, nil)(r)
		r.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "9", Partitions: []int32{0}}}
	})
	t.beat("no such task", "a", 4, activeTasks([]int32{7}, nil))
	t.beat("another topology", "c", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) { r.Topology.Subtopologies = r.Topology.Subtopologies[:1] })
	t.commits()
	t.beat("requests an application shutdown", "a", 4, func(r *streamsHeartbeatRequest) { r.ShutdownApplication = true })
	t.beat("leaves", "a", -1)
	t.beat("leaves again", "a", -1)
	t.beat("leaves too", "b", -1)
	t.describe("an empty and an unknown group", t.group, "streams-none")
	list := kmsg.NewPtrListGroupsRequest()
	list.TypesFilter = []string{"Streams"}
	p.do("list", 5, list)
	drop := kmsg.NewPtrDeleteGroupsRequest()
	drop.Groups = []string{t.group}
	p.do("delete", 2, drop)
}

func (t streamsGroup) invalidRequests() {
	t.beat("unknown group", "a", 3)
	t.beat("leave an unknown group", "a", -1)
	t.beat("invalid epoch", "a", -3)
	t.beat("no member id", "", 0, t.initialHeartbeat())
	t.beat("static leave without instance", "a", -2)
	t.beat("empty rack", "a", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) { r.RackID = text("") })
	t.beat("no rebalance timeout", "a", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 })
	t.beat("no topology", "a", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) { r.Topology = nil })
	t.beat("with tasks", "a", 0, t.initialHeartbeat(), activeTasks([]int32{0}, nil))
	t.beat("without all lists", "a", 3, func(r *streamsHeartbeatRequest) { r.ActiveTasks = []kmsg.TaskIDs{} })
	t.beat("a regular expression", "a", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) { r.Topology.Subtopologies[0].SourceTopicRegex = []string{"s.*"} })
	t.beat("a changelog with a partition count", "a", 0, t.initialHeartbeat(), func(r *streamsHeartbeatRequest) {
		r.Topology.Subtopologies[1].StateChangelogTopics[0].NumPartitions = 3
	})
}

// commits checks that offset commits are validated against the tasks that read the partitions.
func (t streamsGroup) commits() {
	commit := func(name, member string, epoch, partition int32) {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.MemberID, req.Generation = t.group, member, epoch
		one, part := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
		one.Topic, part.Partition, part.Offset = t.group+"-in", partition, 1
		one.Partitions = append(one.Partitions, part)
		req.Topics = append(req.Topics, one)
		t.p.do("commit, "+name, 9, req)
	}
	commit("its own", "a", 4, 0)
	commit("epoch older than the member's, but not than the task's", "a", 3, 0)
	commit("epoch older than the task's", "b", 3, 1)
	commit("partition of another member", "a", 3, 1)
	commit("epoch too high", "a", 5, 0)
	commit("no member ID", "", -1, 0)
	commit("an unknown member", "z", 4, 0)
}
