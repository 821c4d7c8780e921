package findings

import (
	"fmt"
	"math"
	"slices"

	"odradek/chaos/apps/traffic"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// checkLoss finds the records that a producer considers written, and that are not in the topic.
func (x *index) checkLoss(t *topic) (found []traffic.Finding) {
	var byProgram, byCluster []*send
	seen := map[*content]bool{}
	for _, s := range t.sends {
		if !s.lostPermanently() || seen[s.content] && !s.content.deliberate {
			continue
		}
		seen[s.content] = true
		if s.partition.damaged && s.sequenceOwner() == nil {
			byCluster = append(byCluster, s)
		} else {
			byProgram = append(byProgram, s)
		}
	}
	if len(byProgram) > 0 {
		s := byProgram[0]
		found = append(found, traffic.Finding{
			Kind: AcknowledgedLost, At: s.Sent, Client: s.Client, Records: nameEach(byProgram, (*send).name), Text: describeLoss(s),
			Advice: x.adviseOnLoss(s), Story: x.briefStory(s.attempts(), nil),
		})
	}
	if len(byCluster) > 0 {
		s := byCluster[0]
		found = append(found, traffic.Finding{
			Kind: ClusterLost, Warning: true, At: s.Sent, Records: nameEach(byCluster, (*send).name), Text: describeLoss(s),
			Advice: "This is not the program's doing: the faults destroyed every replica that had the record, or a broker has a bug. " +
				"A topic needs three replicas and min.insync.replicas=2 to survive the loss of one.",
			Story: x.briefStory(s.attempts(), nil), Lost: lostRecords(t, byCluster),
		})
	}
	return found
}

// lostRecords describes the lost attempts of a topic.
func lostRecords(t *topic, lost []*send) (records []verdict.LostRecord) {
	for _, s := range lost {
		record := verdict.LostRecord{
			Process: s.Client, Partition: history.Partition{Topic: s.Partition.Topic, Index: s.Partition.Index}, Offset: s.offset,
			Value: s.content.String(), Acks: history.Acks(s.Acks), Sent: int64(s.Sent), Acked: int64(max(s.Sent, s.Answered)), Resumed: math.MaxInt64,
		}
		for _, later := range t.sends {
			if later.partition == s.partition && later.stored != nil && int64(later.Answered) > record.Acked {
				record.Resumed = min(record.Resumed, int64(later.Answered))
			}
		}
		records = append(records, record)
	}
	return records
}

// lostPermanently reports whether an attempt was lost, and no other one replaces it. A client that
// retries has not received the acknowledgement, and a restarted program may produce the record again.
func (s *send) lostPermanently() bool {
	c := s.content
	return s.lost() && s.retry == nil && (c.deliberate || len(c.stored) == 0 && !slices.ContainsFunc(c.sends, (*send).removed))
}

// sequenceOwner returns the attempt of another record that has the same producer and sequence number,
// and is stored at the offset that the broker returned for s. Otherwise it returns nil. Every broker
// takes such a batch for a retry, and acknowledges it without storing it.
func (s *send) sequenceOwner() *send {
	if r := s.partition.at[s.offset]; r != nil && r.content != s.content {
		for _, other := range r.content.sends {
			if other.Produce != s.Produce && sameBatch(other.Produce, s.Produce) {
				return other
			}
		}
	}
	return nil
}

// adviseOnLoss returns the remedy for an attempt that was accepted and is lost.
func (x *index) adviseOnLoss(s *send) string {
	if s.sequenceOwner() != nil {
		return "The client library gave different batches the same sequence number. Upgrade it, or wait for each send before the next."
	}
	return x.advise(s.Client, requireAllAcks)
}

func describeLoss(s *send) string {
	if owner := s.sequenceOwner(); owner != nil {
		return fmt.Sprintf("%s sent %s to %s with sequence number %d, which it also used for %s, so %s acknowledged it as a duplicate and did not store it",
			s.Client, s.content, s.partition, s.BaseSequence, owner.content, s.Broker)
	}
	if s.Acks == 0 {
		return fmt.Sprintf("%s sent %s to %s with acks=0, and it is not in the log", s.Client, s.content, s.partition)
	}
	return fmt.Sprintf("%s acknowledged %s to %s as %s with %s, and it is no longer in the log",
		s.Broker, s.content, s.Client, s.partition.position(s.offset), formatAcks(s.Acks))
}
