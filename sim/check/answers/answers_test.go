package answers

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/netsim"
)

const port = 9092

// cluster feeds the check with requests and responses, at times in seconds.
type cluster struct {
	*Answers
	t           *testing.T
	found       []result.Violation
	correlation int32
	cut         bool // no connection is open any more
}

func (c *cluster) Violate(v result.Violation) { c.found = append(c.found, v) }

func newCluster(t *testing.T, change ...func(*chaos.Plan)) *cluster {
	plan := &chaos.Plan{Phases: chaos.Phases{Calm: 1}, Cluster: chaos.Cluster{Nodes: 2, Topics: []chaos.Topic{{Name: "t", Partitions: 2, ReplicationFactor: 2}}}}
	for _, each := range change {
		each(plan)
	}
	c := &cluster{t: t}
	c.Answers = New(Config{
		Ports: []uint16{port}, Plan: plan, View: check.NewView(2, c), Calm: check.NewCalm(plan), Report: c,
		Connected: func(netsim.End, netsim.End) bool { return !c.cut },
	})
	c.leads(1, 0)
	return c
}

// leads makes both nodes report the leader of all partitions in a leader epoch.
func (c *cluster) leads(node, epoch int) {
	for _, processPartition := range []string{"node-1", "node-2"} {
		for _, topic := range []string{"t", offsetsTopic, transactionsTopic} {
			c.View.Take(processPartition, clock.Time(epoch), []byte(strings.NewReplacer("TOPIC", topic, "NODE", string(rune('0'+node)), "EPOCH", string(rune('0'+epoch))).Replace(
				`{"event":"partition","topic":"TOPIC","partition":0,"leader":NODE,"leader_epoch":EPOCH,"partition_epoch":EPOCH,"replicas":[1,2],"isr":[1,2]}`)))
		}
	}
}

func ends(node int) (client, server netsim.End) {
	return netsim.End{Host: "client", Port: uint16(40000 + node)}, netsim.End{Host: result.NodeName(node), Port: port}
}

func (c *cluster) ask(node int, at float64, req kmsg.Request) {
	c.correlation++
	client, server := ends(node)
	c.Sent(clock.Time(at*1e9), client, server, kmsg.NewRequestFormatter().AppendRequest(nil, req, c.correlation))
}

// answer sends the response to the last request, in the same version.
func (c *cluster) answer(node int, at float64, resp kmsg.Response) {
	client, server := ends(node)
	text := binary.BigEndian.AppendUint32(nil, uint32(c.correlation))
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		text = append(text, 0)
	}
	text = resp.AppendTo(text)
	c.Sent(clock.Time(at*1e9), server, client, append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
}

// exchange is a request at one time, and its response half a second later.
func (c *cluster) exchange(node int, at float64, req kmsg.Request, resp kmsg.Response) {
	resp.SetVersion(req.GetVersion())
	c.ask(node, at, req)
	c.answer(node, at+0.5, resp)
}

// expect compares the kinds of the violations found since the last call.
func (c *cluster) expect(kinds ...string) {
	c.t.Helper()
	var found []string
	for _, v := range c.found {
		found = append(found, v.Kind)
	}
	if !slices.Equal(found, kinds) {
		c.t.Errorf("got violations %v, want %v", c.found, kinds)
	}
	c.found = nil
}

var topicT = topicID{7}

func ptr[T any](v T) *T { return &v }

// metadata makes a node return metadata for topic t.
func (c *cluster) metadata(node int, at float64, epochs ...int32) {
	c.metadataOf(topicT, node, at, epochs...)
}

// metadataOf is like metadata, but for a topic with the same name and another ID.
func (c *cluster) metadataOf(id topicID, node int, at float64, epochs ...int32) {
	req, resp := &kmsg.MetadataRequest{Version: 12}, &kmsg.MetadataResponse{}
	topic := kmsg.MetadataResponseTopic{Topic: ptr("t"), TopicID: id}
	for i, epoch := range epochs {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: 1, LeaderEpoch: epoch})
	}
	resp.Topics = append(resp.Topics, topic)
	c.exchange(node, at, req, resp)
}

func fetching(epoch int32, session int32) *kmsg.FetchRequest {
	return &kmsg.FetchRequest{Version: 17, MaxWaitMillis: 500, SessionID: session, SessionEpoch: min(session, 1), Topics: []kmsg.FetchRequestTopic{
		{TopicID: topicT, Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: epoch}}}}}
}

