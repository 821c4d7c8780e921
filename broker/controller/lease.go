package controller

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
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
	// heldSince is when the heartbeat was sent whose response made the state Held.
	heldSince atomic.Pointer[time.Time]
	// used is set by the first call of Lease, and leaving by a controlled shutdown.
	used, leaving atomic.Bool
}

func (l *lease) is(state health.Lease) bool { return l.state.Load() == int32(state) }

// Lease returns this node's right to acknowledge records that no other replica has, and requests it if
// necessary. The caller must already report those records in Config.Tails. It does not block.
func (c *Controller) Lease() health.Lease {
	l := &c.lease
	if !l.asked.Load() && !l.asked.Swap(true) && l.is(health.NoLease) {
		c.health.changed.Send()
	}
	if !l.used.Load() {
		l.used.Store(true)
	}
	if l.leaving.Load() {
		return health.NoLease
	}
	if time.Since(c.UpToDate()) >= time.Duration(c.session.Load()) { // A node with a lease is not fenced early.
		if c.cfg.Orphaned() {
			return health.Held // Any controller has ended its session by now, as Kafka's would have.
		}
		return health.NoLease
	}
	state := health.Lease(l.state.Load())
	if state == health.Held && c.UpToDate().Before(*l.heldSince.Load()) {
		return health.NoLease // Partitions may have moved while the lease was not held.
	}
	return state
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
	if l.is(health.Ending) || l.leaving.Load() {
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

// updateLease applies the response to an accepted heartbeat.
func (c *Controller) updateLease(resp *kmsg.BrokerHeartbeatResponse, sentAt time.Time) {
	switch l := &c.lease; {
	case l.askedAt.IsZero(): // The heartbeat has not requested the lease.
	case decide.EndsLease(resp, c.cfg.NodeID):
		if l.state.Swap(int32(health.Ending)) != int32(health.Ending) {
			c.health.changed.Send() // The controller is waiting for the tails.
		}
	case !l.is(health.Held):
		l.heldSince.Store(&sentAt)
		l.state.Store(int32(health.Held))
	}
}

// inheritLease requests the lease if this node has replaced a leader that has one, and is stopping. The
// first write would request it too, but the quorum may end with that node.
func (c *Controller) inheritLease(image *metadata.Image) {
	for id, broker := range image.Brokers {
		if !broker.ShuttingDown || broker.Fenced || !broker.Is(metadata.AcksAlone) {
			continue
		}
		inherited := func(p *metadata.Partition) bool { return p.Leader == c.cfg.NodeID && slices.Contains(p.Replicas, id) }
		for topic := range image.AllTopics() {
			if slices.ContainsFunc(topic.Partitions, inherited) {
				c.Lease()
				return
			}
		}
	}
}

// giveUpLease permanently stops acknowledging alone, and waits until each tail has an heir. A follower
// that is stuck for longer than a default session has left the ISR, unless there is no controller.
func (c *Controller) giveUpLease(ctx context.Context) {
	c.lease.leaving.Store(true)
	ctx, cancel := context.WithTimeout(ctx, min(c.cfg.SessionTimeout, config.Defaults().Control.SessionTimeout))
	defer cancel()
	awaitsHeir := func(tail health.Tail) bool { return decide.AwaitsHeir(c.Image(), c.cfg.NodeID, tail) }
	for c.lease.used.Load() && slices.ContainsFunc(c.cfg.Tails(), awaitsHeir) {
		if !pause.For(ctx, shutdownPoll) {
			c.cfg.Logger.Warn("stopping before an in-sync replica has the records that were acknowledged with acks=1")
			return
		}
	}
}
