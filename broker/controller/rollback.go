package controller

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

// Detecting a rollback of the metadata log.
//
// Raft assumes that voters never lose committed entries. But if a majority is restored from a
// backup, or the quorum is recovered from a lagging node, other nodes have metadata that the quorum
// lacks. Four checks detect such a node:
//
//   - The node's registrations and heartbeats carry its position in the metadata history
//     (metadata.Position). The active controller rejects a position that its own image doesn't
//     contain.
//   - Raft is about to replace committed entries in the node's log (beforeTruncation).
//   - The node receives a snapshot (beforeSnapshot) or a batch (isForeign) from a history that
//     differs from its own.
//   - The node is a voter of a quorum that has since been recovered without it (generation.go).
//
// If the node has just started, and has not applied the lost entries yet, it lets Raft replace
// them. Otherwise it stops, because its replicas and coordinators can't roll back. It then resets
// its log at its next start (superseded.go).
//
// In both cases the node keeps a copy of its log. It also makes the controller skip the leader
// epochs and producer IDs that the lost entries used (decide.Floor).

// ErrSuperseded means that the node has metadata that is not part of the quorum's history, for
// example because the quorum was restored from a backup. When the node is started again, it
// discards that metadata and follows the quorum.
var ErrSuperseded = errors.New("controller: this node's metadata is superseded")

// historyTag is a tagged field of BrokerRegistration and BrokerHeartbeat that holds a
// historyReport:
//
//	cluster ID COMPACT_STRING, term INT64, version INT64, branch COMPACT_STRING,
//	leader epoch floor INT32, producer ID floor INT64,
//	history COMPACT_STRING, gave up BOOLEAN
const historyTag = 1<<20 + 1

// diverged is the error with which the active controller rejects a registration or heartbeat from a
// node that has metadata which the quorum lacks.
var diverged = kerr.OffsetOutOfRange

// historyReport is a node's position in the metadata history, as reported to the active controller.
type historyReport struct {
	clusterID string // from meta.properties; empty before the node has joined
	term      uint64
	position  metadata.Position
	floor     decide.Floor // zero unless metadata was lost
	// history is the one that the node has given up if gaveUp is set, and otherwise its current one.
	history metadata.History
	gaveUp  bool
	node    int32 // from the request
}

func (s historyReport) attach(tags *kmsg.Tags) {
	b := kbin.AppendCompactString(nil, s.clusterID)
	b = kbin.AppendInt64(kbin.AppendInt64(b, int64(s.term)), int64(s.position.Version))
	b = kbin.AppendCompactString(b, s.position.Branch)
	b = kbin.AppendInt64(kbin.AppendInt32(b, s.floor.LeaderEpoch), s.floor.ProducerID)
	tags.Set(historyTag, kbin.AppendBool(kbin.AppendCompactString(b, string(s.history)), s.gaveUp))
}

// historyReportOf returns the report in a registration or heartbeat. ok is false for other
// requests.
func historyReportOf(req kmsg.Request) (s historyReport, ok bool) {
	var r kbin.Reader
	var node int32
	switch req := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		node, r.Src = req.BrokerID, tagged(&req.UnknownTags, historyTag)
	case *kmsg.BrokerHeartbeatRequest:
		node, r.Src = req.BrokerID, tagged(&req.UnknownTags, historyTag)
	}
	s = historyReport{
		clusterID: r.CompactString(), term: uint64(r.Int64()),
		position: metadata.Position{Version: uint64(r.Int64()), Branch: r.CompactString()},
		floor:    decide.Floor{LeaderEpoch: r.Int32(), ProducerID: r.Int64()},
		node:     node,
	}
	s.history, s.gaveUp = metadata.History(r.CompactString()), r.Bool()
	return s, r.Ok()
}

// tagged returns the content of a tagged field, or nil.
func tagged(tags *kmsg.Tags, wanted uint32) (content []byte) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == wanted {
			content = value
		}
	})
	return content
}

