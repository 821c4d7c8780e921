package traffic

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	orders   = Partition{"orders", 0}
	ordersID = [16]byte{1}
)

// A script plays exchanges to an observer. Each message takes a second.
type script struct {
	*Observer
	now         time.Duration
	correlation int32
}

func newScript(config Config) *script {
	config.Brokers = []string{"node-1", "node-2"}
	s := &script{Observer: NewObserver(config)}
	s.NameTopic(0, orders.Topic, ordersID)
	return s
}

func requestFrame(req kmsg.Request, correlation int32) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, correlation)
}

func responseFrame(resp kmsg.Response, correlation int32) []byte {
	body := binary.BigEndian.AppendUint32(nil, uint32(correlation))
	if resp.IsFlexible() {
		body = append(body, 0)
	}
	body = resp.AppendTo(body)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// feed passes a message in small pieces, and overwrites each afterwards as a sender would.
func (s *script) feed(to func(time.Duration, []byte), frame []byte) {
	s.now += time.Second
	for len(frame) > 0 {
		n := min(len(frame), 3+int(s.correlation%2)*1000)
		to(s.now, frame[:n])
		clear(frame[:n])
		frame = frame[n:]
	}
}

// request sends a request, and returns a function that sends its response.
func (s *script) request(c *Conn, req kmsg.Request) func(kmsg.Response) {
	s.correlation++
	correlation := s.correlation
	s.feed(c.ClientSent, requestFrame(req, correlation))
	return func(resp kmsg.Response) {
		resp.SetVersion(req.GetVersion())
		s.feed(c.BrokerSent, responseFrame(resp, correlation))
	}
}

// encodeBatch returns a batch with one record for each key. compress may be nil.
func encodeBatch(offset, producer int64, attributes int16, compress func([]byte) []byte, keys ...string) []byte {
	var records []byte
	for i, key := range keys {
		r := kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i), Key: []byte(key), Value: []byte("value")}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		records = r.AppendTo(records)
	}
	if compress != nil {
		records = compress(records)
	}
	b := kmsg.RecordBatch{
		FirstOffset: offset, Magic: batchMagic, Attributes: attributes, LastOffsetDelta: int32(len(keys) - 1), FirstTimestamp: 1000,
		ProducerID: producer, NumRecords: int32(len(keys)), Records: records,
	}
	data := b.AppendTo(nil)
	binary.BigEndian.PutUint32(data[lengthAt:], uint32(len(data)-lengthEnd))
	binary.BigEndian.PutUint32(data[attributesAt-4:], crc32.Checksum(data[attributesAt:], castagnoli))
	return data
}

func plainBatch(offset int64, keys ...string) []byte { return encodeBatch(offset, -1, 0, nil, keys...) }

func marker(offset, producer int64, commit bool) []byte {
	key := map[bool]string{false: "\x00\x00\x00\x00", true: "\x00\x00\x00\x01"}[commit]
	return encodeBatch(offset, producer, transactionalFlag|controlFlag, nil, key)
}

func join(parts ...[]byte) (all []byte) {
	for _, p := range parts {
		all = append(all, p...)
	}
	return all
}

// describe lists records as KEY@OFFSET.
func describe(records []Record) string {
	var words []string
	for _, r := range records {
		words = append(words, fmt.Sprintf("%s@%d", r.Key, r.Offset))
	}
	return strings.Join(words, " ")
}

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func produceRequest(version, acks int16, data []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: version, Acks: acks, Topics: []kmsg.ProduceRequestTopic{
		{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}}},
	}}
}

func produceResponse(code int16, offset int64) *kmsg.ProduceResponse {
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{
		{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code, BaseOffset: offset}}},
	}}
}

func fetchRequest(version int16, replica int32, offset int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.ReplicaState.ID = version, replica, replica
	req.Topics = []kmsg.FetchRequestTopic{{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: offset}}}}
	return req
}

func fetchResponse(data []byte, aborted ...abortedTransaction) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
		{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: 9, RecordBatches: data, AbortedTransactions: aborted}}},
	}}
}

func (s *script) fetched() (all []string) {
	for _, f := range s.log.Fetches {
		all = append(all, describe(f.Records))
	}
	return all
}

