package vectors

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The limits of share-partitions in groupSettings.
const (
	lockDuration  = 800 * time.Millisecond
	locksMax      = 12
	deliveriesMax = 3
)

// The types of acknowledgements.
const (
	ackAccept int8 = iota + 1
	ackRelease
	ackReject
	ackRenew
)

func shareBoundaries(p *player) {
	shareProtocol.commonBoundaries(p)
	newShareSession(p, "locks", 1).expireLocks()
	newShareSession(p, "window", locksMax/4+1).fillWindow()
	newShareSession(p, "stored", 2).restoreDeliveries()
}

// shareSession fetches from a topic with one partition and batches of four records.
type shareSession struct {
	shareGroup
	member string
	epoch  int32
}

func newShareSession(p *player, name string, batches int) *shareSession {
	g := shareProtocol.newGroup(p, name, 1)
	g.configure("auto.offset.reset", "earliest")
	for i := range batches {
		p.expectWrite("a batch for a share group", name, plain(4), int64(4*i))
	}
	s := &shareSession{shareGroup: shareGroup{p, name, name}, member: clientMemberIDA}
	p.awaitShareCoordinator(shareState{p, name, name, 0})
	g.join(s.member, nil)
	return s
}

// acquire fetches, and returns the acquired ranges as FIRST-LAST*DELIVERIES.
func (s *shareSession) acquire() any {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &s.group, &s.member, s.epoch
	req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 1, 1<<20, 100, 100
	if s.epoch == 0 {
		req.MaxWaitMillis = millis(checkInterval) // the share-partition may have to be loaded
	}
	s.withPartition(0)(req)
	s.epoch++
	resp := call[*kmsg.ShareFetchResponse](s.p, 2, req)
	fetched := first(first(resp.Topics).Partitions)
	s.p.expectCode("a share fetch", max(resp.ErrorCode, fetched.ErrorCode), nil)
	var ranges []string
	for _, r := range fetched.AcquiredRecords {
		ranges = append(ranges, fmt.Sprintf("%d-%d*%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
	}
	return strings.Join(ranges, " ")
}

// settle acknowledges a range of offsets.
func (s *shareSession) settle(from, to int64, kind int8, want error) {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck = &s.group, &s.member, s.epoch, kind == ackRenew
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: s.p.id(s.topic), Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: from, LastOffset: to, AcknowledgeTypes: []int8{kind}}},
	}}}}
	s.epoch++
	resp := call[*kmsg.ShareAcknowledgeResponse](s.p, 2, req)
	s.p.expectCode(fmt.Sprintf("acknowledge %d-%d with type %d", from, to, kind), max(resp.ErrorCode, first(first(resp.Topics).Partitions).ErrorCode), want)
}

func (s *shareSession) expireLocks() {
	p := s.p
	p.expect("the first delivery", s.acquire(), "0-3*1")
	start := time.Now()
	time.Sleep(lockDuration / 2)
	s.settle(2, 3, ackRenew, nil)
	p.expectChange("a lock expires", start.Add(lockDuration), s.acquire, "", "0-1*2")
	p.expectChange("a renewed lock expires", start.Add(lockDuration*3/2), s.acquire, "", "2-3*2")
	s.settle(0, 3, ackRelease, nil)
	s.settle(0, 0, ackAccept, kerr.InvalidRecordState)
	for offset := range int64(4) {
		p.expect("the last delivery, of one record at a time", s.acquire(), fmt.Sprintf("%d-%[1]d*%d", offset, deliveriesMax))
		s.settle(offset, offset, ackRelease, nil)
	}
	p.expect("a delivery beyond the limit", s.acquire(), "")
}

func (s *shareSession) fillWindow() {
	p := s.p
	p.expect("a fetch of more records than may be locked", s.acquire(), fmt.Sprintf("0-%d*1", locksMax-1))
	p.expect("a fetch while all locks are taken", s.acquire(), "")
	s.settle(locksMax, locksMax, ackAccept, kerr.InvalidRequest)
	other := &shareSession{shareGroup: s.shareGroup, member: clientMemberIDB}
	p.expect("another member's fetch", other.acquire(), "")
	other.settle(0, 0, ackAccept, kerr.InvalidRecordState)
	s.settle(0, 3, ackAccept, nil)
	p.expect("a fetch after locks were freed", other.acquire(), fmt.Sprintf("%d-%d*1", locksMax, locksMax+3))
	s.epoch = -1
	s.settle(4, 4, ackAccept, nil)
	p.expect("a fetch after another member closed its session", other.acquire(), fmt.Sprintf("5-%d*2", locksMax-1))
}

func (s *shareSession) restoreDeliveries() {
	p := s.p
	p.expect("the first delivery", s.acquire(), "0-7*1")
	s.settle(0, 0, ackAccept, nil)
	s.settle(1, 2, ackRelease, nil)
	p.expect("the second delivery", s.acquire(), "1-2*2")
	s.settle(1, 2, ackRelease, nil)
	s.settle(3, 3, ackReject, nil)
	s.settle(4, 4, ackRelease, nil)
	s.settle(5, 5, ackAccept, nil)
	s.settle(6, 7, ackRelease, nil)
	p.deleteRecordsBefore(s.topic, 2)
	p.restart()
	p.awaitShareCoordinator(shareState{p, s.group, s.topic, 0})
	s.epoch = 0
	p.expect("a fetch after a restart", s.acquire(), "2-2*3")
	p.expect("the next fetch after a restart", s.acquire(), "4-4*2 6-7*2")
}
