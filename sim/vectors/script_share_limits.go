package vectors

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareLimits covers the min_bytes, batch size and acquire mode of share fetches.
func shareLimits(p *player) {
	const topic, member = "share-limits-t", "QmFhYWFhYWFhYWFhYWFhYQ"
	p.setUpTopic(topic, 1)
	p.learn(topic)
	p.awaitGroupCoordinator()
	p.awaitShareCoordinator(shareState{p, "share-limits", topic, 0})
	s := shareGroup{p, "share-limits", topic}
	s.set("share.assignment.interval.ms", "0")
	s.set("share.auto.offset.reset", "earliest")
	s.joined(member, 1)
	next, epoch := int64(0), int32(0)
	// batches produces three batches of five records.
	batches := func() {
		for range 3 {
			p.do("produce", 9, p.produceRequest(-1, part{topic, 0, plain(5).bytes()}))
		}
	}
	fetch := func(name string, wait, bytesMin, size int32, mode int8) {
		limited := func(r *kmsg.ShareFetchRequest) {
			r.MaxWaitMillis, r.MinBytes, r.BatchSize, r.ShareAcquireMode = wait, bytesMin, size, mode
		}
		if epoch == 0 {
			s.fetch(name, member, epoch, s.withPartition(0), limited)
		} else {
			s.fetch(name, member, epoch, limited)
		}
		epoch++
	}
	accept := func(records int64) {
		s.acknowledge("all", member, epoch, next, next+records-1, 1)
		next, epoch = next+records, epoch+1
	}
	batches()
	fetch("first", 10_000, 1, 100, 0)
	accept(15)
	for _, size := range []int32{15, 14, 10, 7, 5, 4, 1} {
		batches()
		fetch(fmt.Sprintf("batch size %d", size), 10_000, 1, size, 0)
		accept(15)
	}
	batches()
	fetch("batch size with a strict record limit", 10_000, 1, 5, 1)
	accept(15)
	batches()
	fetch("min bytes above the available data", 200, 1<<20, 100, 0)
	accept(15)
	fetch("min bytes of 0", 15_000, 0, 100, 0)
}