func TestProduceIsRecordedInEveryVersion(t *testing.T) {
	for version := int16(3); version <= 13; version++ {
		produced := 0
		s := newScript(Config{Count: func(_ time.Duration, _ string, n, _ int) { produced += n }})
		c := s.Connect("app-1", "node-1")
		first, second := s.request(c, produceRequest(version, -1, encodeBatch(0, 7, 0, nil, "a", "b"))), s.request(c, produceRequest(version, 1, plainBatch(0, "c")))
		s.request(c, produceRequest(version, 0, plainBatch(0, "d")))
		first(produceResponse(0, 40))
		second(produceResponse(kerr.NotLeaderForPartition.Code, 0))
		all := s.log.Produces
		if len(all) != 3 {
			t.Fatalf("version %d: got %d produces, want 3; incomplete: %q", version, len(all), s.log.Incomplete)
		}
		expect(t, fmt.Sprint("version ", version), all[0], Produce{
			Client: "app-1", Broker: "node-1", ClientID: "test", Sent: time.Second, Answered: 4 * time.Second, Partition: orders, Acks: -1, ProducerID: 7, BaseOffset: 40,
			Records: []Record{{-1, 1000, []byte("a"), []byte("value"), nil, Decoded{}, ""}, {-1, 1001, []byte("b"), []byte("value"), nil, Decoded{}, ""}},
		})
		expect(t, "error and offset of the rejected batch", []int64{int64(all[1].Error), all[1].BaseOffset}, []int64{6, -1})
		expect(t, "response time with acks=0", all[2].Answered, time.Duration(0))
		expect(t, "produced records", produced, 3)
	}
}

// xerial compresses data into two blocks, with the framing of the Java client.
func xerial(data []byte) []byte {
	header := []byte(xerialMagic + "\x00\x00\x00\x01\x00\x00\x00\x01")
	return kbin.AppendBytes(kbin.AppendBytes(header, snappy.Encode(nil, data[:len(data)/2])), snappy.Encode(nil, data[len(data)/2:]))
}

func TestEveryCodecIsDecompressedWithinTheLimit(t *testing.T) {
	with := func(codec kgo.CompressionCodec) func([]byte) []byte {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			t.Fatal(err)
		}
		return func(src []byte) []byte {
			out, _ := compressor.Compress(new(bytes.Buffer), src)
			return out
		}
	}
	for name, c := range map[string]struct {
		codec    int16
		compress func([]byte) []byte
	}{
		"gzip": {1, with(kgo.GzipCompression())}, "snappy": {2, with(kgo.SnappyCompression())}, "xerial": {2, xerial},
		"lz4": {3, with(kgo.Lz4Compression())}, "zstd": {4, with(kgo.ZstdCompression())},
	} {
		s := newScript(Config{})
		conn := s.Connect("app-1", "node-1")
		s.request(conn, fetchRequest(12, -1, 5))(fetchResponse(encodeBatch(5, -1, c.codec, c.compress, "a", "b")))
		expect(t, name, s.fetched(), []string{"a@5 b@6"})
		if _, err := decompress(c.codec, c.compress(make([]byte, 1<<20))); err != nil {
			t.Errorf("%s: 1 MiB of zeros: %v", name, err)
		}
		if testing.Short() {
			continue
		}
		if _, err := decompress(c.codec, c.compress(make([]byte, batchBytesMax+1))); err == nil {
			t.Errorf("%s: a batch above the limit was decompressed", name)
		}
	}
}

func TestFetchSkipsEarlierRecordsAndPartialBatch(t *testing.T) {
	for version := int16(4); version <= 18; version++ {
		s := newScript(Config{})
		s.request(s.Connect("app-1", "node-1"), fetchRequest(version, -1, 4))(fetchResponse(join(plainBatch(3, "a", "b"), plainBatch(5, "c"), plainBatch(6, "d")[:30])))
		expect(t, fmt.Sprint("version ", version), s.fetched(), []string{"b@4 c@5"})
		expect(t, "incomplete", s.log.Incomplete, []string(nil))
	}
}

func TestFetchSessionRemembersOffsetsAcrossConnections(t *testing.T) {
	s := newScript(Config{})
	full := fetchRequest(13, -1, 4)
	full.SessionEpoch = 0
	s.request(s.Connect("app-1", "node-1"), full)(&kmsg.FetchResponse{SessionID: 77})
	lost := fetchRequest(13, -1, 0)
	lost.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{TopicID: lost.Topics[0].TopicID, Partitions: []int32{orders.Index}}}
	for _, epoch := range []int32{1, -1} { // neither gets a response
		lost.SessionID, lost.SessionEpoch, lost.Topics = 77, epoch, nil
		s.request(s.Connect("app-1", "node-1"), lost)
	}
	incremental := fetchRequest(13, -1, 0)
	incremental.SessionID, incremental.SessionEpoch, incremental.Topics = 77, 1, nil
	s.request(s.Connect("app-1", "node-1"), incremental)(fetchResponse(plainBatch(3, "a", "b")))
	expect(t, "fetches", s.fetched(), []string{"b@4"})

	incremental.SessionID = 78
	s.request(s.Connect("app-1", "node-1"), incremental)(fetchResponse(plainBatch(3, "a", "b")))
	expect(t, "incomplete", s.log.Incomplete, []string{"app-1 continued a fetch session whose start was not observed"})
}

