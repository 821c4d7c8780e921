package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// shareRenewals covers lock renewal (KIP-1222), both enabled and disabled for the group.
func shareRenewals(p *player) {
	const topic, member = "share-renewals-t", "QmFhYWFhYWFhYWFhYWFhYQ"
	p.setUpTopic(topic, 1)
	p.learn(topic)
	p.awaitGroupCoordinator()
	p.awaitShareCoordinator(shareState{p, "share-renewals", topic, 0})
	s := shareGroup{p, "share-renewals", topic}
	s.set("share.assignment.interval.ms", "0")
	s.set("share.auto.offset.reset", "earliest")
	s.joined(member, 1)
	p.do("produce", 9, p.produceRequest(-1, part{s.topic, 0, plain(5).bytes()}))
	long := func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 10_000 }
	renews := func(r *kmsg.ShareFetchRequest) {
		r.IsRenewAck, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords, r.BatchSize = true, 0, 0, 0, 0, 0
	}
	s.fetch("first", member, 0, s.withPartition(0), long)
	s.fetch("renews", member, 1, s.withPartition(0, ack(0, 1, 4)), renews)
	s.fetch("renews some", member, 2, s.withPartition(0, ack(0, 1, 1, 4)), renews)
	p.do("not a boolean", 1, incrementalAlterRequest(kmsg.ConfigResourceType(32), s.group, change{"share.renew.acknowledge.enable", setConfig, text("perhaps")}))
	s.set("share.renew.acknowledge.enable", "false")
	p.awaitChanged(kmsg.ConfigResourceType(32), s.group, "share.renew.acknowledge.enable", "false")
	s.fetch("may not renew", member, 3, s.withPartition(0, ack(1, 1, 4)), renews)
	s.fetch("may not renew some", member, 4, s.withPartition(0, ack(1, 2, 1, 4)), renews)
	s.fetch("last", member, -1)
	p.describe(kmsg.ConfigResourceType(32), s.group, "share.renew.acknowledge.enable")
}
