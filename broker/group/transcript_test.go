package group

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// TestTranscripts runs the scripts in testdata/transcripts. Each line of a block is a request of
// the form "client verb key=value…". The output lists the responses and records in order. Run with
// -rewrite to update the output, and review the diff.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		w := newWorld()
		var out strings.Builder
		w.trace = func(line string) { out.WriteString(line + "\n") }
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			out.Reset()
			if d.Cmd != "do" {
				t.Fatalf("%s: unknown command, want \"do\"", d.Pos)
			}
			for line := range strings.Lines(d.Input) {
				w.runLine(t, strings.Fields(line))
			}
			return out.String()
		})
	})
}

// params are the key=value arguments of a request.
type params map[string]string

func (w params) number(key string, fallback int) int {
	if n, err := strconv.Atoi(w[key]); err == nil {
		return n
	}
	return fallback
}

func (w params) instance() *string {
	if value, ok := w["instance"]; ok {
		return &value
	}
	return nil
}

func (w params) group() string {
	if value, ok := w["group"]; ok {
		return value
	}
	return "g"
}

// runLine executes one line of a transcript.
func (w *world) runLine(t testing.TB, fields []string) {
	t.Helper()
	args := params{}
	for _, f := range fields[2:] {
		key, value, _ := strings.Cut(f, "=")
		args[key] = value
	}
	if w.control(t, fields[0], fields[1], args) {
		return
	}
	to, m := caller{w, fields[0]}, w.machine
	switch fields[1] {
	case "join":
		w.perform(m.Join(to, Client{fields[0], "/host"}, newJoinRequest(args), w.now))
	case "sync":
		w.perform(m.Sync(to, newSyncRequest(args), w.now))
	case "heartbeat":
		req := kmsg.NewPtrHeartbeatRequest()
		req.Group, req.MemberID, req.Generation, req.InstanceID = args.group(), args["id"], int32(args.number("generation", 0)), args.instance()
		w.perform(m.Heartbeat(to, req, w.now))
	case "leave":
		req := kmsg.NewPtrLeaveGroupRequest()
		req.Group = args.group()
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID, one.InstanceID = args["id"], args.instance()
		req.Members = append(req.Members, one)
		w.perform(m.Leave(to, req, w.now))
	case "commit":
		w.perform(m.Commit(to, newCommitRequest(args), w.now))
	case "offsets":
		req := kmsg.NewOffsetFetchRequestGroup()
		req.Group = args.group()
		w.perform(m.Fetch(to, req))
	case "describe":
		w.perform(m.Describe(to, args.group(), 6))
	case "consumer":
		w.sendConsumerHeartbeat(to, Client{fields[0], "/host"}, nil, w.consumerRequest(args))
	case "describe-consumer":
		w.perform(m.DescribeConsumer(to, args.group()))
	case "streams":
		w.perform(m.StreamsHeartbeat(to, Client{fields[0], "/host"}, streamsRequest(args), w.now))
	case "describe-streams":
		w.perform(m.DescribeStreams(to, args.group()))
	case "share":
		w.perform(m.ShareHeartbeat(to, Client{fields[0], "/host"}, shareRequest(args), w.now))
	case "describe-share":
		w.perform(m.DescribeShare(to, args.group()))
	case "share-state":
		w.perform(m.ShareState(to, args.group()))
	case "delete-share-topic":
		w.perform(m.ForgetShareTopics(to, args.group(), []metadata.UUID{topicNamed(args["topic"])}))
	case "initialize-share-topic":
		w.perform(m.BeginShareTopic(to, args.group(), topicNamed(args["topic"])))
	case "list":
		w.perform(m.List(to, nil, nil))
	case "delete":
		w.perform(m.Delete(to, args.group()))
	case "delete-offsets":
		req := kmsg.NewPtrOffsetDeleteRequest()
		req.Group = args.group()
		topic := kmsg.NewOffsetDeleteRequestTopic()
		topic.Topic = args["topic"]
		topic.Partitions = []kmsg.OffsetDeleteRequestTopicPartition{{Partition: int32(args.number("partition", 0))}}
		req.Topics = append(req.Topics, topic)
		w.perform(m.DeleteOffsets(to, req, w.now))
	default:
		t.Fatalf("unknown request %q", fields)
	}
}

