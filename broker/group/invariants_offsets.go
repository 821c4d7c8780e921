package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// checkOffsetsOf checks that m.committers and m.expiring have the entries that a group's offsets
// require.
func (m *Machine) checkOffsetsOf(g *group) error {
	checkAt, ok := m.expiring.Get(g.id)
	if !ok || len(g.offsets) == 0 && !checkAt.IsZero() {
		return fmt.Errorf("its expiry check at %v is late or missing", checkAt)
	}
	for topic, partitions := range g.offsets {
		if _, indexed := m.committers[topic][g.id]; !indexed || len(partitions) == 0 {
			return fmt.Errorf("topic %s has %d offsets; indexed: %t", topic, len(partitions), indexed)
		}
		for index, o := range partitions {
			if checkAt.After(o.earliestExpiry(m.cfg.OffsetsRetention)) {
				return fmt.Errorf("the offset %+v of %s-%d can expire before the check at %v", o, topic, index, checkAt)
			}
		}
	}
	return nil
}

// checkOffsetIndexes checks that m.committers and m.expiring have no stale entries, and that the
// counts in m.pending are correct.
func (m *Machine) checkOffsetIndexes() {
	surplus := 0
	for _, groups := range m.committers {
		surplus += len(groups)
	}
	for _, g := range m.groups {
		surplus -= len(g.offsets)
	}
	if surplus != 0 || m.expiring.Len() != len(m.groups) {
		m.violate("group/offset-indexes", "%d surplus entries by topic, and %d expiry checks for %d groups", surplus, m.expiring.Len(), len(m.groups))
	}
	open, groups, valid := map[groupPartition]int{}, map[string]int{}, true
	for _, offsets := range m.pending.byProducer {
		valid = valid && len(offsets) > 0
		for at := range offsets {
			open[at]++
			groups[at.group]++
			valid = valid && m.groups[at.group] != nil
		}
	}
	if !valid || !maps.Equal(open, m.pending.open) || !maps.Equal(groups, m.pending.groups) {
		m.violate("group/pending-offsets", "the counts or groups do not match the offsets in %+v", m.pending)
	}
}

// commit holds the fields that OffsetCommit and TxnOffsetCommit requests have in common.
type commit struct {
	group, member string
	instance      *string
	generation    int32
	offsets       map[groupPartition]offset // excludes offsets with oversized metadata
	accepted      int64                     // number of offsets, including duplicates
}

func (m *Machine) addOffset(c *commit, topic string, index int32, o offset, text *string) {
	if text != nil {
		o.metadata = *text
	}
	if !m.isTooLarge(o.metadata) {
		c.offsets[groupPartition{c.group, topic, index}] = o
		c.accepted++
	}
}

// expectCommitted checks that the sender of an accepted OffsetCommit request was allowed to commit.
// It returns a postcondition that checks that the offsets were stored.
func (m *Machine) expectCommitted(req *kmsg.OffsetCommitRequest, now time.Time) func() error {
	if m.audit == nil {
		return nil
	}
	c := &commit{req.Group, req.MemberID, req.InstanceID, req.Generation, map[groupPartition]offset{}, 0}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			o := offset{topicID: topic.TopicID, offset: part.Offset, leaderEpoch: part.LeaderEpoch, committedMs: now.UnixMilli()}
			m.addOffset(c, topic.Topic, part.Partition, o, part.Metadata)
		}
	}
	if g := m.groups[c.group]; g != nil && g.state == CompletingRebalance || !m.mayCommit(c) {
		m.violate("group/commit-authorized", "accepted %+v", *c)
	}
	return m.expectOffsets(c, func(at groupPartition) offset {
		if g := m.groups[at.group]; g != nil {
			return g.offsets[at.topic][at.partition]
		}
		return offset{}
	})
}

