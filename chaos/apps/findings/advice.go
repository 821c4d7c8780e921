package findings

import (
	"slices"
	"strings"

	"odradek/chaos/apps/traffic"
)

// A library is a Kafka client library with setting names of its own. The Java client has none,
// because its names are Kafka's.
type library string

const (
	franzGo    library = "franz-go"
	sarama     library = "sarama"
	kafkaGo    library = "kafka-go"
	librdkafka library = "librdkafka"
)

// libraryMarks are parts of the default software names and client IDs. The order matters, because
// confluent-kafka-go is based on librdkafka.
var libraryMarks = []struct {
	mark    string
	library library
}{
	{"rdkafka", librdkafka}, {"confluent-kafka", librdkafka}, {"segmentio/kafka-go", kafkaGo}, {"sarama", sarama},
}

// libraryOf returns the library that a software name or client ID reveals, or "".
func libraryOf(name string) library {
	if name == "kgo" {
		return franzGo
	}
	for _, m := range libraryMarks {
		if strings.Contains(name, m.mark) {
			return m.library
		}
	}
	return ""
}

// A remedy is a change that prevents a finding, in Kafka's terms and in those of each library.
type remedy struct {
	kafka     string
	libraries map[library]string
}

// library returns the library of a client, or "".
func (x *index) library(client string) library { return libraryOf(x.log.Software[client]) }

// usesShareGroup reports whether a client has fetched as a member of a share group.
func (x *index) usesShareGroup(client string) bool {
	return slices.ContainsFunc(x.log.Fetches, func(f traffic.Fetch) bool { return f.Share && f.Client == client })
}

// The remedies for share groups, which commit no offsets and have no transactions.
const (
	acknowledgeAfterEffect = "Use share.acknowledgement.mode=explicit, accept a record only after its output is safe, and release it after a failure. " +
		"In the implicit mode, the next poll accepts every record."
	expectRedelivery = "A share group delivers a record again if its acknowledgement is missing or late, and no transaction covers that. " +
		"Make the effect idempotent by the record's ID, or expect only at-least-once."
)

// advise returns a remedy in the terms of a client's library, as far as that is known.
func (x *index) advise(client string, r remedy) string {
	used := x.library(client)
	if text := r.libraries[used]; text != "" {
		return r.kafka + " In " + string(used) + ": " + text + "."
	}
	return r.kafka
}

const (
	franzGoIdempotence = "remove kgo.DisableIdempotentWrite(), and use kgo.RequiredAcks(kgo.AllISRAcks())"
	saramaIdempotence  = "Producer.Idempotent = true, with Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1"
)

var (
	requireAllAcks = remedy{"Produce with acks=all.", map[library]string{
		franzGo: "kgo.RequiredAcks(kgo.AllISRAcks())",
		sarama:  "Producer.RequiredAcks = sarama.WaitForAll; the default is WaitForLocal",
		kafkaGo: "Writer.RequiredAcks = kafka.RequireAll; the default is RequireNone",
	}}
	deduplicateRetries = remedy{"Produce with enable.idempotence=true, so that the broker discards a batch that it already has.", map[library]string{
		franzGo:    franzGoIdempotence,
		sarama:     saramaIdempotence,
		kafkaGo:    "the Writer has no idempotence, so give each record a unique ID and let consumers discard duplicates",
		librdkafka: "it is false by default",
	}}
	orderRetries = remedy{"Produce with enable.idempotence=true. Without it, max.in.flight.requests.per.connection=1 " +
		"helps only if the library also keeps the order when it reconnects.", map[library]string{
		franzGo: franzGoIdempotence,
		sarama:  saramaIdempotence,
		kafkaGo: "the Writer has no idempotence, so write synchronously, and repeat a failed WriteMessages before writing later records",
	}}
	startAtEarliest = remedy{"Start at the beginning with auto.offset.reset=earliest.", map[library]string{
		franzGo: "kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), or ConsumeResetOffset before version 1.19",
		sarama:  "Consumer.Offsets.Initial = sarama.OffsetOldest; the default is OffsetNewest",
		kafkaGo: "ReaderConfig.StartOffset = kafka.FirstOffset",
	}}
	readCommitted = remedy{"Consume with isolation.level=read_committed.", map[library]string{
		franzGo: "kgo.FetchIsolationLevel(kgo.ReadCommitted())",
		sarama:  "Consumer.IsolationLevel = sarama.ReadCommitted",
		kafkaGo: "the Reader returns aborted records even with kafka.ReadCommitted, so read this topic with another library",
	}}
	commitAfterOutput = remedy{"Commit an offset only after the record's output is acknowledged, not automatically.", map[library]string{
		franzGo:    "kgo.DisableAutoCommit(), and CommitRecords after ProduceSync has succeeded",
		sarama:     "call MarkMessage only after the output is acknowledged",
		kafkaGo:    "use FetchMessage, then WriteMessages without Async, then CommitMessages; ReadMessage commits before it returns",
		librdkafka: "set enable.auto.commit=false and commit after the delivery report, or set enable.auto.offset.store=false and store the offset then",
	}}
	commitAfterWrite = remedy{"Commit an offset only after the record's write has succeeded, not automatically.", map[library]string{
		franzGo:    "kgo.DisableAutoCommit(), and CommitRecords after the write",
		sarama:     "call MarkMessage only after the write",
		kafkaGo:    "use FetchMessage, and CommitMessages after the write; ReadMessage commits before it returns",
		librdkafka: "set enable.auto.offset.store=false, and store the offset after the write",
	}}
	handleProduceErrors = remedy{"Check the result of every produce call, and retry or exit instead of committing the input.", map[library]string{
		franzGo:    "check ProduceSync(...).FirstErr(), or the error that the promise receives",
		sarama:     "check the error of SendMessage, or read Errors(); Producer.Retry.Max is only 3 by default",
		kafkaGo:    "check the error of WriteMessages, which Async hides",
		librdkafka: "check the error of each delivery report",
	}}
	useTransactions = remedy{"Write the output and commit the offset in one transaction (transactional.id, sendOffsetsToTransaction), " +
		"or expect only at-least-once.", map[library]string{
		franzGo:    "kgo.NewGroupTransactSession with kgo.TransactionalID",
		sarama:     "Producer.Transaction.ID, and AddMessageToTxnWithGroupMetadata before CommitTxn",
		kafkaGo:    "the Writer has no transactions, so let consumers discard duplicates by key",
		librdkafka: "send_offsets_to_transaction",
	}}
)
