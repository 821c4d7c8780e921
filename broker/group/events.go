package group

import (
	"cmp"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// report passes an event of a group to Config.Report.
func (m *Machine) report(g *group, message string, args ...any) {
	if m.cfg.Report != nil {
		m.cfg.Report(g.id, message, args...)
	}
}

// The reasons for removing a member that several types of group share.
const (
	reasonLeft    = "it left the group"
	reasonExpired = "its session expired without a heartbeat"
)

func (m *Machine) reportRemoval(g *group, id string, client Client, reason string) {
	m.report(g, "group member removed", "member", id, "clientID", client.ID, "host", client.Host, "reason", reason)
}

// withClientReason appends the reason that a client has given (KIP-800).
func withClientReason(reason string, client *string) string {
	if client == nil || *client == "" {
		return reason
	}
	return reason + ": " + *client
}

// reportEpoch reports that a member's heartbeat has bumped the group epoch.
func (b *baseBeat) reportEpoch(member string, exists, changed bool) {
	reason := "the group's topics or settings changed"
	if !exists {
		reason = "member " + member + " joined"
	} else if changed {
		reason = "member " + member + " changed its subscription"
	}
	b.m.report(b.g, "group is rebalancing", "epoch", b.epoch, "reason", reason)
}

// HadMembers reports whether a group has ever had members, unlike that of consumers which assign
// their own partitions.
func (m *Machine) HadMembers(id string) bool {
	g := m.groups[id]
	return g != nil && (g.isHeartbeatGroup() || g.protocolType != "")
}

// IsIdle reports whether a group has no members.
func (m *Machine) IsIdle(id string) bool {
	g := m.groups[id]
	return g == nil || g.empty()
}

// CompareCommit reports whether a request moves an offset back, and returns when the oldest offset
// that it replaces was committed. That time is 0 if it adds one.
func (m *Machine) CompareCommit(req *kmsg.OffsetCommitRequest) (movesBack bool, oldestMs int64) {
	g := m.groups[req.Group]
	if g == nil {
		return false, 0
	}
	oldestMs = math.MaxInt64
	for _, topic := range req.Topics {
		offsets := g.offsets[topic.Topic]
		for _, p := range topic.Partitions {
			old, exists := offsets[p.Partition]
			movesBack, oldestMs = movesBack || exists && p.Offset < old.offset, min(oldestMs, old.committedMs)
		}
	}
	return movesBack, oldestMs
}

// EachOffsetChange visits the committed offsets that records, which have not been applied yet, set
// or delete. An absent offset is -1. text is the metadata of the old one.
func (m *Machine) EachOffsetChange(records []coord.Record, visit func(topic string, index int32, old, next int64, text string)) {
	var decoder Machine               // decoding counts commits, which must not affect m
	last := map[string]coord.Record{} // a request may repeat a partition
	for _, r := range records {
		if recordType(r) == keyOffsetCommit {
			last[string(r.Key)] = r
		}
	}
	for _, key := range sortedKeys(last) {
		at, next, _ := decoder.readOffset(last[key]) // m has just encoded it
		old := cmp.Or(m.groups[at.group], &group{}).fetchResult(at.topic, at.partition)
		if next = cmp.Or(next, &offset{offset: -1}); next.offset != old.Offset {
			visit(at.topic, at.partition, old.Offset, next.offset, *old.Metadata)
		}
	}
}
