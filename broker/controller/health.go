package controller

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/broadcast"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// Standing is what a node has learned from its last heartbeat.
type Standing struct {
	// At is the time of the response, or of a later registration. It is zero before the first.
	At       time.Time
	Version  uint64 // of the active controller's metadata
	Verdicts health.Verdicts
}

// ownHealth is the state that this node exchanges with the active controller (see demotion.go).
type ownHealth struct {
	changed broadcast.Signal // of report
	// yieldedAt is when active.yield last gave up the leadership, in Unix nanoseconds.
	yieldedAt atomic.Int64
	// diskProbes counts the probes of this node's disk that are in progress for other nodes.
	diskProbes atomic.Int32

	mu       sync.Mutex
	report   health.Report
	standing Standing
	// diskSlow is the value from SetDiskSlow, and probing is set while the other voters' disks are probed.
	diskSlow, probing bool
}

// Standing returns the result of this node's last accepted heartbeat.
func (c *Controller) Standing() Standing {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	return c.health.standing
}

// ReportHealth sets the report in this node's heartbeats, and sends one if it has changed.
func (c *Controller) ReportHealth(report health.Report) {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	if !report.Equal(c.health.report) {
		c.health.report = report
		c.health.changed.Send()
	}
}

// Dispensable reports whether the other voters are a majority without this node.
func (c *Controller) Dispensable() bool {
	return health.Most(len(c.raft.OtherVoters()), len(c.raft.Voters()))
}

func (c *Controller) mayDemote() bool {
	return config.Layers{Cluster: c.Image().Config(metadata.ConfigResource{Type: metadata.ResourceBroker}), Static: c.cfg.Static}.DemotionEnabled()
}

// serving returns the local active controller, or nil if there is none that can write.
func (c *Controller) serving() *active {
	if c.raft.Stalled() {
		return nil
	}
	return c.active.Load()
}

func (h *ownHealth) attach(req *kmsg.BrokerHeartbeatRequest, handover *health.Handover, stopping bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	report := h.report
	report.Handover, report.Stopping = handover, handover != nil && stopping
	report.Attach(&req.UnknownTags)
}

func (h *ownHealth) record(resp *kmsg.BrokerHeartbeatResponse, version uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.standing = Standing{time.Now(), version, health.Attached[health.Verdicts](&resp.UnknownTags)}
}

// registered records the active controller's response to a registration. The metadata can make a node
// serve before any heartbeat has a response, and the node must notice if it is cut off from then on.
func (h *ownHealth) registered() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.standing.At = time.Now()
}

func (h *ownHealth) hasProblem() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.report.Equal(health.Report{})
}