// expectPending checks that the sender of an accepted TxnOffsetCommit request was allowed to
// commit. It returns a postcondition that checks that the offsets are pending in the producer's
// transaction.
func (m *Machine) expectPending(req *kmsg.TxnOffsetCommitRequest, producer int64, now time.Time) func() error {
	if m.audit == nil {
		return nil
	}
	c := &commit{req.Group, req.MemberID, req.InstanceID, req.Generation, map[groupPartition]offset{}, 0}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			o := offset{topicID: topic.TopicID, offset: part.Offset, leaderEpoch: part.LeaderEpoch, committedMs: now.UnixMilli()}
			m.addOffset(c, topic.Topic, part.Partition, o, part.Metadata)
		}
	}
	if anonymous := c.generation < 0 && c.member == "" && c.instance == nil; !anonymous && !m.mayCommit(c) {
		m.violate("group/commit-authorized", "accepted %+v in a transaction", *c)
	}
	return m.expectOffsets(c, func(at groupPartition) offset { return m.pending.byProducer[producer][at] })
}

func (m *Machine) expectOffsets(c *commit, stored func(groupPartition) offset) func() error {
	order := m.order
	return m.postcondition(func() {
		if written := m.order - order; written != c.accepted {
			m.violate("group/offset-stored", "%d offsets were written for %+v, want %d", written, *c, c.accepted)
		}
		for at, want := range c.offsets {
			got := stored(at)
			if got.expiresMs >= 0 { // this version of the record has no leader epoch and no topic ID
				want.leaderEpoch, want.topicID = got.leaderEpoch, got.topicID
			}
			if want.expiresMs, want.order = got.expiresMs, got.order; got != want || got.order <= order {
				m.violate("group/offset-stored", "%+v was committed for %v, but %+v is stored", want, at, got)
			}
		}
	})
}

// mayCommit reports whether a commit comes from the current owner of its partitions, or the group
// has no members.
func (m *Machine) mayCommit(c *commit) bool {
	g := m.groups[c.group]
	switch {
	case g == nil:
		return c.generation < 0
	case !m.audits(g.id):
		return true
	case c.generation < 0 && len(g.members)+len(g.sessions) == 0:
		return g.share == nil
	case !g.isHeartbeatGroup():
		return g.isCurrent(c.member, c.instance, c.generation)
	}
	var epoch int32
	// ownedThen reports whether the member has owned a partition since the commit's epoch.
	var ownedThen func(groupPartition) bool
	if g.consumer != nil && g.consumer.members[c.member] != nil {
		each := g.consumer.members[c.member]
		epoch, ownedThen = each.epoch, func(at groupPartition) bool {
			topic := m.cfg.Image().Topic(at.topic)
			if topic == nil {
				return true // it was deleted after the request was validated
			}
			since, owned := each.assignedEpochs[partition{topic.ID, at.partition}]
			return owned && since <= c.generation
		}
	} else if g.streams != nil && g.streams.members[c.member] != nil {
		each := g.streams.members[c.member]
		epoch, ownedThen = each.epoch, func(at groupPartition) bool {
			return slices.ContainsFunc(g.streams.readers[at.topic], func(id string) bool {
				since, owned := each.assignedEpochs[streamsTask{id, at.partition}]
				return owned && since <= c.generation
			})
		}
	} else {
		return false
	}
	for at := range c.offsets {
		if c.generation < epoch && !ownedThen(at) {
			return false
		}
	}
	return c.generation <= epoch
}

// checkCommitRejected checks that a rejected OffsetCommit request did not come from a current member.
func (m *Machine) checkCommitRejected(req *kmsg.OffsetCommitRequest, err *kerr.Error) {
	g := m.groups[req.Group]
	if g == nil || !m.audits(g.id) {
		return
	}
	current := g.isCurrent(req.MemberID, req.InstanceID, req.Generation) && g.state != CompletingRebalance
	if req.Version >= versionMemberEpoch && g.consumer != nil {
		each := g.consumer.members[req.MemberID]
		current = each != nil && each.epoch == req.Generation
	} else if req.Version >= versionMemberEpoch && g.streams != nil {
		each := g.streams.members[req.MemberID]
		current = each != nil && each.epoch == req.Generation
	}
	if current {
		m.violate("group/commit-authorized", "group %q rejected the commit of its member %s with %v", g.id, req.MemberID, err)
	}
}