func onFetchResponse(session int32, start, stable, end int64) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{SessionID: session, Topics: []kmsg.FetchResponseTopic{{TopicID: topicT, Partitions: []kmsg.FetchResponseTopicPartition{
		{LogStartOffset: start, LastStableOffset: stable, HighWatermark: end, PreferredReadReplica: -1}}}}}
}

func listing(isolation int8) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 9, ReplicaID: -1, IsolationLevel: isolation, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: latest}}}}}
}

func onListOffsetsResponse(epoch int32, offset int64) *kmsg.ListOffsetsResponse {
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{
		{Timestamp: -1, Offset: offset, LeaderEpoch: epoch}}}}}
}

func TestCommittedSearchMustStayBelowStableOffset(t *testing.T) {
	for found, kinds := range map[int64][]string{4: nil, 5: {"offset-went-back"}} {
		c := newCluster(t)
		c.metadata(1, 1, 0, 0)
		search := listing(readCommitted)
		search.Topics[0].Partitions[0] = kmsg.ListOffsetsRequestTopicPartition{CurrentLeaderEpoch: 4, Timestamp: 1000}
		c.exchange(1, 2, search, onListOffsetsResponse(3, found))
		c.exchange(1, 3, listing(readCommitted), onListOffsetsResponse(4, 5))
		c.expect(kinds...)
	}
}

func TestOffsetsMustNotDecreaseWithinEpoch(t *testing.T) {
	for name, test := range map[string]struct {
		start, stable, end int64
		kinds              []string
	}{
		"the same":          {2, 5, 9, nil},
		"more":              {3, 9, 12, nil},
		"a log start":       {1, 5, 9, []string{"offset-went-back"}},
		"a stable offset":   {2, 4, 9, []string{"offset-went-back"}},
		"a high watermark":  {2, 5, 8, []string{"offset-went-back"}},
		"stable beyond end": {2, 10, 9, []string{"offsets-disagree"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.metadata(1, 1, 0, 0)
			c.exchange(1, 2, fetching(4, 0), onFetchResponse(77, 2, 5, 9))
			// An incremental fetch doesn't name the partition again.
			next := fetching(4, 77)
			next.Topics = nil
			c.exchange(1, 3, next, onFetchResponse(77, test.start, test.stable, test.end))
			c.expect(test.kinds...)
		})
	}
}

func TestPermittedOffsetDecreases(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	c.exchange(1, 2, fetching(4, 0), onFetchResponse(0, 2, 5, 9))
	c.exchange(2, 3, fetching(5, 0), onFetchResponse(0, 0, 3, 6)) // the next leader doesn't know yet
	c.Started("node-1")
	c.exchange(1, 4, fetching(4, 0), onFetchResponse(0, 0, 3, 6)) // another process
	c.ask(2, 5, fetching(5, 0))                                   // sent before the next response
	c.exchange(1, 5, fetching(4, 0), onFetchResponse(0, 2, 8, 10))
	c.expect()
}

func TestFetchByNameBelongsToTheTopicThatTheNodeKnows(t *testing.T) {
	for id, kinds := range map[topicID][]string{topicT: {"offset-went-back"}, {8}: nil} {
		c := newCluster(t)
		c.metadataOf(topicID{8}, 2, 1, 0, 0)
		c.metadata(2, 2, 0, 0)
		c.exchange(1, 3, fetching(4, 0), onFetchResponse(0, 0, 0, 9))
		c.metadataOf(id, 1, 4, 0, 0)
		req, resp := fetching(4, 0), onFetchResponse(0, 0, 0, 0)
		req.Version, req.Topics[0].Topic, req.Topics[0].TopicID = 12, "t", topicID{}
		resp.Topics[0].Topic, resp.Topics[0].TopicID = "t", topicID{}
		c.exchange(1, 5, req, resp)
		c.expect(kinds...)
	}
}