// control executes the lines that act on the test environment: "world VERB".
func (w *world) control(t testing.TB, who, verb string, args params) bool {
	if who != "world" {
		return false
	}
	switch verb {
	case "wait":
		w.advance(time.Duration(args.number("seconds", 0)) * time.Second)
	case "delay":
		w.cfg.InitialRebalanceDelay = time.Duration(args.number("seconds", 0)) * time.Second
	case "size":
		w.cfg.SizeMax = args.number("max", 0)
	case "migration":
		w.cfg.Consumer.Upgrade, w.cfg.Consumer.Downgrade = args["upgrade"] == "yes", args["downgrade"] == "yes"
	case "reject":
		w.appendErr = kerr.NotCoordinator
	case "accept":
		w.appendErr = nil
	case "failover":
		w.reload(w.log)
	case "topics":
		w.topics(strings.Split(args["list"], ","))
	case "times":
		w.times = config.ConsumerTimes{
			SessionTimeout:     time.Duration(args.number("session", 45)) * time.Second,
			HeartbeatInterval:  5 * time.Second,
			AssignmentInterval: time.Duration(args.number("assignment", 0)) * time.Second,
		}
	case "topic-deleted":
		w.perform(w.machine.KeepOffsets([]string{args["topic"]}, w.now))
	default:
		t.Fatalf("unknown world command %s", verb)
	}
	return true
}

func newJoinRequest(args params) *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = int16(args.number("v", 3))
	req.Group, req.MemberID, req.InstanceID, req.ProtocolType = args.group(), args["id"], args.instance(), "test"
	if kind, ok := args["type"]; ok {
		req.ProtocolType = kind
	}
	req.SessionTimeoutMillis = int32(args.number("session", 10) * 1000)
	req.RebalanceTimeoutMillis = int32(args.number("rebalance", 30) * 1000)
	protocols := args["protocols"]
	if protocols == "" {
		protocols = "range:s"
	}
	for each := range strings.SplitSeq(protocols, ",") {
		p := kmsg.NewJoinGroupRequestProtocol()
		name, metadata, _ := strings.Cut(each, ":")
		p.Name, p.Metadata = name, []byte(metadata)
		if topics, ok := args["topics"]; ok {
			req.ProtocolType, p.Metadata = consumerProtocol, subscriptionTo(strings.Split(topics, ","), parseOwned(args["owned"]))
		}
		req.Protocols = append(req.Protocols, p)
	}
	return req
}

func newSyncRequest(args params) *kmsg.SyncGroupRequest {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = args.group(), args["id"], int32(args.number("generation", 0)), args.instance()
	if id, given, ok := strings.Cut(args["partitions"], ":"); ok {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = id, assignmentOf(parseOwned(given))
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	if args["assign"] != "" {
		for each := range strings.SplitSeq(args["assign"], ",") {
			a := kmsg.NewSyncGroupRequestGroupAssignment()
			id, assignment, _ := strings.Cut(each, ":")
			a.MemberID, a.MemberAssignment = id, []byte(assignment)
			req.GroupAssignment = append(req.GroupAssignment, a)
		}
	}
	return req
}

func newCommitRequest(args params) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version = int16(args.number("v", 8))
	req.Group, req.MemberID, req.Generation, req.InstanceID = args.group(), args["id"], int32(args.number("generation", -1)), args.instance()
	req.RetentionTimeMillis = int64(args.number("retention", -1))
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = "t"
	if name, ok := args["topic"]; ok {
		topic.Topic = name
	}
	part := kmsg.NewOffsetCommitRequestTopicPartition()
	offsetMetadata := args["metadata"]
	part.Partition, part.Offset, part.LeaderEpoch, part.Metadata = int32(args.number("partition", 0)), int64(args.number("offset", 0)), -1, &offsetMetadata
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	return req
}
