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

	"odradek/broker/base/aging"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// Detecting two processes with the same node ID.
//
// The active controller rejects a registration while the registered process is running. That is not
// enough: if the rejected process kept retrying, it would take over the ID when the registered
// process next restarts, and its disk would be outdated. So a process stops once it has proof that
// another process holds its ID. It also writes a marker file, so that it doesn't compete for the ID
// again if a supervisor restarts it. Any of these is proof:
//
//   - A later registration has replaced this process's own: it hung, and was replaced meanwhile.
//   - Another disk has registered with the ID since this disk last did: this machine was down, and
//     was replaced.
//   - The registered process keeps sending heartbeats while this process is being rejected.
//   - A survey (survey.go) finds a process with the same directory ID, whose registration is at
//     least as new as this disk's: this process runs on a copy of that process's disk.

// ErrReplaced means that another process holds this node's ID.
var ErrReplaced = errors.New("controller: another process holds this node's ID")

const (
	// replacedName is the file that marks a data directory whose process was replaced.
	replacedName = "replaced"
	// displacedName is a file in the quorum's directory that records that this disk was replaced.
	// It is written together with the marker file replacedName, and stays until the node registers
	// again. If it exists without the marker file, an operator has deleted the marker to put the
	// disk back into service.
	displacedName = "displaced"
	// holderTag is a tagged field in the responses that reject a registration or a heartbeat. It
	// describes the process that is registered with the sender's node ID (see holder):
	//
	//	epoch INT64, directory UUID, incarnation UUID, last heartbeat time INT64,
	//	address COMPACT_STRING
	holderTag = 10_001
)

// holder describes the process that is registered under a node's ID.
type holder struct {
	epoch                  int64
	directory, incarnation metadata.UUID
	// heardAt is the time of the last heartbeat in Unix nanoseconds on the active controller's
	// clock, or 0 if there was none.
	heardAt int64
	address string
}

// attachHolder adds a description of broker's registered process to a response that rejects another
// process with the same node ID (see holderTag).
func (a *active) attachHolder(tags *kmsg.Tags, broker *metadata.Broker) {
	h := holder{epoch: broker.Epoch, directory: broker.DirectoryID, incarnation: broker.IncarnationID, address: broker.ControllerAddress}
	if s := a.sessions.nodes[broker.ID]; s != nil && s.epoch == broker.Epoch && !s.heardAt.IsZero() {
		h.heardAt = s.heardAt.UnixNano()
	}
	b := kbin.AppendUuid(kbin.AppendUuid(kbin.AppendInt64(nil, h.epoch), h.directory), h.incarnation)
	tags.Set(holderTag, kbin.AppendCompactString(kbin.AppendInt64(b, h.heardAt), h.address))
}

// holderOf decodes the holderTag field of a response, which describes the process that is
// registered with this node's ID. ok is false if the response lacks the field.
func holderOf(tags *kmsg.Tags) (h holder, ok bool) {
	r := kbin.Reader{Src: tagged(tags, holderTag)}
	h = holder{epoch: r.Int64(), directory: r.Uuid(), incarnation: r.Uuid(), heardAt: r.Int64(), address: r.CompactString()}
	return h, r.Ok()
}

// running reports whether a node's registered process may still be running. That is the case if the
// node is unfenced or has a live session. Starting nodes and controller-only nodes have a session
// although they are fenced.
func (a *active) running(broker *metadata.Broker, now time.Time) bool {
	if broker.ID == a.c.cfg.NodeID {
		return broker.IncarnationID == a.c.incarnation
	}
	s := a.sessions.nodes[broker.ID]
	return !broker.Fenced || s != nil && s.epoch == broker.Epoch && s.conn != nil && s.deadline.After(now)
}

// verifyBeforeReplacement returns an error if a batch registers a node with another disk, and this leader
// has lost its majority. That node may be a voter whose volume is not mounted. The volume would
// restore the majority when it returns, and so commit its own replacement.
func (a *active) verifyBeforeReplacement(image *metadata.Image, batch metadata.Batch) error {
	for _, record := range batch.Records {
		if r, ok := record.(*metadata.BrokerRecord); ok {
			if old := image.Brokers[r.Broker.ID]; old != nil && old.DirectoryID != r.Broker.DirectoryID {
				// Only a commit proves a majority: Raft's VerifyLeader (v1.7.3) counts non-voters too.
				return a.c.raft.Await(a.c.raft.Barrier(0))
			}
		}
	}
	return nil
}