func TestLatestOffsetCoversEarlierResponses(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	c.exchange(1, 2, fetching(4, 0), onFetchResponse(0, 2, 5, 9))
	c.exchange(2, 3, listing(0), onListOffsetsResponse(5, 9))
	c.exchange(2, 4, listing(readCommitted), onListOffsetsResponse(5, 5))
	c.exchange(1, 5, listing(0), onListOffsetsResponse(3, 8)) // of a leader before, which doesn't know that it was replaced
	c.expect()
	c.exchange(2, 6, listing(0), onListOffsetsResponse(5, 8))
	c.exchange(2, 7, listing(readCommitted), onListOffsetsResponse(6, 4))
	c.expect("offset-went-back", "offset-went-back")

	// A lagging node returns an earlier topic with the same name.
	c = newCluster(t)
	c.metadataOf(topicID{1}, 2, 1, 0)
	c.metadata(1, 2, 0)
	c.exchange(1, 3, listing(0), onListOffsetsResponse(0, 9))
	c.exchange(2, 4, listing(0), onListOffsetsResponse(0, 3))
	c.expect()
	c.metadata(2, 5, 0)
	c.exchange(2, 6, listing(0), onListOffsetsResponse(0, 3))
	c.expect("offset-went-back")

	c = newCluster(t, func(p *chaos.Plan) {
		p.Cluster.Config = map[string]string{"unclean.leader.election.enable": "true"}
		p.Schedule = chaos.Schedule{{Kind: chaos.Crash, Target: chaos.Node(1), For: 1}}
	})
	c.metadata(1, 1, 0, 0)
	c.exchange(1, 2, fetching(4, 0), onFetchResponse(0, 2, 5, 9))
	c.exchange(2, 3, listing(0), onListOffsetsResponse(5, 8))
	c.expect()
}

func committing(offset int64) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}}
}

func committed(code int16) *kmsg.OffsetCommitResponse {
	return &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code}}}}}
}

func (c *cluster) committedIs(node int, at float64, offset int64) {
	req := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}
	c.exchange(node, at, req, &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
		{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}}})
}

func TestCommittedOffsetsMustPersist(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	c.committedIs(1, 1, -1)
	c.exchange(1, 2, committing(5), committed(0))
	c.exchange(1, 3, committing(9), committed(0))
	c.committedIs(1, 4, 9)
	c.exchange(1, 5, committing(7), committed(0)) // a client may commit a lower offset
	c.committedIs(1, 6, 7)
	c.exchange(1, 7, committing(12), committed(kerr.NotCoordinator.Code)) // it may have been made
	c.committedIs(1, 8, 7)
	c.committedIs(1, 9, 12)
	c.committedIs(2, 10, 5) // is no coordinator, and may not know that
	c.expect()
	for _, offset := range []int64{5, 9, -1, 77} {
		c.committedIs(1, 11, offset)
		c.expect("committed-went-back")
	}
	c.exchange(1, 12, committing(20), committed(0))
	c.committedIs(1, 13, 12) // that was made before, and is over
	c.expect("committed-went-back")
	c.leads(2, 1)
	c.committedIs(2, 14, 9) // the next coordinator has lost it
	c.expect("committed-went-back")
}

func TestRestoredPartitionMayGetItsLogStartAsOffset(t *testing.T) {
	for start, kinds := range map[int64][]string{8: nil, 7: {"committed-went-back"}} {
		c := newCluster(t)
		c.metadata(1, 1, 0, 0)
		c.exchange(1, 2, committing(5), committed(0))
		c.ask(1, 3, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}) // its outcome is unknown
		c.View.Take("node-1", 4e9, []byte(`{"event":"`+guest.EventDeleted+`","topic":"t","topic_id":"`+uuid.UUID(topicT).String()+`","leader":-1}`))
		c.committedIs(1, 5, 8)
		consume := fetching(4, 0)
		consume.ReplicaID, consume.ReplicaState.ID = -1, -1
		c.exchange(2, 6, consume, onFetchResponse(0, start, 9, 9))
		c.commits.checkStarts()
		c.expect(kinds...)
	}
}

// The brokers report that another topic has the name before any Metadata response shows it.
func TestCommitByNameMayReachTheTopicThatTookTheName(t *testing.T) {
	successor := topicID{8}
	for _, test := range []struct {
		steps string
		kinds []string
	}{
		{"rename request response", nil},
		{"rename request", nil},
		{"request rename response", nil},
		{"request response rename", []string{"committed-went-back"}},
	} {
		t.Run(test.steps, func(t *testing.T) {
			c := newCluster(t)
			req, resp := committing(40), committed(0)
			req.Version, req.Topics[0].TopicID, resp.Topics[0].TopicID = 10, successor, successor
			c.exchange(1, 0.1, req, resp)
			c.metadata(1, 1, 0, 0)
			for i, step := range strings.Fields(test.steps) {
				switch at := float64(2 + i); step {
				case "rename":
					c.View.Take("node-1", clock.Time(at*1e9), []byte(`{"event":"partition","topic":"t","topic_id":"`+uuid.UUID(successor).String()+`","leader":1,"replicas":[1,2],"isr":[1,2]}`))
				case "request":
					c.ask(1, at, committing(10))
				case "response":
					resp := committed(0)
					resp.Version = 9
					c.answer(1, at, resp)
				}
			}
			c.cut = true // A request may remain without a response.
			c.metadataOf(successor, 2, 5, 0, 0)
			c.committedIs(1, 7, 10)
			c.expect(test.kinds...)
		})
	}
}

