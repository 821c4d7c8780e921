package api

import (
	"context"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/fair"
	"odradek/broker/wire"
)

// listingsMax limits the responses of one API in listingKeys that a node builds for one user at a
// time. Each needs memory in proportion to the user's state, however small the request is, and a
// user can send one on each of many connections.
const listingsMax = 4

// listingKeys are the APIs with which a user without cluster permissions can get a large response.
// Their handlers wait for no client, so a slot is normally held only briefly.
var listingKeys = []kmsg.Key{
	kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.DescribeProducers, kmsg.DescribeDelegationToken,
	kmsg.ListGroups, kmsg.DescribeGroups, kmsg.OffsetFetch, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe,
	kmsg.ListTransactions, kmsg.DescribeTransactions,
}

// listingSlots holds a semaphore for each of listingKeys, by key, and nil for the other APIs. They
// are separate so that a stalled coordinator does not hold up Metadata requests.
type listingSlots [kmsg.MaxKey + 1]*fair.Semaphore

func newListingSlots() (slots listingSlots) {
	for _, key := range listingKeys {
		slots[key] = fair.NewSemaphore(math.MaxInt64, listingsMax)
	}
	return slots
}

// runListing handles a request once its user has a slot. A coordinator's result waits in memory for
// replication, so the slot is held until the call is complete. OffsetFetch is the exception, because
// one stalled shard would keep the user's consumers of all other shards from starting.
func (h *Handler) runListing(ctx context.Context, c call, req kmsg.Request, slots *fair.Semaphore) {
	waiting := c.waits.StartQueue()
	release, ok := slots.Acquire(ctx, c.principal().Name, 1)
	waiting.Stop()
	if !ok {
		c.Disconnect(ctx.Err())
		return
	}
	listing, keep := listingReplier{c.replier, sync.OnceFunc(release)}, false
	defer func() {
		if !keep { // also after a panic
			listing.releaseSlot()
		}
	}()
	c.replier = listing
	h.run(ctx, c, req)
	keep = c.Key != kmsg.OffsetFetch.Int16()
}

// listingReplier releases a slot when its call is complete.
type listingReplier struct {
	replier
	releaseSlot func()
}

func (r listingReplier) Reply(response wire.Response) {
	r.replier.Reply(response)
	r.releaseSlot()
}

func (r listingReplier) Disconnect(err error) {
	r.replier.Disconnect(err)
	r.releaseSlot()
}