// transactions has an aborted and a committed transaction of producer 1, and an open one of 2.
var transactions = join(
	encodeBatch(0, 1, transactionalFlag, nil, "aborted"), plainBatch(1, "plain"), marker(2, 1, false),
	encodeBatch(3, 1, transactionalFlag, nil, "committed"), plainBatch(4, "later"), marker(5, 1, true), encodeBatch(6, 2, transactionalFlag, nil, "open"))

func TestReadCommittedFetchOmitsAbortedRecords(t *testing.T) {
	s := newScript(Config{})
	for level := range int8(2) {
		req := fetchRequest(11, -1, 0)
		req.IsolationLevel = level
		s.request(s.Connect("app-1", "node-1"), req)(fetchResponse(transactions, abortedTransaction{ProducerID: 1}))
	}
	expect(t, "fetches", s.fetched(), []string{"aborted@0 plain@1 committed@3 later@4 open@6", "plain@1 committed@3 later@4 open@6"})
}

func TestFinalSeparatesAbortedRecords(t *testing.T) {
	s := newScript(Config{})
	s.request(s.Connect("app-1", "node-1"), &kmsg.CreateTopicsRequest{Version: 5, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: orders.Topic, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: kmsg.StringPtr("compact,delete")}}},
	}})
	for start, want := range map[int64]string{0: "0..7 true: plain@1 committed@3 later@4; aborted@0 open@6", 4: "4..7 true: later@4; open@6"} {
		if err := s.SetFinal(orders, transactions, start, false); err != nil {
			t.Fatal(err)
		}
		c := s.log.Final[orders]
		expect(t, "contents", fmt.Sprintf("%d..%d %t: %s; %s", c.StartOffset, c.EndOffset, c.Compacted, describe(c.Records), describe(c.Aborted)), want)
	}
	flipped := plainBatch(0, "a")
	flipped[len(flipped)-2] ^= 1
	for name, data := range map[string][]byte{"flipped bit": flipped, "torn batch": transactions[:len(transactions)-1]} {
		if err := s.SetFinal(Partition{"other", 0}, data, 0, false); err == nil || len(s.log.Final) != 1 {
			t.Errorf("%s: got error %v and %d partitions, want an error and 1", name, err, len(s.log.Final))
		}
	}
}

func TestShareFetchHasOnlyAcquiredRecords(t *testing.T) {
	s := newScript(Config{})
	s.request(s.Connect("app-1", "node-1"), &kmsg.ShareFetchRequest{Version: 1})(&kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{{
		TopicID: ordersID, Partitions: []kmsg.ShareFetchResponseTopicPartition{{
			Records: plainBatch(0, "a", "b", "c", "d"), AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 1, LastOffset: 2}},
		}},
	}}})
	expect(t, "fetches", s.fetched(), []string{"b@1 c@2"})
}

func TestFormerLeaderTruncatesWhatItAcknowledged(t *testing.T) {
	s := newScript(Config{})
	s.request(s.Connect("app-1", "node-1"), produceRequest(9, 1, plainBatch(0, "a", "b")))(produceResponse(0, 10))
	c := s.Connect("node-1", "node-2")
	s.request(c, fetchRequest(17, 1, 11))(fetchResponse(plainBatch(11, "c")))
	s.request(c, fetchRequest(17, 1, 12))
	s.request(c, fetchRequest(17, -1, 0))(fetchResponse(plainBatch(0, "repair")))
	expect(t, "truncations", s.log.Truncations, []Truncation{{3 * time.Second, "node-1", orders, 11}})
	if expect(t, "fetches", s.fetched(), []string{"c@11"}); !s.log.Fetches[0].Follower {
		t.Error("the fetch is not marked as a follower's")
	}
}