func TestCommitResponseMayReorderPartitions(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	req, resp := committing(5), committed(kerr.UnknownTopicOrPartition.Code)
	req.Topics[0].Partitions = slices.Insert(req.Topics[0].Partitions, 0, kmsg.OffsetCommitRequestTopicPartition{Partition: 1})
	resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: 1})
	c.exchange(1, 2, req, resp)
	c.committedIs(1, 3, -1)
	c.expect()
}

func TestDeletedOffsetsStayDeleted(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	c.exchange(1, 2, committing(5), committed(0))
	deletion := func(at float64, code int16) {
		c.exchange(1, at, &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}},
			&kmsg.OffsetDeleteResponse{Topics: []kmsg.OffsetDeleteResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteResponseTopicPartition{{ErrorCode: code}}}}})
	}
	deletion(3, kerr.GroupSubscribedToTopic.Code)
	c.committedIs(1, 4, 5)
	deletion(5, 0)
	c.committedIs(1, 6, -1)
	c.expect()
	c.committedIs(1, 7, 5)
	c.expect("committed-went-back")
	c.exchange(1, 8, committing(6), committed(0))
	c.committedIs(1, 9, 6)
	c.exchange(1, 10, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{{Group: "g"}}})
	c.committedIs(1, 11, -1)
	c.expect()
	c.committedIs(1, 12, 6)
	c.expect("committed-went-back")
}

func TestOffsetsOfTransactions(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	in := func(at float64, offset int64) {
		c.exchange(1, at, &kmsg.TxnOffsetCommitRequest{Version: 4, Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}, &kmsg.TxnOffsetCommitResponse{})
	}
	in(2, 5)
	c.committedIs(1, 3, -1) // its transaction is open
	c.committedIs(1, 4, 5)
	in(5, 9)
	c.committedIs(1, 6, 5)
	c.committedIs(1, 7, 9)
	c.expect()
	c.committedIs(1, 8, 5)
	c.expect("committed-went-back")
}

func TestMetadataAdvances(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 3, 4)
	c.metadata(2, 2, 2, 4) // another node may be behind
	c.metadata(1, 3, 3, 5)
	c.expect()
	c.metadata(1, 4, 3, 4)
	c.expect("metadata-went-back")
	c.metadata(1, 5, 3)
	c.expect("metadata-went-back")
	c.Started("node-1")
	c.metadata(1, 6, 1, 1)
	c.expect()
}

func TestGenerationsMustNotDecrease(t *testing.T) {
	c := newCluster(t)
	join := func(node int, at float64, generation int32) {
		c.exchange(node, at, &kmsg.JoinGroupRequest{Version: 9, Group: "g"}, &kmsg.JoinGroupResponse{Generation: generation})
	}
	join(1, 1, 4)
	join(1, 2, 3) // nothing was stored of the other
	c.exchange(1, 3, &kmsg.SyncGroupRequest{Version: 5, Group: "g", Generation: 3}, &kmsg.SyncGroupResponse{})
	join(1, 4, 3)
	join(2, 5, 2) // is no coordinator
	c.expect()
	join(1, 6, 2)
	c.expect("generation-went-back")
	remove := func(at float64, code int16) {
		c.exchange(1, at, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{{Group: "g", ErrorCode: code}}})
	}
	remove(7, kerr.NonEmptyGroup.Code)
	join(1, 8, 1)
	c.expect("generation-went-back")
	remove(9, 0)
	join(1, 10, 1)
	c.expect()
	c.exchange(1, 11, &kmsg.SyncGroupRequest{Version: 5, Group: "g", Generation: 2}, &kmsg.SyncGroupResponse{})
	join(1, 12, 1) // The deletion is over.
	c.expect("generation-went-back")
}