// checkFetched compares an OffsetFetch response with the stored and the pending offsets.
func (m *Machine) checkFetched(resp kmsg.OffsetFetchResponseGroup, stable bool) {
	if m.audit == nil {
		return
	}
	var offsets map[string]map[int32]offset
	if g := m.groups[resp.Group]; g != nil {
		offsets = g.offsets
	}
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			want, ok := offsets[topic.Topic][part.Partition]
			code := int16(0)
			for _, pending := range m.pending.byProducer {
				if _, open := pending[groupPartition{resp.Group, topic.Topic, part.Partition}]; open && stable {
					ok, code = false, kerr.UnstableOffsetCommit.Code
				}
			}
			if !ok {
				want = offset{offset: -1, leaderEpoch: -1}
			}
			if part.ErrorCode != code || part.Offset != want.offset || part.LeaderEpoch != want.leaderEpoch || !equivalent(part.Metadata, &want.metadata) {
				m.violate("group/offset-fetched", "group %q returned %+v for topic %s, want %+v with error code %d", resp.Group, part, topic.Topic, want, code)
			}
		}
	}
}

// expectEnded returns a function that checks the offsets after a transaction has ended.
func (m *Machine) expectEnded(producer int64, committed bool) func() {
	if m.audit == nil {
		return func() {}
	}
	current := func(at groupPartition) (o offset) {
		if g := m.groups[at.group]; g != nil {
			o = g.offsets[at.topic][at.partition]
		}
		return o
	}
	want := map[groupPartition]offset{}
	for at, o := range m.pending.byProducer[producer] {
		if want[at] = current(at); committed && o.order > want[at].order {
			want[at] = o
		}
	}
	return func() {
		for at, o := range want {
			if current(at) != o || len(m.pending.byProducer[producer]) > 0 {
				m.violate("group/transaction-ended", "producer %d ended (committed: %t), and %v is %+v, want %+v and nothing pending", producer, committed, at, current(at), o)
			}
		}
	}
}

// checkExpired checks the tombstones that expireOffsets wrote for a group. No offset may be deleted
// while it is recent, in use or pending in a transaction. In an empty classic group, every offset
// whose retention has passed must be deleted.
func (m *Machine) checkExpired(g *group, e coord.Effects, now time.Time) {
	if !m.audits(g.id) {
		return
	}
	deleted := map[string]bool{}
	for _, r := range e.Records {
		deleted[string(r.Key)] = true
	}
	nowMs, retentionMs, remaining := now.UnixMilli(), m.cfg.OffsetsRetention.Milliseconds(), 0
	empty := len(g.members)+len(g.sessions) == 0
	g.eachOffset(func(topic string, index int32, o offset) {
		old := o.expiresMs < 0 && nowMs-o.committedMs >= retentionMs || o.expiresMs >= 0 && nowMs >= o.expiresMs
		inUse := g.subscribed[topic] || g.consumer != nil && g.consumer.topics[topic] > 0
		may := old && m.pending.open[groupPartition{g.id, topic, index}] == 0 && (empty || !inUse)
		must := may && !g.isHeartbeatGroup() && g.state == Empty && nowMs-g.stateSinceMs >= retentionMs
		expired := deleted[string(offsetKey(g.id, topic, index))]
		if !expired {
			remaining++
		}
		if expired && !may || !expired && must {
			m.violate("group/offset-expiry", "the offset %+v of group %q for %s-%d expired at %d: %t", o, g.id, topic, index, nowMs, expired)
		}
	})
	groupDeleted := slices.ContainsFunc(e.Records, func(r coord.Record) bool { return recordType(r) != keyOffsetCommit })
	if groupDeleted && (remaining > 0 || !empty || m.pending.groups[g.id] > 0) {
		m.violate("group/offset-expiry", "group %q expired with %d offsets, or with members or pending offsets", g.id, remaining)
	}
}
