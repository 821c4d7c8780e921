package workload

import (
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configure makes the group start at the earliest offset, and sets the plan's isolation level and
// dead-letter topic.
func (m *shareMember) configure(ctx context.Context) bool {
	start, isolation := "earliest", "read_uncommitted"
	if m.plan.Committed {
		isolation = "read_committed"
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	settings := shareSettings(&start, &isolation)
	if queue := m.plan.DeadLetters; queue != nil {
		if create(ctx, newAdmin(m.client), *queue) != nil {
			return false
		}
		maps.Copy(settings, queueSettings(queue.Name))
	}
	return alterGroup(ctx, m.client, m.plan.Name, settings) == nil
}

// shareSettings returns a share group's offset reset and isolation level, for alterGroup.
func shareSettings(start, isolation *string) map[string]*string {
	return map[string]*string{"share.auto.offset.reset": start, "share.isolation.level": isolation}
}

// heartbeat sends a heartbeat if one is due, and applies the assignment in the response.
func (m *shareMember) heartbeat(ctx context.Context) {
	if time.Now().Before(m.nextHeartbeat) {
		return
	}
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = m.plan.Name, m.id, m.epoch
	if m.epoch == 0 {
		req.SubscribedTopicNames = m.plan.Topics
	}
	resp, err := m.coordinator.request(ctx, req)
	if err != nil {
		m.coordinator.forget()
		m.nextHeartbeat = time.Now().Add(retryBackoffMin)
		return
	}
	response := resp.(*kmsg.ShareGroupHeartbeatResponse)
	switch kerr.ErrorForCode(response.ErrorCode) {
	case nil:
		m.epoch = response.MemberEpoch
		m.nextHeartbeat = time.Now().Add(time.Duration(response.HeartbeatIntervalMillis) * time.Millisecond)
		if response.Assignment != nil {
			m.applyAssignment(response.Assignment)
		}
	case kerr.UnknownMemberID, kerr.FencedMemberEpoch:
		m.epoch, m.assigned, m.nextHeartbeat = 0, nil, time.Time{}
	default:
		m.coordinator.forget()
		m.nextHeartbeat = time.Now().Add(retryBackoffMin)
	}
}

func (m *shareMember) applyAssignment(assignment *kmsg.ShareGroupHeartbeatResponseAssignment) {
	m.assigned = nil
	for _, topic := range assignment.TopicPartitions {
		for _, partition := range topic.Partitions {
			m.assigned = append(m.assigned, sharePartition{topic.TopicID, partition})
		}
	}
	m.leadersFetchedAt = time.Time{}
}
