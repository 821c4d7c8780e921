//go:build linux

package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noExpiry holds settings that lengthen the session timeout. One client sends the heartbeats of all
// members in turn, so members would otherwise expire between their heartbeats.
var noExpiry = []string{"group.consumer.session.timeout.ms=900000", "group.consumer.max.session.timeout.ms=900000"}

func (r *run) commitOffset(group, topic string) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}
	r.retry(func() error {
		resp, err := req.RequestWith(r.ctx, r.client)
		if err != nil {
			return err
		}
		return codeError("commit offset", resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// member is a member of a consumer group (KIP-848) that accepts every assignment immediately.
type member struct {
	// next is the member's next heartbeat request. It includes the subscription only when joining,
	// and the owned partitions only after they have changed.
	next       *kmsg.ConsumerGroupHeartbeatRequest
	partitions int
}

// newMember returns a member that subscribes to a regular expression, or else to the topics.
func newMember(group string, id int, topics []string, regex string) *member {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = group, fmt.Sprintf("member-%015d", id), requestTimeoutMs
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if regex != "" {
		req.SubscribedTopicRegex = &regex
	} else {
		req.SubscribedTopicNames = topics
	}
	return &member{next: req}
}

// heartbeat sends a member's heartbeat and reports whether its epoch or assignment changed.
func (r *run) heartbeat(m *member) (changed bool) {
	var resp *kmsg.ConsumerGroupHeartbeatResponse
	r.retry(func() (err error) {
		if resp, err = m.next.RequestWith(r.ctx, r.client); err == nil {
			err = codeError("heartbeat", resp.ErrorCode)
		}
		if !kerr.IsRetriable(err) {
			r.must(err)
		}
		return err
	})
	previous := m.next
	m.next = kmsg.NewPtrConsumerGroupHeartbeatRequest()
	m.next.Group, m.next.MemberID, m.next.MemberEpoch = previous.Group, previous.MemberID, resp.MemberEpoch
	if resp.Assignment != nil {
		m.next.Topics, m.partitions = []kmsg.ConsumerGroupHeartbeatRequestTopic{}, 0
		for _, t := range resp.Assignment.Topics {
			m.next.Topics = append(m.next.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
			m.partitions += len(t.Partitions)
		}
	}
	return resp.Assignment != nil || resp.MemberEpoch != previous.MemberEpoch
}

// converge sends heartbeats until every member owns at least one partition, and the members
// together own total partitions.
func (r *run) converge(members []*member, total int) {
	for {
		changed, owned, unassigned := false, 0, false
		for _, m := range members {
			changed = r.heartbeat(m) || changed
			owned += m.partitions
			unassigned = unassigned || m.partitions == 0
		}
		if changed {
			continue
		}
		if owned == total && !unassigned {
			return
		}
		// The coordinator computes assignments and resolves regular expressions after a delay.
		// Polling more often would add heartbeats to the measured cost.
		r.sleep(time.Second)
	}
}

func measureMembers(r *run) {
	const partitionsEach = 20
	topics := numbered("orders-%d", 0, r.scaled(100))
	r.createReadyTopics(topics, partitionsEach)
	var groups int
	newGroup := func(size int, regex string) (members []*member) {
		groups++
		for id := range size {
			members = append(members, newMember(fmt.Sprint("group-", groups), id, topics, regex))
		}
		return members
	}
	sizes := r.twoSizes(100)
	r.warmUpCalls(func() { r.converge(newGroup(sizes[0], ""), len(topics)*partitionsEach) })
	for _, size := range sizes {
		for _, variant := range []struct{ figure, regex string }{{"join of a member that names its topics", ""}, {"join of a member with a regular expression", "orders-.*"}} {
			members := newGroup(size, variant.regex)
			r.awaitIdle()
			r.reportAt(variant.figure, "CPU ms", size, r.cpuMs(func() { r.converge(members, len(topics)*partitionsEach) })/float64(size))
		}
	}
}

func measureRegex(r *run) {
	var members []*member
	var topics, unmatched int
	// Run a fixed number of rounds instead of a fixed time, so that odradek and Kafka both get the
	// same small number of extra topics.
	rounds := func() {
		for range r.scaled(20) {
			unmatched++
			r.createTopics([]string{fmt.Sprint("unmatched-", unmatched)}, 1)
			for _, m := range members {
				r.heartbeat(m)
			}
		}
	}
	for _, size := range r.twoSizes(500) {
		r.createReadyTopics(numbered("service-%d-events", topics, size), 1)
		topics = size
		for i := len(members); i < r.scaled(400); i++ {
			members = append(members, newMember(fmt.Sprint("group-", i), 0, nil, fmt.Sprintf("service-%d-.*", i)))
		}
		r.converge(members, len(members))
		r.warmUpCalls(func() { r.converge(members, len(members)) })
		rounds()
		r.awaitIdle()
		r.reportAt("new topic", "CPU ms", size, r.cpuMs(rounds)/float64(r.scaled(20)))
	}
}