// stopIfReplaced stops this process if its heartbeat was rejected because a newer process has
// registered with its node ID, and reports whether it did. The registration may instead be a
// delayed request from an earlier process on this disk. In that case this process keeps running.
func (c *Controller) stopIfReplaced(resp *kmsg.BrokerHeartbeatResponse) bool {
	h, ok := holderOf(&resp.UnknownTags)
	if !ok || h.epoch < c.epoch.Load() || slices.Contains(c.state.Recent, h.incarnation) {
		return false
	}
	c.stopReplaced(fmt.Sprintf("the process at %s has registered as node %d while this one did not respond", h.address, c.cfg.NodeID))
	return true
}

// idConflict tracks the other process that is registered with this node's ID, while this process's
// own registrations are being rejected.
type idConflict struct {
	last holder
	// aliveSince is when this process first saw that the other process had sent a new heartbeat.
	aliveSince time.Time
}

// observe records the registered process h that a rejected registration has reported. It returns
// for how long that process has kept sending heartbeats. A single heartbeat proves nothing, because
// it may be a delayed one from a dead process.
func (r *idConflict) observe(h holder, now time.Time) time.Duration {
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

// retiredAt returns the broker epoch against which this disk is checked for having been replaced.
// If another disk has registered with this node ID and a higher epoch, this disk is outdated.
// retiredAt returns 0, which disables the check, if the disk has never registered or an operator
// has put it back into service.
func (c *Controller) retiredAt() int64 {
	if c.reinstated {
		return 0
	}
	return c.lastEpoch
}

// stopIfTaken stops this process if a rejected registration shows that its node ID belongs to
// another process, and reports whether it did.
func (c *Controller) stopIfTaken(r *idConflict, resp *kmsg.BrokerRegistrationResponse) bool {
	h, ok := holderOf(&resp.UnknownTags)
	if !ok {
		return false
	}
	alive := r.observe(h, time.Now())
	cause := fmt.Sprintf("node %d is registered and running at %s", c.cfg.NodeID, h.address)
	switch joined := c.identity.Cluster() != ""; {
	case c.retiredAt() > 0 && h.epoch > c.retiredAt() && h.directory != c.identity.DirectoryID:
		c.stopReplaced(fmt.Sprintf("node %d has since registered from %s with another disk", c.cfg.NodeID, h.address))
	case joined && alive >= c.cfg.SessionTimeout:
		c.stopReplaced(cause)
	case !joined && aging.TakeoverTimeout.ReachedBy(alive):
		c.fail(fmt.Errorf("%w: %s. Give this node another node.id, or stop that process first", ErrReplaced, cause))
	}
	return c.failed()
}

// stopReplaced stops this process because another process holds its node ID. It first writes a
// marker file, which keeps the node from starting on this data directory again.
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

// endReinstatement is called after a successful registration. If an operator had put this replaced
// disk back into service, it deletes the file displacedName. Later starts then check again whether
// the disk has been replaced.
func (c *Controller) endReinstatement() {
	if !c.reinstated {
		return
	}
	if err := c.cfg.Disk.Remove(path.Join(c.cfg.Dir, quorumDir, displacedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.cfg.Logger.Warn("removing a file failed", "file", displacedName, "error", err)
	}
}

// checkNotReplaced returns ErrReplaced for a data directory that stopReplaced has marked.
// reinstated is set if an operator has deleted the marker.
func checkNotReplaced(disk env.Disk, dir string) (reinstated bool, err error) {
	name := path.Join(dir, replacedName)
	cause, err := env.ReadFile(disk, name, datadir.FileBytesMax)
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
		"To use this directory instead of the other, start all other voters, stop that process permanently and delete %s. "+
		"That gives up the records that only the other has. If the node ran on an empty mount point, they are hidden under the mount", ErrReplaced, cause, marker)
}