func TestProducerIDsAreGivenOnce(t *testing.T) {
	c := newCluster(t)
	begin := func(at float64, transactional string, id int64, epoch int16) {
		req := kmsg.NewPtrInitProducerIDRequest()
		if req.Version = 4; transactional != "" {
			req.TransactionalID = &transactional
		}
		c.exchange(1, at, req, &kmsg.InitProducerIDResponse{ProducerID: id, ProducerEpoch: epoch})
	}
	begin(1, "", 1, 0)
	begin(2, "", 2, 0)
	begin(3, "a", 3, 0)
	begin(4, "a", 3, 1)
	begin(5, "a", 4, 0) // the epochs of the other were used up
	c.expect()
	begin(6, "", 1, 0)
	begin(7, "b", 3, 2)
	c.expect("producer-id-twice", "producer-id-twice")
	begin(8, "a", 4, 0)
	c.expect("producer-epoch-twice")
	c.exchange(1, 9, &kmsg.EndTxnRequest{Version: 5, TransactionalID: "a"}, &kmsg.EndTxnResponse{ProducerID: 4, ProducerEpoch: 6})
	begin(10, "a", 4, 6)
	c.expect("producer-epoch-twice")
	begin(11, "a", 4, 7)
	c.expect()
}

// beginning requests the transactional ID "a", as a new producer or as one that had an epoch of
// producer ID 3.
func beginning(epoch int16) *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, ptr("a"), 20000
	if epoch >= 0 {
		req.ProducerID, req.ProducerEpoch = 3, epoch
	}
	return req
}

func TestProducersAreFencedBySuccessorsOnly(t *testing.T) {
	const newcomer, fenced = -1, 90
	c := newCluster(t)
	begin := func(at float64, asked, epoch, code int16) {
		c.exchange(1, at, beginning(asked), &kmsg.InitProducerIDResponse{ProducerID: 3, ProducerEpoch: epoch, ErrorCode: code})
	}
	end := func(at float64, epoch, code int16) {
		c.exchange(1, at, &kmsg.EndTxnRequest{Version: 4, TransactionalID: "a", ProducerID: 3, ProducerEpoch: epoch}, &kmsg.EndTxnResponse{ErrorCode: code})
	}
	begin(1, newcomer, 0, 0)
	end(2, 0, 0)
	begin(3, newcomer, 1, 0)
	end(4, 0, fenced)
	begin(5, 0, 0, fenced) // its predecessor must not come back
	c.expect()
	end(6, 1, fenced)
	c.expect("fenced-by-nobody")
	begin(7, newcomer, 2, 0)
	c.exchange(1, 28, &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: "a", ProducerID: 3, ProducerEpoch: 2}, &kmsg.AddOffsetsToTxnResponse{ErrorCode: fenced})
	c.expect() // its transaction may have taken too long
	begin(29, newcomer, 3, 0)
	c.ask(1, 30, beginning(newcomer)) // may have come
	end(31, 3, fenced)
	c.expect()
	commit := func(at float64) {
		c.exchange(1, at, &kmsg.EndTxnRequest{Version: 5, TransactionalID: "a", ProducerID: 3, Commit: true}, &kmsg.EndTxnResponse{ErrorCode: kerr.InvalidTxnState.Code})
	}
	c = newCluster(t)
	begin(1, newcomer, 0, 0)
	commit(2)
	c.expect() // there was nothing to commit
	c = newCluster(t)
	begin(1, newcomer, 0, 0)
	c.exchange(1, 2, &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: "a", ProducerID: 3}, &kmsg.AddOffsetsToTxnResponse{})
	commit(3)
	c.expect("fenced-by-nobody")
}

func TestOffsetsOfOpenTransactionsAreUnstable(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	c.exchange(1, 2, beginning(-1), &kmsg.InitProducerIDResponse{ProducerID: 3})
	ask := func(at float64, stable bool, code int16) {
		c.exchange(1, at, &kmsg.OffsetFetchRequest{Version: 9, RequireStable: stable, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}, &kmsg.OffsetFetchResponse{
			Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
				{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: code}}}}}}})
	}
	ask(3, true, 0)
	c.exchange(1, 4, &kmsg.TxnOffsetCommitRequest{Version: 4, Group: "g", TransactionalID: "a", ProducerID: 3, Topics: []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 5, LeaderEpoch: -1}}}}},
		&kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{}}}}})
	ask(5, true, 88)
	ask(6, false, 0)
	c.expect()
	ask(7, true, 0)
	c.expect("unstable-told")
	c.exchange(1, 8, &kmsg.EndTxnRequest{Version: 4, TransactionalID: "a", ProducerID: 3, Commit: true}, &kmsg.EndTxnResponse{})
	ask(9, true, 88)
	ask(10, false, 0)
	c.expect()
	ask(11, true, 0)
	c.expect("committed-went-back")
}

