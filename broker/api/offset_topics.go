package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// offsetTopics handles the topic list of a request about committed offsets. These requests differ
// only in their generated types: Topic and Partition belong to the request, RespTopic and
// RespPartition to the response.
type offsetTopics[Topic, Partition, RespTopic, RespPartition any] struct {
	requestFields   func(*Topic) (id *metadata.UUID, name *string, partitions *[]Partition)
	index           func(*Partition) int32
	newResponse     func(id metadata.UUID, name string) RespTopic
	responseFields  func(*RespTopic) (id metadata.UUID, name string, partitions *[]RespPartition)
	failedPartition func(partition int32, code int16) RespPartition
}

// separate splits a request's topics. known holds the partitions to pass to the coordinator, with
// their topic names and IDs resolved. rejected holds error responses for the partitions that do not
// exist or that the client may not read.
func (o offsetTopics[Topic, Partition, RespTopic, RespPartition]) separate(h *Handler, c call, byID bool, topics []Topic) (known []Topic, rejected []RespTopic) {
	img := h.Controller.Image()
	for _, requested := range topics {
		id, name, partitions := o.requestFields(&requested)
		topic, err := h.topicFor(c, OpRead, img, byID, *id, *name)
		if err == nil {
			*id, *name = topic.ID, topic.Name
		}
		respTopic := o.newResponse(*id, *name)
		_, _, respPartitions := o.responseFields(&respTopic)
		var kept []Partition
		for _, part := range *partitions {
			reason := err
			if reason == nil && topic.Partition(o.index(&part)) == nil {
				reason = kerr.UnknownTopicOrPartition
			}
			if reason != nil {
				*respPartitions = append(*respPartitions, o.failedPartition(o.index(&part), codeOf(reason)))
				continue
			}
			kept = append(kept, part)
		}
		if len(kept) > 0 {
			*partitions = kept
			known = append(known, requested)
		}
		if len(*respPartitions) > 0 {
			rejected = append(rejected, respTopic)
		}
	}
	return known, rejected
}

// join merges the coordinator's results with the error responses from separate, by topic. The
// rejected partitions come first.
func (o offsetTopics[Topic, Partition, RespTopic, RespPartition]) join(rejected, results []RespTopic) []RespTopic {
	type topic struct {
		id   metadata.UUID
		name string
	}
	at := make(map[topic]int, len(rejected))
	for i := range rejected {
		id, name, _ := o.responseFields(&rejected[i])
		at[topic{id, name}] = i
	}
	for _, respTopic := range results {
		id, name, partitions := o.responseFields(&respTopic)
		if i, ok := at[topic{id, name}]; ok {
			_, _, before := o.responseFields(&rejected[i])
			*before = append(*before, *partitions...)
			continue
		}
		rejected = append(rejected, respTopic)
	}
	return rejected
}

// completer is a responder that post-processes each response before sending it.
type completer[A kmsg.Response] struct {
	responder[A]
	complete func(A)
}

// Answer implements coord.Caller.
func (o completer[A]) Answer(response any) {
	o.complete(response.(A))
	o.reply(response.(A))
}

// Refuse implements coord.Caller.
func (o completer[A]) Refuse(err *kerr.Error) { o.Answer(o.errorResponse(err)) }
