package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/replica"
)

// coalescedPartsMax limits how many produce requests are handled together. No further request is taken
// from the connection once this many producedParts have been collected.
const coalescedPartsMax = 1024

// producedPart holds one request's records for one partition.
type producedPart struct {
	request   *pendingProduce
	at        int // position in the request
	partition Partition
	records   []byte
	sequences replica.SequenceRange
	next      *producedPart // the next part of the same partition, if they are appended together
}

func (part *producedPart) done(result replica.AppendResult) {
	if err := result.Err; err != nil && (kerr.IsRetriable(err) || err == kerr.OutOfOrderSequenceNumber) {
		part.request.h.Replicas.NoteRejection(part.sequences)
	}
	part.request.done(part.at, result)
}

func (part *producedPart) appendRequest() replica.AppendRequest {
	return replica.AppendRequest{Batches: part.records, Acks: part.request.req.Acks, Done: part.done}
}

// appendAll appends parts to their partitions, preserving their order within each partition.
// several is set if the parts come from more than one request. Parts with the same partition and
// acks setting are then appended with one write, and none of them may be transactional.
func appendAll(parts []producedPart, several bool) {
	if several {
		linkParts(parts)
	}
	// Partitions do not keep the slice, so all appends share it.
	requests := make([]replica.AppendRequest, 0, 1)
	for i := range parts {
		first := &parts[i]
		partition := first.partition
		if partition == nil { // appended together with an earlier part
			continue
		}
		requests = append(requests[:0], first.appendRequest())
		if verifications := first.request.verifications; verifications != nil {
			if err := verifications[first.at].err; err != nil {
				first.done(failedAppend(err))
				continue
			}
			requests[0].Guard = verifications[first.at].guard
		}
		for part := first.next; part != nil; part = part.next {
			requests, part.partition = append(requests, part.appendRequest()), nil
		}
		partition.Append(requests)
		for j, part := 0, first; part != nil; j, part = j+1, part.next {
			part.request.pending = append(part.request.pending, requests[j].Pending)
		}
	}
}

// linkParts links each part to the next one of its partition, unless that has another acks setting.
func linkParts(parts []producedPart) {
	latest := map[Partition]*producedPart{}
	for i := range parts {
		part := &parts[i]
		if previous := latest[part.partition]; previous != nil && previous.request.req.Acks == part.request.req.Acks {
			previous.next = part
		}
		latest[part.partition] = part
	}
}
