package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// pendingOffsets holds the offsets that were committed in transactions that are still open. They
// become visible when their transaction commits. Until then, a fetch that requires stable offsets
// gets UNSTABLE_OFFSET_COMMIT.
type pendingOffsets struct {
	byProducer map[int64]map[groupPartition]offset
	open       map[groupPartition]int // number of open transactions per offset
	groups     map[string]int         // sum of open over the offsets of each group
}

// groupPartition identifies a committed offset.
type groupPartition struct {
	group, topic string
	partition    int32
}

var _ coord.Transactional = (*Machine)(nil)

func newPendingOffsets() pendingOffsets {
	return pendingOffsets{byProducer: map[int64]map[groupPartition]offset{}, open: map[groupPartition]int{}, groups: map[string]int{}}
}

func (p *pendingOffsets) set(producer int64, at groupPartition, o offset) {
	if p.byProducer[producer] == nil {
		p.byProducer[producer] = map[groupPartition]offset{}
	}
	if _, exists := p.byProducer[producer][at]; !exists {
		p.open[at]++
		p.groups[at.group]++
	}
	p.byProducer[producer][at] = o
}

func (p *pendingOffsets) drop(producer int64, at groupPartition) {
	if _, ok := p.byProducer[producer][at]; !ok {
		return
	}
	delete(p.byProducer[producer], at)
	if len(p.byProducer[producer]) == 0 {
		delete(p.byProducer, producer)
	}
	if p.open[at]--; p.open[at] == 0 {
		delete(p.open, at)
	}
	if p.groups[at.group]--; p.groups[at.group] == 0 {
		delete(p.groups, at.group)
	}
}

// dropAll removes a deleted offset from all transactions.
func (p *pendingOffsets) dropAll(at groupPartition) {
	if p.open[at] == 0 {
		return
	}
	for producer := range p.byProducer {
		p.drop(producer, at)
	}
}

// of returns the partitions for which a group has pending offsets, in no particular order.
func (p *pendingOffsets) of(group string) []groupPartition {
	var partitions []groupPartition
	if p.groups[group] == 0 {
		return nil
	}
	for at := range p.open {
		if at.group == group {
			partitions = append(partitions, at)
		}
	}
	return partitions
}

// ReplayPending implements coord.Transactional.
func (m *Machine) ReplayPending(producerID int64, r coord.Record) error {
	if version := recordType(r); version != keyOffsetCommit && version != keyOffsetCommitOld {
		return nil
	}
	at, value, err := m.readOffset(r)
	if err != nil || value == nil {
		return err
	}
	m.groupOrNew(at.group)
	m.pending.set(producerID, at, *value)
	return nil
}

// ReplayEnd implements coord.Transactional. If two commits are for the same partition, the one
// whose record is later in the log wins, regardless of which transaction ended first.
func (m *Machine) ReplayEnd(producerID int64, committed bool) {
	defer m.expectEnded(producerID, committed)()
	for at, o := range maps.Clone(m.pending.byProducer[producerID]) {
		m.pending.drop(producerID, at)
		g := m.groupOrNew(at.group)
		if known, ok := g.offsets[at.topic][at.partition]; committed && (!ok || known.order < o.order) {
			m.setOffset(g, at.topic, at.partition, o)
		}
		m.dropIfUnused(g)
	}
}