func TestMetadataNamesTopicsAndLeaders(t *testing.T) {
	s := &script{Observer: NewObserver(Config{Brokers: []string{"node-1", "node-2"}})}
	c := s.Connect("app-1", "node-1")
	for _, epoch := range []int32{3, 2} {
		partitions := []kmsg.MetadataResponseTopicPartition{{Leader: epoch - 1, LeaderEpoch: epoch}}
		s.request(c, &kmsg.MetadataRequest{Version: 12})(&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
			{Topic: &orders.Topic, TopicID: ordersID, Partitions: partitions}, {Topic: kmsg.StringPtr("__consumer_offsets"), TopicID: [16]byte{2}, Partitions: partitions},
		}})
	}
	s.request(c, produceRequest(13, 1, plainBatch(0, "a")))
	expect(t, "leaders", s.log.Leaders, []Leader{{2 * time.Second, orders, "node-2", 3}})
	expect(t, "produces", len(s.log.Produces), 1)
	expect(t, "software", s.log.Software, map[string]string{"app-1": "test"})
	s.request(c, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "kgo"})
	expect(t, "software after ApiVersions", s.log.Software, map[string]string{"app-1": "kgo"})
}

func TestCommitsShowTheirOutcome(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	for _, version := range []int16{2, 10} {
		s.request(c, &kmsg.OffsetCommitRequest{Version: version, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(version)}}},
		}})(&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{
			{Topic: orders.Topic, TopicID: ordersID, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: version - 2}}},
		}})
	}
	send := func(offset int64) {
		s.request(c, &kmsg.TxnOffsetCommitRequest{Version: 3, Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: orders.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}},
		}})(&kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{{Topic: orders.Topic, Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{}}}}})
	}
	send(20)
	s.request(c, &kmsg.EndTxnRequest{})(&kmsg.EndTxnResponse{})
	send(21)
	late := s.request(s.Connect("app-1", "node-1"), &kmsg.EndTxnRequest{Commit: true})
	s.request(c, &kmsg.EndTxnRequest{Commit: true})(&kmsg.EndTxnResponse{})
	send(22)
	late(&kmsg.EndTxnResponse{})
	s.request(c, &kmsg.EndTxnRequest{Commit: true})
	var got []string
	for _, e := range s.log.Commits {
		got = append(got, fmt.Sprintf("%d error=%d answered=%t aborted=%t doubt=%t", e.Offset, e.Error, e.Answered > 0, e.Aborted, e.InDoubt))
	}
	expect(t, "commits", got, []string{
		"2 error=0 answered=true aborted=false doubt=false", "10 error=8 answered=true aborted=false doubt=false",
		"20 error=0 answered=true aborted=true doubt=false", "21 error=0 answered=true aborted=false doubt=false", "22 error=0 answered=true aborted=true doubt=true",
	})
}

func (s *script) assignments() (all []string) {
	for _, a := range s.log.Assignments {
		all = append(all, fmt.Sprint(a.Partitions))
	}
	return all
}

func TestClassicAssignments(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	rebalance := func(member string, generation int32, claimed []int32, assigned ...int32) {
		metadata := kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: orders.Topic, Partitions: claimed}}}
		s.request(c, &kmsg.JoinGroupRequest{
			Version: 5, Group: "g", MemberID: member, ProtocolType: "consumer", SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 60_000,
			Protocols: []kmsg.JoinGroupRequestProtocol{{Metadata: metadata.AppendTo(nil)}},
		})(&kmsg.JoinGroupResponse{MemberID: member, Generation: generation})
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: orders.Topic, Partitions: assigned}}}
		s.request(c, &kmsg.SyncGroupRequest{Version: 3, Group: "g", MemberID: member, Generation: generation})(&kmsg.SyncGroupResponse{MemberAssignment: assignment.AppendTo(nil)})
	}
	rebalance("a", 1, nil, 0, 1)
	rebalance("a", 2, []int32{0, 1}, 0) // cooperative
	rebalance("a", 3, nil, 1)           // eager
	rebalance("b", 3, nil, 2)           // a second member in the process
	rebalance("c", 4, nil, 0)           // it replaces both
	s.request(c, &kmsg.HeartbeatRequest{Group: "g", MemberID: "c"})(&kmsg.HeartbeatResponse{ErrorCode: kerr.UnknownMemberID.Code})
	rebalance("d", 5, nil, 2)
	s.request(c, &kmsg.LeaveGroupRequest{Version: 3, Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "d"}}})
	expect(t, "assignments", s.assignments(), []string{"[orders-0 orders-1]", "[orders-0]", "[]", "[orders-1]", "[orders-1 orders-2]", "[orders-0]", "[]", "[orders-2]", "[]"})
	expect(t, "recovery time", s.RecoveryTime(), 105*time.Second)
}

