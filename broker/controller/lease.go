package controller

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/health"
)

// leaseIdleMax is how long a broker keeps a lease that it does not use. Each change is a metadata record.
const leaseIdleMax = time.Minute

// lease is this node's side of decide/lease.go.
type lease struct {
	state atomic.Int32 // a health.Lease
	// asked is set by each call of Lease, and cleared by the next heartbeat, which updates askedAt.
	asked   atomic.Bool
	askedAt time.Time
}

func (l *lease) is(state health.Lease) bool { return l.state.Load() == int32(state) }

// Lease returns this node's right to acknowledge records that no other replica has, and requests it if
// necessary. The caller must already report those records in Config.Tails. It does not block.
func (c *Controller) Lease() health.Lease {
	l := &c.lease
	if !l.asked.Load() && !l.asked.Swap(true) && l.is(health.NoLease) {
		c.health.changed.Send()
	}
	if !c.InSession() {
		if c.cfg.Orphaned() {
			return health.Held // Any controller has ended its session by now, as Kafka's would have.
		}
		return health.NoLease
	}
	return health.Lease(l.state.Load())
}

// claimLease returns whether the next heartbeat requests the lease, and what it reports if that is ending.
// The state changes before the tails are read, so that none can appear unnoticed.
func (c *Controller) claimLease() (leased bool, handover *health.Handover) {
	l := &c.lease
	if l.asked.Swap(false) {
		l.askedAt = time.Now()
	}
	if l.askedAt.IsZero() {
		return false, nil
	}
	if l.is(health.Ending) {
		handover = &health.Handover{Tails: c.cfg.Tails()}
	}
	if time.Since(l.askedAt) < leaseIdleMax {
		return true, handover
	}
	l.state.Store(int32(health.NoLease))
	if len(c.cfg.Tails()) == 0 {
		l.askedAt = time.Time{}
	}
	return !l.askedAt.IsZero(), handover
}

// leaseGranted is called with the response to a heartbeat that has requested the lease.
func (c *Controller) leaseGranted(resp *kmsg.BrokerHeartbeatResponse) {
	state := health.Held
	if health.Attached[health.Verdicts](&resp.UnknownTags).Of(c.cfg.NodeID).Demoted {
		state = health.Ending
	}
	c.lease.state.Store(int32(state))
}
