package counts

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/share/state"
	"odradek/broker/txn"
)

// coordinator is one shard of the group coordinator, without a log or a network.
type coordinator struct {
	*group.Machine
	t        *testing.T
	image    *metadata.Image
	now      time.Time
	response any // the latest
}

// newCoordinator returns a coordinator in a cluster with the given number of topics. Its clock
// stands still, so each group computes only its first assignment.
func newCoordinator(f *fixture, topics int) *coordinator {
	c := &coordinator{t: f.T, image: metadata.NewImage(), now: time.Now()}
	var names []string
	for i := range topics {
		names = append(names, fmt.Sprint("topic-", i))
	}
	c.image = withTopics(f, c.image, names...)
	times := config.ConsumerTimes{SessionTimeout: time.Minute, HeartbeatInterval: time.Second, AssignmentInterval: time.Second}
	timesOf := func(string) config.ConsumerTimes { return times }
	cfg, ids := group.ConfigOf(config.Defaults().Groups), 0
	cfg.Image, cfg.Consumer.Times = func() *metadata.Image { return c.image }, timesOf
	cfg.NewID = func() string { ids++; return fmt.Sprint(ids) }
	cfg.Share = group.ShareConfig{SizeMax: 10_000, Times: timesOf}
	cfg.Streams = group.StreamsConfig{SizeMax: 10_000, Times: func(string) config.StreamsGroup {
		return config.StreamsGroup{ConsumerTimes: times}
	}}
	c.Machine = group.New(cfg)
	return c
}

func topicID(name string) (id metadata.UUID) {
	copy(id[:], name)
	return id
}

// withTopics returns an image with additional topics of one partition each.
func withTopics(f *fixture, image *metadata.Image, names ...string) *metadata.Image {
	batch := metadata.Batch{BaseVersion: image.Version}
	for _, name := range names {
		id := topicID(name)
		batch.Records = append(batch.Records, &metadata.TopicRecord{ID: id, Name: name}, &metadata.PartitionRecord{TopicID: id})
	}
	image, _, err := image.Apply(batch)
	if err != nil {
		f.Fatal(err)
	}
	return image
}

func (c *coordinator) Answer(response any)    { c.response = response }
func (c *coordinator) Refuse(err *kerr.Error) { c.t.Fatalf("got error %v, want a response", err) }

// perform replays the records of a decision and returns its last response.
func (c *coordinator) perform(e coord.Effects) any {
	c.response = nil
	for _, r := range e.Records {
		if e.Applied {
			break
		}
		if err := c.Replay(r); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, r := range append(e.Prompt, e.Replies...) {
		r.To.Answer(r.Response)
	}
	return c.response
}

// sendConsumerHeartbeat handles a heartbeat as the request handler does, with the scans that it needs.
func (c *coordinator) sendConsumerHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	var scan group.RegexScan
	for {
		e := scan.Heartbeat(c.Machine, c, group.Client{}, nil, req, c.now)
		if !scan.Pending() {
			return c.perform(e).(*kmsg.ConsumerGroupHeartbeatResponse)
		}
		if err := scan.Run(context.Background()); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *coordinator) check(what string, code int16) {
	if code != 0 {
		c.t.Fatalf("%s: got error code %d, want 0", what, code)
	}
}

// consumerHeartbeat joins with epoch 0 and leaves with epoch -1, as do the next two methods.
func (c *coordinator) consumerHeartbeat(id, member string, epoch int32, regex string) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = 1, id, member, epoch, 60_000
	req.SubscribedTopicNames, req.SubscribedTopicRegex = []string{"topic-0", "topic-1"}, &regex
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	c.check("consumer heartbeat", c.sendConsumerHeartbeat(req).ErrorCode)
}

func (c *coordinator) shareHeartbeat(member string, epoch int32) {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = "g", member, epoch, []string{"topic-0", "topic-1"}
	c.check("share heartbeat", c.perform(c.ShareHeartbeat(c, group.Client{}, req, c.now)).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
}

func (c *coordinator) streamsHeartbeat(member string, epoch int32) {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.ProcessID, req.EndpointInformationEpoch = "g", member, epoch, &member, -1
	if epoch == 0 {
		req.RebalanceTimeoutMillis = 60_000
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"topic-0"}}},
		}
	}
	c.check("streams heartbeat", c.perform(c.StreamsHeartbeat(c, group.Client{}, req, c.now)).(group.StreamsAnswer).ErrorCode)
}