func (c *Controller) historyReport() historyReport {
	image, lost := c.Image(), c.rejoin.pending()
	return historyReport{
		clusterID: c.identity.Cluster(), term: c.raft.CurrentTerm(), position: image.Position(),
		floor: lost.Floor, history: cmp.Or(lost.History, image.History()), gaveUp: lost.History != "",
	}
}

// rejectIfDiverged rejects a request from a node whose metadata history differs from this
// controller's, and reports whether it did.
func (a *active) rejectIfDiverged(p *pending) bool {
	s, ok := historyReportOf(p.req)
	image := a.c.Image()
	var code *kerr.Error
	switch {
	case !ok || p.conn == nil:
		return false
	case s.clusterID != "" && s.clusterID != image.ClusterID:
		code = kerr.InconsistentClusterID
	case generation(s.term) > generation(a.c.raft.CurrentTerm()):
		p.done(nil, 0, errNotActive)
		return true
	case image.Contains(s.position):
		return false
	case a.c.raft.Await(a.c.raft.Barrier(0)) != nil:
		// This node may be a deposed leader that only lacks its successor's entries, so it must not
		// report a rollback. Only the current leader can commit the barrier.
		p.done(nil, 0, errNotActive)
		return true
	case a.c.Image().Contains(s.position):
		return false
	default:
		code = diverged
		a.probation.observeLoss(image, s.node, s.history)
		// Raise the floor here, because the rejected node may not return soon to request that.
		a.c.rejoin.raise(s.floor.Max(decide.Floor{ProducerID: producerIDsByClock(time.Now())}))
		a.c.cfg.Logger.Error("a node has metadata that the quorum lacks: the quorum's log went backwards, as after a restore from a backup",
			"remote", p.conn.conn.RemoteAddr(), "nodeVersion", s.position.Version, "quorumVersion", image.Version)
	}
	resp := p.req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.BrokerRegistrationResponse:
		resp.ErrorCode = code.Code
	case *kmsg.BrokerHeartbeatResponse:
		resp.ErrorCode = code.Code
	}
	p.done(resp, image.Version, nil)
	return true
}

// producerIDsByClock estimates an upper bound for the producer IDs in use, for when the last
// allocated ID is unknown. It assumes that a cluster allocates at most one block of IDs per second.
func producerIDsByClock(now time.Time) int64 {
	origin := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	return max(int64(now.Sub(origin)/time.Second), 0) * decide.ProducerIDBlock
}

// stopAhead stops this node because it has applied metadata that the quorum lacks. It first sends a
// heartbeat that reveals this to the active controller. Otherwise the controller would assume that
// the node has crashed, and elect leaders from outdated ISRs (see probation).
func (c *Controller) stopAhead() {
	if !c.failed() {
		c.rejoin.raise(decide.FloorOf(c.Image()))
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		_, _, _ = c.heartbeat(ctx, metadata.NewImage(), true, false) // the node stops whatever the outcome
		cancel()
	}
	keep := "stop the voters"
	if c.rejoin.hasFollowed() {
		keep += fmt.Sprintf(", put %s in the place of %s,", supersededDir, quorumDir)
	}
	c.supersede(fmt.Errorf("%w: the quorum's log went backwards, as after a restore from a backup, and lacks changes that this node has applied "+
		"(up to version %d). To keep them, %s and run `odradek quorum recover --data %s`. To give them up and follow the quorum, "+
		"start this node again: it then sets aside the records that the current leaders lack", ErrSuperseded, c.Image().Version, keep, c.cfg.Dir))
}

// supersede stops the node, and records that the metadata log must be reset at the next start.
func (c *Controller) supersede(cause error) {
	if c.failed() {
		return
	}
	c.fail(errors.Join(cause, c.rejoin.markSuperseded(decide.FloorOf(c.Image()))))
}

// newEntry returns the Raft entry for an encoded batch that was computed from the image base. The
// entry's Extensions field holds the history branch of base (see metadata.Position), which
// isForeign checks. Earlier releases preserve the field and ignore it.
func newEntry(base *metadata.Image, batch []byte) raft.Log {
	return raft.Log{Data: batch, Extensions: []byte(base.Position().Branch)}
}

