package raftnode

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// This file repairs a running node whose log or snapshot can't be read. Raft (v1.7.3) only repeats
// the read, so a member that needs the damaged part from this leader would never catch up.
//
// The state machine has already applied that part, so a new snapshot replaces it without the help of
// another node. Members get this snapshot instead of the entries. The damaged segment is then deleted,
// because it would keep the node from starting.

// repairPause is the time between two attempts of a repair. It also limits the number of snapshots
// that a failing disk can cause.
const repairPause = 5 * time.Second

// Log is a raft.LogStore whose damaged files can be deleted.
type Log interface {
	raft.LogStore
	// Seal returns the last index, and makes later entries go to a new file. Deleting a prefix that
	// extends beyond this index then deletes all older files.
	Seal() uint64
}

// damage records a failed read of the stores until it is repaired.
type damage struct {
	cause atomic.Pointer[error]
	found chan struct{} // has an element if a repair is due
}

func (d *damage) report(err error) {
	if d.cause.CompareAndSwap(nil, &err) {
		d.found <- struct{}{}
	}
}

// Damage returns the error of a read from the log or a snapshot, or nil if it has been repaired.
func (n *Node) Damage() error {
	if cause := n.damage.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// GetLog implements raft.LogStore. It reports an unreadable entry as missing if the snapshot includes
// it. Raft then sends the snapshot.
func (l nodeLog) GetLog(index uint64, entry *raft.Log) error {
	n, err := l.node, l.LogStore.GetLog(index, entry)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || !n.started.Load() {
		return err
	}
	n.damage.report(err)
	if included, _ := n.lastSnapshot(); index <= included {
		return raft.ErrLogNotFound
	}
	return err
}

// watchedSnapshots reports the snapshots that can't be read.
type watchedSnapshots struct {
	raft.SnapshotStore
	damage *damage
}

// List implements raft.SnapshotStore.
func (s watchedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	if err != nil {
		s.damage.report(err)
	}
	return list, err
}

// Open implements raft.SnapshotStore.
func (s watchedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, content, err := s.SnapshotStore.Open(id)
	if err != nil {
		s.damage.report(err)
	}
	return meta, content, err
}

// repairDamage repairs the stores whenever a read has failed, until the node stops.
func (n *Node) repairDamage() {
	for {
		select {
		case <-n.damage.found:
		case <-n.cfg.Closing:
			return
		}
		n.cfg.Logger.Warn("part of the metadata log is unreadable: replacing it with a snapshot", "error", n.Damage())
		for err := n.repair(); err != nil; err = n.repair() {
			n.cfg.Logger.Warn("repairing the metadata log failed", "error", err)
			if !n.pauseRepair() {
				return
			}
		}
		n.damage.cause.Store(nil)
		n.cfg.Logger.Info("metadata log repaired")
		n.pauseRepair()
	}
}

// repair replaces the snapshots, and deletes all files that the log has now.
func (n *Node) repair() error {
	// The commits below may need a member that is waiting for this snapshot. If it fails for a lasting
	// reason, so does the second one.
	_ = n.Await(n.Snapshot())

	// The second snapshot must extend beyond the old files, and beyond the log of any deposed leader
	// (see trailingLogsMin). A leader appends empty entries for that, and a follower waits.
	sealed := n.cfg.Log.Seal()
	for n.AppliedIndex() < sealed+trailingLogsMin {
		if n.Await(n.Barrier(0)) != nil && !n.pauseRepair() {
			return raft.ErrRaftShutdown
		}
	}
	if err := n.Await(n.Snapshot()); err != nil {
		return err
	}
	if included, _ := n.lastSnapshot(); included <= sealed {
		return fmt.Errorf("the snapshot ends at entry %d, but must extend beyond entry %d", included, sealed)
	}
	return n.log.DeleteRange(0, sealed+1)
}

// pauseRepair returns false if the node stops first.
func (n *Node) pauseRepair() bool {
	select {
	case <-time.After(repairPause):
		return true
	case <-n.cfg.Closing:
		return false
	}
}