func (c *coordinator) commit(id, topic string) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = id, -1
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}
	c.check("commit", c.perform(c.Commit(c, req, c.now)).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func TestGrowthOfJoinAndLeaveWithMembers(t *testing.T) {
	for name, heartbeat := range map[string]func(c *coordinator, member string, epoch int32){
		"consumer": func(c *coordinator, member string, epoch int32) { c.consumerHeartbeat("g", member, epoch, "topic-.*") },
		"share":    (*coordinator).shareHeartbeat,
		"streams":  (*coordinator).streamsHeartbeat,
	} {
		t.Run(name, growth{small: 100, large: 1000, prepare: func(f *fixture, size int) func(int) {
			c := newCoordinator(f, 10)
			for i := range size {
				heartbeat(c, fmt.Sprint("member-", i), 0)
			}
			return func(int) {
				heartbeat(c, "visitor", 0)
				heartbeat(c, "visitor", -1)
			}
		}}.check)
	}
}

// `make counts` detects a scan of the members, which allocates nothing.
func TestGrowthOfClassicJoinWithMembers(t *testing.T) {
	growth{small: 100, large: 1000, prepare: func(f *fixture, size int) func(int) {
		c := newCoordinator(f, 1)
		join := func(int) {
			req := kmsg.NewPtrJoinGroupRequest()
			req.Version, req.Group, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 3, "g", "consumer", 30_000, 60_000
			req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
			if resp := c.perform(c.Join(c, group.Client{}, req, c.now)); resp != nil {
				f.Fatalf("join: got %+v, want it to wait for the initial rebalance delay", resp)
			}
		}
		for i := range size {
			join(i)
		}
		return join
	}}.check(t)
}

func TestGrowthOfNewTopicForRegexGroupWithTopics(t *testing.T) {
	const runs = 5
	growth{small: 200, large: 2000, runs: runs, prepare: func(f *fixture, size int) func(int) {
		c := newCoordinator(f, size)
		for range 2 {
			c.consumerHeartbeat("g", "m", 0, "topic-.*5")
		}
		images := []*metadata.Image{c.image}
		for i := range runs + 1 {
			images = append(images, withTopics(f, images[i], fmt.Sprint("other-", i)))
		}
		return func(i int) {
			c.image = images[i+1]
			c.TopicsUpdated([]string{fmt.Sprint("other-", i)})
			req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, "g", "m", 2
			c.check("heartbeat", c.sendConsumerHeartbeat(req).ErrorCode)
		}
	}}.check(t)
}

func TestGrowthOfTopicDeletionWithGroups(t *testing.T) {
	growth{small: 200, large: 2000, prepare: func(f *fixture, size int) func(int) {
		c := newCoordinator(f, 2)
		for i := range size {
			c.commit(fmt.Sprint("group-", i), "topic-0")
		}
		return func(int) {
			c.commit("group-0", "topic-1")
			e := c.KeepOffsets([]string{"topic-1"}, c.now)
			if len(e.Records) != 1 {
				f.Fatalf("got %d tombstones, want 1", len(e.Records))
			}
			c.perform(e)
		}
	}}.check(t)
}

func TestGrowthOfOffsetExpiryWithGroups(t *testing.T) {
	growth{small: 200, large: 2000, prepare: func(f *fixture, size int) func(int) {
		c := newCoordinator(f, 1)
		for i := range size {
			c.commit(fmt.Sprint("group-", i), "topic-0")
		}
		return func(int) {
			if c.now = c.Next(); c.now.IsZero() || len(c.Tick(c.now)) > 0 {
				f.Fatalf("check at %v: want a scheduled check that expires nothing", c.now)
			}
		}
	}}.check(t)
}

// `make counts` detects a scan of the share-partitions, which allocates nothing.
func TestGrowthOfTopicDeletionWithSharePartitions(t *testing.T) {
	growth{small: 200, large: 2000, prepare: func(f *fixture, size int) func(int) {
		c := newCoordinator(f, 2)
		m := state.New(func() *metadata.Image { return c.image })
		for i := range size {
			key := state.Key{Group: fmt.Sprint("group-", i), Topic: topicID(fmt.Sprint("topic-", min(i, 1)))}
			if err := m.Replay(m.Initialize(c, key, 0, 0, c.now).Records[0]); err != nil {
				f.Fatal(err)
			}
		}
		return func(int) {
			if got := len(m.TopicsDeleted([]metadata.UUID{topicID("topic-0")}).Records); got != 1 {
				f.Fatalf("got %d tombstones, want 1", got)
			}
		}
	}}.check(t)
}

func TestGrowthOfTransactionalIDExpiryWithIDs(t *testing.T) {
	growth{small: 200, large: 2000, prepare: func(f *fixture, size int) func(int) {
		m, now := txn.New(txn.ConfigOf(config.Defaults().Transactions)), time.Now()
		for i := range size {
			key, value := kmsg.TxnMetadataKey{TransactionalID: fmt.Sprint("id-", i)}, kmsg.TxnMetadataValue{LastUpdateTimestamp: now.UnixMilli()}
			if err := m.Replay(coord.Record{Key: key.AppendTo(nil), Value: value.AppendTo(nil)}); err != nil {
				f.Fatal(err)
			}
		}
		m.Loaded(now)
		return func(int) {
			if effects := m.Tick(m.Next()); len(effects) != 1 || len(effects[0].Records) > 0 {
				f.Fatalf("got %+v, want one check that expires nothing", effects)
			}
		}
	}}.check(t)
}
