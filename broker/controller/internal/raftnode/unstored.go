package raftnode

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// errUnstoredChange fails the calls of a leader that waits in membershipLog.StoreLogs, or is stalled.
var errUnstoredChange = errors.New("the leader cannot write its log")

// membershipLog keeps a leader from using a membership change that is not in its log. Raft (v1.7.3,
// appendConfigurationEntry) adopts the change even if storing it has failed. A node could then elect
// itself as the only voter, while its log and all other nodes list two.
type membershipLog struct {
	raft.LogStore
	node *Node
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l membershipLog) IsMonotonic() bool {
	store, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && store.IsMonotonic()
}

// StoreLogs implements raft.LogStore. It retries a leader's membership change until it is stored or
// the node stops. Raft can't step down meanwhile, so the transport stops calling the followers, and
// they elect another leader.
func (l membershipLog) StoreLogs(logs []*raft.Log) error {
	n, err := l.node, l.LogStore.StoreLogs(logs)
	if err == nil || logs[0].Type != raft.LogConfiguration || !n.started.Load() || n.State() != raft.Leader {
		return err
	}
	n.cfg.Logger.Error("storing a membership change failed: this node takes no part in the metadata quorum until it succeeds", "error", err)
	n.transport.muted.Store(true)
	for err != nil {
		select {
		case <-n.cfg.Closing:
			return err
		case <-time.After(storePause):
			err = l.LogStore.StoreLogs(logs)
		}
	}
	n.transport.muted.Store(false)
	return nil
}
