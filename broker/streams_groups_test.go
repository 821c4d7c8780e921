package broker

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// When a Kafka Streams thread joins, the application's internal topics are created and the thread
// is assigned the tasks for its input. If a topic can't be created, the status gives the reason.
func TestStreamsGroupCreatesInternalTopicsAndAssignsTasks(t *testing.T) {
	c := startCluster(t, 1, config.Property{Key: "group.streams.initial.rebalance.delay.ms", Value: "0"}, config.Property{Key: "group.streams.assignment.interval.ms", Value: "0"})
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client(kgo.MaxVersions(nil))
	create(ctx, t, client, "input", []int32{1})

	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{"counts"}
	eventually(t, "there is a coordinator", func() bool {
		found, err := find.RequestWith(ctx, client)
		return err == nil && found.Coordinators[0].ErrorCode == 0
	})

	process, none := "p", []kmsg.TaskIDs{}
	thread := func(group, store string, factor int16) func() *kmsg.StreamsGroupHeartbeatResponse {
		epoch := int32(0)
		return func() *kmsg.StreamsGroupHeartbeatResponse {
			req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
			req.Group, req.MemberID, req.MemberEpoch = group, "m", epoch
			if epoch == 0 {
				topology, sub := kmsg.NewStreamsGroupHeartbeatRequestTopology(), kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
				sub.SubtopologyID, sub.SourceTopics = "0", []string{"input"}
				sub.StateChangelogTopics = []kmsg.TopicInfo{{Topic: store, ReplicationFactor: factor, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}
				topology.Subtopologies = append(topology.Subtopologies, sub)
				req.Topology, req.ProcessID, req.RebalanceTimeoutMillis = &topology, &process, 10_000
				req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = none, none, none
			}
			response, err := client.Broker(1).Request(ctx, req)
			if err != nil {
				t.Fatal(err)
			}
			resp := response.(*kmsg.StreamsGroupHeartbeatResponse)
			if resp.ErrorCode == 0 {
				epoch = resp.MemberEpoch
			}
			return resp
		}
	}
	beat := thread("counts", "counts-store-changelog", 0)
	eventually(t, "the thread runs the only task", func() bool {
		resp := beat()
		return len(resp.ActiveTasks) == 1 && resp.ActiveTasks[0].SubtopologyID == "0" && len(resp.Status) == 0
	})
	img := c.brokers[1].controller.Image()
	if topic := img.Topic("counts-store-changelog"); topic == nil || len(topic.Partitions) != 1 {
		t.Errorf("changelog topic = %+v, want one partition", topic)
	}
	describe := kmsg.NewPtrStreamsGroupDescribeRequest()
	describe.Groups = []string{"counts"}
	described, err := client.Broker(1).Request(ctx, describe)
	if err != nil {
		t.Fatal(err)
	}
	if g := described.(*kmsg.StreamsGroupDescribeResponse).Groups[0]; g.ErrorCode != 0 || g.State != "Stable" || len(g.Members) != 1 {
		t.Errorf("describing the group returned %v and %+v, want Stable with one member", kerr.ErrorForCode(g.ErrorCode), g)
	}

	beat = thread("too-many", "copied-store-changelog", 3)
	eventually(t, "the status explains why the changelog topic is missing", func() bool {
		resp := beat()
		return len(resp.Status) == 1 && strings.Contains(resp.Status[0].StatusDetail, "Internal topics are missing: copied-store-changelog; Creation failed: copied-store-changelog (Unable to replicate the partition 3 time(s)")
	})
}
