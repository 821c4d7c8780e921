package controller

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
	"odradek/broker/metadata"
)

// Two processes with one node ID.
//
// The active controller rejects a registration while the registered process is running. That is
// not enough: a process that kept trying would get the ID at the other's next restart, with a disk
// that lacks everything since. So a process stops when it has proof that another one holds its ID,
// and marks its data directory, so that a supervisor's restart doesn't start the race again. The
// proof is one of:
//
//   - A later registration has replaced its own. It hung, and was replaced meanwhile.
//   - Another disk has registered since this one last did. Its machine was down, and was replaced.
//   - The holder keeps sending heartbeats while this process is rejected.
//   - A process with its own directory ID and a registration that is at least as new responds to
//     its survey (survey.go). This process runs on a copy of that one's disk.

// ErrReplaced means that another process holds this node's ID.
var ErrReplaced = errors.New("controller: another process holds this node's ID")

const (
	// replacedName is the file that marks a data directory whose process was replaced.
	replacedName = "replaced"
	// displacedName, in the quorum's directory, is written with it and stays until the disk registers
	// again. Alone, it shows that an operator has removed the mark.
	displacedName = "displaced"
	// takeoverTimeout is how long a node on an empty disk waits for the holder of its ID to stop,
	// as Kafka's default of initial.broker.registration.timeout.ms.
	takeoverTimeout = time.Minute
	// holderTag numbers a tagged field of the responses that reject a registration or a heartbeat:
	//
	//	epoch INT64, directory UUID, incarnation UUID, time of the last heartbeat INT64, address COMPACT_STRING
	holderTag = 10_001
)

// holder describes the process that is registered under a node's ID.
type holder struct {
	epoch                  int64
	directory, incarnation metadata.UUID
	// heardAt is in nanoseconds by the active controller's clock, or 0 if that has had no heartbeat.
	heardAt int64
	address string
}

// attachHolder adds the holder of a node's ID to a response.
func (a *active) attachHolder(tags *kmsg.Tags, broker *metadata.Broker) {
	h := holder{epoch: broker.Epoch, directory: broker.DirectoryID, incarnation: broker.IncarnationID, address: broker.ControllerAddress}
	if s := a.sessions.nodes[broker.ID]; s != nil && s.epoch == broker.Epoch && !s.heardAt.IsZero() {
		h.heardAt = s.heardAt.UnixNano()
	}
	b := kbin.AppendUuid(kbin.AppendUuid(kbin.AppendInt64(nil, h.epoch), h.directory), h.incarnation)
	tags.Set(holderTag, kbin.AppendCompactString(kbin.AppendInt64(b, h.heardAt), h.address))
}

// holderOf returns the holder in a response. Earlier releases send none.
func holderOf(tags *kmsg.Tags) (h holder, ok bool) {
	r := kbin.Reader{Src: tagged(tags, holderTag)}
	h = holder{epoch: r.Int64(), directory: r.Uuid(), incarnation: r.Uuid(), heardAt: r.Int64(), address: r.CompactString()}
	return h, r.Ok()
}

// running reports whether the process of a registration may still be running: it is unfenced, or
// it keeps a session, as do starting nodes and those that are only controllers.
func (a *active) running(broker *metadata.Broker, now time.Time) bool {
	if broker.ID == a.c.cfg.NodeID {
		return broker.IncarnationID == a.c.incarnation
	}
	s := a.sessions.nodes[broker.ID]
	return !broker.Fenced || s != nil && s.epoch == broker.Epoch && s.conn != nil && s.deadline.After(now)
}

// stopIfReplaced stops this process if its heartbeat was rejected because of a successor, and
// reports whether it did. A registration of an earlier process on this disk may arrive late and
// replace this one's; that is no successor.
func (c *Controller) stopIfReplaced(resp *kmsg.BrokerHeartbeatResponse) bool {
	h, ok := holderOf(&resp.UnknownTags)
	if !ok || h.epoch < c.epoch.Load() || slices.Contains(c.state.Recent, h.incarnation) {
		return false
	}
	c.stopReplaced(fmt.Sprintf("the process at %s has registered as node %d while this one did not respond", h.address, c.cfg.NodeID))
	return true
}

