package api

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/replica"
)

// markerWriter is the state of one WriteTxnMarkers request in progress.
type markerWriter struct {
	h       *Handler
	img     *metadata.Image
	codes   *gather[int16]
	pending []Pending // by position in the request; nil if no append is pending

	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
}

// write writes one marker to one partition. Markers for the offsets topic go through the group
// coordinator, whose state machines must see every one.
func (w *markerWriter) write(position int, m coord.Marker, name string, index int32) {
	topic, err := findTopic(w.img, false, metadata.UUID{}, name)
	if err == nil && topic.Partition(index) == nil {
		err = kerr.UnknownTopicOrPartition
	}
	if err == nil && m.ProducerEpoch < 0 {
		err = kerr.UnknownServerError // the error that Kafka returns
	}
	switch {
	case err != nil:
		w.codes.set(position, codeOf(err))
	case name == GroupTopic:
		w.h.Groups.EndTransaction(index, m, errorCaller(func(err *kerr.Error) { w.codes.set(position, errorCode(toPartitionError(err))) }))
	default:
		w.append(position, m, topic, index)
	}
}

// toPartitionError maps a coordinator error to the equivalent partition leader error.
func toPartitionError(err *kerr.Error) *kerr.Error {
	switch err {
	case kerr.NotCoordinator, kerr.CoordinatorLoadInProgress:
		return kerr.NotLeaderForPartition
	case kerr.CoordinatorNotAvailable:
		return kerr.NotEnoughReplicas
	}
	return err
}

func (w *markerWriter) append(position int, m coord.Marker, topic *metadata.Topic, index int32) {
	partition, err := w.h.partitionOf(topic, index)
	if err != nil {
		w.codes.set(position, codeOf(err))
		return
	}
	batch, err := m.Batch(time.Now())
	if err != nil {
		w.codes.set(position, codeOf(err))
		return
	}
	done := func(result replica.AppendResult) { w.codes.set(position, codeOf(result.Err)) }
	request := []replica.AppendRequest{{Batches: batch, Origin: m.Origin(), Acks: -1, Done: done}}
	partition.Append(request)
	w.pending[position] = request[0].Pending
}

// startTimeout starts the timer that expires the pending appends.
func (w *markerWriter) startTimeout() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return
	}
	w.timer = time.AfterFunc(markerTimeout, func() {
		for _, each := range w.pending {
			if each != nil {
				each.Expire()
			}
		}
	})
}

func (w *markerWriter) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
	if w.timer != nil {
		w.timer.Stop()
	}
}