// CommitInTransaction handles TxnOffsetCommit. req must contain only topics to which the client may
// commit. The response is a *kmsg.TxnOffsetCommitResponse.
func (m *Machine) CommitInTransaction(to coord.Caller, req *kmsg.TxnOffsetCommitRequest, producer coord.Producer, now time.Time) coord.Effects {
	if err := m.checkTxnCommit(req); err != nil {
		return coord.Effects{Prompt: []coord.Reply{{To: to, Response: TxnCommitResponse(req, err)}}}
	}
	m.requireExpiry(now)
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	e := coord.Effects{Producer: &producer, Replies: []coord.Reply{{To: to, Response: resp}}}
	e.Postcondition = m.expectPending(req, producer.ID, now)
	for _, topic := range req.Topics {
		topicResp := kmsg.NewTxnOffsetCommitResponseTopic()
		topicResp.Topic, topicResp.TopicID = topic.Topic, topic.TopicID
		for _, part := range topic.Partitions {
			if err := m.checkInherited(m.groups[req.Group], topic.Topic, part.Partition); err != nil {
				return coord.Effects{Prompt: []coord.Reply{{To: to, Response: TxnCommitResponse(req, err)}}}
			}
			one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			one.Partition = part.Partition
			o := offset{topicID: topic.TopicID, offset: part.Offset, leaderEpoch: part.LeaderEpoch, committedMs: now.UnixMilli(), expiresMs: -1}
			if part.Metadata != nil {
				o.metadata = *part.Metadata
			}
			if m.isTooLarge(o.metadata) {
				one.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else {
				e.Records = append(e.Records, offsetRecord(req.Group, topic.Topic, part.Partition, o))
			}
			topicResp.Partitions = append(topicResp.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	return e
}

// versionTxnCommitGroupErrors is the first TxnOffsetCommit version whose clients expect
// GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH in the place of ILLEGAL_GENERATION (KIP-1319).
const versionTxnCommitGroupErrors = 6

// checkTxnCommit validates a transactional offset commit. A request without a member is accepted,
// because the transaction's producer is responsible for it.
func (m *Machine) checkTxnCommit(req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	g := m.groups[req.Group]
	if g != nil && g.isHeartbeatGroup() {
		err := m.checkTxnCommitHeartbeatGroup(g, req)
		if err == kerr.StaleMemberEpoch && req.Version < versionTxnCommitGroupErrors {
			// Producers abort the transaction after this error, but treat the other as fatal.
			return kerr.IllegalGeneration
		}
		return err
	}
	switch {
	case g == nil && req.Generation >= 0 && req.Version >= versionTxnCommitGroupErrors:
		return kerr.GroupIDNotFound
	case g == nil && req.Generation >= 0:
		return kerr.IllegalGeneration
	case g == nil, req.Generation < 0 && g.state == Empty:
		return nil
	case req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil:
		return nil
	}
	if _, err := g.validate(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if req.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// versionTxnCommitLoading is the first TxnOffsetCommit version whose clients all retry after
// COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296).
const versionTxnCommitLoading = 2

// TxnCommitResponse returns a response with err for every partition of req.
func TxnCommitResponse(req *kmsg.TxnOffsetCommitRequest, err *kerr.Error) *kmsg.TxnOffsetCommitResponse {
	if err == kerr.CoordinatorLoadInProgress && req.Version < versionTxnCommitLoading {
		err = kerr.CoordinatorNotAvailable
	}
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for _, topic := range req.Topics {
		topicResp := kmsg.NewTxnOffsetCommitResponseTopic()
		topicResp.Topic, topicResp.TopicID = topic.Topic, topic.TopicID
		for _, part := range topic.Partitions {
			one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			one.Partition, one.ErrorCode = part.Partition, err.Code
			topicResp.Partitions = append(topicResp.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	return resp
}

// FetchStable is Fetch for clients that require stable offsets. A partition with an offset in an
// open transaction gets UNSTABLE_OFFSET_COMMIT.
func (m *Machine) FetchStable(to coord.Caller, req kmsg.OffsetFetchRequestGroup) coord.Effects {
	e := m.Fetch(to, req)
	for i, r := range e.Replies {
		resp := r.Response.(kmsg.OffsetFetchResponseGroup)
		for _, topic := range resp.Topics {
			for j := range topic.Partitions {
				if m.pending.open[groupPartition{req.Group, topic.Topic, topic.Partitions[j].Partition}] > 0 {
					topic.Partitions[j] = unstable(topic.Partitions[j].Partition)
				}
			}
		}
		m.checkFetched(resp, true)
		e.Replies[i].Response = resp
	}
	return e
}

func unstable(index int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	part := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	noMetadata := ""
	part.Partition, part.Offset, part.LeaderEpoch, part.Metadata = index, -1, -1, &noMetadata
	part.ErrorCode = kerr.UnstableOffsetCommit.Code
	return part
}

// pendingTombstones returns tombstones for the offsets of a group that exist only in open
// transactions.
func (m *Machine) pendingTombstones(g *group) []coord.Record {
	var all []coord.Record
	partitions := m.pending.of(g.id)
	slices.SortFunc(partitions, func(a, b groupPartition) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	for _, at := range partitions {
		if _, ok := g.offsets[at.topic][at.partition]; !ok {
			all = append(all, offsetTombstone(at.group, at.topic, at.partition))
		}
	}
	return all
}
