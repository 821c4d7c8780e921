package vectors

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareCommitted covers a share group that switches between read_committed and read_uncommitted.
func shareCommitted(p *player) {
	const topic, member = "share-committed-t", "QmFhYWFhYWFhYWFhYWFhYQ"
	p.setUpTopic(topic, 1)
	p.learn(topic)
	p.awaitGroupCoordinator()
	p.awaitShareCoordinator(shareState{p, "share-committed", topic, 0})
	one, two := p.newTxnProducer("share-committed-one"), p.newTxnProducer("share-committed-two")
	s := shareGroup{p, "share-committed", topic}
	p.do("no such level", 1, incrementalAlterRequest(kmsg.ConfigResourceType(32), s.group, change{"share.isolation.level", setConfig, text("serializable")}))
	s.set("share.assignment.interval.ms", "0")
	s.set("share.auto.offset.reset", "earliest")
	s.setIsolation("read_committed")
	s.joined(member, 1)
	p.describe(kmsg.ConfigResourceTypeTopic, "__share_group_state", "min.insync.replicas")
	long := func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 10_000 }

	one.add(topic, 0)
	two.add(topic, 0)
	one.do("produce", 9, one.txnProduceRequest(topic, 0, 0)) // offset 0
	two.do("produce", 9, two.txnProduceRequest(topic, 0, 0)) // offset 1
	one.do("produce", 9, one.txnProduceRequest(topic, 0, 1)) // offset 2
	s.fetch("committed: both open", member, 0, s.withPartition(0))
	two.end("abort", 3, false, nil) // offset 3
	s.fetch("committed: one aborted", member, 1)
	one.end("commit", 3, true, nil) // offset 4
	s.awaitStable(5)
	s.fetch("committed: the other committed", member, 2, long)
	s.acknowledge("the aborted record", member, 3, 1, 1, 1)
	s.acknowledge("the rest", member, 4, 0, 0, 1)
	s.acknowledge("and the markers", member, 5, 2, 4, 1, 0, 0)
	s.offsets("committed", 0)

	two.add(topic, 0)
	two.do("produce", 9, two.txnProduceRequest(topic, 0, 1)) // offset 5
	two.do("produce", 9, two.txnProduceRequest(topic, 0, 2)) // offset 6
	two.end("abort", 3, false, nil)                          // offset 7
	s.awaitStable(8)
	s.fetch("committed: only aborted records", member, 6)
	s.acknowledge("the marker", member, 7, 7, 7, 0)
	s.offsets("aborted", 0)

	s.setIsolation("read_uncommitted")
	two.add(topic, 0)
	two.do("produce", 9, two.txnProduceRequest(topic, 0, 3)) // offset 8
	s.fetch("committed: switched to read_uncommitted", member, 8, long)
	two.end("abort", 3, false, nil) // offset 9
	s.awaitStable(10)
	s.setIsolation("read_committed")
	s.fetch("committed: released, aborted since", member, 9, s.withPartition(0, ack(8, 8, 2)))
	s.fetch("committed: the marker", member, 10)
	s.fetch("last", member, -1)
}

// awaitStable waits, without recording steps, until the topic's last stable offset equals offset.
func (s shareGroup) awaitStable(offset int64) {
	req := listOffsetsRequest(s.topic, 0, -1)
	req.Version, req.IsolationLevel = 4, 1
	s.p.await("the last stable offset", func() (bool, error) {
		resp, err := s.p.client.roundTrip(req, req.Version)
		return err == nil && resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset == offset, err
	})
}

// setIsolation sets the group's isolation level and waits until it has taken effect.
func (s shareGroup) setIsolation(level string) {
	s.set("share.isolation.level", level)
	s.p.awaitChanged(kmsg.ConfigResourceType(32), s.group, "share.isolation.level", level)
	time.Sleep(pollInterval)
}