func TestHeartbeatAssignments(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	s.request(c, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"})(&kmsg.ConsumerGroupHeartbeatResponse{
		MemberID:   kmsg.StringPtr("a"),
		Assignment: &kmsg.ConsumerGroupHeartbeatResponseAssignment{Topics: []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{{TopicID: ordersID, Partitions: []int32{1}}}},
	})
	s.request(c, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "a", MemberEpoch: 1})(&kmsg.ConsumerGroupHeartbeatResponse{})
	s.request(c, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "s", MemberID: "b"})(&kmsg.ShareGroupHeartbeatResponse{
		Assignment: &kmsg.ShareGroupHeartbeatResponseAssignment{TopicPartitions: []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{{TopicID: ordersID, Partitions: []int32{2}}}},
	})
	s.request(c, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "a", MemberEpoch: -1})
	expect(t, "assignments", s.assignments(), []string{"[orders-1]", "[orders-2]", "[]"})
	s.Ended(s.now, "app-1", "killed")
	expect(t, "assignment after the kill", s.log.Assignments[3:], []Assignment{{At: s.now, Client: "app-1", Group: "s"}})
}

func TestEndedProcessReceivesNothing(t *testing.T) {
	s := newScript(Config{})
	s.Started(0, "app", "app-1")
	c := s.Connect("app-1", "node-1")
	produced, fetched := s.request(c, produceRequest(9, 1, plainBatch(0, "a"))), s.request(c, fetchRequest(12, -1, 0))
	s.Ended(s.now, "app-1", "killed")
	produced(produceResponse(0, 0))
	fetched(fetchResponse(plainBatch(0, "a")))
	expect(t, "processes", s.log.Processes, []Process{{Service: "app", Instance: "app-1", From: 0, To: 2 * time.Second, End: "killed"}})
	expect(t, "offset of the produced batch", s.log.Produces[0].BaseOffset, int64(0))
	expect(t, "fetches", s.fetched(), []string(nil))
}

func TestCancelledFetchDeliversNothing(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	respond := s.request(c, fetchRequest(12, -1, 0))
	c.ClientClosed()
	respond(fetchResponse(plainBatch(0, "a")))
	expect(t, "fetches", s.fetched(), []string(nil))
}

func TestFullLogIsMarkedAndStillCounts(t *testing.T) {
	produced := 0
	s := newScript(Config{BytesMax: 4000, Count: func(_ time.Duration, _ string, n, _ int) { produced += n }})
	c := s.Connect("app-1", "node-1")
	for i := range 100 {
		s.request(c, produceRequest(9, 1, plainBatch(0, fmt.Sprint(i))))(produceResponse(0, int64(i)))
	}
	if n := len(s.log.Produces); n == 0 || n > 10 || len(s.log.Incomplete) != 1 || produced != 100 {
		t.Errorf("got %d events, %d counted and the reasons %q; want 1 to 10, 100 and one reason", n, produced, s.log.Incomplete)
	}
}

func TestRecoveryTimeFollowsTheClientsTimeouts(t *testing.T) {
	for _, c := range []struct {
		request kmsg.Request
		want    time.Duration
	}{
		{&kmsg.MetadataRequest{}, 0},
		{&kmsg.JoinGroupRequest{Version: 5, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 60_000}, 105 * time.Second},
		{&kmsg.JoinGroupRequest{Version: 0, SessionTimeoutMillis: 10_000}, 20 * time.Second},
		{&kmsg.JoinGroupRequest{Version: 5, RebalanceTimeoutMillis: 1<<31 - 1}, RecoveryMax},
		{&kmsg.ConsumerGroupHeartbeatRequest{RebalanceTimeoutMillis: -1}, 90 * time.Second},
		{&kmsg.ShareGroupHeartbeatRequest{Version: 1}, 90 * time.Second},
		{&kmsg.InitProducerIDRequest{TransactionalID: kmsg.StringPtr("t"), TransactionTimeoutMillis: 40_000}, 40 * time.Second},
		{&kmsg.InitProducerIDRequest{TransactionTimeoutMillis: 40_000}, 0},
	} {
		s := newScript(Config{})
		s.request(s.Connect("app-1", "node-1"), c.request)
		if got := s.RecoveryTime(); got != c.want {
			t.Errorf("after %+v: got %v, want %v", c.request, got, c.want)
		}
	}
}

