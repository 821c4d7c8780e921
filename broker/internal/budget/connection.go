package budget

import (
	"time"

	"odradek/broker/base/aging"
)

// Connection is the admission state of one connection. Only its reader uses it.
type Connection struct {
	// Charge is that of the connection itself.
	Charge Charge

	producerRejectedAt time.Time
}

// RejectProducer records that the first batch of a producer was rejected.
func (c *Connection) RejectProducer(now time.Time) { c.producerRejectedAt = now }

// FollowsRejection reports whether a batch may have been sent before its producer learned of such a
// rejection. It calls now only if there has been one.
func (c *Connection) FollowsRejection(now func() time.Time) bool {
	return !c.producerRejectedAt.IsZero() && !aging.PipelineMax.ReachedBy(now().Sub(c.producerRejectedAt))
}