// A wrong wall clock shortens a transaction's timeout of 20 seconds by at most its error, and only
// if it was wrong during the transaction.
func TestWrongClockShortensTheTransactionTimeout(t *testing.T) {
	for _, test := range []struct {
		faultEnds, asks float64
		kinds           []string
	}{
		{faultEnds: 5, asks: 20, kinds: []string{"unstable-told"}},
		{faultEnds: 5, asks: 21.5},
		{faultEnds: 2, asks: 21.5, kinds: []string{"unstable-told"}},
	} {
		c := newCluster(t)
		c.metadata(1, 1, 0, 0)
		fault := chaos.Outcome{Fault: chaos.Fault{Kind: chaos.ClockStep, For: 1, Params: chaos.Params{Step: chaos.Duration(-2 * time.Second)}}, Nodes: []int{1}}
		c.Calm.Took(clock.Time(time.Second), fault)
		fault.Undo = true
		c.Calm.Took(clock.Time(test.faultEnds*1e9), fault)
		c.exchange(1, 3, beginning(-1), &kmsg.InitProducerIDResponse{ProducerID: 3})
		c.exchange(1, 4, &kmsg.TxnOffsetCommitRequest{Version: 4, Group: "g", TransactionalID: "a", ProducerID: 3, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 5, LeaderEpoch: -1}}}}},
			&kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{}}}}})
		c.exchange(1, test.asks, &kmsg.OffsetFetchRequest{Version: 9, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}, &kmsg.OffsetFetchResponse{
			Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
				{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1}}}}}}})
		c.expect(test.kinds...)
	}
}

// While a transaction is being committed, a request for stable offsets may get its offset, but no
// earlier one.
func TestOffsetsOfATransactionThatIsBeingCommitted(t *testing.T) {
	for told, kinds := range map[int64][]string{5: nil, 7: nil, 2: {"unstable-told"}} {
		c := newCluster(t)
		c.metadata(1, 1, 0, 0)
		commit := func(at float64, offset int64) {
			c.exchange(1, at, &kmsg.OffsetCommitRequest{Version: 8, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
				{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}},
				&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}}}}})
		}
		commit(2, 2)
		c.exchange(1, 3, beginning(-1), &kmsg.InitProducerIDResponse{ProducerID: 3})
		c.exchange(1, 4, &kmsg.TxnOffsetCommitRequest{Version: 4, Group: "g", TransactionalID: "a", ProducerID: 3, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 5, LeaderEpoch: -1}}}}},
			&kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{}}}}})
		c.cut = true // so that no response is expected
		c.ask(2, 5, &kmsg.EndTxnRequest{Version: 4, TransactionalID: "a", ProducerID: 3, Commit: true})
		if told == 7 {
			commit(6, 7)
		}
		c.exchange(1, 7, &kmsg.OffsetFetchRequest{Version: 9, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}, &kmsg.OffsetFetchResponse{
			Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
				{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: told}}}}}}})
		c.expect(kinds...)
	}
}

// A member that has left must not be listed, not even by the next coordinator.
func TestDepartedMemberIsNotListed(t *testing.T) {
	c := newCluster(t)
	describe := func(node int, at float64, id string) {
		c.exchange(node, at, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{"g"}}, &kmsg.DescribeGroupsResponse{
			Groups: []kmsg.DescribeGroupsResponseGroup{{Group: "g", Members: []kmsg.DescribeGroupsResponseGroupMember{{MemberID: id}}}}})
	}
	describe(1, 1, "a")
	c.exchange(1, 2, &kmsg.LeaveGroupRequest{Version: 4, Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "a"}}},
		&kmsg.LeaveGroupResponse{Members: []kmsg.LeaveGroupResponseMember{{MemberID: "a"}}})
	describe(1, 3, "b")
	describe(2, 4, "a") // which has been replaced, and doesn't know
	c.expect()
	c.leads(2, 4)
	describe(2, 6, "a")
	c.expect("left-and-listed")
}