func TestRecoveryCauseNamesTheLongestTimeout(t *testing.T) {
	for want, request := range map[string]kmsg.Request{
		"5m0s (max.poll.interval.ms)":  &kmsg.JoinGroupRequest{Version: 5, SessionTimeoutMillis: 6000, RebalanceTimeoutMillis: 300_000},
		"10s (session.timeout.ms)":     &kmsg.JoinGroupRequest{Version: 0, SessionTimeoutMillis: 10_000},
		"45s, which the brokers set":   &kmsg.ShareGroupHeartbeatRequest{Version: 1},
		"40s (transaction.timeout.ms)": &kmsg.InitProducerIDRequest{TransactionalID: kmsg.StringPtr("t"), TransactionTimeoutMillis: 40_000},
	} {
		s := newScript(Config{})
		s.request(s.Connect("app-1", "node-1"), request)
		if got := s.RecoveryCause(); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestOtherProtocolIsMarked(t *testing.T) {
	s := newScript(Config{})
	s.Connect("app-1", "node-1").ClientSent(0, []byte("GET / HTTP/1.1\r\n"))
	expect(t, "number of reasons", len(s.log.Incomplete), 1)
}

func TestOnlyEssentialRequestsMustBeDecodable(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	for _, req := range []kmsg.Request{&kmsg.HeartbeatRequest{}, &kmsg.LeaveGroupRequest{}, &kmsg.OffsetCommitRequest{Version: 2}} {
		frame := requestFrame(req, 1)
		frame[3]-- // the size, without the last byte
		c.ClientSent(1, frame[:len(frame)-1])
	}
	expect(t, "incomplete", s.log.Incomplete, []string{"a OffsetCommit request of app-1 could not be decoded"})
}

// hasLongVarint reports whether data could hold a count of millions. kmsg loops over the declared
// number of tagged fields even after the input has ended, which is slow enough to stop the fuzzer.
func hasLongVarint(data []byte) bool {
	run := 0
	for _, b := range data {
		if run++; b < 0x80 {
			run = 0
		}
		if run == 3 {
			return true
		}
	}
	return false
}

func FuzzConn(f *testing.F) {
	add := func(req kmsg.Request, resp kmsg.Response) {
		resp.SetVersion(req.GetVersion())
		f.Add(req.Key(), req.GetVersion(), req.AppendTo(nil), resp.AppendTo(nil))
	}
	add(produceRequest(7, 1, plainBatch(0, "a")), produceResponse(0, 3))
	add(fetchRequest(11, -1, 0), fetchResponse(transactions))
	for _, key := range observedKeys {
		req := key.Request()
		add(req, req.ResponseKind())
		req.SetVersion(req.MaxVersion())
		add(req, req.ResponseKind())
	}
	f.Fuzz(func(t *testing.T, key, version int16, request, response []byte) {
		header, responseHeader := kbin.AppendInt16(kbin.AppendInt32(kbin.AppendInt16(kbin.AppendInt16(nil, key), version), 1), -1), kbin.AppendInt32(nil, 1)
		if req := kmsg.RequestForKey(key); req != nil {
			if req.SetVersion(version); req.IsFlexible() {
				if hasLongVarint(request) || hasLongVarint(response) {
					t.Skip()
				}
				header, responseHeader = append(header, 0), append(responseHeader, 0)
			}
		}
		s := newScript(Config{BytesMax: 1 << 20})
		c := s.Connect("app-1", "node-1")
		for range 2 {
			c.ClientSent(1, kbin.AppendBytes(nil, join(header, request)))
			c.BrokerSent(2, kbin.AppendBytes(nil, join(responseHeader, response)))
		}
		s.Ended(3, "app-1", "killed")
		if !hasLongVarint(request) {
			c.ClientSent(4, request)
		}
	})
}

func FuzzBatch(f *testing.F) {
	f.Add(int16(0), int32(1), plainBatch(0, "a")[61:])
	f.Add(int16(2), int32(1), xerial(plainBatch(0, "a")[61:]))
	f.Fuzz(func(t *testing.T, attributes int16, count int32, records []byte) {
		data := encodeBatch(0, 1, attributes, func([]byte) []byte { return records }, make([]string, count&15)...)
		s := newScript(Config{BytesMax: 1 << 20})
		if s.SetFinal(orders, data, 0, false) == nil && len(s.log.Final[orders].Records) > int(count&15) {
			t.Errorf("got %d records from a batch of %d", len(s.log.Final[orders].Records), count&15)
		}
		_ = s.SetFinal(orders, records, 0, false) // it must not panic
	})
}
