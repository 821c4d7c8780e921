package decide

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
)

// ProducerIDBlock is the number of producer IDs that a broker allocates at a time, as in Kafka's
// ProducerIdsBlock.
const ProducerIDBlock = 1000

// AllocateProducerIDs allocates the next block of producer IDs to a broker. A block is never
// reused, even if the response is lost.
func (p *Plan) AllocateProducerIDs(req *kmsg.AllocateProducerIDsRequest) *kmsg.AllocateProducerIDsResponse {
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	if code := checkEpoch(p.Image().Brokers[req.BrokerID], req.BrokerEpoch); code != nil {
		resp.ErrorCode = code.Code
		return resp
	}
	first := max(p.Image().NextProducerID, aging.ProducerID.First())
	aging.ProducerID.Advanced(first, first+ProducerIDBlock)
	if first > math.MaxInt64-ProducerIDBlock {
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp
	}
	p.add(&metadata.ProducerIDsRecord{Next: first + ProducerIDBlock})
	resp.ProducerIDStart, resp.ProducerIDLen = first, ProducerIDBlock
	return resp
}