// A member that does not release revoked partitions must be removed in time.
func TestMembersMustReleaseOrBeRemoved(t *testing.T) {
	for _, event := range []string{"fenced", "reloaded", "unwritable", "none"} {
		c := newCluster(t)
		beat := func(at float64, code int16, told ...int32) {
			resp := &kmsg.StreamsGroupHeartbeatResponse{ErrorCode: code, MemberEpoch: 3, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{}}
			if told != nil {
				resp.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "s", Partitions: told}}
			}
			req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
			req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = "g", "m", 3, 4000
			req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{{SubtopologyID: "s", Partitions: []int32{0, 1}}}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
			c.exchange(1, at, req, resp)
		}
		beat(1, 0, 0, 1)
		beat(2, 0, 0)
		for at := 3.0; at < 8; at++ {
			beat(at, 0)
		}
		c.expect()
		if event == "fenced" {
			beat(8, kerr.FencedMemberEpoch.Code)
			beat(9, 0, 0)
			c.expect()
			continue
		}
		from := 8.0
		if failure := map[string]*kerr.Error{"reloaded": kerr.NotCoordinator, "unwritable": kerr.CoordinatorNotAvailable}[event]; failure != nil { // the timeout starts again
			c.exchange(1, 7.5, &kmsg.OffsetCommitRequest{Group: "g"}, &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{
				{Topic: "t", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: failure.Code}}}}})
			for ; from < 13; from++ {
				beat(from, 0)
			}
			c.expect()
		}
		beat(from, 0)
		beat(from+1, 0)
		c.expect("kept-too-long")
	}
}

func TestReassignmentsAreRecorded(t *testing.T) {
	c := newCluster(t)
	c.metadata(1, 1, 0, 0)
	ask := func(at float64, replicas ...int32) {
		c.exchange(1, at, &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}}}}, &kmsg.AlterPartitionAssignmentsResponse{})
	}
	later := func(at float64) { // node 1 sends a later report
		c.View.Take("node-1", clock.Time(at*1e9), []byte(`{"event":"probe","leader":-1}`))
		c.Sent(clock.Time(at*1e9), netsim.End{}, netsim.End{}, nil)
	}
	ask(2, 2, 1)
	ask(4, 1)
	later(5)
	c.expect() // it may take a moment
	later(6)
	c.expect("agreed-not-recorded")
	ask(7, 1)
	ask(8, 1, 2) // who knows which came last
	later(10)
	c.expect()
}

// A cluster has five seconds to settle.
func TestRequestsMustGetResponses(t *testing.T) {
	heartbeat := &kmsg.HeartbeatRequest{Version: 4, Group: "g"}
	later := func(c *cluster, at float64) { c.Sent(clock.Time(at*1e9), netsim.End{}, netsim.End{}, nil) }

	c := newCluster(t)
	c.ask(1, 6, heartbeat)
	later(c, 7)
	c.expect()
	later(c, 7.5)
	c.expect("unanswered")

	c = newCluster(t)
	c.ask(1, 6, heartbeat)
	c.cut = true
	later(c, 9)
	c.expect()

	c = newCluster(t)
	c.ask(1, 6, &kmsg.ProduceRequest{Version: 9, Acks: 0})
	c.ask(2, 6, &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 3000})
	later(c, 10)
	c.expect()
	later(c, 10.5)
	c.expect("unanswered")

	c = newCluster(t)
	c.ask(1, 6, &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 3000})
	c.ask(1, 6, heartbeat) // its response must follow the first
	later(c, 10)
	c.expect()
	later(c, 10.5)
	c.expect("unanswered")

	c = newCluster(t)
	c.exchange(1, 6, heartbeat, &kmsg.HeartbeatResponse{ThrottleMillis: 4000}) // the broker reads nothing for so long
	c.ask(1, 7, heartbeat)
	later(c, 11.5)
	c.expect()
	later(c, 12)
	c.expect("unanswered")

	c = newCluster(t)
	fault := chaos.Outcome{Fault: chaos.Fault{Kind: chaos.Pause, For: 1}, Nodes: []int{1}}
	c.Calm.Took(clock.Time(time.Second), fault)
	c.ask(1, 1, heartbeat)
	later(c, 9)
	fault.Undo = true
	c.Calm.Took(clock.Time(9*time.Second), fault)
	later(c, 15)
	c.expect()
	later(c, 15.5)
	c.expect("unanswered")
}

func TestThrottledResponseMustBeImmediate(t *testing.T) {
	c := newCluster(t)
	throttled := func(at float64, req kmsg.Request, resp kmsg.ThrottleResponse) {
		resp.(kmsg.Response).SetVersion(req.GetVersion())
		c.ask(1, at, req)
		c.answer(1, at+0.5, resp.(kmsg.Response))
	}
	throttled(7, &kmsg.HeartbeatRequest{Version: 4}, &kmsg.HeartbeatResponse{ThrottleMillis: 600})
	throttled(9, &kmsg.FetchRequest{Version: 12}, &kmsg.FetchResponse{ThrottleMillis: 400}) // waited for records
	c.expect()
	throttled(10, &kmsg.HeartbeatRequest{Version: 4}, &kmsg.HeartbeatResponse{ThrottleMillis: 400})
	c.expect("throttled-late")
}