// isForeign reports whether a committed entry belongs to a different metadata history than image.
// That is the case if the entry was computed from a version that the image has not reached, or from
// the same version on another branch. Raft can append such entries to a diverged log without
// noticing, if a quorum that was restored from a backup reuses a term.
func isForeign(image *metadata.Image, entry *raft.Log, batch metadata.Batch) bool {
	if batch.BaseVersion != image.Version {
		return batch.BaseVersion > image.Version
	}
	return len(entry.Extensions) > 0 && string(entry.Extensions) != image.Position().Branch
}

// checkCall returns an error if a Raft call from another node must be rejected, because a quorum
// recovery separates the two nodes, because this node was restored (voteGuard), or because the call
// carries a snapshot that is redundant or from a diverged history.
func (c *Controller) checkCall(call *raft.RPC) error {
	req, isSnapshot := call.Command.(*raft.InstallSnapshotRequest)
	if err := cmp.Or(c.checkGeneration(call), c.voteGuard.checkCall(call)); err != nil || !isSnapshot {
		return err
	}
	content, err := io.ReadAll(call.Reader)
	if err != nil {
		return err
	}
	call.Reader = bytes.NewReader(content)
	if image, err := metadata.DecodeSnapshot(content); err == nil { // otherwise Raft reports the error
		return c.beforeSnapshot(req, image)
	}
	return nil
}

// beforeSnapshot is called before Raft replaces the node's log with the leader's snapshot. It
// checks whether this node has metadata that the snapshot lacks, because the replacement would
// leave no copy to recover that metadata from. Returning an error prevents the replacement.
func (c *Controller) beforeSnapshot(req *raft.InstallSnapshotRequest, snapshot *metadata.Image) error {
	// A snapshot that is merely older than this node's image is no sign of a rollback: a leader may
	// send one.
	if own := c.Image(); !snapshot.Contains(own.Position()) && !own.Contains(snapshot.Position()) {
		c.stopAhead()
		return ErrSuperseded
	}
	stored, err := readLog(c.cfg.Disk, path.Join(c.cfg.Dir, quorumDir))
	// Index and term alone prove no common history, because a restored quorum may reuse a term.
	if err == nil && stored.image.Contains(snapshot.Position()) && c.raft.ExtendsSnapshot(req) {
		return raftnode.ErrRedundantSnapshot
	}
	if err != nil || snapshot.Contains(stored.image.Position()) || stored.image.Contains(snapshot.Position()) {
		return nil
	}
	if c.droppedBatch.Store(true); !snapshot.Contains(stored.committed) {
		c.rejoin.follow()
	}
	return nil
}

// DroppedBatch reports whether Raft has replaced a batch in this node's log. The last batch is normally
// uncommitted, but after a restore of other voters it may have been applied before this node crashed.
func (c *Controller) DroppedBatch() bool { return c.droppedBatch.Load() }

// beforeTruncation is called before Raft deletes the entries from first to the end of its log. It
// checks whether any of them were committed, which means that the quorum's log was rolled back.
// Returning an error prevents the deletion.
func (c *Controller) beforeTruncation(log raft.LogStore, first, last uint64) error {
	if first <= c.applied.Load() {
		c.stopAhead()
		return ErrSuperseded
	}
	var versions []uint64
	for index := first; index <= last; index++ {
		var entry raft.Log
		if log.GetLog(index, &entry) != nil || entry.Type != raft.LogCommand {
			continue
		}
		if batch, err := metadata.DecodeBatch(entry.Data); err == nil {
			versions = append(versions, batch.BaseVersion)
			c.droppedBatch.Store(true)
		}
	}
	// Each batch is computed from the image that includes the previous batch, so all batches but
	// the last were committed. Deleting only the last batch is normal Raft behavior. Deleting more
	// is a rollback.
	if len(slices.Compact(versions)) > 1 {
		c.rejoin.follow()
	}
	return nil
}
