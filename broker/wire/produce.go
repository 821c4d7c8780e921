package wire

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce requests and responses have a hand-written codec, because kmsg takes as long to decode
// and encode a small request as the broker takes to handle it.

const (
	produceVersionFlexible = 9
	produceVersionLeaders  = 10 // adds the current leader and its address (KIP-951)
	produceVersionTopicIDs = 13

	// inlinePartitions is the number of partitions that an inlineProduceRequest can hold.
	inlinePartitions = 4
	// fastPathElementsMax is the maximum number of topics and partitions that parseProduce accepts.
	// A request with this few elements is too small to be charged to a memory budget (see
	// Frame.Parse).
	fastPathElementsMax = unchargedElementsMax
)

// inlineProduceRequest holds a typical request in one allocation.
type inlineProduceRequest struct {
	kmsg.ProduceRequest
	topics     [1]kmsg.ProduceRequestTopic
	partitions [inlinePartitions]kmsg.ProduceRequestTopicPartition
}

// parseProduce decodes the body of a typical request: a flexible version, no transaction, no tags,
// records for few partitions. It returns nil for every other request, including malformed ones.
func parseProduce(version int16, body []byte) *kmsg.ProduceRequest {
	if version < produceVersionFlexible {
		return nil
	}
	r := plainReader{rest: body, elements: fastPathElementsMax}
	if r.uvarint() != 0 { // the transactional id is null
		return nil
	}
	req := new(inlineProduceRequest)
	req.Version = version
	if head := r.take(6); head != nil {
		req.Acks, req.TimeoutMillis = int16(binary.BigEndian.Uint16(head)), int32(binary.BigEndian.Uint32(head[2:]))
	}
	req.Topics = req.topics[:]
	if n := r.count(); n != len(req.Topics) {
		req.Topics = make([]kmsg.ProduceRequestTopic, n)
	}
	for i := range req.Topics {
		topic := &req.Topics[i]
		if version < produceVersionTopicIDs {
			topic.Topic = r.string()
		} else {
			copy(topic.TopicID[:], r.take(len(topic.TopicID)))
		}
		if n := r.count(); i == 0 && n <= inlinePartitions {
			topic.Partitions = req.partitions[:n]
		} else {
			topic.Partitions = make([]kmsg.ProduceRequestTopicPartition, n)
		}
		for j := range topic.Partitions {
			partition := &topic.Partitions[j]
			if index := r.take(4); index != nil {
				partition.Partition = int32(binary.BigEndian.Uint32(index))
			}
			size := int(r.uvarint()) - 1
			partition.Records = r.take(size)
			r.noTags()
		}
		r.noTags()
	}
	r.noTags()
	if r.failed {
		return nil
	}
	return &req.ProduceRequest
}

// ParsePlainProduce is like Parse for typical produce requests, and returns nil for all others. It
// is not charged to a budget.
func ParsePlainProduce(frame []byte, supports func(key int16) (minVersion, maxVersion int16, ok bool)) (Header, *kmsg.ProduceRequest) {
	if !IsPlainProduce(frame) {
		return Header{}, nil
	}
	h, body, err := readHeader(frame, messageSchema().flexibleRequest)
	if minVersion, maxVersion, ok := supports(keyProduce); err != nil || !ok || h.Version < minVersion || h.Version > maxVersion {
		return h, nil
	}
	return h, parseProduce(h.Version, body)
}

// plainReader reads the fields of a produce request for parseProduce. If it finds anything that the
// fast path does not handle, it sets failed, and all further fields read as zero.
type plainReader struct {
	rest     []byte
	elements int // how many more array elements are allowed
	failed   bool
}

func (r *plainReader) string() string {
	n := int(r.uvarint()) - 1
	r.failed = r.failed || n > StringBytesMax
	return string(r.take(n))
}

func (r *plainReader) take(n int) []byte {
	if r.failed || n < 0 || n > len(r.rest) {
		r.failed = true
		return nil
	}
	taken := r.rest[:n:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *plainReader) uvarint() uint32 {
	value, n := uvarint(r.rest)
	r.take(n)
	if n == 0 || r.failed {
		r.failed = true
		return 0
	}
	return value
}

// count reads the length of an array that is not null.
func (r *plainReader) count() int {
	n := int(r.uvarint()) - 1
	if n < 0 || n > r.elements {
		r.failed = true
		return 0
	}
	r.elements -= n
	return n
}

func (r *plainReader) noTags() {
	if r.uvarint() != 0 {
		r.failed = true
	}
}

// EncodeProduce encodes the response to the produce request req with header h. It calls result for
// each partition with that partition's position in the request, counted across all topics. leaders
// holds the addresses of the leaders that the results refer to.
func EncodeProduce(h Header, req *kmsg.ProduceRequest, result func(at int) kmsg.ProduceResponseTopicPartition, throttleMs int32, leaders []NodeEndpoint) Response {
	e := encoder{arena: newArena(), version: h.Version, flexible: h.Version >= produceVersionFlexible}
	e.bytes = appendResponseHeader(e.bytes, h.CorrelationID, h.Key, e.flexible)
	e.length(len(req.Topics))
	at := 0
	for i := range req.Topics {
		topic := &req.Topics[i]
		if e.version >= produceVersionTopicIDs {
			e.bytes = append(e.bytes, topic.TopicID[:]...)
		} else {
			e.string(topic.Topic)
		}
		e.length(len(topic.Partitions))
		for j := range topic.Partitions {
			p := result(at)
			e.int32(topic.Partitions[j].Partition)
			e.producePartition(&p)
			at++
		}
		e.noTags()
	}
	e.int32(throttleMs)
	if e.flexible {
		e.endpoints(leaders, produceVersionLeaders)
	}
	return e.finish()
}

// producePartition encodes the result of one partition, without its index.
func (e *encoder) producePartition(p *kmsg.ProduceResponseTopicPartition) {
	e.int16(p.ErrorCode)
	e.int64(p.BaseOffset)
	e.int64(p.LogAppendTime)
	if e.version >= 5 {
		e.int64(p.LogStartOffset)
	}
	if e.version >= 8 {
		e.length(len(p.ErrorRecords))
		for i := range p.ErrorRecords {
			e.int32(p.ErrorRecords[i].RelativeOffset)
			e.nullableString(p.ErrorRecords[i].ErrorMessage)
			e.noTags()
		}
		e.nullableString(p.ErrorMessage)
	}
	if l := p.CurrentLeader; e.version < produceVersionLeaders || l.LeaderID == -1 && l.LeaderEpoch == -1 {
		e.noTags()
	} else {
		e.uvarint(1) // tag count
		e.uvarint(0) // tag number
		e.uvarint(4 + 4 + 1)
		e.int32(l.LeaderID)
		e.int32(l.LeaderEpoch)
		e.noTags()
	}
}
