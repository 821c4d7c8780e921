package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/replica"
)

// DeleteRecords, key 21, versions 0 to 2, advances a partition's log start offset. It must be sent
// to the partition leader. Offset -1 means the high watermark.
//
// The response carries the low watermark, and is sent once all live replicas have advanced their
// log start offset. If that takes longer than timeout_ms, the result is REQUEST_TIMED_OUT, although
// the leader's log start offset has advanced. A topic that is protected, or whose cleanup.policy lacks
// delete, gets POLICY_VIOLATION. An internal topic gets INVALID_TOPIC_EXCEPTION.
func (h *Handler) deleteRecords(_ context.Context, c call, req *kmsg.DeleteRecordsRequest) {
	d := &pendingDeletion{call: c, waiting: 1}
	img := h.Controller.Image()
	resp := kmsg.NewPtrDeleteRecordsResponse()
	for t := range req.Topics {
		requested := &req.Topics[t]
		out := kmsg.NewDeleteRecordsResponseTopic()
		out.Topic = requested.Topic
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(requested.Partitions))
		resp.Topics = append(resp.Topics, out)
	}
	d.resp = resp
	for t := range req.Topics {
		requested := &req.Topics[t]
		topic, err := h.topicFor(c, OpDelete, img, false, metadata.UUID{}, requested.Topic)
		if configs := img.TopicConfig(requested.Topic); err == nil && config.IsProtected(configs) {
			err = kerr.PolicyViolation
		}
		var items []changes.Item
		for i := range requested.Partitions {
			items = append(items, h.deleteFrom(d, topic, err, &requested.Partitions[i], &resp.Topics[t].Partitions[i])...)
		}
		h.record(c, changes.Topic, requested.Topic, items)
	}
	d.allStarted(time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond)
}

// deleteFrom starts the deletion in one partition, and describes it if it deletes any records.
func (h *Handler) deleteFrom(d *pendingDeletion, topic *metadata.Topic, err error, requested *kmsg.DeleteRecordsRequestTopicPartition, out *kmsg.DeleteRecordsResponseTopicPartition) []changes.Item {
	out.Default()
	out.Partition, out.LowWatermark = requested.Partition, -1
	var partition Partition
	if err == nil {
		partition, err = h.partitionOf(topic, requested.Partition)
	}
	if err == nil && isInternal(topic.Name) {
		err = kerr.InvalidTopicException
	}
	if err != nil {
		out.ErrorCode = codeFor(d.call, err)
		return nil
	}
	d.mu.Lock()
	d.waiting++
	d.mu.Unlock()
	pending := partition.DeleteRecords(requested.Offset, func(result replica.DeleteResult) {
		out.ErrorCode, out.LowWatermark = codeFor(d.call, result.Err), result.LowWatermark
		d.finish()
	})
	d.pending = append(d.pending, pending)
	if deletion, ok := pending.(*replica.PendingAppend); ok {
		if from, to := deletion.Deleted(); from < to {
			return []changes.Item{{Key: "start offset of " + changes.PartitionKey(topic.Name, requested.Partition), Old: changes.Text(from), New: changes.Text(to)}}
		}
	}
	return nil
}

// pendingDeletion is a DeleteRecords request in progress. It responds when its last partition
// completes.
type pendingDeletion struct {
	call    call
	resp    *kmsg.DeleteRecordsResponse
	pending []Pending

	mu      sync.Mutex
	waiting int // incomplete partitions, plus 1 until allStarted is called
	timer   *time.Timer
}

// allStarted is called once the deletion has been started on every partition. It starts the
// timeout.
func (d *pendingDeletion) allStarted(timeout time.Duration) {
	d.mu.Lock()
	if d.waiting > 1 {
		d.timer = time.AfterFunc(timeout, func() {
			for _, each := range d.pending {
				each.Expire()
			}
		})
	}
	d.mu.Unlock()
	d.finish()
}

func (d *pendingDeletion) finish() {
	d.mu.Lock()
	d.waiting--
	last := d.waiting == 0
	if last && d.timer != nil {
		d.timer.Stop()
	}
	d.mu.Unlock()
	if last {
		d.call.reply(d.resp)
	}
}