// rivalry follows the holder of this node's ID over a series of rejected registrations.
type rivalry struct {
	last holder
	// aliveSince is when a heartbeat of the holder was first seen to follow an earlier one.
	aliveSince time.Time
}

// observe takes the holder in a rejection, and returns for how long it has kept sending heartbeats.
// A single heartbeat proves nothing: that of a dead process may have been delayed.
func (r *rivalry) observe(h holder, now time.Time) time.Duration {
	last := r.last
	r.last = h
	switch {
	case h.incarnation != last.incarnation:
		r.aliveSince = time.Time{}
	case h.heardAt == 0 || h.heardAt == last.heardAt:
	case r.aliveSince.IsZero():
		r.aliveSince = now
	default:
		return now.Sub(r.aliveSince)
	}
	return 0
}

// retiredAt returns the broker epoch after which the registration of another disk has replaced this
// one, or 0 if none does.
func (c *Controller) retiredAt() int64 {
	if c.reinstated {
		return 0
	}
	return c.lastEpoch
}

// stopIfTaken stops this process if a rejected registration shows that its ID belongs to another one,
// and reports whether it did.
func (c *Controller) stopIfTaken(r *rivalry, resp *kmsg.BrokerRegistrationResponse) bool {
	h, ok := holderOf(&resp.UnknownTags)
	if !ok {
		return false
	}
	alive := r.observe(h, time.Now())
	cause := fmt.Sprintf("node %d is registered and running at %s", c.cfg.NodeID, h.address)
	switch joined := c.identity.cluster() != ""; {
	case c.retiredAt() > 0 && h.epoch > c.retiredAt() && h.directory != c.identity.directoryID:
		c.stopReplaced(fmt.Sprintf("node %d has since registered from %s with another disk", c.cfg.NodeID, h.address))
	case joined && alive >= c.cfg.SessionTimeout:
		c.stopReplaced(cause)
	case !joined && alive >= takeoverTimeout:
		c.fail(fmt.Errorf("%w: %s. Give this node another node.id, or stop that process first", ErrReplaced, cause))
	}
	return c.failed()
}

// stopReplaced marks the data directory and stops this process.
func (c *Controller) stopReplaced(cause string) {
	if c.failed() {
		return
	}
	name := path.Join(c.cfg.Dir, replacedName)
	err := env.WriteFileAtomic(c.cfg.Disk, name, []byte(cause))
	if err == nil {
		err = env.WriteFileAtomic(c.cfg.Disk, path.Join(c.cfg.Dir, quorumDir, displacedName), nil)
	}
	c.fail(errors.Join(replacedError(name, cause), err))
}

// endReinstatement is called after a registration. The next replacement of this disk counts again.
func (c *Controller) endReinstatement() {
	if !c.reinstated {
		return
	}
	if err := c.cfg.Disk.Remove(path.Join(c.cfg.Dir, quorumDir, displacedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.cfg.Logger.Warn("removing a file failed", "file", displacedName, "error", err)
	}
}

// checkNotReplaced returns ErrReplaced for a data directory that stopReplaced has marked. reinstated
// is set if an operator has removed the mark.
func checkNotReplaced(disk env.Disk, dir string) (reinstated bool, err error) {
	name := path.Join(dir, replacedName)
	cause, err := env.ReadFile(disk, name, identityBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		_, err := disk.Stat(path.Join(dir, quorumDir, displacedName))
		return err == nil, nil
	}
	if err != nil {
		return false, err
	}
	return false, replacedError(name, string(cause))
}

func replacedError(marker, cause string) error {
	return fmt.Errorf("%w: %s. This data directory is outdated or a copy. To add a node, use an empty directory and another node.id. "+
		"To use this directory instead of the other, stop that process permanently and delete %s", ErrReplaced, cause, marker)
}
