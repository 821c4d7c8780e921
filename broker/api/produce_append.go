package api

import "odradek/broker/replica"

const (
	// coalescedPartsMax limits how many produce requests are handled together. No further request
	// is taken from the connection once this many producedParts have been collected.
	coalescedPartsMax = 64
	// matchedPartsMax is the largest number of producedParts that appendAll groups by partition.
	// The limit exists because the grouping takes quadratic time.
	matchedPartsMax = 4 * coalescedPartsMax
)

// producedPart holds one request's records for one partition. The records have passed the checks
// that do not need the log.
type producedPart struct {
	request   *pendingProduce
	at        int // position in the request
	partition Partition
	records   []byte
}

func (part *producedPart) done(result replica.AppendResult) { part.request.done(part.at, result) }

func (part *producedPart) appendRequest() replica.AppendRequest {
	return replica.AppendRequest{Batches: part.records, Acks: part.request.req.Acks, Done: part.done}
}

// appendAll appends parts to their partitions, preserving their order within each partition.
// several is set if the parts come from more than one request. Parts with the same partition and
// acks setting are then appended with one write, and none of them may be transactional.
func appendAll(parts []producedPart, several bool) {
	several = several && len(parts) <= matchedPartsMax
	// Partitions do not keep the slice, so all appends share it.
	requests := make([]replica.AppendRequest, 0, 1)
	var few [8]*producedPart
	for i := range parts {
		first := &parts[i]
		partition := first.partition
		if partition == nil { // appended together with an earlier part
			continue
		}
		same := append(few[:0], first)
		requests = append(requests[:0], first.appendRequest())
		if verifications := first.request.verifications; verifications != nil {
			if err := verifications[first.at].err; err != nil {
				first.done(failedAppend(err))
				continue
			}
			requests[0].Guard = verifications[first.at].guard
		}
		for j := i + 1; several && j < len(parts); j++ {
			if next := &parts[j]; next.partition == partition && next.request.req.Acks == first.request.req.Acks {
				same, requests = append(same, next), append(requests, next.appendRequest())
				next.partition = nil
			}
		}
		partition.Append(requests)
		for j, part := range same {
			part.request.pending = append(part.request.pending, requests[j].Pending)
		}
	}
}
