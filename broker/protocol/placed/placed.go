// Package placed extends Kafka's Produce request for mirror topics, so that batches keep the
// offsets that they have in another cluster's log.
//
// Each partition of the request has a tagged field with its [Place]. Brokers that don't know the
// field ignore it, and append the records at other offsets. It may therefore be sent only for
// topics that have mirror.source, a setting that only brokers with this extension accept.
//
// The response is that of Produce with acks=-1. If the log does not end at the expected offset, the
// error is OFFSET_OUT_OF_RANGE, and the response's base offset is the actual log end offset.
package placed

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag identifies the tagged field that holds a partition's Place.
const tag = 0x6d6972

// Unknown is a value of Place.After. A sender uses it to query the mirror's log end offset.
const Unknown = -1

// Place specifies where the batches of a Produce request belong in the mirror's log. A request may
// have a Place but no batches. It then only confirms that all records before After are committed,
// and updates the log start offset.
type Place struct {
	// After is the expected log end offset of the mirror. The batches may start later, because
	// compaction leaves gaps.
	After int64
	// Start is the source's log start offset, which the mirror adopts.
	Start int64
}

// Mark attaches place to a partition of a Produce request, as a tagged field. The request must have
// version 9 or later.
func Mark(part *kmsg.ProduceRequestTopicPartition, place Place) {
	content := binary.BigEndian.AppendUint64(make([]byte, 0, 16), uint64(place.After))
	part.UnknownTags.Set(tag, binary.BigEndian.AppendUint64(content, uint64(place.Start)))
}

// Of returns the Place that Mark attached to a partition of a request. ok is false if there is
// none.
func Of(part *kmsg.ProduceRequestTopicPartition) (place Place, ok bool) {
	part.UnknownTags.Each(func(key uint32, content []byte) {
		if key == tag && len(content) == 16 {
			place, ok = Place{int64(binary.BigEndian.Uint64(content)), int64(binary.BigEndian.Uint64(content[8:]))}, true
		}
	})
	return place, ok
}

// Begins reports whether req is a mirror's Produce request, which is the case if its first
// partition has a Place. All other partitions of such a request must have one too.
func Begins(req *kmsg.ProduceRequest) bool {
	if len(req.Topics) == 0 || len(req.Topics[0].Partitions) == 0 || req.Topics[0].Partitions[0].UnknownTags.Len() == 0 {
		return false
	}
	_, ok := Of(&req.Topics[0].Partitions[0])
	return ok
}