func TestRetriableErrorsMustNotPersist(t *testing.T) {
	find := func(c *cluster, at float64, code int16) {
		c.exchange(1, at, &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"g"}},
			&kmsg.FindCoordinatorResponse{Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", ErrorCode: code}}})
	}
	loading := kerr.CoordinatorLoadInProgress.Code
	c := newCluster(t)
	for at := 1.0; at < 8; at++ {
		find(c, at, loading)
	}
	find(c, 8, 0)
	for at := 9.0; at < 13; at++ {
		find(c, at, loading)
	}
	c.expect()
	late := newCluster(t) // node 2 responds after a later request has succeeded
	late.ask(2, 6.9, &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"g"}})
	find(late, 7, 0)
	late.correlation--
	late.answer(2, 7.6, &kmsg.FindCoordinatorResponse{Version: 4, Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", ErrorCode: loading}}})
	find(late, 13, loading)
	late.expect()
	find(c, 13, loading)
	c.expect("error-lasts")

	c = newCluster(t)
	for at := 6.0; at < 20; at++ {
		find(c, at, kerr.GroupAuthorizationFailed.Code)
	}
	c.expect()

	c = newCluster(t, func(p *chaos.Plan) { p.App = &chaos.App{} })
	for at := 6.0; at < 20; at++ {
		find(c, at, loading)
	}
	c.expect()
}

func TestSyncGroupErrorsEndWhenSilentLeaderIsReplaced(t *testing.T) {
	for _, each := range []struct {
		name    string
		leaders []string
		assigns bool
		want    []string
	}{
		{"each leader dies", []string{"a", "b", "c"}, false, nil},
		{"a silent leader stays", []string{"a", "a", "a"}, false, []string{"error-lasts"}},
		{"assignments are rejected", []string{"a", "b", "c"}, true, []string{"error-lasts"}},
	} {
		t.Run(each.name, func(t *testing.T) {
			c := newCluster(t)
			for i, leader := range each.leaders {
				at, generation := float64(10+2*i), int32(i+1)
				sync := func(at float64, member string) {
					c.exchange(1, at, &kmsg.SyncGroupRequest{Version: 3, Group: "g", Generation: generation, MemberID: member},
						&kmsg.SyncGroupResponse{ErrorCode: kerr.RebalanceInProgress.Code})
				}
				c.exchange(1, at, &kmsg.JoinGroupRequest{Version: 5, Group: "g", MemberID: leader},
					&kmsg.JoinGroupResponse{Generation: generation, MemberID: leader, LeaderID: leader})
				sync(at+0.6, "follower")
				if each.assigns {
					sync(at+1.2, leader)
				}
			}
			c.expect(each.want...)
		})
	}
}

// Programs under test may send anything.
func FuzzSent(f *testing.F) {
	f.Add([]byte{0, 0, 0, 8, 0, 1, 0, 17, 0, 0, 0, 1}, []byte{0, 0, 0, 4, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, asked, answer []byte) {
		c := newCluster(t)
		client, server := ends(1)
		c.Sent(1, client, server, asked)
		c.Sent(2, server, client, answer)
	})
}

// Only batches acknowledged with acks=all are passed on, whether the topic is given by name or by
// ID.
func TestAcknowledgementsArePassedOn(t *testing.T) {
	c := newCluster(t)
	var stored []string
	c.Stored = func(_ clock.Time, node string, p history.Partition, offset int64) {
		stored = append(stored, fmt.Sprint(node, " ", p, " ", offset))
	}
	c.metadata(1, 1, 0)
	for i, each := range []struct{ version, acks, code int16 }{{9, -1, 0}, {13, -1, 0}, {13, 1, 0}, {13, -1, kerr.NotEnoughReplicas.Code}} {
		part := kmsg.ProduceResponseTopicPartition{Partition: 1, BaseOffset: int64(i), ErrorCode: each.code}
		c.exchange(2, float64(2+i), &kmsg.ProduceRequest{Version: each.version, Acks: each.acks},
			&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", TopicID: topicT, Partitions: []kmsg.ProduceResponseTopicPartition{part}}}})
	}
	if want := []string{"node-2 t-1 0", "node-2 t-1 1"}; !slices.Equal(stored, want) {
		t.Errorf("stored %q, want %q", stored, want)
	}
}
