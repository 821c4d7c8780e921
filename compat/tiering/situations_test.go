package tiering

import (
	"cmp"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

type situation struct {
	name string
	play func(*player)
	// restarts is set if the situation can't share its cluster with others at the same time.
	restarts bool
}

var situations = []situation{
	{name: "restart", play: restartCluster, restarts: true},
	{name: "offload", play: offload},
	{name: "list-offsets", play: listOffsets},
	{name: "unordered-timestamps", play: unorderedTimestamps},
	{name: "delete-records", play: deleteRecords},
	{name: "retention-bytes", play: retentionBytes},
	{name: "retention-ms", play: retentionMs},
	{name: "active-segment", play: activeSegment},
	{name: "segment-size", play: segmentSize},
	{name: "enable", play: enable},
	{name: "disable", play: disable},
	{name: "delete-topic", play: deleteTopic},
	{name: "add-partitions", play: addPartitions},
	{name: "add-replica", play: addReplica},
	{name: "move-replica", play: moveReplica},
	{name: "remove-replica", play: removeReplica},
	{name: "log-directory", play: logDirectory},
	{name: "transactions", play: transactions},
	{name: "create-settings", play: createSettings},
	{name: "alter-settings", play: alterSettings},
}

var one, both = []int32{1}, []int32{1, 2}

// startTiered creates a topic with offsets 0 to 3 in the tier, and offset 4 in the active segment.
func startTiered(p *player, replicas []int32) {
	p.create(replicas, tiered...)
	p.produce(5)
	p.awaitTiered(4)
}

// Both nodes are killed, so they recover without a clean shutdown. The number of elections varies,
// which is why the transcript omits the epochs of new records.
func restartCluster(p *player) {
	startTiered(p, both)
	testutil.Must(p.t, p.cluster.restart())
	p.awaitTiered(4)
	p.await(latest, 5)
	p.consumeFrom(0)
	p.offsets(earliest, earliestLocal, latestTiered, 10)
	p.produce(2)
	p.awaitTiered(6)
}

func offload(p *player) {
	p.create(one, tiered...)
	p.offsets()
	p.produce(1)
	p.offsets()
	p.produce(4)
	p.awaitTiered(4)
	p.offsets()
	p.consumeFrom(0, 1, 3, 4, 5, 6)
	p.consume(read{maxBytes: 1})
	p.consume(read{committed: true})
}

// The second tiered segment has records of two leader epochs.
func listOffsets(p *player) {
	p.create(both, tiered...)
	p.produce(3)
	p.awaitTiered(2)
	p.reassign(2, 1)
	p.produce(3)
	p.awaitTiered(4)
	p.offsets()
	p.offsets(0, 1, 10, 20, 21, 30, 31, 50, 51)
	p.epochEnds(0, 1)
	p.deleteRecords(3)
	p.offsets()
	p.offsets(0, 30)
	p.epochEnds(0, 1)
	p.deleteRecords(4)
	p.offsets()
	p.offsets(0)
}

func unorderedTimestamps(p *player) {
	p.create(one, tiered...)
	for _, ms := range []int64{30, 10, 20, 90, 40} {
		p.produceAt(ms)
	}
	p.awaitTiered(4)
	p.offsets(maxTimestamp, 10, 20, 31, 40, 90, 91)
}

func deleteRecords(p *player) {
	startTiered(p, both)
	p.deleteRecords(3)
	p.deleteRecords(1)
	p.deleteRecords(6)
	p.consumeFrom(2, 3)
	p.reassign(2, 1)
	p.offsets(earliest)
	p.produce(5)
	p.awaitTiered(8)
	p.deleteRecords(7)
	p.consumeFrom(6, 7)
	p.offsets()
	p.deleteRecords(9)
	p.consumeFrom(8, 9)
	p.offsets()
	p.produce(3)
	p.awaitTiered(12)
	p.consumeFrom(9)
	p.offsets()
}

func retentionBytes(p *player) {
	startTiered(p, one)
	p.alter("retention.bytes=1000000")
	p.await(earliest, 2)
	p.consumeFrom(0, 2)
	p.offsets()
	p.alter("retention.bytes=1")
	p.await(earliest, 4)
	p.consumeFrom(2, 4)
	p.offsets()
	p.produce(1)
}

// The first segment is an hour old, and the others half an hour.
func retentionMs(p *player) {
	p.create(one, tiered...)
	p.produce(2)
	for i := range int64(3) {
		p.produceAt(30*time.Minute.Milliseconds() + i)
	}
	p.awaitTiered(4)
	p.alter("retention.ms=3300000")
	p.await(earliest, 2)
	p.consumeFrom(0, 2)
	p.offsets()
	p.alter("retention.ms=60000")
	p.await(earliest, 5)
	p.consumeFrom(4, 5)
	p.offsets(latest, earliest, maxTimestamp, earliestLocal, 0)
}

// Local retention by time also applies to the active segment.
func activeSegment(p *player) {
	p.create(one, "remote.storage.enable=true", "local.retention.ms=1")
	p.produce(3)
	p.awaitTiered(3)
	p.consumeFrom(0, 2, 3)
	p.offsets()
	p.offsets(20, 21)
}

func segmentSize(p *player) {
	startTiered(p, one)
	p.alter("segment.bytes=1700000")
	p.produce(4)
	p.awaitTiered(8)
	p.consumeFrom(0)
}

func enable(p *player) {
	p.create(both)
	p.produce(5)
	p.deleteRecords(1)
	p.offsets()
	p.alter(tiered...)
	p.awaitTiered(4)
	p.offsets()
	p.consumeFrom(0, 1)
}

func disable(p *player) {
	startTiered(p, both)
	p.alter("remote.log.copy.disable=true", "local.retention.bytes=-2")
	time.Sleep(2 * time.Second) // Kafka stops its upload task asynchronously
	p.produce(2)
	time.Sleep(2 * time.Second) // several rounds, in which nothing may be uploaded
	p.offsets()
	p.consumeFrom(0)
	p.alter("retention.bytes=1900000")
	p.await(earliest, 2)
	p.consumeFrom(0, 2)

	p.alter("remote.log.copy.disable=false", "local.retention.bytes=1", "retention.bytes=-1")
	p.awaitTiered(6)
	p.consumeFrom(2)

	p.alter("remote.storage.enable=false", "remote.log.delete.on.disable=true")
	p.await(earliest, 6)
	p.offsets()
	p.consumeFrom(2, 6)
	p.produce(2)

	p.alter("remote.storage.enable=true")
	p.awaitTiered(8)
	p.offsets()
	p.consumeFrom(2, 6)
}

// A new topic of the same name has none of the tiered records.
func deleteTopic(p *player) {
	startTiered(p, both)
	err := admintest.DeleteTopic(p.ctx, p.client, p.topic)
	p.note("delete the topic: %s", outcome(err))
	p.create(both, tiered...)
	p.await(latest, 0)
	p.offsets()
	p.produce(3)
	p.awaitTiered(2)
	p.consumeFrom(0)
}

func addPartitions(p *player) {
	startTiered(p, both)
	p.retry("add two partitions", func() error {
		results, err := p.admin.UpdatePartitions(p.ctx, 3, p.topic)
		if err = cmp.Or(err, results.Error()); errors.Is(err, kerr.InvalidPartitions) {
			return nil // an earlier attempt has succeeded
		}
		return err
	})
	for p.partition = range int32(3) {
		p.produce(3)
		p.awaitTiered([]int64{6, 2, 2}[p.partition])
		p.consumeFrom(0)
	}
}

// The new replica can learn of the producer only from the tier. The last batch is a duplicate.
func addReplica(p *player) {
	p.create(one, tiered...)
	first := p.newProducer("").write()
	p.produce(4)
	p.awaitTiered(4)
	p.reassign(1, 2)
	p.reassign(2, 1)
	p.offsets()
	p.consumeFrom(0)
	p.produce(2)
	p.awaitTiered(6)
	p.consumeFrom(0)
	p.send(nil, first)
}

// The partition moves twice, the second time with an empty local log.
func moveReplica(p *player) {
	startTiered(p, one)
	p.reassign(2)
	p.offsets()
	p.produce(2)
	p.awaitTiered(6)
	p.consumeFrom(0)
	p.alter("local.retention.ms=1")
	p.awaitTiered(7)
	p.reassign(1)
	p.awaitTiered(7)
	p.offsets()
	p.epochEnds(0, 1, 2)
	p.consumeFrom(0)
}

func removeReplica(p *player) {
	startTiered(p, both)
	p.reassign(2)
	p.produce(2)
	p.awaitTiered(6)
	p.offsets()
	p.consumeFrom(0)
}

func logDirectory(p *player) {
	startTiered(p, both)
	p.moveToOtherDirectory(2)
	p.reassign(2, 1)
	p.produce(2)
	p.awaitTiered(6)
	p.offsets()
	p.consumeFrom(0)
}

// The markers of an aborted and a committed transaction are in later segments than their first
// records, and the last abort marker is still local.
func transactions(p *player) {
	p.create(both, tiered...)
	a, b := p.newProducer("a"), p.newProducer("b")
	a.write()
	b.write()
	p.produce(3)
	time.Sleep(2 * time.Second) // several rounds, in which open transactions may not be uploaded
	p.offsets(earliestLocal, latestTiered)
	p.consume(read{committed: true})
	a.end(false, 5)
	b.write()
	b.end(true, 7)
	a.write()
	b.write()
	a.end(true, 10)
	p.produce(1)
	p.awaitTiered(8)
	p.consume(read{committed: true})
	b.end(false, 12)
	p.awaitTiered(11)
	for range 2 {
		p.consume(read{})
		for _, from := range []int64{0, 1, 5, 9} {
			p.consume(read{from: from, committed: true})
		}
		p.consume(read{committed: true, maxBytes: 1})
		p.reassign(2, 1)
	}
}

func createSettings(p *player) {
	const on = "remote.storage.enable=true"
	p.validate(on)
	p.validate("remote.storage.enable=maybe")
	p.validate(on, "cleanup.policy=compact")
	p.validate(on, "cleanup.policy=compact,delete")
	p.validate(on, "cleanup.policy=")
	for _, unit := range []string{"ms", "bytes"} {
		total, local := "retention."+unit+"=", "local.retention."+unit+"="
		p.validate(on, total+"1000", local+"1000")
		p.validate(on, total+"1000", local+"1001")
		p.validate(on, total+"1000", local+"-1")
		p.validate(on, total+"1000", local+"-2")
		p.validate(on, total+"1000", local+"-3")
		p.validate(on, total+"-1", local+"1000")
		p.validate(on, total+"-1", local+"-1")
		p.validate(total+"1000", local+"1001")
		p.validate(on, "remote.log.copy.disable=true", total+"1000", local+"100")
		p.validate(on, "remote.log.copy.disable=true", total+"1000", local+"1000")
		p.validate("remote.log.copy.disable=true", total+"1000", local+"100")
	}
	p.validate(on, "local.retention.ms=604800001")
	p.validate(on, "remote.log.copy.disable=true")
	p.validate("remote.log.delete.on.disable=true")
}

func alterSettings(p *player) {
	p.create(one, "remote.storage.enable=true", "local.retention.ms=1000", "local.retention.bytes=1000")
	p.alter("retention.ms=999")
	p.alter("retention.bytes=999")
	p.alter("remote.log.copy.disable=true")
	p.alter("remote.storage.enable=false")
	p.alter("remote.storage.enable")
	p.alter("remote.log.delete.on.disable=true")
	p.alter("remote.storage.enable=false")
	p.alter("retention.ms=999")
	p.alter("remote.storage.enable=true")
	p.alter("retention.ms", "remote.storage.enable=true")
	p.alter("cleanup.policy=compact")
}
