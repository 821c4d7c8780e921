package readstate

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/sim/simstate"
)

// batch encodes a batch with one record.
func batch(offset, producer int64, attributes int16, key, value []byte) []byte {
	record := kmsg.Record{Key: key, Value: value}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	b := kmsg.RecordBatch{FirstOffset: offset, Magic: 2, Attributes: attributes, ProducerID: producer, NumRecords: 1, Records: record.AppendTo(nil)}
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[lengthAt:], uint32(len(raw)-lengthEnd))
	binary.BigEndian.PutUint32(raw[checksumEnd-4:], crc32.Checksum(raw[checksumEnd:], castagnoli))
	return raw
}

func logOf(batches ...[]byte) *partitionLog {
	log := &partitionLog{}
	log.addSegment(0, slices.Concat(batches...))
	return log
}

func offsetCommit(at, producer int64, partition int32, offset int64) []byte {
	key, value := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t", Partition: partition}, kmsg.OffsetCommitValue{Version: 3, Offset: offset}
	if producer < 0 {
		return batch(at, producer, 0, key.AppendTo(nil), value.AppendTo(nil))
	}
	return batch(at, producer, transactional, key.AppendTo(nil), value.AppendTo(nil))
}

func marker(at, producer int64, committed byte) []byte {
	return batch(at, producer, transactional|control, []byte{0, 0, 0, committed}, make([]byte, 6))
}

func expectJSON(t *testing.T, got any, parts ...string) {
	t.Helper()
	text, err := json.Marshal(got)
	testutil.Must(t, err)
	for _, part := range parts {
		if !strings.Contains(string(text), part) {
			t.Errorf("got %s, want it to contain %s", text, part)
		}
	}
}

func TestLogEndsBeforeATornBatch(t *testing.T) {
	first, second := batch(0, -1, 0, nil, []byte("a")), batch(1, -1, 0, nil, []byte("b"))
	if log := logOf(first, second, make([]byte, 100)); log.end != 2 || log.damage != "" {
		t.Errorf("with preallocated space: got the end %d and the damage %q, want 2 and none", log.end, log.damage)
	}
	second[len(second)-2] ^= 1
	if log := logOf(first, second); log.end != 1 || log.damage != "invalid batch at offset 1" {
		t.Errorf("with a wrong checksum: got the end %d and the damage %q, want both at offset 1", log.end, log.damage)
	}
}

func TestTransactionalOffsetsCountOnlyWhenCommitted(t *testing.T) {
	groups, err := readGroups(logOf(
		offsetCommit(0, 7, 0, 10), marker(1, 7, 1), // committed
		offsetCommit(2, 7, 0, 20), marker(3, 7, 0), // aborted
		offsetCommit(4, 7, 1, 30), offsetCommit(5, -1, 1, 40), marker(6, 7, 1), // overtaken
		offsetCommit(7, 8, 0, 50), // open
	), nil)
	testutil.Must(t, err)
	expectJSON(t, groups, `"offsets":[{"topic":"t","partition":0,"offset":10},`+
		`{"topic":"t","partition":0,"offset":50,"pending_producer":8},{"topic":"t","partition":1,"offset":40}]`)
}

// kafkaRecords returns batches with the named records that Kafka has written.
func kafkaRecords(t testing.TB, names ...string) (batches [][]byte) {
	text, err := os.ReadFile("../../../broker/group/testdata/kafka_records.hex")
	testutil.Must(t, err)
	for i, name := range names {
		_, rest, found := strings.Cut(string(text), "\n"+name+" ")
		if !found {
			t.Fatalf("there is no record %s", name)
		}
		fields := strings.Fields(rest)
		key, err := hex.DecodeString(fields[0])
		testutil.Must(t, err)
		value, err := hex.DecodeString(fields[1])
		testutil.Must(t, err)
		batches = append(batches, batch(int64(i), -1, 0, key, value))
	}
	return batches
}

var allKinds = []string{
	"group-stable", "consumer-current", "consumer-member", "consumer-group", "consumer-target",
	"share-member", "share-group", "share-current", "streams-epoch", "streams-current-unrevoked", "streams-member",
}

func TestGroupsOfAllTypesAreReadFromKafkasRecords(t *testing.T) {
	topics := map[uuid.UUID]string{uuid.MustParse("d5871e34381b4692b80dfa2ef95f27b4"): "t"}
	groups, err := readGroups(logOf(kafkaRecords(t, allKinds...)...), topics)
	testutil.Must(t, err)
	const both = `"host":"/127.0.0.1","assignment":["t-0","t-1"]}]`
	for i, want := range [][]string{
		{`"id":"classic","type":"classic","epoch":1`, both},
		{`"id":"consumer","type":"consumer","epoch":2`, `"client_id":"console-consumer",` + both},
		{`"id":"h","type":"streams"`, `"client_id":"probe"`},
		{`"id":"share","type":"share","epoch":2`, `"client_id":"console-share-consumer",` + both},
		{`"id":"streams-0","type":"streams","epoch":3`, `"assignment":["task 0-0","task 1-0"],"revoking":["task 0-1","task 1-1"]`},
	} {
		expectJSON(t, groups[i], want...)
	}
}

func TestOpenTransactionsIncludeHangingOnes(t *testing.T) {
	state := func(at int64, id string, producer int64, state kmsg.TransactionState) []byte {
		key := kmsg.TxnMetadataKey{TransactionalID: id}
		value := kmsg.TxnMetadataValue{ProducerID: producer, State: state, StartTimestamp: 1000, Topics: []kmsg.TxnMetadataValueTopic{{Topic: "t", Partitions: []int32{0, 1}}}}
		return batch(at, -1, 0, key.AppendTo(nil), value.AppendTo(nil))
	}
	var open transactions
	testutil.Must(t, open.addCoordinator(logOf(
		state(0, "open", 1, kmsg.TransactionStateOngoing),
		state(1, "done", 2, kmsg.TransactionStateOngoing), state(2, "done", 2, kmsg.TransactionStateCompleteCommit),
	), time.UnixMilli(3500)))
	data := func(at, producer int64) []byte { return batch(at, producer, transactional, nil, nil) }
	open.addLog(simstate.TopicPartition{Topic: "t", Index: 0}, logOf(data(0, 2), data(1, 1), data(2, 1), marker(3, 2, 1), data(4, 3)))
	expectJSON(t, open.list(), `[{"transactional_id":"open","producer_id":1,"producer_epoch":0,"state":"Ongoing","age":"2.5s",`+
		`"partitions":[{"topic":"t","partition":0,"first_offset":1},{"topic":"t","partition":1,"first_offset":null}]},`+
		`{"transactional_id":null,"producer_id":3,"producer_epoch":0,"state":"unknown","age":null,"partitions":[{"topic":"t","partition":0,"first_offset":4}]}]`)
}

// FuzzRecords decodes arbitrary bytes as a segment, and as a record of both internal topics.
func FuzzRecords(f *testing.F) {
	_ = logOf(kafkaRecords(f, allKinds...)...).eachRecord(func(_ *kmsg.RecordBatch, r kmsg.Record) error {
		f.Add(int16(0), r.Key, r.Value)
		return nil
	})
	f.Fuzz(func(t *testing.T, attributes int16, key, value []byte) {
		log := logOf(batch(0, 1, attributes, key, value), value)
		if len(log.batches) == 0 {
			t.Fatalf("a valid batch was rejected: %s", log.damage)
		}
		var open transactions
		_, _ = readGroups(log, nil)
		_ = open.addCoordinator(log, time.Time{})
		open.addLog(simstate.TopicPartition{}, log)
		open.list()
	})
}
