package workload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/linearizability/history"
)

// settlement is a Settle operation in flight: a request's accepts and rejects for one partition.
type settlement struct {
	at sharePartition
	id int64
}

// fetch sends one ShareFetch to a leader, which acknowledges the previously acquired records and
// acquires new ones. After an error the session restarts, and its records are redelivered when
// their locks expire. fetch reports whether it received records, and whether there was no error.
func (m *shareMember) fetch(ctx context.Context, node int32, s *shareSession) (records, succeeded bool) {
	req, settlements := m.fetchRequest(node, s)
	taking := m.invoke(history.Event{Op: history.Take, Group: m.plan.Name})
	limited, cancel := context.WithTimeout(ctx, shareTimeout)
	resp, err := m.client.Broker(int(node)).Request(limited, req)
	cancel()
	var response *kmsg.ShareFetchResponse
	if err == nil {
		response = resp.(*kmsg.ShareFetchResponse)
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	s.acks = map[sharePartition][]acknowledgement{}
	if err != nil {
		for _, each := range settlements {
			m.end(each.id, history.Settle, history.Info, history.Event{Error: err.Error()})
		}
		m.end(taking, history.Take, history.Info, history.Event{Error: err.Error()})
		s.epoch, s.partitions = 0, nil
		m.forgetLeader(node)
		return false, false
	}
	s.epoch++
	m.recordSettlements(settlements, response)
	runs := []history.Run{}
	succeeded = true
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			succeeded = succeeded && topic.Partitions[i].ErrorCode == 0
			runs = m.acquired(s, sharePartition{topic.TopicID, topic.Partitions[i].Partition}, &topic.Partitions[i], runs)
		}
	}
	m.end(taking, history.Take, history.OK, history.Event{Runs: runs})
	if len(runs) > 0 && m.plan.Pause > 0 && time.Until(m.until) > memberSettles {
		pause.For(ctx, time.Duration(m.random.ExpFloat64()*float64(m.plan.Pause)))
	}
	return len(runs) > 0, succeeded
}

// fetchRequest builds the session's next request, with its added and forgotten partitions and its
// acknowledgements. It records accepts and rejects in the history.
func (m *shareMember) fetchRequest(node int32, s *shareSession) (*kmsg.ShareFetchRequest, []settlement) {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &m.plan.Name, &m.id, s.epoch
	req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 1, shareBytesMax, shareRecordsMax, shareRecordsMax
	if !m.busy {
		req.MaxWaitMillis = shareWaitMs
	} else if s.served {
		req.MaxWaitMillis = shareBusyWaitMs
	}
	var wanted []sharePartition
	for _, at := range m.assigned {
		if leader, ok := m.leaders[at]; ok && leader.node == node {
			wanted = append(wanted, at)
		}
	}
	var settlements []settlement
	for _, at := range wanted {
		part := kmsg.NewShareFetchRequestTopicPartition()
		part.Partition, part.PartitionMaxBytes = at.partition, shareBytesMax
		positions := []history.Position{}
		for _, w := range s.acks[at] {
			batch := kmsg.NewShareFetchRequestTopicPartitionAcknowledgementBatch()
			batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes = w.offset, w.offset, []int8{w.kind}
			part.AcknowledgementBatches = append(part.AcknowledgementBatches, batch)
			if w.kind == ackAccept || w.kind == ackReject {
				positions = append(positions, history.Position{Topic: m.names[at.topic], Partition: at.partition, Offset: w.offset, LeaderEpoch: m.leaders[at].epoch,
					Rejected: w.kind == ackReject && m.plan.DeadLetters != nil})
			}
		}
		if len(positions) > 0 {
			settlements = append(settlements, settlement{at, m.invoke(history.Event{Op: history.Settle, Group: m.plan.Name, Positions: positions})})
		}
		i := slices.IndexFunc(req.Topics, func(t kmsg.ShareFetchRequestTopic) bool { return t.TopicID == at.topic })
		if i < 0 {
			topic := kmsg.NewShareFetchRequestTopic()
			topic.TopicID = at.topic
			i, req.Topics = len(req.Topics), append(req.Topics, topic)
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, part)
	}
	for _, at := range s.partitions {
		if !slices.Contains(wanted, at) {
			gone := kmsg.NewShareFetchRequestForgottenTopicsData()
			gone.TopicID, gone.Partitions = at.topic, []int32{at.partition}
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, gone)
		}
	}
	s.partitions = wanted
	return req, settlements
}

var errNoResult = errors.New("the response has no result for the partition")

// recordSettlements records the leader's response to each settlement.
func (m *shareMember) recordSettlements(settlements []settlement, response *kmsg.ShareFetchResponse) {
	for _, each := range settlements {
		err := errNoResult
		for _, topic := range response.Topics {
			for _, part := range topic.Partitions {
				if topic.TopicID == each.at.topic && part.Partition == each.at.partition {
					err = kerr.ErrorForCode(part.AcknowledgeErrorCode)
				}
			}
		}
		if err == nil {
			m.end(each.id, history.Settle, history.OK, history.Event{})
		} else {
			m.end(each.id, history.Settle, history.Info, history.Event{Error: err.Error()})
		}
	}
}

// acquired appends a partition's acquired records to runs, and chooses an acknowledgement for each.
func (m *shareMember) acquired(s *shareSession, at sharePartition, part *kmsg.ShareFetchResponseTopicPartition, runs []history.Run) []history.Run {
	if part.ErrorCode != 0 {
		m.leadersFetchedAt = m.leadersFetchedAt.Add(-leadersMaxAge) // the leader may have changed
		return runs
	}
	if len(part.AcquiredRecords) == 0 {
		return runs
	}
	held := func(offset int64) bool {
		return slices.ContainsFunc(part.AcquiredRecords, func(r kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) bool {
			return offset >= r.FirstOffset && offset <= r.LastOffset
		})
	}
	records := kmsg.NewFetchResponseTopicPartition()
	records.Partition, records.RecordBatches = at.partition, part.Records
	opts := kgo.ProcessFetchPartitionOpts{Topic: m.names[at.topic], Partition: at.partition, KeepControlRecords: true}
	fetched, _ := kgo.ProcessFetchPartition(opts, &records, kgo.DefaultDecompressor(), nil)
	got := kgo.FetchTopicPartition{Topic: opts.Topic, FetchPartition: fetched}
	got.Records = slices.DeleteFunc(got.Records, func(r *kgo.Record) bool { return !held(r.Offset) })
	poisoned := m.plan.Poison > 0 && slices.ContainsFunc(got.Records, func(r *kgo.Record) bool { return r.Offset%m.plan.Poison == 0 })
	has := map[int64]bool{}
	for _, r := range got.Records {
		has[r.Offset] = true
		if kind := m.chooseAckType(poisoned); kind != 0 {
			s.acks[at] = append(s.acks[at], acknowledgement{r.Offset, kind})
		}
	}
	// Acquired offsets without a record are acknowledged as gaps. If the data is corrupt, they are
	// released instead, because they may hold records that the next read returns intact.
	missing := ackGap
	if fetched.Err != nil {
		missing = ackRelease
	}
	for _, r := range part.AcquiredRecords {
		for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
			if !has[offset] {
				s.acks[at] = append(s.acks[at], acknowledgement{offset, missing})
			}
		}
	}
	slices.SortFunc(s.acks[at], func(a, b acknowledgement) int { return int(a.offset - b.offset) })
	begun := len(runs)
	runs = appendRuns(runs, got)
	for i := begun; i < len(runs); i++ {
		runs[i].LeaderEpoch = m.leaders[at].epoch
	}
	return runs
}
